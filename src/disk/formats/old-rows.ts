/**
 * The keys and checksums of rows in formats 1 and 2, which kept everything in one LevelDB.
 *
 * Rows of nodes, state metadata and events are as in the current format, except that their keys have a generation (u32) after the section
 * byte. Log rows are in `raft-rows.ts`.
 *
 * Format 1 had no checksums. In format 2, each row outside section `f` ends with a checksum. If the checksum is bitwise inverted, the value
 * is a Zstandard frame, optionally preceded by a skippable frame. During a migration from format 1, only the rows up to a certain key had
 * checksums.
 */
// No named imports: an old Node.js lacks Zstandard, and must get far enough to print the version error.
import zlib from 'node:zlib'
import { ROW_CHECKSUM_BYTES, rowChecksumOf, verifyRow } from '../checkpoint/row-checksum.ts'

export const FORMAT_SECTION = 0x66
export const RAFT_SECTION = 0x72
/** The count of all synced writes (f64, with a checksum). */
export const COUNT_KEY: Buffer = Buffer.from([FORMAT_SECTION, 0x63])
/** During a migration from format 1, the last key whose row has a checksum. */
export const MIGRATED_KEY: Buffer = Buffer.from([FORMAT_SECTION, 0x6d])
/** The current generation (u32). Without this row it is 1. */
export const GENERATION_KEY: Buffer = Buffer.from([0x67])

const GENERATION_BYTES = 4
const SKIPPABLE_FRAME_MAGIC = 0x184d2a50

/** Returns the value of a stored row, or undefined if the row is corrupt. */
export type RowDecoder = (key: Buffer, stored: Buffer) => Buffer | undefined

/** @param migrated the row under `MIGRATED_KEY`. */
export function rowDecoderFor(version: number, migrated: Buffer | undefined): RowDecoder {
  return (key, stored) => {
    if (version === 1 || (migrated !== undefined && key.compare(migrated) > 0)) return stored
    return verifyRow(key, stored) ?? decompressRow(key, stored)
  }
}

/** Converts a key to the current format, if the row belongs to that generation's state. */
export function stateKeyOf(key: Buffer, generation: number): Buffer | undefined {
  const isOfState = key[0] !== RAFT_SECTION && key.length > GENERATION_BYTES && key.readUInt32BE(1) === generation
  return isOfState ? Buffer.concat([key.subarray(0, 1), key.subarray(1 + GENERATION_BYTES)]) : undefined
}

/** Decodes the row under `COUNT_KEY`. Returns undefined if it is corrupt. */
export function parseWriteCount(stored: Buffer | undefined): number | undefined {
  return stored === undefined ? 0 : verifyRow(COUNT_KEY, stored)?.readDoubleBE()
}

function decompressRow(key: Buffer, stored: Buffer): Buffer | undefined {
  const end = stored.length - ROW_CHECKSUM_BYTES
  if (end < 8 || stored.readInt32BE(end) !== ~rowChecksumOf(key, stored)) return undefined
  const from = stored.readUInt32LE(0) === SKIPPABLE_FRAME_MAGIC ? 8 + stored.readUInt32LE(4) : 0
  try {
    return zlib.zstdDecompressSync(stored.subarray(from, end))
  } catch {
    // Damage has inverted the checksum of a row that was not compressed.
    return undefined
  }
}
