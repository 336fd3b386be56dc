/**
 * The format of the log: records in segment files.
 *
 * Owns: the bytes and the names, and which records a segment holds whole. Leaves to others: what a missing one means (`recover.ts`).
 *
 * A record begins at a multiple of 512 bytes, so no write touches a sector that holds an earlier one. All numbers are big-endian.
 *
 * - Head: its own CRC-32 (u32), sequence (f64), length of the body (u32), CRC-32 of the body (u32), the first segment that is needed (u32).
 * - Body: length of the facts (u32), the facts as JSON, index of the first entry (f64), the entries (`entries.ts`).
 *
 * The sum of a head starts from its position and the segment's salt. That is random, and stands only in the file's name. So no value of a
 * client, and no sector of another place, passes for a head.
 */
import { crc32 } from 'node:zlib'
import type { Entry } from '../../raft/types.ts'
import type { LogMetadataChanges } from '../../replica/disk.ts'
import { CRC32, crc } from '../crc.ts'
import { bytesOfEntries, readEntries, writeEntries } from './entries.ts'

export const WAL_FOLDER = 'wal'

const SECTOR_BYTES = 512
const SEQUENCE_AT = 4
const LENGTH_AT = 12
const BODY_SUM_AT = 16
const FIRST_SEGMENT_AT = 20
const HEAD_BYTES = 24
const FACTS_AT = HEAD_BYTES + 4

export interface SegmentName {
  readonly number: number
  readonly salt: number
}

export interface LogRecord {
  /** One more than that of the record before it, in whichever segment. The first is 1. */
  readonly sequence: number
  readonly firstSegment: number
  /** The first record of a segment has all of them. */
  readonly facts: LogMetadataChanges
  readonly entries: readonly Entry[]
}

export interface SegmentContents {
  /** The sound ones, in order. */
  readonly records: readonly (LogRecord & { readonly from: number; readonly to: number })[]
  /** The highest in any sound head, also of a record that is not whole. 0 if there is none. */
  readonly sequenceMax: number
}

export function segmentPath({ number, salt }: SegmentName): string {
  return `${WAL_FOLDER}/${String(number).padStart(8, '0')}-${salt.toString(16).padStart(8, '0')}.wal`
}

/** The segments among the names of a folder, in order. */
export function segmentsIn(names: readonly string[]): SegmentName[] {
  const found = names.flatMap((name) => {
    const [, number, salt] = /^(\d+)-([0-9a-f]{8})\.wal$/.exec(name) ?? []
    return salt === undefined ? [] : [{ number: Number(number), salt: Number.parseInt(salt, 16) }]
  })
  return found.sort((a, b) => a.number - b.number)
}

/**
 * A record as it is to stand at `position`, in whole sectors.
 *
 * @param room is used for the bytes where they fit in.
 */
export function encodeRecord(
  record: LogRecord,
  salt: number,
  position: number,
  room: Buffer,
): { readonly bytes: Buffer; readonly entriesAt: number } {
  const facts = JSON.stringify(record.facts)
  const factsBytes = Buffer.byteLength(facts)
  const entriesAt = FACTS_AT + factsBytes + 8
  const end = entriesAt + bytesOfEntries(record.entries)
  const length = inSectors(end)
  const bytes = length <= room.length ? room.subarray(0, length) : Buffer.allocUnsafe(length)
  bytes.writeUInt32BE(factsBytes, HEAD_BYTES)
  bytes.write(facts, FACTS_AT)
  bytes.writeDoubleBE(record.entries[0]?.index ?? 0, entriesAt - 8)
  writeEntries(record.entries, bytes, entriesAt)
  bytes.fill(0, end)
  bytes.writeDoubleBE(record.sequence, SEQUENCE_AT)
  bytes.writeUInt32BE(end - HEAD_BYTES, LENGTH_AT)
  bytes.writeUInt32BE(crc32(bytes.subarray(HEAD_BYTES, end)), BODY_SUM_AT)
  bytes.writeUInt32BE(record.firstSegment, FIRST_SEGMENT_AT)
  bytes.writeInt32BE(crc(CRC32, bytes, SEQUENCE_AT, HEAD_BYTES, salt ^ position), 0)
  return { bytes, entriesAt }
}

/** Takes a segment apart, and goes on behind whatever is not sound. Entries are views of `bytes`, which stand at `position` in the file. */
export function readSegment(bytes: Buffer, salt: number, position = 0): SegmentContents {
  const records: SegmentContents['records'][number][] = []
  let sequenceMax = 0
  for (let from = 0, to = 0; from + HEAD_BYTES <= bytes.length; from = to) {
    to = from + SECTOR_BYTES
    const sum = crc(CRC32, bytes, from + SEQUENCE_AT, from + HEAD_BYTES, salt ^ (position + from))
    const sequence = bytes.readDoubleBE(from + SEQUENCE_AT)
    if (sum !== bytes.readInt32BE(from) || !Number.isSafeInteger(sequence) || sequence <= sequenceMax) continue
    sequenceMax = sequence
    const end = from + HEAD_BYTES + bytes.readUInt32BE(from + LENGTH_AT)
    to = inSectors(end)
    if (end > bytes.length) break
    if (crc32(bytes.subarray(from + HEAD_BYTES, end)) !== bytes.readUInt32BE(from + BODY_SUM_AT)) continue
    const indexAt = from + FACTS_AT + bytes.readUInt32BE(from + HEAD_BYTES)
    const facts = JSON.parse(bytes.toString('utf8', from + FACTS_AT, indexAt)) as LogMetadataChanges
    const entries = readEntries(bytes.subarray(indexAt + 8, end), bytes.readDoubleBE(indexAt))
    records.push({ sequence, firstSegment: bytes.readUInt32BE(from + FIRST_SEGMENT_AT), facts, entries, from, to })
  }
  return { records, sequenceMax }
}

function inSectors(bytes: number): number {
  return Math.ceil(bytes / SECTOR_BYTES) * SECTOR_BYTES
}
