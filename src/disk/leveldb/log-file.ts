/**
 * Reads and writes LevelDB's log format, used by its journals and its MANIFEST: records are split into checksummed fragments within blocks
 * of 32 KiB.
 *
 * The reader distinguishes a torn write from corruption. LevelDB itself silently drops both.
 *
 * A fragment is: masked CRC-32C of type and content (u32), length (u16), type, content; all little-endian. If fewer than seven bytes are
 * left in a block, they are zeros. Each record was synced before the next was written, so a crash can tear only the last record.
 */
import { crc32c, maskCrc } from './crc32c.ts'

export const BLOCK_BYTES = 32_768
const HEADER_BYTES = 7
/** The unit that a disk writes atomically. */
const SECTOR_BYTES = 512

const FULL = 1
const FIRST = 2
const MIDDLE = 3
const LAST = 4

/** The parsed content of a file in this format. */
export interface LevelLogFile {
  /** The records before the first torn or corrupt one. */
  readonly records: readonly Buffer[]
  /** The offset of a last record that was only partly written. */
  readonly tornAt: number | undefined
  /** The offset of a record that was written completely and has been corrupted since. */
  readonly damagedAt: number | undefined
}

interface Fragment {
  readonly type: number
  readonly from: number
  readonly to: number
}

/** Parses a file, starting with the record at `from`. The records are views of `bytes` where possible. */
export function readLogFile(bytes: Buffer, from = 0): LevelLogFile {
  const records: Buffer[] = []
  let fragments: Buffer[] = []
  let begin = from
  for (let at = from; at < bytes.length;) {
    const fragment = fragmentAt(bytes, at)
    const isBeginning = fragments.length === 0
    if (isBeginning) begin = at
    if (fragment === undefined && isTornWrite(bytes, begin, at)) return { records, tornAt: begin, damagedAt: undefined }
    if (fragment === undefined || (fragment.type === FULL || fragment.type === FIRST) !== isBeginning) {
      return { records, tornAt: undefined, damagedAt: begin }
    }
    fragments.push(bytes.subarray(fragment.from, fragment.to))
    if (fragment.type === FULL || fragment.type === LAST) {
      records.push(fragments.length === 1 ? (fragments[0] as Buffer) : Buffer.concat(fragments))
      fragments = []
    }
    at = blockEnd(fragment.to) - fragment.to < HEADER_BYTES ? blockEnd(fragment.to) : fragment.to
  }
  return { records, tornAt: fragments.length === 0 ? undefined : begin, damagedAt: undefined }
}

/** The offset of the next intact record after `at`, or undefined if there is none. */
export function findNextRecord(bytes: Buffer, at: number): number | undefined {
  for (let later = at + 1; later < bytes.length; later += 1) {
    const type = bytes[later + 6]
    if ((type === FULL || type === FIRST) && fragmentAt(bytes, later) !== undefined) return later
  }
  return undefined
}

/** Encodes a record to be appended at the file offset `length`. */
export function encodeLogRecord(record: Buffer, length: number): Buffer {
  const rest = blockEnd(length) - length
  const padding = Buffer.alloc(rest < HEADER_BYTES ? rest : 0)
  const fragments = [padding]
  for (let at = length + padding.length, from = 0; from < record.length;) {
    const to = Math.min(record.length, from + blockEnd(at) - at - HEADER_BYTES)
    const [whole, part] = fragments.length === 1 ? [FULL, FIRST] : [LAST, MIDDLE]
    const fragment = Buffer.concat([Buffer.alloc(HEADER_BYTES), record.subarray(from, to)])
    fragment.writeUInt16LE(to - from, 4)
    fragment[6] = to === record.length ? whole : part
    fragment.writeUInt32LE(maskCrc(crc32c(fragment, 6, fragment.length)), 0)
    fragments.push(fragment)
    at += fragment.length
    from = to
  }
  return Buffer.concat(fragments)
}

/** The end of the block in which the byte at `at` lies. */
function blockEnd(at: number): number {
  return at - (at % BLOCK_BYTES) + BLOCK_BYTES
}

/** The fragment that begins at `at`, or undefined if it is not intact. */
function fragmentAt(bytes: Buffer, at: number): Fragment | undefined {
  if (at + HEADER_BYTES > bytes.length) return undefined
  const type = bytes[at + 6] as number
  const to = at + HEADER_BYTES + bytes.readUInt16LE(at + 4)
  if (type < FULL || type > LAST || to > bytes.length || to > blockEnd(at)) return undefined
  // A record continues in the next block only if this block is full.
  if ((type === FIRST || type === MIDDLE) && to !== blockEnd(at)) return undefined
  return hasValidCrc(bytes, at, to) ? { type, from: at + HEADER_BYTES, to } : undefined
}

function hasValidCrc(bytes: Buffer, at: number, to: number): boolean {
  return maskCrc(crc32c(bytes, at + 6, to)) === bytes.readUInt32LE(at)
}

/**
 * Whether the record at `begin`, which has no intact fragment at `at`, is the last record and was only partly written: the file ends within
 * it, or one of its sectors is missing. A complete record with a wrong CRC is corrupt instead.
 */
function isTornWrite(bytes: Buffer, begin: number, at: number): boolean {
  if (at + HEADER_BYTES > bytes.length) return true
  if (findNextRecord(bytes, at) !== undefined) return false
  // A fragment ends with its block or its record. If the CRC matches up to there, only the length field is corrupt.
  if (hasValidCrc(bytes, at, Math.min(bytes.length, blockEnd(at)))) return false
  const end = at + HEADER_BYTES + bytes.readUInt16LE(at + 4)
  return (end > bytes.length && end <= blockEnd(at)) || hasZeroSector(bytes, begin)
}

/** Whether a sector at or after `from` is still all zeros, as before the write. */
function hasZeroSector(bytes: Buffer, from: number): boolean {
  for (let at = from; at < bytes.length;) {
    const end = Math.min(at - (at % SECTOR_BYTES) + SECTOR_BYTES, bytes.length)
    if (bytes.subarray(at, end).every((byte) => byte === 0)) return true
    at = end
  }
  return false
}
