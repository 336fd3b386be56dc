/**
 * Reads files that users supply, with a size limit that also applies to pipes and devices.
 *
 * Text is decoded as UTF-8, or as UTF-16 if it has a byte-order mark. Invalid text is rejected, and never passed on with replacement
 * characters.
 */
import { closeSync, createReadStream, fstatSync, openSync, readSync } from 'node:fs'

/**
 * The limit for files that are read into memory whole, such as settings, templates and certificates. It is far more than any of them needs.
 */
export const TEXT_BYTES_MAX = 4 * 1024 * 1024

const CHUNK_BYTES = 64 * 1024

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

/** Reads a file and decodes it with `decodeText`. @throws the same errors as `readBytes`. */
export function readTextFile(path: string | number, bytesMax = TEXT_BYTES_MAX): string {
  return decodeText(readBytes(path, bytesMax))
}

/** Reads any readable kind of file. @param path A path or a descriptor. @throws TextError, or a system error. */
export function readBytes(path: string | number, bytesMax = TEXT_BYTES_MAX): Buffer {
  const file = typeof path === 'number' ? path : openSync(path, 'r')
  try {
    const { size } = fstatSync(file)
    if (size > bytesMax) throw tooLongError(`${size}`, bytesMax)
    return readToEnd(file, size, bytesMax)
  } finally {
    if (file !== path) closeSync(file)
  }
}

/** Reads a file without blocking the event loop. @throws an Error that names the file, as system errors do. */
export async function readBytesAsync(path: string, bytesMax = TEXT_BYTES_MAX): Promise<Buffer> {
  // `end` is inclusive, so this reads one byte more than the limit.
  const bytes = Buffer.concat(await createReadStream(path, { end: bytesMax }).toArray())
  if (bytes.length > bytesMax)
    throw new RangeError(`${path} ${tooLongError(`more than ${bytesMax}`, bytesMax).message}`)
  return bytes
}

/** Reads to the end of the file or the limit, since a pipe or a device may never end. @param expected The file's size, if it reports one. */
function readToEnd(file: number, expected: number, bytesMax: number): Buffer {
  let bytes = Buffer.allocUnsafe(expected + 1)
  let length = 0
  for (;;) {
    const read = readSync(file, bytes, length, bytes.length - length, null)
    if (read === 0) return bytes.subarray(0, length)
    length += read
    if (length > bytesMax) throw tooLongError(`more than ${bytesMax}`, bytesMax)
    if (length === bytes.length) bytes = Buffer.concat([bytes], Math.min(2 * length + CHUNK_BYTES, bytesMax + 1))
  }
}

function tooLongError(bytes: string, bytesMax: number): TextError {
  return new TextError(`has ${bytes} bytes, and ${bytesMax} are the most that is read; is it the right file?`)
}

/** The number of the line with the first invalid UTF-8 byte. */
function firstInvalidLine(bytes: Uint8Array): number {
  const text = new TextDecoder().decode(bytes)
  return text.slice(0, text.indexOf('\ufffd')).replace(/[^\n]+/g, '').length + 1
}
