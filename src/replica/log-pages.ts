/**
 * Log entries as rows: a page is a run of consecutive entries, as one turn wrote them.
 *
 * Owns: a page's key and bytes, and which entries count when pages overlap. Every page is checked when it is read. Leaves to
 * `turn.ts` which pages stand on disk.
 *
 * One row for a turn's entries, rather than one for each, spares the disk a call for every write and every trimmed entry. A
 * later page wins over the tail of the one before: entries at and behind the first index of the next page are void. So a
 * tail that a new leader overwrites needs no page to be written again.
 */
import assert from 'node:assert'
import { crc32 } from 'node:zlib'
import { assertCount, type Entry, type EntryKind, type Index, type MemberId, memberId } from '../raft/types.ts'
import type { Row } from '../store/rows.ts'

/** First bytes of a page's key: section `r`, kind `e`. */
export const PAGE_SECTION = 0x72
export const PAGE_KIND = 0x65

/** Bytes of entries after which a page ends, so that no row grows without bound. */
const PAGE_BYTES_MAX = 1024 * 1024

// Layout of an entry in a page, big-endian: kind u8, origin length u8, data length u32, term f64, stampMs f64, seq f64, data
// checksum u32, origin (16 bytes, ASCII, zero-filled), data. A CRC-32 over all entries ends the page.
const HEADER_BYTES = 50
const ORIGIN_BYTES = 16
const TRAILER_BYTES = 4

/** A page as it was read. */
export interface LogPage {
  readonly firstIndex: Index
  readonly entries: readonly Entry[]
}

/** Key of the page that begins at `firstIndex`. Keys sort as the log does. */
export function pageKey(firstIndex: Index): Buffer {
  const key = Buffer.allocUnsafe(10)
  key[0] = PAGE_SECTION
  key[1] = PAGE_KIND
  key.writeUInt32BE(Math.floor(firstIndex / 0x1_0000_0000), 2)
  key.writeUInt32BE(firstIndex >>> 0, 6)
  return key
}

/** Appends consecutive entries to `rows`, as few pages as their size allows. Returns the pages' first indexes. */
export function addPages(entries: readonly Entry[], rows: Row[]): Index[] {
  const starts: Index[] = []
  let from = 0
  while (from < entries.length) {
    let to = from
    let bytes = TRAILER_BYTES
    while (to < entries.length && (to === from || bytes < PAGE_BYTES_MAX)) {
      bytes += HEADER_BYTES + (entries[to] as Entry).data.length
      to++
    }
    const { index } = entries[from] as Entry
    starts.push(index)
    rows.push({ type: 'put', key: pageKey(index), value: encodePage(entries, from, to, bytes) })
    from = to
  }
  return starts
}

function encodePage(entries: readonly Entry[], from: number, to: number, bytes: number): Buffer {
  const value = Buffer.allocUnsafe(bytes)
  const view = new DataView(value.buffer, value.byteOffset, bytes)
  let at = 0
  for (let i = from; i < to; i++) {
    const entry = entries[i] as Entry
    value[at] = entry.kind
    value[at + 1] = entry.origin.length
    view.setUint32(at + 2, entry.data.length)
    view.setFloat64(at + 6, entry.term)
    view.setFloat64(at + 14, entry.stampMs)
    view.setFloat64(at + 22, entry.seq)
    view.setUint32(at + 30, entry.checksum)
    const { origin } = entry
    for (let n = 0; n < ORIGIN_BYTES; n++) value[at + 34 + n] = n < origin.length ? origin.charCodeAt(n) : 0
    value.set(entry.data, at + HEADER_BYTES)
    at += HEADER_BYTES + entry.data.length
  }
  value.writeUInt32BE(crc32(value.subarray(0, at)), at)
  return value
}

/** Reads a page. Fails when it is damaged: what a disk changed is never guessed at. */
export function decodePage(key: Buffer, value: Buffer): LogPage {
  const firstIndex = key.readUInt32BE(2) * 0x1_0000_0000 + key.readUInt32BE(6)
  const end = value.length - TRAILER_BYTES
  assert(end >= HEADER_BYTES, `the log page at ${firstIndex} is cut short; replace the member`)
  assert(
    value.readUInt32BE(end) === crc32(value.subarray(0, end)),
    `the log page at ${firstIndex} is damaged: its checksum does not match; this member's disk changed it, replace the member`,
  )
  const view = new DataView(value.buffer, value.byteOffset, value.length)
  const entries: Entry[] = []
  let origin: MemberId | undefined
  for (let at = 0; at < end; ) {
    const dataEnd = at + HEADER_BYTES + view.getUint32(at + 2)
    const index = firstIndex + entries.length
    const kind = value[at] as EntryKind
    // Not `assert`, whose message would be put together for each sound entry too.
    if (dataEnd > end) assert.fail(`the log page at ${firstIndex} holds an entry that is longer than the page`)
    if (kind > 2) assert.fail(`log entry ${index} has an unknown kind ${kind}`)
    const term = view.getFloat64(at + 6)
    const stampMs = view.getFloat64(at + 14)
    assertCount(term)
    assertCount(stampMs)
    origin = originAt(value, at + 34, value[at + 1] ?? 0, origin)
    const seq = view.getFloat64(at + 22)
    const data = value.subarray(at + HEADER_BYTES, dataEnd)
    entries.push({ kind, origin, seq, data, checksum: view.getUint32(at + 30), index, term, stampMs })
    at = dataEnd
  }
  return { firstIndex, entries }
}

/** Neighbours mostly have one origin, and then share its string. */
function originAt(value: Buffer, at: number, length: number, likely: MemberId | undefined): MemberId {
  let same = 0
  while (same < length && value[at + same] === likely?.charCodeAt(same)) same++
  return same === length && likely?.length === length ? likely : memberId(value.toString('latin1', at, at + length))
}

/**
 * The entries that count, of pages in key order: those after `logStart`, and of each page those before the next one.
 * Fails when there is a hole.
 */
export function entriesOf(pages: readonly LogPage[], logStart: Index): Entry[] {
  const entries: Entry[] = []
  for (const [i, page] of pages.entries()) {
    const nextIndex = pages[i + 1]?.firstIndex ?? Number.POSITIVE_INFINITY
    for (const entry of page.entries) {
      if (entry.index <= logStart || entry.index >= nextIndex) continue
      if (entry.index !== logStart + 1 + entries.length) assert.fail(`the log has a hole before index ${entry.index}`)
      entries.push(entry)
    }
  }
  return entries
}
