/**
 * Groups events into blocks, which are written, read and dropped as a unit, and limits the history by bytes.
 *
 * The encoding is in event-rows.ts, and the limit by count in history.ts.
 */
import assert from 'node:assert'
import { Buffer } from 'node:buffer'
import { countUpTo, type Event, eventChars } from './event.ts'
import { NumberQueue } from './number-queue.ts'

/** A block ends with the event that reaches this size. Encoding or decoding it blocks the event loop for about a millisecond. */
const BLOCK_BYTES = 256 * 1024
/** A small byte limit gets smaller blocks, or dropping one block would drop most of the history. */
const BLOCKS_IN_WINDOW_MIN = 8

export interface EventBlock {
  /** At least one. */
  readonly events: readonly Event[]
  /** The index of the log entry that made each event, where that is known. */
  readonly entryIndexes: readonly number[]
  /** The approximate encoded size of the events. */
  readonly bytes: number
}

export interface NewEvents {
  readonly events: readonly Event[]
  /** The index of the log entry that made each event. */
  readonly entryIndexes: readonly number[]
  /** The `rowBytes` of each event. */
  readonly sizes: readonly number[]
}

export function blocksOf(
  events: readonly Event[],
  entryIndexes: readonly number[] = [],
  blockBytes = BLOCK_BYTES,
  sizes: readonly number[] = events.map(rowBytes),
): EventBlock[] {
  const blocks: EventBlock[] = []
  let from = 0
  let bytes = 0
  for (let to = 1; to <= events.length; to += 1) {
    bytes += sizes[to - 1] as number
    if (bytes < blockBytes && to < events.length) continue
    blocks.push({ events: events.slice(from, to), entryIndexes: entryIndexes.slice(from, to), bytes })
    from = to
    bytes = 0
  }
  return blocks
}

/**
 * Tracks the blocks of the watch history that are on disk, or about to be. `clearedTo` is the index up to which events are already dropped.
 */
export class EventWindow {
  readonly #bytesMax: number
  readonly #lastIndexes = new NumberQueue()
  readonly #sizes = new NumberQueue()
  #bytes = 0

  /** @param bytesMax The total size of the blocks to keep. The newest block is always kept. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  /** Records an existing block. Blocks must be added in order. */
  addExisting(first: number, last: number, bytes: number): void {
    assert(
      first <= last && (this.#lastIndexes.length === 0 || this.#lastIndexes.last() < first),
      'event rows follow each other in index order, without overlap',
    )
    this.#lastIndexes.push(last)
    this.#sizes.push(bytes)
    this.#bytes += bytes
  }

  /** Groups the events after `clearedTo` into blocks, and records them. */
  add({ events, entryIndexes, sizes }: NewEvents, clearedTo: number): readonly EventBlock[] {
    const from = countUpTo(events, clearedTo)
    const blockBytes = Math.min(BLOCK_BYTES, this.#bytesMax / BLOCKS_IN_WINDOW_MIN)
    const blocks = blocksOf(events.slice(from), entryIndexes.slice(from), blockBytes, sizes.slice(from))
    for (const block of blocks) this.addExisting((block.events[0] as Event).index, lastIndexOf(block), block.bytes)
    return blocks
  }

  /**
   * Drops the blocks that hold nothing after `clearedTo`, and the oldest blocks beyond the byte limit.
   *
   * @returns The index up to which events are now gone, which is at least `clearedTo`.
   */
  trim(clearedTo: number): number {
    let cleared = clearedTo
    while (this.#lastIndexes.length > 0) {
      const last = this.#lastIndexes.first()
      const isOverLimit = this.#bytes > this.#bytesMax && this.#lastIndexes.length > 1
      if (last > cleared && !isOverLimit) break
      this.#lastIndexes.shift()
      this.#bytes -= this.#sizes.shift()
      if (last > cleared) cleared = last
    }
    return cleared
  }
}

export function lastIndexOf({ events }: EventBlock): number {
  return (events.at(-1) as Event).index
}

/** The approximate encoded size of an event. */
export function rowBytes(event: Event): number {
  return (
    64 + eventChars(event) + authorshipChars(event) + extraBytes(event.node.value) + extraBytes(event.prevNode?.value)
  )
}

/** The bytes that UTF-8 needs beyond one per character. */
function extraBytes(value = ''): number {
  return Buffer.byteLength(value) - value.length
}

/** The length of the author and note. A transaction's events share them, so only the first one counts them. */
function authorshipChars({ index, metadata }: Event): number {
  if (metadata === undefined) return 0
  const { author, transaction } = metadata
  if (transaction === undefined) return author.length
  return index === transaction.firstIndex ? author.length + transaction.note.length : 0
}
