/**
 * The checksum that every row carries on the disk.
 *
 * Owns: adding it and taking it off. It covers key and value, so that neither a changed bit nor a value under another's key is taken for
 * what was written. LevelDB copies rows from table to table without looking at them, and gives the copies good sums of its own.
 *
 * Format: the value, then the CRC-32 of value and key (u32, big-endian).
 */
import { crc32 } from 'node:zlib'
import { type ByteWriter, int32At } from '../../store/bytes.ts'
import type { RowBlock } from '../../store/saving/row-block.ts'
import { CRC32, crc } from '../crc.ts'

export const SEAL_BYTES = 4
/** Node.js sums longer rows faster than JavaScript does, in spite of what the call costs. */
const SHORT_BYTES_MAX = 512

/** Ends the value that `writer` is building, and returns it as it is stored. */
export function seal(key: Buffer, writer: ByteWriter): Buffer {
  writer.u32(0)
  const sealed = writer.finish()
  sealed.writeInt32BE(sumOf(key, sealed), sealed.length - SEAL_BYTES)
  return sealed
}

/** The value that was sealed under `key`, as a view of `sealed`; undefined when key or value have changed. */
export function unseal(key: Buffer, sealed: Buffer): Buffer | undefined {
  const end = sealed.length - SEAL_BYTES
  return end >= 0 && int32At(sealed, end) === sumOf(key, sealed) ? sealed.subarray(0, end) : undefined
}

/**
 * Takes the seals off short, sound rows in place, from `from` on.
 *
 * @returns `to`, or the first row that is not such a one. It is unchanged, and `unseal` has to judge it.
 */
export function unsealShort(rows: RowBlock, from: number, to: number): number {
  const { keys, keyFrom, keyTo, values, valueFrom, valueTo } = rows
  for (let at = from; at < to; at += 1) {
    const start = valueFrom[at] as number
    const end = (valueTo[at] as number) - SEAL_BYTES
    if (end < start || end - start > SHORT_BYTES_MAX) return at
    const sum = crc(CRC32, keys, keyFrom[at] as number, keyTo[at] as number, crc(CRC32, values, start, end, 0))
    if (sum !== int32At(values, end)) return at
    valueTo[at] = end
  }
  return to
}

/** What the seal of a row should be. Signed. */
export function sumOf(key: Buffer, sealed: Buffer): number {
  const length = sealed.length - SEAL_BYTES
  const ofValue = length <= SHORT_BYTES_MAX ? crc(CRC32, sealed, 0, length, 0) : crc32(sealed.subarray(0, length)) | 0
  return crc(CRC32, key, 0, key.length, ofValue)
}
