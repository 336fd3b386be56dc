/**
 * Go's quoted strings, both ways.
 *
 * Owns: escapes. Leaves to others: where a string begins and ends (lexer).
 */
import { isUtf8 } from 'node:buffer'

const SIMPLE: Readonly<Record<string, number>> = { a: 7, b: 8, f: 12, n: 10, r: 13, t: 9, v: 11, '\\': 92 }
const ESCAPE = /\\(?:x([0-9a-fA-F]{2})|([0-7]{3})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|([\s\S]))|[^\\]+/gy

/**
 * What stands between the marks of a Go string or character; undefined when it is malformed, or when its bytes are no UTF-8: our
 * strings are text.
 */
export function unquote(text: string, mark: '"' | "'"): string | undefined {
  if (!text.includes('\\')) return text
  // No escape stands for more bytes than it has.
  const room = Buffer.alloc(Buffer.byteLength(text))
  let length = 0
  ESCAPE.lastIndex = 0
  let at = 0
  for (let match = ESCAPE.exec(text); match !== null; match = ESCAPE.exec(text)) {
    at = ESCAPE.lastIndex
    const [whole, hex, octal, short, long, letter] = match
    const point = short ?? long
    if (hex !== undefined) length = room.writeUInt8(Number.parseInt(hex, 16), length)
    else if (octal !== undefined) {
      const byte = Number.parseInt(octal, 8)
      if (byte > 255) return undefined
      length = room.writeUInt8(byte, length)
    } else if (point !== undefined) {
      const codePoint = Number.parseInt(point, 16)
      if (codePoint > 0x10ffff || (codePoint >= 0xd800 && codePoint < 0xe000)) return undefined
      length += room.write(String.fromCodePoint(codePoint), length)
    } else if (letter !== undefined) {
      const byte = letter === mark ? mark.charCodeAt(0) : SIMPLE[letter]
      if (byte === undefined) return undefined
      length = room.writeUInt8(byte, length)
    } else length += room.write(whole, length)
  }
  const bytes = room.subarray(0, length)
  return at === text.length && isUtf8(bytes) ? bytes.toString('utf8') : undefined
}

const NAMED: Readonly<Record<string, string>> = {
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

/** What Go's `%q` puts between these marks. */
export function escaped(text: string, mark: '"' | "'"): string {
  return text.replace(ESCAPED, (char) => {
    if (char === '"' || char === "'") return char === mark ? `\\${mark}` : char
    const named = NAMED[char]
    if (named !== undefined) return named
    const codePoint = char.codePointAt(0) as number
    const hex = codePoint.toString(16)
    if (codePoint < 0x20 || codePoint === 0x7f) return `\\x${hex.padStart(2, '0')}`
    return codePoint > 0xffff ? `\\U${hex.padStart(8, '0')}` : `\\u${hex.padStart(4, '0')}`
  })
}
