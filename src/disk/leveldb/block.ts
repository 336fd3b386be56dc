/**
 * The rows in one block of a table.
 *
 * Owns: taking them apart. Entries of a block are: bytes shared with the key before, bytes that follow, length of the value; then both. A key
 * ends with number and kind of its row (u64, little-endian: the kind is the lowest byte). Behind the entries stand offsets, and their number.
 */
import { DELETED, type RowBlock } from '../../store/saving/row-block.ts'
import { FieldError, FieldReader } from './fields.ts'

/** Behind the key: number and kind. */
const SUFFIX_BYTES = 8
const VALUE = 1
/** Room for the keys of a usual block. There is more for others. */
const KEYS_BYTES_MIN = 16 * 1024

/** Compares keys that end with number and kind: by key, then the newest first. */
export function compareRows(a: Buffer, b: Buffer): number {
  const [endOfA, endOfB] = [a.length - SUFFIX_BYTES, b.length - SUFFIX_BYTES]
  const byKey = a.subarray(0, endOfA).compare(b.subarray(0, endOfB))
  return byKey !== 0 ? byKey : numberAfter(b, endOfB) - numberAfter(a, endOfA)
}

/** When the row was written whose key ends at `keyTo`: a later one has a greater number. */
export function numberAfter(keys: Buffer, keyTo: number): number {
  return keys.readUIntLE(keyTo + 1, 6)
}

/**
 * Puts the newest row of each key into `rows`, in place of those that are there. Number and kind stay behind each key.
 *
 * @throws FieldError when `block` is not what was written.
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
  for (let at = 0; at < end; ) {
    let shared = block[at] as number
    let rest = block[at + 1] as number
    let valueBytes = block[at + 2] as number
    if ((shared | rest | valueBytes) < 128) at += 3
    else {
      const fields = new FieldReader(block, at)
      shared = fields.number()
      rest = fields.number()
      valueBytes = fields.number()
      at = fields.at
    }
    const length = shared + rest
    const previousLength = keyFrom - previousFrom
    if (shared > previousLength || length < SUFFIX_BYTES || at + rest + valueBytes > end) {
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

/** From the end, because that is where neighbours differ. */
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
