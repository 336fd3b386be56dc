/**
 * Decodes and encodes the escapes in Go's quoted strings.
 */
import { isUtf8 } from 'node:buffer'

const SIMPLE_ESCAPES: Readonly<Record<string, number>> = { a: 7, b: 8, f: 12, n: 10, r: 13, t: 9, v: 11, '\\': 92 }
const ESCAPE = /\\(?:x([0-9a-fA-F]{2})|([0-7]{3})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|([\s\S]))|[^\\]+/gy

/**
 * Decodes the text between the quotes of a Go string or character literal. Returns undefined if it is malformed or not valid UTF-8, since
 * template strings hold only text.
 */
export function unquote(text: string, quote: '"' | "'"): string | undefined {
  if (!text.includes('\\')) return text
  // No escape decodes to more bytes than its own length.
  const buffer = Buffer.alloc(Buffer.byteLength(text))
  let length = 0
  ESCAPE.lastIndex = 0
  let at = 0
  for (let match = ESCAPE.exec(text); match !== null; match = ESCAPE.exec(text)) {
    at = ESCAPE.lastIndex
    const [whole, hex, octal, short, long, letter] = match
    const point = short ?? long
    if (hex !== undefined) length = buffer.writeUInt8(Number.parseInt(hex, 16), length)
    else if (octal !== undefined) {
      const byte = Number.parseInt(octal, 8)
      if (byte > 255) return undefined
      length = buffer.writeUInt8(byte, length)
    } else if (point !== undefined) {
      const codePoint = Number.parseInt(point, 16)
      if (codePoint > 0x10ffff || (codePoint >= 0xd800 && codePoint < 0xe000)) return undefined
      length += buffer.write(String.fromCodePoint(codePoint), length)
    } else if (letter !== undefined) {
      const byte = letter === quote ? quote.charCodeAt(0) : SIMPLE_ESCAPES[letter]
      if (byte === undefined) return undefined
      length = buffer.writeUInt8(byte, length)
    } else length += buffer.write(whole, length)
  }
  const bytes = buffer.subarray(0, length)
  return at === text.length && isUtf8(bytes) ? bytes.toString('utf8') : undefined
}

const NAMED_ESCAPES: Readonly<Record<string, string>> = {
  '\x07': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\v': '\\v',
  '\\': '\\\\',
}
const ESCAPED = /["'\\]|[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/gu

/** Escapes text as Go's `%q` does between these quotes. */
export function escapeGoString(text: string, quote: '"' | "'"): string {
  return text.replace(ESCAPED, (char) => {
    if (char === '"' || char === "'") return char === quote ? `\\${quote}` : char
    const named = NAMED_ESCAPES[char]
    if (named !== undefined) return named
    const codePoint = char.codePointAt(0) as number
    const hex = codePoint.toString(16)
    if (codePoint < 0x20 || codePoint === 0x7f) return `\\x${hex.padStart(2, '0')}`
    return codePoint > 0xffff ? `\\U${hex.padStart(8, '0')}` : `\\u${hex.padStart(4, '0')}`
  })
}
