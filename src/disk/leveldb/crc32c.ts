/**
 * CRC-32C, the checksum of LevelDB's records and blocks.
 */
import { crc, crcTables } from '../crc.ts'

const TABLES = crcTables(0x82f63b78)

/** The CRC of `bytes` in the range [`from`, `to`). @param initial The CRC of the preceding bytes. */
export function crc32c(bytes: Uint8Array, from = 0, to = bytes.length, initial = 0): number {
  return crc(TABLES, bytes, from, to, initial | 0) >>> 0
}

/** Masks a CRC as LevelDB stores it, by a rotation and an offset. A CRC over bytes that contain their own CRC would be weak. */
export function maskCrc(sum: number): number {
  return (((sum >>> 15) | (sum << 17)) + 0xa282ead8) >>> 0
}
