/**
 * Adds and verifies the checksum that every row carries on disk.
 *
 * It covers key and value, so it detects both a flipped bit and a value stored under the wrong key. LevelDB's own checksums are not enough:
 * it copies rows between tables unverified, and gives the copies valid checksums.
 *
 * Format: the value, then the CRC-32 of value and key (u32, big-endian).
 */
import { crc32 } from 'node:zlib'
import { type ByteWriter, int32At } from '../../store/bytes.ts'
import type { RowBlock } from '../../store/saving/row-block.ts'
import { CRC32, crc } from '../crc.ts'

export const ROW_CHECKSUM_BYTES = 4
/** Above this length, the native CRC of Node.js is faster than JavaScript despite the call overhead. */
const SHORT_BYTES_MAX = 512

/** Appends the checksum to the value in `writer`, and returns the bytes to store. */
export function appendChecksum(key: Buffer, writer: ByteWriter): Buffer {
  writer.u32(0)
  const stored = writer.finish()
  stored.writeInt32BE(rowChecksumOf(key, stored), stored.length - ROW_CHECKSUM_BYTES)
  return stored
}

/** Returns the value without its checksum, as a view of `stored`, or undefined if the checksum does not match. */
export function verifyRow(key: Buffer, stored: Buffer): Buffer | undefined {
  const end = stored.length - ROW_CHECKSUM_BYTES
  return end >= 0 && int32At(stored, end) === rowChecksumOf(key, stored) ? stored.subarray(0, end) : undefined
}

/**
 * Verifies short rows and strips their checksums in place, starting at `from`.
 *
 * @returns `to`, or the first row that is long or invalid. That row is unchanged, and must be checked with `verifyRow`.
 */
export function verifyShortRows(rows: RowBlock, from: number, to: number): number {
  const { keys, keyFrom, keyTo, values, valueFrom, valueTo } = rows
  for (let at = from; at < to; at += 1) {
    const start = valueFrom[at] as number
    const end = (valueTo[at] as number) - ROW_CHECKSUM_BYTES
    if (end < start || end - start > SHORT_BYTES_MAX) return at
    const sum = crc(CRC32, keys, keyFrom[at] as number, keyTo[at] as number, crc(CRC32, values, start, end, 0))
    if (sum !== int32At(values, end)) return at
    valueTo[at] = end
  }
  return to
}

/** The expected checksum of a stored row, as a signed integer. */
export function rowChecksumOf(key: Buffer, stored: Buffer): number {
  const length = stored.length - ROW_CHECKSUM_BYTES
  const ofValue = length <= SHORT_BYTES_MAX ? crc(CRC32, stored, 0, length, 0) : crc32(stored.subarray(0, length)) | 0
  return crc(CRC32, key, 0, key.length, ofValue)
}
