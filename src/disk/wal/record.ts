/**
 * Encodes and parses the records in the log's segment files. `recover.ts` interprets missing records.
 *
 * A record begins at a multiple of 512 bytes, so no write touches a sector that holds an earlier record. All numbers are big-endian.
 *
 * - Header: its own CRC-32 (u32), sequence (f64), body length (u32), CRC-32 of the body (u32), first needed segment (u32).
 * - Body: metadata length (u32), the log metadata as JSON, index of the first entry (f64), the entries (`entries.ts`).
 *
 * The header's CRC is seeded with its position and the segment's salt. The salt is random, and appears only in the file name. So neither a
 * client's value nor a sector from elsewhere can be mistaken for a header.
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
const BODY_CRC_AT = 16
const FIRST_SEGMENT_AT = 20
const HEADER_BYTES = 24
const METADATA_AT = HEADER_BYTES + 4

export interface SegmentName {
  readonly number: number
  /** A random number from the file name, which seeds the CRC of each record header. */
  readonly salt: number
}

export interface LogRecord {
  /** Increases by one with each record, across segments. The first record has 1. */
  readonly sequence: number
  /** The number of the oldest segment that recovery needs, as of this record. */
  readonly firstSegment: number
  /** Changes to the log metadata. The first record of a segment has the complete metadata. */
  readonly metadata: LogMetadataChanges
  readonly entries: readonly Entry[]
}

export interface SegmentContents {
  /** The intact records, in order. */
  readonly records: readonly (LogRecord & { readonly from: number; readonly to: number })[]
  /** The highest sequence in any intact header, even of an incomplete record. 0 if there is none. */
  readonly sequenceMax: number
}

export function segmentPath({ number, salt }: SegmentName): string {
  return `${WAL_FOLDER}/${String(number).padStart(8, '0')}-${salt.toString(16).padStart(8, '0')}.wal`
}

/** The segments in a folder listing, in order. */
export function segmentsIn(names: readonly string[]): SegmentName[] {
  const found = names.flatMap((name) => {
    const [, number, salt] = /^(\d+)-([0-9a-f]{8})\.wal$/.exec(name) ?? []
    return salt === undefined ? [] : [{ number: Number(number), salt: Number.parseInt(salt, 16) }]
  })
  return found.sort((a, b) => a.number - b.number)
}

/**
 * Encodes a record to be written at `position`, padded to whole sectors.
 *
 * @param scratch Used for the result if it is large enough.
 */
export function encodeRecord(
  record: LogRecord,
  salt: number,
  position: number,
  scratch: Buffer,
): { readonly bytes: Buffer; readonly entriesAt: number } {
  const metadata = JSON.stringify(record.metadata)
  const metadataBytes = Buffer.byteLength(metadata)
  const entriesAt = METADATA_AT + metadataBytes + 8
  const end = entriesAt + bytesOfEntries(record.entries)
  const length = roundUpToSector(end)
  const bytes = length <= scratch.length ? scratch.subarray(0, length) : Buffer.allocUnsafe(length)
  bytes.writeUInt32BE(metadataBytes, HEADER_BYTES)
  bytes.write(metadata, METADATA_AT)
  bytes.writeDoubleBE(record.entries[0]?.index ?? 0, entriesAt - 8)
  writeEntries(record.entries, bytes, entriesAt)
  bytes.fill(0, end)
  bytes.writeDoubleBE(record.sequence, SEQUENCE_AT)
  bytes.writeUInt32BE(end - HEADER_BYTES, LENGTH_AT)
  bytes.writeUInt32BE(crc32(bytes.subarray(HEADER_BYTES, end)), BODY_CRC_AT)
  bytes.writeUInt32BE(record.firstSegment, FIRST_SEGMENT_AT)
  bytes.writeInt32BE(crc(CRC32, bytes, SEQUENCE_AT, HEADER_BYTES, salt ^ position), 0)
  return { bytes, entriesAt }
}

/** Parses a segment, skipping anything that is not intact. Entries are views of `bytes`, which start at `position` in the file. */
export function readSegment(bytes: Buffer, salt: number, position = 0): SegmentContents {
  const records: SegmentContents['records'][number][] = []
  let sequenceMax = 0
  for (let from = 0, to = 0; from + HEADER_BYTES <= bytes.length; from = to) {
    to = from + SECTOR_BYTES
    const sum = crc(CRC32, bytes, from + SEQUENCE_AT, from + HEADER_BYTES, salt ^ (position + from))
    const sequence = bytes.readDoubleBE(from + SEQUENCE_AT)
    if (sum !== bytes.readInt32BE(from) || !Number.isSafeInteger(sequence) || sequence <= sequenceMax) continue
    sequenceMax = sequence
    const end = from + HEADER_BYTES + bytes.readUInt32BE(from + LENGTH_AT)
    to = roundUpToSector(end)
    if (end > bytes.length) break
    if (crc32(bytes.subarray(from + HEADER_BYTES, end)) !== bytes.readUInt32BE(from + BODY_CRC_AT)) continue
    const indexAt = from + METADATA_AT + bytes.readUInt32BE(from + HEADER_BYTES)
    const metadata = JSON.parse(bytes.toString('utf8', from + METADATA_AT, indexAt)) as LogMetadataChanges
    const entries = readEntries(bytes.subarray(indexAt + 8, end), bytes.readDoubleBE(indexAt))
    records.push({ sequence, firstSegment: bytes.readUInt32BE(from + FIRST_SEGMENT_AT), metadata, entries, from, to })
  }
  return { records, sequenceMax }
}

function roundUpToSector(bytes: number): number {
  return Math.ceil(bytes / SECTOR_BYTES) * SECTOR_BYTES
}
