/**
 * The syntax of numbers, booleans and null in YAML, JSON and TOML.
 *
 * A key stores the original text, such as `0x1F`. It is written back unchanged, and converted only for a format that cannot express it.
 */
import type { DocumentNode, NodeType } from './node.ts'

export type TypedFormat = 'yaml' | 'json' | 'toml'

/** Longer values are always text. */
const TYPED_CHARS_MAX = 1000

/** Digits with a leading zero are not a number in any format: YAML parsers disagree on `0644`, and `01234` may be a zip code. */
const NUMBERS: Readonly<Record<TypedFormat, RegExp>> = {
  json: /^-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?$/,
  yaml: /^([-+]?((0|[1-9]\d*)(\.\d*)?|\.\d+)([eE][-+]?\d+)?|0x[\da-fA-F]+|0o[0-7]+|[-+]?\.(inf|Inf|INF)|\.(nan|NaN|NAN))$/,
  toml: /^([-+]?((0|[1-9](_?\d)*)(\.\d(_?\d)*)?([eE][-+]?\d(_?\d)*)?|inf|nan)|0x[\da-fA-F](_?[\da-fA-F])*|0o[0-7](_?[0-7])*|0b[01](_?[01])*)$/,
}
const BOOLEAN = /^(true|True|TRUE|false|False|FALSE)$/
const NULL = /^(|~|null|Null|NULL)$/
const BARE = /^(y|n|yes|no|on|off|[-+.]?\d([: ]?[\w.+-])*)$/i
const TOML_DATE = /^(\d{4}-\d\d-\d\d([T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[-+]\d\d:\d\d)?)?|\d\d:\d\d(:\d\d(\.\d+)?)?)$/i

/** The type that this text has in YAML when it is unquoted. */
export function typeInYaml(text: string): NodeType {
  if (text.length > TYPED_CHARS_MAX) return 'text'
  if (NULL.test(text)) return 'null'
  if (BOOLEAN.test(text)) return 'boolean'
  if (NUMBERS.yaml.test(text)) return 'number'
  return BARE.test(text) ? 'bare' : 'text'
}

/** Returns `type` if the text is valid for that type, and `text` otherwise. */
export function compatibleType(type: NodeType, text: string): NodeType {
  if (type === 'text' || text.length > TYPED_CHARS_MAX) return 'text'
  return typeInYaml(text) === type || (type === 'number' && NUMBERS.toml.test(text)) ? type : 'text'
}

/**
 * Converts a scalar to a format's syntax. A type that the format lacks becomes text. @param format Undefined for a format that has only
 * text.
 */
export function formatScalar(
  { type, text }: DocumentNode,
  format: TypedFormat | undefined,
): Pick<DocumentNode, 'type' | 'text'> {
  if (format === undefined) return { type: 'text', text }
  if (type === 'number') {
    const decimal = decimalOf(text)
    const validText = [text, decimal, decimal.replace(/inf|nan/, '.$&')].find((one) => NUMBERS[format].test(one))
    return validText === undefined ? { type: 'text', text } : { type, text: validText }
  }
  if (format === 'yaml') return { type, text }
  if (type === 'boolean') return { type, text: text.toLowerCase() }
  if (type === 'null' && format === 'json') return { type, text: 'null' }
  return { type: type === 'bare' && format === 'toml' && TOML_DATE.test(text) ? type : 'text', text }
}

/** Converts a scalar to a JavaScript value. Integers are exact. */
export function scalarValue({ type, text }: DocumentNode): string | bigint | number | boolean | null {
  if (type === 'null') return null
  if (type === 'boolean') return text.toLowerCase() === 'true'
  if (type !== 'number') return text
  const decimal = decimalOf(text)
  return /^-?\d+$/.test(decimal) ? BigInt(decimal) : Number(decimal.replace('inf', 'Infinity'))
}

/** Converts a number to JSON syntax, or to `inf`, `-inf` or `nan`, without losing digits. */
function decimalOf(text: string): string {
  const plain = text.toLowerCase().replace(/^\+|_|\.(?=inf|nan)|-(?=nan)/g, '')
  if (/^0[xob]/.test(plain)) return String(BigInt(plain))
  return plain.replace(/(?<!\d)\./, '0.').replace(/\.(?!\d)/, '.0')
}
