/**
 * Parses the subset of Consul's filter expressions that selects by names, tags and metadata.
 *
 * Anything else is an error, because ignoring a filter would send traffic to instances that it should exclude.
 */

import type { ServiceInstance } from '../../catalog/record.ts'
import { HttpError } from '../routing/errors.ts'
import { consulId, nodeName } from './instance-json.ts'

const CHARS_MAX = 4096
const DEPTH_MAX = 32

type Predicate = (instance: ServiceInstance) => boolean
type Labels = Readonly<Record<string, string>>

export interface InstanceFilter {
  /** The source of the filter expressions, as a JSON array. */
  readonly text: string
  readonly matches: Predicate
}

/** Selectors as `/v1/catalog` spells them. */
const STRING_SELECTORS = new Map<string, (instance: ServiceInstance) => string>([
  ['ServiceName', ({ name }) => name],
  ['ServiceID', consulId],
  ['Node', nodeName],
])
const MAP_SELECTORS = new Map<string, (instance: ServiceInstance) => Labels>([
  ['ServiceMeta', ({ attrs }) => attrs],
  ['NodeMeta', () => ({})],
])
/**
 * The selectors as `/v1/health/service` spells them. Both spellings work everywhere, because a client may send one filter to both
 * endpoints.
 */
const ALIASES = new Map([
  ['Service.Service', 'ServiceName'],
  ['Service.ID', 'ServiceID'],
  ['Service.Tags', 'ServiceTags'],
  ['Service.Meta', 'ServiceMeta'],
  ['Node.Node', 'Node'],
  ['Node.Meta', 'NodeMeta'],
])

const STRING = /"(?:[^"\\]|\\.)*"|`[^`]*`/.source
const TOKEN = new RegExp(`${STRING}|[\\w./-]+(?:\\[(?:${STRING})\\])?|[=!]=|\\S`, 'g')
const SELECTOR = /^((?:Service\.|Node\.)?\w+)(?:\.([\w/-]+)|\[(.+)\])?$/s

/**
 * Combines the filters with AND. Returns undefined if all are empty.
 * @throws HttpError
 */
export function parseFilters(texts: readonly string[]): InstanceFilter | undefined {
  if (texts.join('').length > CHARS_MAX) throw invalidFilterError(`at most ${CHARS_MAX} characters are allowed`)
  const all = texts.filter((text) => text !== '').map((text) => new FilterParser(text).parse())
  if (all.length === 0) return undefined
  return { text: JSON.stringify(texts), matches: (instance) => all.every((matches) => matches(instance)) }
}

class FilterParser {
  readonly #tokens: string[]

  constructor(text: string) {
    this.#tokens = text.match(TOKEN) ?? []
  }

  parse(): Predicate {
    const predicate = this.#or(0)
    if (this.#tokens.length > 0) throw unexpectedTokenError('"and" or "or"', this.#tokens[0])
    return predicate
  }

  #or(depth: number): Predicate {
    const parts = [this.#and(depth)]
    while (this.#accept('or')) parts.push(this.#and(depth))
    return (instance) => parts.some((part) => part(instance))
  }

  #and(depth: number): Predicate {
    const parts = [this.#term(depth)]
    while (this.#accept('and')) parts.push(this.#term(depth))
    return (instance) => parts.every((part) => part(instance))
  }

  #term(depth: number): Predicate {
    if (depth > DEPTH_MAX) throw invalidFilterError(`at most ${DEPTH_MAX} levels of nesting are allowed`)
    if (this.#accept('not')) return not(this.#term(depth + 1))
    if (!this.#accept('(')) return this.#comparison()
    const inner = this.#or(depth + 1)
    if (!this.#accept(')')) throw unexpectedTokenError('")"', this.#tokens[0])
    return inner
  }

  #comparison(): Predicate {
    const left = this.#tokens.shift()
    if (this.#accept('==')) return compare(left, 'equals', this.#tokens.shift())
    if (this.#accept('!=')) return not(compare(left, 'equals', this.#tokens.shift()))
    const isNegated = this.#accept('not')
    const [operator, right] = this.#tokens.splice(0, 2)
    if (operator !== 'in' && operator !== 'contains') throw unexpectedTokenError('==, !=, in or contains', operator)
    const predicate = operator === 'in' ? compare(right, 'contains', left) : compare(left, 'contains', right)
    return isNegated ? not(predicate) : predicate
  }

  #accept(token: string): boolean {
    return this.#tokens[0] === token && this.#tokens.shift() !== undefined
  }
}

/** As in Consul, a string contains its substrings, a list its items, and a map its keys. */
function compare(selector: string | undefined, operator: 'equals' | 'contains', token: string | undefined): Predicate {
  const [, spelled = '', dotted, indexed] = SELECTOR.exec(selector ?? '') ?? []
  const field = ALIASES.get(spelled) ?? spelled
  const key = indexed === undefined ? dotted : literal(indexed)
  const value = literal(token)
  const matchesValue = (text = ''): boolean => (operator === 'equals' ? text === value : text.includes(value))
  const name = STRING_SELECTORS.get(field)
  const labels = MAP_SELECTORS.get(field)
  if (labels && key !== undefined)
    return (instance) => Object.hasOwn(labels(instance), key) && matchesValue(labels(instance)[key])
  if (name && key === undefined) return (instance) => matchesValue(name(instance))
  if (key !== undefined || (!labels && field !== 'ServiceTags'))
    throw unexpectedTokenError(`one of ${[...ALIASES.values()].join(', ')}`, selector)
  if (operator === 'equals') throw invalidFilterError(`${spelled} has several values: use in or contains`)
  return labels ? (instance) => Object.hasOwn(labels(instance), value) : ({ tags }) => tags.includes(value)
}

function literal(token = ''): string {
  if (/^[\w./-]+$/.test(token)) return token
  if (/^`.*`$/s.test(token)) return token.slice(1, -1)
  try {
    return JSON.parse(token)
  } catch {
    throw unexpectedTokenError('a value', token)
  }
}

function not(predicate: Predicate): Predicate {
  return (instance) => !predicate(instance)
}

function unexpectedTokenError(what: string, found: string | undefined): HttpError {
  return invalidFilterError(`expected ${what}, but found ${found ? JSON.stringify(found.slice(0, 40)) : 'the end'}`)
}

function invalidFilterError(why: string): HttpError {
  return new HttpError(400, `muster cannot use this "filter": ${why}`)
}
