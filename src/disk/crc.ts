/**
 * Computes 32-bit CRCs over a range of a buffer.
 *
 * It uses slicing-by-8: eight bytes per step from eight tables (1.3 GB/s, against 0.4 with one table). Node.js offers only one polynomial,
 * and its call overhead exceeds the cost of checksumming a short row here.
 */

/** Entry `256 * n + b` is the contribution of byte `b` to the CRC when `n` bytes follow it in the step. */
export function crcTables(polynomial: number): Int32Array {
  const tables = new Int32Array(8 * 256)
  for (let byte = 0; byte < 256; byte += 1) {
    let sum = byte
    for (let bit = 0; bit < 8; bit += 1) sum = (sum & 1) === 0 ? sum >>> 1 : (sum >>> 1) ^ polynomial
    tables[byte] = sum
  }
  for (let at = 256; at < tables.length; at += 1) {
    const sum = tables[at - 256] as number
    tables[at] = (tables[sum & 0xff] as number) ^ (sum >>> 8)
  }
  return tables
}

/** For the CRC-32 of zlib. */
export const CRC32 = crcTables(0xedb88320)

/**
 * The CRC of `bytes` in the range [`from`, `to`). The result is signed, so that V8 does not allocate a heap number.
 *
 * @param initial The CRC of the preceding bytes.
 */
export function crc(tables: Int32Array, bytes: Uint8Array, from: number, to: number, initial: number): number {
  let sum = ~initial
  let at = from
  // Indexes stay within the arrays, so no element is undefined; a check for it here would cost half of the speed.
  for (; at + 8 <= to; at += 8) {
    sum =
      (tables[0x700 | ((sum & 0xff) ^ (bytes[at] as number))] as number) ^
      (tables[0x600 | (((sum >>> 8) & 0xff) ^ (bytes[at + 1] as number))] as number) ^
      (tables[0x500 | (((sum >>> 16) & 0xff) ^ (bytes[at + 2] as number))] as number) ^
      (tables[0x400 | ((sum >>> 24) ^ (bytes[at + 3] as number))] as number) ^
      (tables[0x300 | (bytes[at + 4] as number)] as number) ^
      (tables[0x200 | (bytes[at + 5] as number)] as number) ^
      (tables[0x100 | (bytes[at + 6] as number)] as number) ^
      (tables[bytes[at + 7] as number] as number)
  }
  for (; at < to; at += 1) sum = (tables[(sum ^ (bytes[at] as number)) & 0xff] as number) ^ (sum >>> 8)
  return ~sum
}
