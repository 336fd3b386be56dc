/**
 * The ring of format 2: the file in which batches of rows were synced before LevelDB got them.
 *
 * Owns: its bytes, and which batches it holds whole. Leaves to others: what a missing one means (`migration.ts`).
 *
 * A sector is all zeros, or: CRC-32 of the rest (u32), the count of its batch (f64), the length of that batch's rows (u32), the next piece of
 * them. The sum starts from the sector's number in the file. A row is: length of the key (u32), length of the value (i32, -1 for a deletion),
 * key, value. All numbers are big-endian.
 *
 * A disk writes a sector whole or not at all. So a power cut leaves old and new sectors side by side, and a wrong sum is always damage. No
 * value can pass for a batch either, because no sector begins with a client's bytes.
 */
import { crc32 } from 'node:zlib'
import type { Row } from '../../store/saving/rows.ts'

export const RING_FILE = 'RING'

const SECTOR_BYTES = 512
const COUNT_AT = 4
const LENGTH_AT = 12
const PIECE_AT = 16
const PIECE_BYTES = SECTOR_BYTES - PIECE_AT
const ROW_HEAD_BYTES = 8
const DELETED = -1
const EMPTY = Buffer.alloc(SECTOR_BYTES)

/** Rows that were written together. */
export interface Batch {
  /** Its number among all synced writes of the database. */
  readonly count: number
  readonly rows: readonly Row[]
}

/** What a file of sectors holds. */
export interface Sectors {
  /** Those that are intact, in the order of their counts. Their rows are not views of the file. */
  readonly batches: readonly Batch[]
  /** The highest count in any sound sector; 0 if there is none. */
  readonly countMax: number
  /** Where sectors begin that are not what was written. */
  readonly damagedAt: readonly number[]
}

/** Takes a file apart. Batches up to the count `after` are checked, but left out. */
export function readSectors(file: Buffer, after: number): Sectors {
  const pieces = new Map<number, Buffer[]>()
  const batches: Batch[] = []
  const damagedAt: number[] = []
  let countMax = 0
  for (let at = 0; at + SECTOR_BYTES <= file.length; at += SECTOR_BYTES) {
    if (EMPTY.compare(file, at, at + SECTOR_BYTES) === 0) continue
    if (file.readUInt32BE(at) !== sumOf(file, at, at)) {
      damagedAt.push(at)
      continue
    }
    const count = file.readDoubleBE(at + COUNT_AT)
    countMax = Math.max(countMax, count)
    if (count <= after) continue
    const length = file.readUInt32BE(at + LENGTH_AT)
    const found = pieces.get(count) ?? []
    pieces.set(count, found)
    found.push(file.subarray(at + PIECE_AT, at + SECTOR_BYTES))
    if (found.length === sectorsFor(length)) batches.push({ count, rows: rowsIn(Buffer.concat(found, length)) })
  }
  return { batches: batches.sort((a, b) => a.count - b.count), countMax, damagedAt }
}

function rowsIn(bytes: Buffer): Row[] {
  const rows: Row[] = []
  for (let at = 0; at < bytes.length; ) {
    const keyAt = at + ROW_HEAD_BYTES
    const valueAt = keyAt + bytes.readUInt32BE(at)
    const valueBytes = bytes.readInt32BE(at + 4)
    const key = bytes.subarray(keyAt, valueAt)
    at = valueAt + Math.max(0, valueBytes)
    rows.push(valueBytes === DELETED ? { type: 'del', key } : { type: 'put', key, value: bytes.subarray(valueAt, at) })
  }
  return rows
}

function sectorsFor(length: number): number {
  return Math.ceil(length / PIECE_BYTES)
}

/** Of the sector at `at` in `bytes`, whose place in the file is `position`. */
function sumOf(bytes: Uint8Array, at: number, position: number): number {
  return crc32(bytes.subarray(at + COUNT_AT, at + SECTOR_BYTES), position / SECTOR_BYTES)
}
