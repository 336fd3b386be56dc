/** Writes data as the releases with format 2 did: checksummed rows, and batches in the RING file. */
import { crc32 } from 'node:zlib'
import type { Row } from '../../../src/store/saving/rows.ts'

export const SECTOR_BYTES = 512
export const BLOCK_BYTES = 4096
const PIECE_BYTES = SECTOR_BYTES - 16

/** @param isCompressed inverts the sum, which says that `value` is a Zstandard frame. */
export function sealed(key: Buffer, value: Buffer, isCompressed = false): Buffer {
  const sum = crc32(key, crc32(value))
  return Buffer.concat([value, int32(isCompressed ? ~sum : sum)])
}

/** Puts a batch into `ring`. @returns how many bytes it takes there. */
export function writeBatch(ring: Buffer, rows: readonly Row[], count: number, position: number): number {
  const all = Buffer.concat(
    rows.flatMap((row) =>
      row.type === 'put'
        ? [int32(row.key.length), int32(row.value.length), row.key, row.value]
        : [int32(row.key.length), int32(-1), row.key],
    ),
  )
  let at = position
  for (let from = 0; from < all.length; from += PIECE_BYTES, at += SECTOR_BYTES) {
    const sector = ring.subarray(at, at + SECTOR_BYTES).fill(0)
    sector.writeDoubleBE(count, 4)
    sector.writeUInt32BE(all.length, 12)
    all.copy(sector, 16, from)
    sector.writeUInt32BE(crc32(sector.subarray(4), at / SECTOR_BYTES))
  }
  return Math.ceil((at - position) / BLOCK_BYTES) * BLOCK_BYTES
}

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeInt32BE(value | 0)
  return bytes
}
