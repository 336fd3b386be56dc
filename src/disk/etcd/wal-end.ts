/**
 * Helpers that decide whether an invalid record in etcd's WAL is a torn write at the end of the log, or damage.
 */
import { BinaryReader } from '@bufbuild/protobuf/wire'

export const LENGTH_BYTES = 8
/** The highest byte of the length field encodes the padding. */
export const LENGTH_MASK = 0xff_ffff_ffff_ffffn
/** The unit that a disk writes atomically. */
const SECTOR_BYTES = 512
/** etcd writes a record's fields in this order, each after its tag. */
const Tag = { kind: 0x08, sum: 0x10, data: 0x1a } as const

/** Returns the record at `from`, delimited by its own protobuf fields instead of the length prefix, or undefined if there is none. */
export function recordAt(bytes: Buffer, from: number): Buffer | undefined {
  const rest = bytes.subarray(from)
  const reader = new BinaryReader(rest)
  try {
    for (const tag of [Tag.kind, Tag.sum]) {
      if (reader.uint32() !== tag) return undefined
      reader.uint32()
    }
    if (rest[reader.pos] === Tag.data) {
      reader.uint32()
      reader.bytes()
    }
  } catch {
    return undefined
  }
  return rest.subarray(0, reader.pos)
}

/**
 * Whether a complete record starts after `from`. Checksums cannot show this, since each continues from that of a previous record, which may
 * be lost. But eight bytes that state the exact length of the following record are unlikely to be a coincidence.
 */
export function hasRecordAfter(bytes: Buffer, from: number): boolean {
  for (let at = bytes.indexOf(Tag.kind, from + LENGTH_BYTES); at !== -1; at = bytes.indexOf(Tag.kind, at + 1)) {
    const length = Number(bytes.readBigUInt64LE(at - LENGTH_BYTES) & LENGTH_MASK)
    if (at + length <= bytes.length && recordAt(bytes, at)?.length === length) return true
  }
  return false
}

/** Whether a crash could have caused this: the file ends within the record, or one of its sectors was never written. */
export function isTorn(bytes: Buffer, from: number, length: number): boolean {
  const to = from + length
  if (to > bytes.length) return true
  for (let at = from; at < to;) {
    const end = Math.min(to, at - (at % SECTOR_BYTES) + SECTOR_BYTES)
    if (bytes.subarray(at, end).every((byte) => byte === 0)) return true
    at = end
  }
  return false
}
