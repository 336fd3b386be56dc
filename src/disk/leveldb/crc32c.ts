/**
 * CRC-32C, with which LevelDB guards its records and blocks.
 *
 * Owns: the polynomial, and the form in which LevelDB stores the sum.
 */
import { crc, crcTables } from '../crc.ts'

const TABLES = crcTables(0x82f63b78)

/** The sum of `bytes` from `from` up to, but not including, `to`. @param before the sum of what comes in front of them. */
export function crc32c(bytes: Uint8Array, from = 0, to = bytes.length, before = 0): number {
  return crc(TABLES, bytes, from, to, before | 0) >>> 0
}

/** The sum as LevelDB stores it: turned and moved, since a sum over bytes that hold their own sum is weak. */
export function masked(sum: number): number {
  return (((sum >>> 15) | (sum << 17)) + 0xa282ead8) >>> 0
}
