/**
 * The event data beyond the v2 API, and their encoding: time, author, transaction, and the contents of a removed directory.
 */
import type { ByteReader, ByteWriter } from '../bytes.ts'
import type { Authorship } from '../commands/command.ts'
import type { Node } from '../tree/node.ts'

export interface EventMetadata extends Authorship {
  readonly transaction?: TransactionInfo
  /** If a directory without a TTL was deleted, its descendants without a TTL, parents first. Absent if they exceeded the limits. */
  readonly removed?: readonly RemovedNode[]
}

export interface TransactionInfo {
  /** The store indexes of its first and its last change. */
  readonly firstIndex: number
  readonly lastIndex: number
  /** Can be less than the number of changes, because a refresh takes an index but makes no event. */
  readonly eventCount: number
  /** Whether any of its events changes a key without a TTL. Its events are retained or dropped together. */
  readonly changesPermanentKey: boolean
  readonly note: string
}

export interface RemovedNode {
  readonly key: string
  /** Undefined for a directory. */
  readonly value: string | undefined
}

/**
 * Limits on the nodes scanned and the characters recorded, over all directories that one entry removes. Beyond either, no more are
 * recorded.
 */
const REMOVED_NODES_MAX = 10_000
const REMOVED_CHARS_MAX = 4 * 1024 * 1024

/** Collects the contents of the directories that one entry removes. */
export class RemovedContents {
  #nodesLeft = REMOVED_NODES_MAX
  #charsLeft = REMOVED_CHARS_MAX

  /** Returns the descendants of `top`, or undefined if the limits are exceeded. */
  collect(top: Node): readonly RemovedNode[] | undefined {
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

/** The approximate size that the list of removed nodes adds to an event, in a row or in memory. Metadata that events share is not counted. */
export function removedBytes(metadata: EventMetadata | undefined): number {
  if (metadata?.removed === undefined) return 0
  let bytes = 0
  for (const { key, value } of metadata.removed) bytes += 32 + key.length + (value?.length ?? 0)
  return bytes
}

const TRANSACTION = 1
const SAME_TRANSACTION = 2
const REMOVED = 4

/** @param previous The metadata of the previous event in the row. The fields that a transaction's events share are written once. */
export function writeEventMetadata(
  writer: ByteWriter,
  metadata: EventMetadata,
  previous: EventMetadata | undefined,
): void {
  const { transaction, removed } = metadata
  const isSame = transaction !== undefined && transaction.firstIndex === previous?.transaction?.firstIndex
  const inTransaction = isSame ? SAME_TRANSACTION : TRANSACTION
  writer.u8((transaction === undefined ? 0 : inTransaction) | (removed === undefined ? 0 : REMOVED))
  if (!isSame) {
    writer.f64(metadata.timeMs)
    writer.string(metadata.author)
  }
  if (!isSame && transaction !== undefined) {
    writer.f64(transaction.firstIndex)
    writer.f64(transaction.lastIndex)
    writer.u32(transaction.eventCount)
    writer.u8(transaction.changesPermanentKey ? 1 : 0)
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

export function readEventMetadata(reader: ByteReader, previous: EventMetadata | undefined): EventMetadata {
  const flags = reader.u8()
  const shared =
    (flags & SAME_TRANSACTION) !== 0 && previous !== undefined ? sharedPart(previous) : readShared(reader, flags)
  if ((flags & REMOVED) === 0) return shared
  const removed: RemovedNode[] = []
  for (let left = reader.u32(); left > 0; left -= 1) {
    removed.push({ key: reader.string(), value: reader.u8() === 0 ? undefined : reader.string() })
  }
  return { ...shared, removed }
}

function readShared(reader: ByteReader, flags: number): EventMetadata {
  const authorship = { timeMs: reader.f64(), author: reader.string() }
  if ((flags & TRANSACTION) === 0) return authorship
  const indexes = { firstIndex: reader.f64(), lastIndex: reader.f64(), eventCount: reader.u32() }
  return { ...authorship, transaction: { ...indexes, changesPermanentKey: reader.u8() !== 0, note: reader.string() } }
}

function sharedPart(metadata: EventMetadata): EventMetadata {
  const { removed, ...shared } = metadata
  return removed === undefined ? metadata : shared
}
