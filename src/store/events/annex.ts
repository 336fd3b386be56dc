/**
 * What is known of an event besides what the v2 API shows: when, by whom, in which transaction, and what a removed directory held.
 *
 * Owns: the shape, its bytes, and the bounds of what is kept of a directory. Leaves to others: where the bytes stand (event-rows.ts).
 */
import type { ByteReader, ByteWriter } from '../bytes.ts'
import type { Byline } from '../commands/command.ts'
import type { Node } from '../tree/node.ts'

export interface Annex extends Byline {
  readonly transaction?: TransactionMark
  /** Of an event that deleted a directory without a TTL, if that was within the bounds: all below it that had no TTL, parents first. */
  readonly removed?: readonly RemovedNode[]
}

export interface TransactionMark {
  /** The store indexes of its first and its last change. */
  readonly firstIndex: number
  readonly lastIndex: number
  /** Its refreshes have an index, and no event. */
  readonly eventCount: number
  /** Whether any of its events is (`event.ts`). They are kept or given up together. */
  readonly isLasting: boolean
  readonly note: string
}

export interface RemovedNode {
  readonly key: string
  /** Undefined for a directory. */
  readonly value: string | undefined
}

/** Of all directories that one entry removes: nodes that are looked at, and characters that are kept. Beyond either, no more is kept. */
const REMOVED_NODES_MAX = 10_000
const REMOVED_CHARS_MAX = 4 * 1024 * 1024

/** Lists what the removals of one entry take away. */
export class RemovedContents {
  #nodesLeft = REMOVED_NODES_MAX
  #charsLeft = REMOVED_CHARS_MAX

  /** Undefined: it is too much. */
  of(top: Node): readonly RemovedNode[] | undefined {
    const removed: RemovedNode[] = []
    const pending = [top]
    for (let directory = pending.pop(); directory !== undefined; directory = pending.pop()) {
      this.#nodesLeft -= directory.children?.size ?? 0
      if (this.#nodesLeft < 0) return undefined
      for (const node of directory.children?.values() ?? []) {
        if (node.deadlineMs !== 0) continue
        removed.push({ key: node.key, value: node.value })
        this.#charsLeft -= node.key.length + (node.value?.length ?? 0)
        if (node.dir) pending.push(node)
      }
    }
    // The order of a directory's children differs between members.
    return this.#charsLeft < 0 ? undefined : removed.sort((a, b) => (a.key < b.key ? -1 : 1))
  }
}

/** About what an annex adds to its event, in a row or in memory. One that events share is not counted. */
export function removedBytes(annex: Annex | undefined): number {
  if (annex?.removed === undefined) return 0
  let bytes = 0
  for (const { key, value } of annex.removed) bytes += 32 + key.length + (value?.length ?? 0)
  return bytes
}

const TRANSACTION = 1
const SAME_TRANSACTION = 2
const REMOVED = 4

/** @param before The annex of the event before it in the row. A transaction's note is written once. */
export function writeAnnex(writer: ByteWriter, annex: Annex, before: Annex | undefined): void {
  const { transaction, removed } = annex
  const isSame = transaction !== undefined && transaction.firstIndex === before?.transaction?.firstIndex
  const inTransaction = isSame ? SAME_TRANSACTION : TRANSACTION
  writer.u8((transaction === undefined ? 0 : inTransaction) | (removed === undefined ? 0 : REMOVED))
  if (!isSame) {
    writer.f64(annex.timeMs)
    writer.string(annex.author)
  }
  if (!isSame && transaction !== undefined) {
    writer.f64(transaction.firstIndex)
    writer.f64(transaction.lastIndex)
    writer.u32(transaction.eventCount)
    writer.u8(transaction.isLasting ? 1 : 0)
    writer.string(transaction.note)
  }
  if (removed === undefined) return
  writer.u32(removed.length)
  for (const { key, value } of removed) {
    writer.string(key)
    writer.u8(value === undefined ? 0 : 1)
    if (value !== undefined) writer.string(value)
  }
}

export function readAnnex(reader: ByteReader, before: Annex | undefined): Annex {
  const flags = reader.u8()
  const shared =
    (flags & SAME_TRANSACTION) !== 0 && before !== undefined ? sharedPart(before) : readShared(reader, flags)
  if ((flags & REMOVED) === 0) return shared
  const removed: RemovedNode[] = []
  for (let left = reader.u32(); left > 0; left -= 1) {
    removed.push({ key: reader.string(), value: reader.u8() === 0 ? undefined : reader.string() })
  }
  return { ...shared, removed }
}

function readShared(reader: ByteReader, flags: number): Annex {
  const byline = { timeMs: reader.f64(), author: reader.string() }
  if ((flags & TRANSACTION) === 0) return byline
  const indexes = { firstIndex: reader.f64(), lastIndex: reader.f64(), eventCount: reader.u32() }
  return { ...byline, transaction: { ...indexes, isLasting: reader.u8() !== 0, note: reader.string() } }
}

function sharedPart(annex: Annex): Annex {
  const { removed, ...shared } = annex
  return removed === undefined ? annex : shared
}
