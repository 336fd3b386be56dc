/**
 * Parses the ring file of format 2, in which batches of rows were synced before they were written to LevelDB.
 *
 * A sector is all zeros, or: CRC-32 of the rest (u32), the batch's sequence number (f64), the length of the batch's rows (u32), and the
 * next chunk of those rows. The CRC is seeded with the sector's number in the file. A row is: length of the key (u32), length of the value
 * (i32, -1 for a deletion), key, value. All numbers are big-endian.
 *
 * A disk writes a sector atomically. So a power cut leaves a mix of old and new sectors, and a wrong CRC always means damage. A value
 * cannot be mistaken for a batch either, because no sector begins with a client's bytes.
 */
import { crc32 } from 'node:zlib'
import type { Row } from '../../store/saving/rows.ts'

export const RING_FILE = 'RING'

const SECTOR_BYTES = 512
const COUNT_AT = 4
const LENGTH_AT = 12
const PAYLOAD_AT = 16
const PAYLOAD_BYTES = SECTOR_BYTES - PAYLOAD_AT
const ROW_HEADER_BYTES = 8
const DELETED = -1
const EMPTY = Buffer.alloc(SECTOR_BYTES)

/** Rows that were written together. */
export interface RingBatch {
  /** The batch's sequence number among all synced writes of the database. */
  readonly sequence: number
  readonly rows: readonly Row[]
}

export interface RingContents {
  /** The intact batches, ordered by `sequence`. Their rows are copies, not views of the file. */
  readonly batches: readonly RingBatch[]
  /** The highest sequence number in any intact sector, or 0 if there is none. */
  readonly sequenceMax: number
  /** The offsets of corrupt sectors. */
  readonly damagedAt: readonly number[]
}

/** Parses a ring file. Batches with a sequence number up to `after` are verified but not returned. */
export function readSectors(file: Buffer, after: number): RingContents {
  const payloads = new Map<number, Buffer[]>()
  const batches: RingBatch[] = []
  const damagedAt: number[] = []
  let sequenceMax = 0
  for (let at = 0; at + SECTOR_BYTES <= file.length; at += SECTOR_BYTES) {
    if (EMPTY.compare(file, at, at + SECTOR_BYTES) === 0) continue
    if (file.readUInt32BE(at) !== sectorChecksum(file, at, at)) {
      damagedAt.push(at)
      continue
    }
    const sequence = file.readDoubleBE(at + COUNT_AT)
    sequenceMax = Math.max(sequenceMax, sequence)
    if (sequence <= after) continue
    const length = file.readUInt32BE(at + LENGTH_AT)
    const found = payloads.get(sequence) ?? []
    payloads.set(sequence, found)
    found.push(file.subarray(at + PAYLOAD_AT, at + SECTOR_BYTES))
    if (found.length === sectorsFor(length)) batches.push({ sequence, rows: rowsIn(Buffer.concat(found, length)) })
  }
  return { batches: batches.sort((a, b) => a.sequence - b.sequence), sequenceMax, damagedAt }
}

function rowsIn(bytes: Buffer): Row[] {
  const rows: Row[] = []
  for (let at = 0; at < bytes.length;) {
    const keyAt = at + ROW_HEADER_BYTES
    const valueAt = keyAt + bytes.readUInt32BE(at)
    const valueBytes = bytes.readInt32BE(at + 4)
    const key = bytes.subarray(keyAt, valueAt)
    at = valueAt + Math.max(0, valueBytes)
    rows.push(valueBytes === DELETED ? { type: 'del', key } : { type: 'put', key, value: bytes.subarray(valueAt, at) })
  }
  return rows
}

function sectorsFor(length: number): number {
  return Math.ceil(length / PAYLOAD_BYTES)
}

/** The checksum of the sector at `at` in `bytes`, whose offset in the file is `position`. */
function sectorChecksum(bytes: Uint8Array, at: number, position: number): number {
  return crc32(bytes.subarray(at + COUNT_AT, at + SECTOR_BYTES), position / SECTOR_BYTES)
}
