/**
 * Decodes percent escapes and UTF-8 in requests. Escapes are handled as in Go's `net/url`, since clients can observe the difference.
 *
 * The input is Latin-1 text, with one character per received byte.
 */

const PERCENT = 0x25
const PLUS = 0x2b
const SPACE = 0x20
const FOUR_PERCENTS = 0x25252525
const FOUR_PLUSES = 0x2b2b2b2b

/** An invalid percent escape of at most three characters, as error 210 reports it. */
export interface BadEscape {
  readonly badEscape: string
}

/** Decodes a name or value of a query or form: `+` is a space, escapes are bytes of UTF-8. */
export function decodeFormText(text: string): string | BadEscape {
  if (!text.includes('%') && !text.includes('+') && isAscii(text)) return text
  return decodeEscapes(text)
}

/** Percent-decodes Latin-1 text to Latin-1 text, byte for byte. */
export function unescapeBytes(text: string): string | BadEscape {
  if (!text.includes('%')) return text
  const bad = /%(?![0-9a-f]{2})/i.exec(text)
  if (bad !== null) return { badEscape: text.slice(bad.index, bad.index + 3) }
  return text.replace(/%(..)/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)))
}

/** Decodes UTF-8 bytes that are held as Latin-1 text. Invalid bytes become U+FFFD. */
export function decodeUtf8(bytes: string): string {
  return isAscii(bytes) ? bytes : Buffer.from(bytes, 'latin1').toString()
}

/**
 * Decodes in one pass and in place. On base64 it takes half the time of `decodeURIComponent`, which also handles neither `+` nor invalid
 * UTF-8.
 */
function decodeEscapes(text: string): string | BadEscape {
  const bytes = Buffer.from(text, 'latin1')
  const { length } = bytes
  const words = new DataView(bytes.buffer, bytes.byteOffset, length)
  let to = 0
  for (let at = 0; at < length;) {
    if (at + 4 <= length) {
      const word = words.getInt32(at, true)
      if ((zeroBytes(word ^ FOUR_PERCENTS) | zeroBytes(word ^ FOUR_PLUSES)) === 0) {
        words.setInt32(to, word, true)
        at += 4
        to += 4
        continue
      }
    }
    const byte = bytes[at] as number
    if (byte === PERCENT) {
      const high = hexDigit(bytes[at + 1] ?? 0)
      const low = hexDigit(bytes[at + 2] ?? 0)
      if (high < 0 || low < 0) return { badEscape: text.slice(at, at + 3) }
      bytes[to++] = high * 16 + low
      at += 3
    } else {
      bytes[to++] = byte === PLUS ? SPACE : byte
      at += 1
    }
  }
  return bytes.toString('utf8', 0, to)
}

/** Returns nonzero if one of the four bytes of `word` is 0: only such a byte gains its top bit when 1 is subtracted. */
function zeroBytes(word: number): number {
  return ((word - 0x01010101) | 0) & ~word & 0x80808080
}

/** On a long value this is a hundred times faster than a regular expression. */
function isAscii(text: string): boolean {
  return Buffer.byteLength(text) === text.length
}

function hexDigit(code: number): number {
  if (code >= 48 && code <= 57) return code - 48
  const lower = code | 32
  return lower >= 97 && lower <= 102 ? lower - 87 : -1
}
