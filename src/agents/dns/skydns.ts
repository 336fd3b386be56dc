/**
 * Names of records under `/skydns`, found as SkyDNS 2 finds them: `/skydns/local/skydns/east/web` is `web.east.skydns.local`, and a name
 * stands for all that is below it.
 *
 * Owns: wildcards, fields in any case, groups, weights as shares of 100, names for addresses, `targetstrip`. Pure.
 */
import { isIP } from 'node:net'
import type { ReadBudget } from '../../catalog/read-budget.ts'
import type { Endpoint, Found } from './endpoint.ts'

export const SKYDNS = '/skydns'

/** Records that one name may stand for; those beyond are left out. */
const RECORDS_MAX = 10_000
/** Length of a record's text; what is longer is none. */
const CHARS_MAX = 64 * 1024
const PRIORITY_DEFAULT = 10
const WEIGHT_DEFAULT = 100
/** Source: RFC 2181, 8. */
const TTL_MAX = 2 ** 31 - 1

/** A directory. A name is in one of its two parts. */
export interface SkyFolder {
  readonly folders: ByName<SkyFolder>
  readonly values: ByName<string>
}

export interface ByName<T> {
  get(name: string): T | undefined
  /** May have further ones, for which `get` finds nothing. */
  keys(): Iterable<string>
}

/** A record as it stands. */
interface SkyRecord extends Endpoint {
  /** Names of its path, the largest part of the name first. */
  readonly path: readonly string[]
  readonly group: string
}

/**
 * @param labels of the whole name, in lower case.
 * @param ttl of records that do not say theirs. Seconds.
 * @returns undefined: nothing stands there.
 */
export function findSkydns(
  top: SkyFolder,
  labels: readonly string[],
  ttl: number,
  budget?: ReadBudget,
): Found | undefined {
  const parts = labels.toReversed()
  const star = parts.findIndex(isWildcard)
  let folder = top
  for (const [at, part] of parts.slice(0, star < 0 ? parts.length : star).entries()) {
    const below = folder.folders.get(part)
    if (below === undefined) {
      // A record in the place of a directory is the answer, whatever wildcards follow.
      const value = at === parts.length - 1 || at === star - 1 ? folder.values.get(part) : undefined
      const record = value === undefined ? undefined : recordOf(parts.slice(0, at + 1), value, ttl)
      return value === undefined ? undefined : found(record === undefined ? [] : [record])
    }
    folder = below
  }
  const records: SkyRecord[] = []
  const known = new Set<string>()
  for (const [path, value] of valuesBelow(folder, parts.slice(0, star < 0 ? parts.length : star), parts, budget)) {
    const record = recordOf(path, value, ttl)
    if (record === undefined) continue
    const { host, port, priority, weight, texts } = record
    const text = JSON.stringify([host, port, priority, weight, texts])
    if (known.has(text)) continue
    known.add(text)
    records.push(record)
    if (records.length === RECORDS_MAX) break
  }
  return records.length === 0 && star >= 0 ? undefined : found(records)
}

/**
 * In the order of their names, so that every server cuts a long answer at the same place.
 * @param parts Paths have to begin with these, of which some stand for any.
 */
function* valuesBelow(
  folder: SkyFolder,
  path: readonly string[],
  parts: readonly string[],
  budget: ReadBudget | undefined,
): Generator<readonly [readonly string[], string]> {
  const part = parts[path.length] ?? '*'
  const sorted = <T>(entries: ByName<T>): readonly (readonly [string, T])[] => {
    const taken: [string, T][] = []
    for (const name of isWildcard(part) ? entries.keys() : [part]) {
      const entry = entries.get(name)
      if (budget?.take(typeof entry === 'string' ? entry : undefined) === false) break
      if (entry !== undefined) taken.push([name, entry])
    }
    return taken.sort(([one], [other]) => (one < other ? -1 : 1))
  }
  if (path.length + 1 >= parts.length) for (const [name, value] of sorted(folder.values)) yield [[...path, name], value]
  for (const [name, below] of sorted(folder.folders)) yield* valuesBelow(below, [...path, name], parts, budget)
}

function isWildcard(part: string): boolean {
  return part === '*' || part === 'any'
}

function found(records: readonly SkyRecord[]): Found {
  const group = groupOf(records)
  const sums = new Map<number, number>()
  for (const { priority, weight } of group) sums.set(priority, (sums.get(priority) ?? 0) + weight)
  const endpoints = group.map((record) => {
    const share = Math.floor((100 * record.weight) / (sums.get(record.priority) ?? 1))
    return { ...record, weight: share }
  })
  return { endpoints, chooses: false }
}

/** The group of the shortest path takes all that have it or none; where shortest paths disagree there is no group. */
function groupOf(records: readonly SkyRecord[]): readonly SkyRecord[] {
  const [first] = records
  if (first === undefined) return records
  let length = first.path.length
  let group = first.group
  for (const record of records) {
    if (record.path.length >= length) continue
    if (record.group === '') break
    length = record.path.length
    group = record.group
  }
  if (group === '') return records
  if (records.some((one) => one.path.length === length && one.group !== '' && one.group !== group)) return records
  return records.filter((one) => one.group === '' || one.group === group)
}

/** Undefined: it is no record. */
function recordOf(path: readonly string[], value: string, ttl: number): SkyRecord | undefined {
  if (value.length > CHARS_MAX) return undefined
  const fields = fieldsOf(value)
  if (fields === undefined) return undefined
  const { text, group } = fields
  const host = typeof fields['host'] === 'string' ? fields['host'].replace(/\.$/, '') : ''
  // No question leads to a key with a dot or a capital in its name. An address below one gets a name that is made of the address.
  const ownName = path.some((part) => /[.A-Z]/.test(part)) ? [] : path.toReversed()
  return {
    path,
    host,
    port: wholeOf(fields['port'], 0),
    priority: wholeOf(fields['priority'], PRIORITY_DEFAULT),
    weight: wholeOf(fields['weight'], WEIGHT_DEFAULT),
    ttl: wholeOf(fields['ttl'], ttl, TTL_MAX),
    texts: typeof text === 'string' && text !== '' ? [text] : [],
    group: typeof group === 'string' ? group : '',
    target: stripped(isIP(host) === 0 ? host.split('.') : ownName, wholeOf(fields['targetstrip'], 0)).join('.'),
  }
}

/** By their names in lower case: Go reads `Host` as `host`, and SkyDNS's own examples have both. Undefined: it is no object. */
function fieldsOf(value: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const parsed: unknown = JSON.parse(value)
    if (typeof parsed !== 'object' || parsed === null) return undefined
    const said = Object.entries(parsed).filter(([, field]) => field !== null)
    return Object.fromEntries(said.map(([name, field]) => [name.toLowerCase(), field]))
  } catch {
    return undefined
  }
}

/** The smallest parts of a name are taken off, but never all. */
function stripped(labels: readonly string[], count: number): readonly string[] {
  return count < labels.length ? labels.slice(count) : labels
}

/** 0 counts as not said, as in Go. */
function wholeOf(field: unknown, otherwise: number, max = 65_535): number {
  return Number.isInteger(field) && (field as number) > 0 && (field as number) <= max ? (field as number) : otherwise
}
