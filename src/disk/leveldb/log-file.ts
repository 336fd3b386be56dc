/**
 * LevelDB's log format, which its journals and its MANIFEST have: records in blocks of 32 KiB, each piece with a sum of its own.
 *
 * Owns: taking a file apart, and telling a write that a crash tore from bytes that have changed. LevelDB itself drops both without a
 * word. Leaves to others: what the records say (`journals.ts`, `manifest.ts`).
 *
 * A piece is: masked CRC-32C of type and content (u32), length (u16), type, content; all little-endian. Where fewer than seven bytes are
 * left in a block, they are zeros. Each record was synced before the next was written, so a crash can tear the last one alone.
 */
import { crc32c, masked } from './crc32c.ts'

const BLOCK_BYTES = 32_768
const HEADER_BYTES = 7
/** What a disk writes whole or not at all. */
const SECTOR_BYTES = 512

const FULL = 1
const FIRST = 2
const MIDDLE = 3
const LAST = 4

/** What a file in this format holds. */
export interface LogFile {
  /** As far as the file is sound. */
  readonly records: readonly Buffer[]
  /** Where a last record begins that never reached the disk whole. */
  readonly tornAt: number | undefined
  /** Where a record begins that did, and has changed since. */
  readonly damagedAt: number | undefined
}

interface Piece {
  readonly type: number
  readonly from: number
  readonly to: number
}

/** Takes a file apart, from the record at `from` on. The records are views of it where they can be. */
export function readLogFile(bytes: Buffer, from = 0): LogFile {
  const records: Buffer[] = []
  let pieces: Buffer[] = []
  let begin = from
  for (let at = from; at < bytes.length; ) {
    const piece = pieceAt(bytes, at)
    const isBeginning = pieces.length === 0
    if (isBeginning) begin = at
    if (piece === undefined && isTear(bytes, begin, at)) return { records, tornAt: begin, damagedAt: undefined }
    if (piece === undefined || (piece.type === FULL || piece.type === FIRST) !== isBeginning) {
      return { records, tornAt: undefined, damagedAt: begin }
    }
    pieces.push(bytes.subarray(piece.from, piece.to))
    if (piece.type === FULL || piece.type === LAST) {
      records.push(pieces.length === 1 ? (pieces[0] as Buffer) : Buffer.concat(pieces))
      pieces = []
    }
    at = blockEnd(piece.to) - piece.to < HEADER_BYTES ? blockEnd(piece.to) : piece.to
  }
  return { records, tornAt: pieces.length === 0 ? undefined : begin, damagedAt: undefined }
}

/** Where the next sound record begins behind the byte at `at`; undefined when there is none. */
export function recordBehind(bytes: Buffer, at: number): number | undefined {
  for (let later = at + 1; later < bytes.length; later += 1) {
    const type = bytes[later + 6]
    if ((type === FULL || type === FIRST) && pieceAt(bytes, later) !== undefined) return later
  }
  return undefined
}

/** The bytes of a record that is to follow `length` bytes of sound ones. */
export function encodeLogRecord(record: Buffer, length: number): Buffer {
  const rest = blockEnd(length) - length
  const padding = Buffer.alloc(rest < HEADER_BYTES ? rest : 0)
  const pieces = [padding]
  for (let at = length + padding.length, from = 0; from < record.length; ) {
    const to = Math.min(record.length, from + blockEnd(at) - at - HEADER_BYTES)
    const [whole, part] = pieces.length === 1 ? [FULL, FIRST] : [LAST, MIDDLE]
    const piece = Buffer.concat([Buffer.alloc(HEADER_BYTES), record.subarray(from, to)])
    piece.writeUInt16LE(to - from, 4)
    piece[6] = to === record.length ? whole : part
    piece.writeUInt32LE(masked(crc32c(piece, 6, piece.length)), 0)
    pieces.push(piece)
    at += piece.length
    from = to
  }
  return Buffer.concat(pieces)
}

/** The end of the block in which the byte at `at` lies. */
function blockEnd(at: number): number {
  return at - (at % BLOCK_BYTES) + BLOCK_BYTES
}

/** The piece that begins at `at`; undefined when there is no sound one. */
function pieceAt(bytes: Buffer, at: number): Piece | undefined {
  if (at + HEADER_BYTES > bytes.length) return undefined
  const type = bytes[at + 6] as number
  const to = at + HEADER_BYTES + bytes.readUInt16LE(at + 4)
  if (type < FULL || type > LAST || to > bytes.length || to > blockEnd(at)) return undefined
  // A record goes on in the next block only when this one is full.
  if ((type === FIRST || type === MIDDLE) && to !== blockEnd(at)) return undefined
  return isSound(bytes, at, to) ? { type, from: at + HEADER_BYTES, to } : undefined
}

function isSound(bytes: Buffer, at: number, to: number): boolean {
  return masked(crc32c(bytes, at + 6, to)) === bytes.readUInt32LE(at)
}

/**
 * Whether the record that begins at `begin`, and has no sound piece at `at`, is the last one and was never written whole: the file ends
 * within it, or a sector of it is missing. A record that is all there, with a wrong sum, has changed.
 */
function isTear(bytes: Buffer, begin: number, at: number): boolean {
  if (at + HEADER_BYTES > bytes.length) return true
  if (recordBehind(bytes, at) !== undefined) return false
  // A piece ends with its block or with its record: where it is sound up to there, only its length has changed.
  if (isSound(bytes, at, Math.min(bytes.length, blockEnd(at)))) return false
  const end = at + HEADER_BYTES + bytes.readUInt16LE(at + 4)
  return (end > bytes.length && end <= blockEnd(at)) || hasHole(bytes, begin)
}

/** Whether a sector from `from` on still holds what was there before the write: zeros. */
function hasHole(bytes: Buffer, from: number): boolean {
  for (let at = from; at < bytes.length; ) {
    const end = Math.min(at - (at % SECTOR_BYTES) + SECTOR_BYTES, bytes.length)
    if (bytes.subarray(at, end).every((byte) => byte === 0)) return true
    at = end
  }
  return false
}
