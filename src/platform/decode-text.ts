/** Decodes the bytes of a file that a user supplies. It needs nothing of Node.js, so the console shares it. */

/** `message` is meant to follow the file's name: "line 3 is not UTF-8 …". */
export class TextError extends Error {
  override readonly name = 'TextError'
}

/**
 * Reads UTF-8, and UTF-16 with its byte-order mark, as Windows saves it.
 *
 * @throws TextError for anything else.
 */
export function decodeText(bytes: Uint8Array): string {
  const encoding =
    bytes[0] === 0xff && bytes[1] === 0xfe ? 'utf-16le' : bytes[0] === 0xfe && bytes[1] === 0xff ? 'utf-16be' : 'utf-8'
  try {
    // The decoder strips the byte-order mark.
    const text = new TextDecoder(encoding, { fatal: true }).decode(bytes)
    if (!text.includes('\0')) return text
  } catch {
    if (encoding !== 'utf-8') throw new TextError('begins as UTF-16 and does not go on so; save it as UTF-8')
    throw new TextError(`line ${firstInvalidLine(bytes)} is not UTF-8; save it as UTF-8`)
  }
  throw new TextError(
    'holds bytes that are zero, so it is no text, or UTF-16 without a byte-order mark; save it as UTF-8',
  )
}

/** The number of the line with the first invalid UTF-8 byte. */
function firstInvalidLine(bytes: Uint8Array): number {
  const text = new TextDecoder().decode(bytes)
  return text.slice(0, text.indexOf('\ufffd')).replace(/[^\n]+/g, '').length + 1
}
