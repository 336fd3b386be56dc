/**
 * The checksum that every row carries on the disk, and the compression of long rows.
 *
 * Owns: adding both and taking them off. The sum covers key and value, so that neither a changed bit nor a value under another's key is taken
 * for what was written. LevelDB copies rows from table to table without looking at them, and gives the copies good sums of its own.
 *
 * LevelDB compresses only its tables, and does so again each time it merges them. A row that is compressed here is also short in the
 * journal, in LevelDB's memory and in every merge. Rows of events gain most, because they repeat keys and values.
 *
 * Format: the value, then the CRC-32 of value and key (u32, big-endian). If all bits of the sum are inverted, the value is a Zstandard frame.
 * A skippable frame may stand in front of that one. It holds the length of the plain value (u32, little-endian) and a copy of its head, which
 * is all that a start needs of most rows of events.
 */
// Zstandard is not imported by name: an old Node.js lacks it, and has to get as far as being refused in a sentence.
import zlib, { constants, crc32 } from 'node:zlib'
import { int32At } from '../store/bytes.ts'
import { eventHeadBytes } from '../store/event-rows.ts'
import type { RowBlock } from '../store/row-block.ts'
import { Section } from '../store/rows.ts'
import { CRC32, crc } from './crc.ts'
import { ANY_KEY, dataDamaged } from './errors.ts'

const SEAL_BYTES = 4
/** Node.js sums longer rows faster than JavaScript does, in spite of what the call costs. */
const SHORT_BYTES_MAX = 512

/** For shorter rows, setting up the compressor costs more than it saves. */
const COMPRESSED_BYTES_MIN = 32 * 1024
/** Longer rows would hold the loop for too long. */
const COMPRESSED_BYTES_MAX = 2 * 1024 * 1024
/** Negative levels only look for repetitions, and pass quickly over values that have none. Node.js takes -1 for "not given". */
const COMPRESSION = { [constants.ZSTD_c_compressionLevel]: -2 }
/** A skippable frame begins with this number, and the length of its content follows. */
const SKIPPABLE = 0x184d2a50
const HEAD_AT = 12

/** The row's value as it is stored. */
export function seal(key: Buffer, plain: Buffer): Buffer {
  const value = compressed(key, plain)
  const end = value.length
  const sealed = Buffer.allocUnsafe(end + SEAL_BYTES)
  sealed.set(value)
  const sum = sumOf(key, value, end)
  sealed.writeInt32BE(value === plain ? sum : ~sum, end)
  return sealed
}

/** The value that was sealed under `key`, which may be a view of `sealed`; undefined when key or value have changed. */
export function unseal(key: Buffer, sealed: Buffer): Buffer | undefined {
  const form = formOf(key, sealed)
  const value = sealed.subarray(0, -SEAL_BYTES)
  if (form === 'plain') return value
  return form === 'compressed' ? decompressed(value) : undefined
}

/** As `unseal`. @throws StoreError MUSTER_DATA_DAMAGED, which names `directory`, when key or value are not what was written. */
export function unsealOrFail(directory: string, key: Buffer, sealed: Buffer): Buffer {
  const value = unseal(key, sealed)
  if (value !== undefined) return value
  const what = `the row ${JSON.stringify(key.toString('latin1', 0, 100))} is not what was written`
  throw dataDamaged(directory, { file: 'db', what, missing: ANY_KEY })
}

/**
 * Takes the seals off short, sound rows in place, from `from` on.
 *
 * @returns `to`, or the first row that is not such a one. It is unchanged, and `unseal` has to judge it.
 */
export function unsealShort(rows: RowBlock, from: number, to: number): number {
  const { keys, keyFrom, keyTo, values, valueFrom, valueTo } = rows
  for (let at = from; at < to; at += 1) {
    const start = valueFrom[at] as number
    const end = (valueTo[at] as number) - SEAL_BYTES
    if (end < start || end - start > SHORT_BYTES_MAX) return at
    const sum = crc(CRC32, keys, keyFrom[at] as number, keyTo[at] as number, crc(CRC32, values, start, end, 0))
    if (sum !== int32At(values, end)) return at
    valueTo[at] = end
  }
  return to
}

/** Head and length of a sound, compressed row, without decompressing it. Undefined: it is no such row, and `unseal` has to judge it. */
export function headOf(key: Buffer, sealed: Buffer): { readonly head: Buffer; readonly length: number } | undefined {
  const end = frameAt(sealed)
  if (end === 0 || formOf(key, sealed) !== 'compressed') return undefined
  return { head: sealed.subarray(HEAD_AT, end), length: sealed.readUInt32LE(HEAD_AT - 4) }
}

function formOf(key: Buffer, sealed: Buffer): 'plain' | 'compressed' | 'changed' {
  const end = sealed.length - SEAL_BYTES
  if (end < 0) return 'changed'
  const difference = int32At(sealed, end) ^ sumOf(key, sealed, end)
  if (difference === 0) return 'plain'
  return difference === ~0 ? 'compressed' : 'changed'
}

/** Of the first `length` bytes of `value`, and the key. Signed. */
function sumOf(key: Buffer, value: Buffer, length: number): number {
  const ofValue = length <= SHORT_BYTES_MAX ? crc(CRC32, value, 0, length, 0) : crc32(value.subarray(0, length)) | 0
  return crc(CRC32, key, 0, key.length, ofValue)
}

/** `plain` itself, if compressing it does not pay. */
function compressed(key: Buffer, plain: Buffer): Buffer {
  if (plain.length < COMPRESSED_BYTES_MIN || plain.length > COMPRESSED_BYTES_MAX) return plain
  // A compressor that knows the length sets up less memory.
  const frame = zlib.zstdCompressSync(plain, { params: COMPRESSION, pledgedSrcSize: plain.length })
  const value = key[0] === Section.events ? withHead(frame, plain) : frame
  return value.length < plain.length ? value : plain
}

function withHead(frame: Buffer, plain: Buffer): Buffer {
  const head = plain.subarray(0, eventHeadBytes(plain))
  const numbers = Buffer.allocUnsafe(HEAD_AT)
  numbers.writeUInt32LE(SKIPPABLE, 0)
  numbers.writeUInt32LE(4 + head.length, 4)
  numbers.writeUInt32LE(plain.length, 8)
  return Buffer.concat([numbers, head, frame])
}

/** Where the Zstandard frame of a compressed value begins. */
function frameAt(value: Buffer): number {
  return value.length >= HEAD_AT && value.readUInt32LE(0) === SKIPPABLE ? 8 + value.readUInt32LE(4) : 0
}

function decompressed(value: Buffer): Buffer | undefined {
  try {
    const plain = zlib.zstdDecompressSync(value.subarray(frameAt(value)), { chunkSize: 64 * 1024 })
    return plain.length > value.length ? plain : undefined
  } catch {
    // Damage has inverted the sum of a row that was not compressed.
    return undefined
  }
}
