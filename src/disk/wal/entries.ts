/**
 * Encodes and decodes consecutive log entries. The layout is the same in every data format. `record.ts` adds the checksum.
 */
import assert from 'node:assert'
import { assertCount, type Entry, type EntryKind, type Index, type MemberId, memberId } from '../../raft/types.ts'

// Layout of an entry, big-endian: kind u8, origin length u8, data length u32, term f64, stampMs f64, seq f64, data
// checksum u32, origin (16 bytes, ASCII, zero-filled), data.
export const ENTRY_HEADER_BYTES = 50
const ORIGIN_BYTES = 16

export function bytesOfEntries(entries: readonly Entry[]): number {
  let bytes = 0
  for (const { data } of entries) bytes += ENTRY_HEADER_BYTES + data.length
  return bytes
}

/** Writes the entries into `value` at offset `from`. The caller must ensure that they fit. */
export function writeEntries(entries: readonly Entry[], value: Buffer, from: number): void {
  const view = new DataView(value.buffer, value.byteOffset, value.length)
  let at = from
  for (const entry of entries) {
    value[at] = entry.kind
    value[at + 1] = entry.origin.length
    view.setUint32(at + 2, entry.data.length)
    view.setFloat64(at + 6, entry.term)
    view.setFloat64(at + 14, entry.stampMs)
    view.setFloat64(at + 22, entry.seq)
    view.setUint32(at + 30, entry.checksum)
    const { origin } = entry
    for (let n = 0; n < ORIGIN_BYTES; n++) value[at + 34 + n] = n < origin.length ? origin.charCodeAt(n) : 0
    value.set(entry.data, at + ENTRY_HEADER_BYTES)
    at += ENTRY_HEADER_BYTES + entry.data.length
  }
}

/** The entries' data are views of `value`. Throws if `value` is malformed. */
export function readEntries(value: Buffer, firstIndex: Index): Entry[] {
  const end = value.length
  const view = new DataView(value.buffer, value.byteOffset, value.length)
  const entries: Entry[] = []
  let origin: MemberId | undefined
  for (let at = 0; at < end;) {
    const dataEnd = at + ENTRY_HEADER_BYTES + view.getUint32(at + 2)
    const index = firstIndex + entries.length
    const kind = value[at] as EntryKind
    // Avoid `assert`, whose message would be built for every valid entry too.
    if (dataEnd > end) assert.fail(`log entry ${index} is cut short`)
    if (kind > 2) assert.fail(`log entry ${index} has an unknown kind ${kind}`)
    const term = view.getFloat64(at + 6)
    const stampMs = view.getFloat64(at + 14)
    assertCount(term)
    assertCount(stampMs)
    origin = originAt(value, at + 34, value[at + 1] ?? 0, origin)
    const seq = view.getFloat64(at + 22)
    const data = value.subarray(at + ENTRY_HEADER_BYTES, dataEnd)
    entries.push({ kind, origin, seq, data, checksum: view.getUint32(at + 30), index, term, stampMs })
    at = dataEnd
  }
  return entries
}

/** Adjacent entries usually have the same origin, and then share one string. */
function originAt(value: Buffer, at: number, length: number, previous: MemberId | undefined): MemberId {
  let same = 0
  while (same < length && value[at + same] === previous?.charCodeAt(same)) same++
  return same === length && previous?.length === length ? previous : memberId(value.toString('latin1', at, at + length))
}
