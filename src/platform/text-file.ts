/**
 * Text as people and their programs save it.
 *
 * Owns: that no file is read whole without a limit, not a pipe or a device either.
 * From bytes to text, whichever encoding the file names itself, and the sentence where it names none that fits. Text that is not
 * what its author wrote is never handed on.
 */
import { closeSync, createReadStream, fstatSync, openSync, readSync } from 'node:fs'

/** A file that is read into memory at once: settings, templates, certificates. Far more than any of them needs. */
export const TEXT_BYTES_MAX = 4 * 1024 * 1024

const CHUNK_BYTES = 64 * 1024

/** `message` goes behind the name of the file: "line 3 is not UTF-8 …". */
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
    // Without its byte-order mark, whichever that is.
    const text = new TextDecoder(encoding, { fatal: true }).decode(bytes)
    if (!text.includes('\0')) return text
  } catch {
    if (encoding !== 'utf-8') throw new TextError('begins as UTF-16 and does not go on so; save it as UTF-8')
    throw new TextError(`line ${firstWrongLine(bytes)} is not UTF-8; save it as UTF-8`)
  }
  throw new TextError(
    'holds bytes that are zero, so it is no text, or UTF-16 without a byte-order mark; save it as UTF-8',
  )
}

/** The same of a file. @throws as `readBytes`. */
export function readTextFile(path: string | number, bytesMax = TEXT_BYTES_MAX): string {
  return decodeText(readBytes(path, bytesMax))
}

/** A file of any kind that can be read. @param path Or a descriptor. @throws TextError; an Error of the system. */
export function readBytes(path: string | number, bytesMax = TEXT_BYTES_MAX): Buffer {
  const file = typeof path === 'number' ? path : openSync(path, 'r')
  try {
    const { size } = fstatSync(file)
    if (size > bytesMax) throw tooLong(`${size}`, bytesMax)
    return readSome(file, size, bytesMax)
  } finally {
    if (file !== path) closeSync(file)
  }
}

/** For a process that has other work meanwhile. @throws an Error that names the file, as those of the system do. */
export async function readBytesAsync(path: string, bytesMax = TEXT_BYTES_MAX): Promise<Buffer> {
  // `end` is the last byte that is read: one more than may be there.
  const bytes = Buffer.concat(await createReadStream(path, { end: bytesMax }).toArray())
  if (bytes.length > bytesMax) throw new RangeError(`${path} ${tooLong(`more than ${bytesMax}`, bytesMax).message}`)
  return bytes
}

/** To the end, which a pipe or a device may not have. @param expected its length, if it says so */
function readSome(file: number, expected: number, bytesMax: number): Buffer {
  let bytes = Buffer.allocUnsafe(expected + 1)
  let length = 0
  for (;;) {
    const read = readSync(file, bytes, length, bytes.length - length, null)
    if (read === 0) return bytes.subarray(0, length)
    length += read
    if (length > bytesMax) throw tooLong(`more than ${bytesMax}`, bytesMax)
    if (length === bytes.length) bytes = Buffer.concat([bytes], Math.min(2 * length + CHUNK_BYTES, bytesMax + 1))
  }
}

function tooLong(bytes: string, bytesMax: number): TextError {
  return new TextError(`has ${bytes} bytes, and ${bytesMax} are the most that is read; is it the right file?`)
}

/** The line of the first byte that begins no character. */
function firstWrongLine(bytes: Uint8Array): number {
  const text = new TextDecoder().decode(bytes)
  return text.slice(0, text.indexOf('\ufffd')).replace(/[^\n]+/g, '').length + 1
}
