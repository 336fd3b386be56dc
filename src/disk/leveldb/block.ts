/**
 * Parses the rows in one block of a LevelDB table.
 *
 * Each entry is: shared key bytes, unshared key bytes and value length, followed by the unshared bytes and the value. A key ends with its
 * row's sequence number and type (u64, little-endian, with the type in the lowest byte). The restart offsets and their count follow the
 * entries.
 */
import { DELETED, type RowBlock } from '../../store/saving/row-block.ts'
import { FieldError, FieldReader } from './fields.ts'

/** The sequence number and type after the user key. */
const SUFFIX_BYTES = 8
const VALUE = 1
/** Enough for the keys of a typical block. The buffer grows for larger blocks. */
const KEYS_BYTES_MIN = 16 * 1024

/** Orders internal keys by user key, and then newest first. */
export function compareInternalKeys(a: Buffer, b: Buffer): number {
  const endOfA = a.length - SUFFIX_BYTES
  const endOfB = b.length - SUFFIX_BYTES
  const byKey = a.subarray(0, endOfA).compare(b.subarray(0, endOfB))
  return byKey !== 0 ? byKey : readSequenceNumber(b, endOfB) - readSequenceNumber(a, endOfA)
}

/** The sequence number of the row whose user key ends at `keyTo`. Later writes have higher numbers. */
export function readSequenceNumber(keys: Buffer, keyTo: number): number {
  return keys.readUIntLE(keyTo + 1, 6)
}

/**
 * Replaces the content of `rows` with the newest row of each key. The sequence number and type remain in the buffer after each key.
 *
 * @throws FieldError if `block` is corrupt.
 */
export function readRows(block: Buffer, rows: RowBlock): void {
  const size = block.length
  const end = size < 4 ? -1 : size - 4 - 4 * block.readUInt32LE(size - 4)
  if (end < 0) throw new FieldError('a block holds no rows')
  rows.values = block
  rows.count = 0
  let keys = rows.keys
  let previousFrom = 0
  let keyFrom = 0
  for (let at = 0; at < end;) {
    let shared = block[at] as number
    let unshared = block[at + 1] as number
    let valueBytes = block[at + 2] as number
    if ((shared | unshared | valueBytes) < 128) at += 3
    else {
      const fields = new FieldReader(block, at)
      shared = fields.varint()
      unshared = fields.varint()
      valueBytes = fields.varint()
      at = fields.at
    }
    const length = shared + unshared
    const previousLength = keyFrom - previousFrom
    if (shared > previousLength || length < SUFFIX_BYTES || at + unshared + valueBytes > end) {
      throw new FieldError('a block holds an impossible row')
    }
    if (keyFrom + length > keys.length) keys = growKeys(rows, keyFrom + length)
    for (let byte = 0; byte < shared; byte += 1) keys[keyFrom + byte] = keys[previousFrom + byte] as number
    for (let byte = shared; byte < length; byte += 1) keys[keyFrom + byte] = block[at++] as number
    const keyTo = keyFrom + length - SUFFIX_BYTES
    const isOlder = length === previousLength && isSame(keys, previousFrom, keyFrom, length - SUFFIX_BYTES)
    if (!isOlder) rows.add(keyFrom, keyTo, at, keys[keyTo] === VALUE ? at + valueBytes : DELETED)
    at += valueBytes
    previousFrom = keyFrom
    keyFrom += length
  }
}

/** Compares from the end, where adjacent keys usually differ. */
function isSame(keys: Buffer, a: number, b: number, length: number): boolean {
  for (let byte = length - 1; byte >= 0; byte -= 1) if (keys[a + byte] !== keys[b + byte]) return false
  return true
}

function growKeys(rows: RowBlock, bytes: number): Buffer {
  const keys = Buffer.allocUnsafeSlow(Math.max(KEYS_BYTES_MIN, 2 * bytes))
  rows.keys.copy(keys)
  rows.keys = keys
  return keys
}
