/**
 * Decompresses Snappy, which LevelDB uses for blocks.
 *
 * Format: the uncompressed length, then literals and copies of earlier output.
 */
import { FieldError, FieldReader } from './fields.ts'

/** Literals of at least this length are copied with one call, whose overhead equals that of a loop over this many bytes. */
const BULK_COPY_BYTES_MIN = 48

/**
 * @param scratch Used for the result if it is large enough.
 * @throws FieldError if `compressed` is not valid Snappy data.
 */
export function snappyDecompress(compressed: Buffer, scratch?: Buffer): Buffer {
  const fields = new FieldReader(compressed)
  const size = fields.varint()
  const bytes =
    scratch !== undefined && size <= scratch.length ? scratch.subarray(0, size) : Buffer.allocUnsafeSlow(size)
  const words = new DataView(bytes.buffer, bytes.byteOffset, size)
  let at = fields.at
  let end = 0
  while (at < compressed.length) {
    const tag = compressed[at++] as number
    const kind = tag & 3
    if (kind === 0) {
      let length = (tag >> 2) + 1
      if (length > 60) {
        const lengthBytes = length - 60
        if (at + lengthBytes > compressed.length) throw corruptError()
        length = compressed.readUIntLE(at, lengthBytes) + 1
        at += lengthBytes
      }
      const stop = end + length
      if (stop > size || at + length > compressed.length) throw corruptError()
      if (length < BULK_COPY_BYTES_MIN) while (end < stop) bytes[end++] = compressed[at++] as number
      else {
        compressed.copy(bytes, end, at, at + length)
        at += length
        end = stop
      }
      continue
    }
    const length = kind === 1 ? ((tag >> 2) & 7) + 4 : (tag >> 2) + 1
    const offsetBytes = kind === 1 ? 1 : kind === 2 ? 2 : 4
    if (at + offsetBytes > compressed.length) throw corruptError()
    const low = compressed[at] as number
    const offset =
      kind === 1
        ? ((tag >> 5) << 8) | low
        : kind === 2
          ? low | ((compressed[at + 1] as number) << 8)
          : compressed.readUInt32LE(at)
    at += offsetBytes
    const stop = end + length
    if (offset === 0 || offset > end || stop > size) throw corruptError()
    let from = end - offset
    // A copy may overlap its own output, so no step is longer than the offset.
    if (offset >= 4) for (; end + 4 <= stop; end += 4, from += 4) words.setInt32(end, words.getInt32(from, true), true)
    while (end < stop) bytes[end++] = bytes[from++] as number
  }
  if (end !== size) throw corruptError()
  return bytes
}

function corruptError(): FieldError {
  return new FieldError('it cannot be unpacked')
}
