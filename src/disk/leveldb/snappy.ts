/**
 * Snappy, with which LevelDB packs blocks.
 *
 * Owns: unpacking. Format: the length, then literals and copies of what was unpacked before.
 */
import { FieldError, FieldReader } from './fields.ts'

/** Literals from this length on are copied by one call, which costs as much as so many steps of a loop. */
const LONG = 48

/**
 * @param room is used for the result where that fits in.
 * @throws FieldError when `packed` is no such thing.
 */
export function unsnap(packed: Buffer, room?: Buffer): Buffer {
  const fields = new FieldReader(packed)
  const size = fields.number()
  const bytes = room !== undefined && size <= room.length ? room.subarray(0, size) : Buffer.allocUnsafeSlow(size)
  const words = new DataView(bytes.buffer, bytes.byteOffset, size)
  let at = fields.at
  let end = 0
  while (at < packed.length) {
    const tag = packed[at++] as number
    const kind = tag & 3
    if (kind === 0) {
      let length = (tag >> 2) + 1
      if (length > 60) {
        const lengthBytes = length - 60
        if (at + lengthBytes > packed.length) throw broken()
        length = packed.readUIntLE(at, lengthBytes) + 1
        at += lengthBytes
      }
      const stop = end + length
      if (stop > size || at + length > packed.length) throw broken()
      if (length < LONG) while (end < stop) bytes[end++] = packed[at++] as number
      else {
        packed.copy(bytes, end, at, at + length)
        at += length
        end = stop
      }
      continue
    }
    const length = kind === 1 ? ((tag >> 2) & 7) + 4 : (tag >> 2) + 1
    const offsetBytes = kind === 1 ? 1 : kind === 2 ? 2 : 4
    if (at + offsetBytes > packed.length) throw broken()
    const low = packed[at] as number
    const offset =
      kind === 1
        ? ((tag >> 5) << 8) | low
        : kind === 2
          ? low | ((packed[at + 1] as number) << 8)
          : packed.readUInt32LE(at)
    at += offsetBytes
    const stop = end + length
    if (offset === 0 || offset > end || stop > size) throw broken()
    let from = end - offset
    // A copy may reach into what it makes, so no step is longer than the offset.
    if (offset >= 4) for (; end + 4 <= stop; end += 4, from += 4) words.setInt32(end, words.getInt32(from, true), true)
    while (end < stop) bytes[end++] = bytes[from++] as number
  }
  if (end !== size) throw broken()
  return bytes
}

function broken(): FieldError {
  return new FieldError('it cannot be unpacked')
}
