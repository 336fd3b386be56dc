/**
 * The rows of formats 1 and 2, which kept everything in one LevelDB.
 *
 * Owns: their keys and their seals. Leaves to others: the rows of the log (`raft-rows.ts`). Nodes, marks and events are what they are now,
 * but their keys have a generation (u32) behind the section.
 *
 * Format 1 had no checksums. In format 2 each row outside the section `f` ends with one. If all its bits are inverted, the value is a
 * Zstandard frame, behind an optional skippable one. While format 1 was being migrated, only rows up to a key had theirs.
 */
// Zstandard is not imported by name: an old Node.js lacks it, and has to get as far as being refused in a sentence.
import zlib from 'node:zlib'
import { SEAL_BYTES, sumOf, unseal } from '../checkpoint/row-checksum.ts'

export const FORMAT_SECTION = 0x66
export const RAFT_SECTION = 0x72
/** The count of all synced writes (f64, sealed). */
export const COUNT_KEY: Buffer = Buffer.from([FORMAT_SECTION, 0x63])
/** The last key that has its checksum, while others have none. */
export const MIGRATED_KEY: Buffer = Buffer.from([FORMAT_SECTION, 0x6d])
/** The generation that counts (u32). Without this row it is 1. */
export const GENERATION_KEY: Buffer = Buffer.from([0x67])

const GENERATION_BYTES = 4
const SKIPPABLE = 0x184d2a50

/** Gives the value of a stored row, or undefined if that has changed. */
export type Opener = (key: Buffer, stored: Buffer) => Buffer | undefined

/** @param migrated the row under `MIGRATED_KEY`. */
export function openerOf(version: number, migrated: Buffer | undefined): Opener {
  return (key, stored) => {
    if (version === 1 || (migrated !== undefined && key.compare(migrated) > 0)) return stored
    return unseal(key, stored) ?? decompressed(key, stored)
  }
}

/** The key as it is now, if the row is one of that generation's state. */
export function stateKeyOf(key: Buffer, generation: number): Buffer | undefined {
  const isOfState = key[0] !== RAFT_SECTION && key.length > GENERATION_BYTES && key.readUInt32BE(1) === generation
  return isOfState ? Buffer.concat([key.subarray(0, 1), key.subarray(1 + GENERATION_BYTES)]) : undefined
}

/** What a stored row under `COUNT_KEY` says; undefined if it has changed. */
export function countIn(sealed: Buffer | undefined): number | undefined {
  return sealed === undefined ? 0 : unseal(COUNT_KEY, sealed)?.readDoubleBE()
}

function decompressed(key: Buffer, sealed: Buffer): Buffer | undefined {
  const end = sealed.length - SEAL_BYTES
  if (end < 8 || sealed.readInt32BE(end) !== ~sumOf(key, sealed)) return undefined
  const from = sealed.readUInt32LE(0) === SKIPPABLE ? 8 + sealed.readUInt32LE(4) : 0
  try {
    return zlib.zstdDecompressSync(sealed.subarray(from, end))
  } catch {
    // Damage has inverted the sum of a row that was not compressed.
    return undefined
  }
}
