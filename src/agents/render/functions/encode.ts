/** Values as JSON and YAML, so that a template need not quote them by hand. */
import { stringify } from 'yaml'
import { jsonOf } from '../../../document/json.ts'
import { type DocumentNode, scalar } from '../../../document/node.ts'
import { VERBATIM, Verbatim, yamlOf } from '../../../document/yaml.ts'
import { type Budget, CHAR_BYTES, checkDepth } from '../template/budget.ts'
import { noValue } from '../template/errors.ts'
import type { TemplateFunction } from '../template/functions.ts'
import { Moment } from '../template/moment.ts'
import { isList, isMap, MISSING, Numeral, Struct, sortedKeys, type Value } from '../template/values.ts'
import { sourceOf } from './document.ts'

const RFC_3339 = '2006-01-02T15:04:05Z07:00'

/** Characters that may be written as `\u0000`. All others take two at most. */
const ESCAPED_AT_LENGTH = /[^\t\n\r -~\xa0-\u2027\u202a-\ufefe\uff00-\ufffd\u{10000}-\u{10ffff}]|\p{Cs}/u

type Plain = null | boolean | bigint | number | string | Verbatim | readonly Plain[] | ReadonlyMap<string, Plain>

interface Format {
  readonly ofDocument: (node: DocumentNode) => string
  readonly ofOthers: (value: Plain) => string
  /** What its writer takes for each name and value, and for each character of them. */
  readonly itemSteps: number
  readonly itemBytes: number
  readonly charSteps: number
}

const AS_JSON: Format = { ofDocument: jsonOf, ofOthers: toJson, itemSteps: 3, itemBytes: 100, charSteps: 1 / 32 }
const AS_YAML: Format = {
  ofDocument: yamlOfDocument,
  ofOthers: toYaml,
  itemSteps: 40,
  itemBytes: 300,
  charSteps: 1 / 4,
}

export const ENCODE_FUNCTIONS: ReadonlyMap<string, TemplateFunction> = new Map<string, TemplateFunction>([
  ['toJSON', { parameters: ['any'], run: ([value = null], budget) => encode(value, AS_JSON, budget) }],
  ['toYAML', { parameters: ['any'], run: ([value = null], budget) => encode(value, AS_YAML, budget) }],
])

function encode(value: Value, format: Format, budget: Budget): string {
  budget.need(charge(value, 1, format, budget))
  const node = sourceOf(value)
  return node === undefined ? format.ofOthers(plain(value, format, budget)) : format.ofDocument(node)
}

/** Spends the steps beforehand, since a writer cannot be stopped. @returns the bytes that it will need at most. */
function charge(value: Value, depth: number, format: Format, budget: Budget): number {
  const text = typeof value === 'string' || value instanceof Numeral ? String(value) : ''
  // Each level indents the item, and copies its text once more.
  const chars = 2 * depth + text.length * (ESCAPED_AT_LENGTH.test(text) ? 6 : 2)
  budget.spend(format.itemSteps + text.length * format.charSteps)
  budget.scan((chars * depth) / 2)
  let bytes = format.itemBytes + chars * CHAR_BYTES
  const inside = value instanceof Struct ? value.fields : value
  if (!isList(inside) && !isMap(inside)) return bytes
  checkDepth(depth)
  if (isMap(inside)) for (const name of inside.keys()) bytes += charge(name, depth + 1, format, budget)
  for (const item of inside.values()) bytes += charge(item, depth + 1, format, budget)
  return bytes
}

/** Maps get the order in which Go has them. */
function plain(value: Value, format: Format, budget: Budget): Plain {
  const inner = (one: Value): Plain => plain(one, format, budget)
  if (value === MISSING) throw noValue()
  if (value instanceof Numeral) {
    budget.spend(format.itemSteps)
    return new Verbatim(format.ofDocument(scalar('', 'number', value.text)))
  }
  if (value instanceof Moment) return value.format(RFC_3339, budget)
  if (value instanceof Struct) return new Map([...value.fields].map(([name, field]) => [name, inner(field)]))
  if (isMap(value)) return new Map(sortedKeys(value, budget).map((name) => [name, inner(value.get(name) ?? null)]))
  return isList(value) ? value.map(inner) : value
}

function toJson(value: Plain): string {
  if (value instanceof Verbatim) return value.text
  if (value instanceof Map)
    return `{${[...value].map(([name, inner]) => `${toJson(name)}:${toJson(inner)}`).join(',')}}`
  if (Array.isArray(value)) return `[${value.map(toJson).join(',')}]`
  return typeof value === 'bigint' ? String(value) : JSON.stringify(value)
}

function yamlOfDocument(node: DocumentNode): string {
  return yamlOf(node, false).trimEnd()
}

/** Quoted wherever a reader of YAML 1.1 or 1.2 would see something else than text. Without a last line feed, and so without block scalars. */
function toYaml(value: Plain): string {
  const options = { compat: 'yaml-1.1', lineWidth: 0, blockQuote: false, doubleQuotedAsJSON: true } as const
  return (
    typeof value === 'string' ? JSON.stringify(value) : stringify(value, { ...options, customTags: [VERBATIM] })
  ).trimEnd()
}
