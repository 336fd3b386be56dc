/** Values as JSON and YAML, so that a template need not quote them by hand. */
import { stringify } from 'yaml'
import { jsonOf } from '../../../document/json.ts'
import { type DocumentNode, scalar } from '../../../document/node.ts'
import { VERBATIM, Verbatim, yamlOf } from '../../../document/yaml.ts'
import { noValue } from '../template/errors.ts'
import type { TemplateFunction } from '../template/functions.ts'
import { Moment } from '../template/moment.ts'
import { isList, isMap, MISSING, Numeral, Struct, sortedKeys, type Value } from '../template/values.ts'
import { sourceOf } from './document.ts'

const RFC_3339 = '2006-01-02T15:04:05Z07:00'

export const ENCODE_FUNCTIONS: ReadonlyMap<string, TemplateFunction> = new Map<string, TemplateFunction>([
  ['toJSON', { parameters: ['any'], run: ([value = null]) => encode(value, jsonOf, toJson) }],
  ['toYAML', { parameters: ['any'], run: ([value = null]) => encode(value, yamlOfDocument, toYaml) }],
])

type Plain = null | boolean | bigint | number | string | Verbatim | readonly Plain[] | ReadonlyMap<string, Plain>

function encode(value: Value, ofDocument: (node: DocumentNode) => string, ofOthers: (value: Plain) => string): string {
  const node = sourceOf(value)
  return node === undefined ? ofOthers(plain(value, ofDocument)) : ofDocument(node)
}

/** Maps get the order in which Go has them. */
function plain(value: Value, ofDocument: (node: DocumentNode) => string): Plain {
  const inner = (one: Value): Plain => plain(one, ofDocument)
  if (value === MISSING) throw noValue()
  if (value instanceof Numeral) return new Verbatim(ofDocument(scalar('', 'number', value.text)))
  if (value instanceof Moment) return value.format(RFC_3339)
  if (value instanceof Struct) return new Map([...value.fields].map(([name, field]) => [name, inner(field)]))
  if (isMap(value)) return new Map(sortedKeys(value).map((name) => [name, inner(value.get(name) ?? null)]))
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
