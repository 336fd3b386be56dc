/** The template functions `toJSON` and `toYAML`, so that a template need not quote values by hand. */
import { stringify } from 'yaml'
import { jsonOf } from '../../../document/json.ts'
import { type DocumentNode, scalar } from '../../../document/node.ts'
import { VERBATIM, Verbatim, yamlOf } from '../../../document/yaml.ts'
import { CHAR_BYTES, checkDepth, type RenderBudget } from '../template/budget.ts'
import { noValueError } from '../template/errors.ts'
import type { TemplateFunction } from '../template/functions.ts'
import { GoTime } from '../template/go-time.ts'
import { isList, isMap, MISSING, Numeral, Struct, sortedKeys, type Value } from '../template/values.ts'
import { sourceOf } from './document.ts'

const RFC_3339 = '2006-01-02T15:04:05Z07:00'

/** Characters that may be written as a six-character escape. All others take at most two characters. */
const NEEDS_LONG_ESCAPE = /[^\t\n\r -~\xa0-\u2027\u202a-\ufefe\uff00-\ufffd\u{10000}-\u{10ffff}]|\p{Cs}/u

type PlainValue =
  null | boolean | bigint | number | string | Verbatim | readonly PlainValue[] | ReadonlyMap<string, PlainValue>

interface Encoder {
  readonly encodeDocument: (node: DocumentNode) => string
  readonly encodePlain: (value: PlainValue) => string
  /** The encoder's cost for each name and value, and for each of their characters. */
  readonly itemSteps: number
  readonly itemBytes: number
  readonly charSteps: number
}

const AS_JSON: Encoder = {
  encodeDocument: jsonOf,
  encodePlain: toJson,
  itemSteps: 3,
  itemBytes: 100,
  charSteps: 1 / 32,
}
const AS_YAML: Encoder = {
  encodeDocument: yamlOfDocument,
  encodePlain: toYaml,
  itemSteps: 40,
  itemBytes: 300,
  charSteps: 1 / 4,
}

export const ENCODE_FUNCTIONS: ReadonlyMap<string, TemplateFunction> = new Map<string, TemplateFunction>([
  ['toJSON', { parameters: ['any'], run: ([value = null], budget) => encode(value, AS_JSON, budget) }],
  ['toYAML', { parameters: ['any'], run: ([value = null], budget) => encode(value, AS_YAML, budget) }],
])

function encode(value: Value, format: Encoder, budget: RenderBudget): string {
  budget.requireFreeBytes(charge(value, 1, format, budget))
  const node = sourceOf(value)
  return node === undefined ? format.encodePlain(toPlain(value, format, budget)) : format.encodeDocument(node)
}

/** Spends the steps in advance, since an encoder cannot be interrupted. @returns an upper bound of the bytes that it will need. */
function charge(value: Value, depth: number, format: Encoder, budget: RenderBudget): number {
  const text = typeof value === 'string' || value instanceof Numeral ? String(value) : ''
  // Each level indents the item, and copies its text once more.
  const chars = 2 * depth + text.length * (NEEDS_LONG_ESCAPE.test(text) ? 6 : 2)
  budget.spend(format.itemSteps + text.length * format.charSteps)
  budget.chargeScan((chars * depth) / 2)
  let bytes = format.itemBytes + chars * CHAR_BYTES
  const inside = value instanceof Struct ? value.fields : value
  if (!isList(inside) && !isMap(inside)) return bytes
  checkDepth(depth)
  if (isMap(inside)) for (const name of inside.keys()) bytes += charge(name, depth + 1, format, budget)
  for (const item of inside.values()) bytes += charge(item, depth + 1, format, budget)
  return bytes
}

/** Map keys are sorted as in Go. */
function toPlain(value: Value, format: Encoder, budget: RenderBudget): PlainValue {
  const inner = (one: Value): PlainValue => toPlain(one, format, budget)
  if (value === MISSING) throw noValueError()
  if (value instanceof Numeral) {
    budget.spend(format.itemSteps)
    return new Verbatim(format.encodeDocument(scalar('', 'number', value.text)))
  }
  if (value instanceof GoTime) return value.format(RFC_3339, budget)
  if (value instanceof Struct) return new Map([...value.fields].map(([name, field]) => [name, inner(field)]))
  if (isMap(value)) return new Map(sortedKeys(value, budget).map((name) => [name, inner(value.get(name) ?? null)]))
  return isList(value) ? value.map(inner) : value
}

function toJson(value: PlainValue): string {
  if (value instanceof Verbatim) return value.text
  if (value instanceof Map)
    return `{${[...value].map(([name, inner]) => `${toJson(name)}:${toJson(inner)}`).join(',')}}`
  if (Array.isArray(value)) return `[${value.map(toJson).join(',')}]`
  return typeof value === 'bigint' ? String(value) : JSON.stringify(value)
}

function yamlOfDocument(node: DocumentNode): string {
  return yamlOf(node, false).trimEnd()
}

/**
 * Quotes every string that a YAML 1.1 or 1.2 parser would read as another type. The result has no final line feed, and therefore no block
 * scalars.
 */
function toYaml(value: PlainValue): string {
  const options = { compat: 'yaml-1.1', lineWidth: 0, blockQuote: false, doubleQuotedAsJSON: true } as const
  return (
    typeof value === 'string' ? JSON.stringify(value) : stringify(value, { ...options, customTags: [VERBATIM] })
  ).trimEnd()
}
