/**
 * Reads files that users supply, with a size limit that also applies to pipes and devices.
 *
 * Text is decoded as UTF-8, or as UTF-16 if it has a byte-order mark. Invalid text is rejected, and never passed on with replacement
 * characters.
 */
import { closeSync, createReadStream, fstatSync, openSync, readSync } from 'node:fs'
import { decodeText, TextError } from './decode-text.ts'

export { decodeText, TextError }

/**
 * The limit for files that are read into memory whole, such as settings, templates and certificates. It is far more than any of them needs.
 */
export const TEXT_BYTES_MAX = 4 * 1024 * 1024

const CHUNK_BYTES = 64 * 1024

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
