/**
 * Events in blocks, which are written, read and given up as one.
 *
 * Owns: where a block ends, and the window of the history by bytes. Leaves to others: the bytes (event-rows.ts, disk/history/), the window
 * by count (history.ts).
 */
import assert from 'node:assert'
import { Buffer } from 'node:buffer'
import { countUpTo, type Event, eventChars } from './event.ts'
import { NumberQueue } from './number-queue.ts'

/** A block ends with the event that reaches this. Encoding or decoding it holds the loop for about a millisecond. */
const BLOCK_BYTES = 256 * 1024
/** A small window gets smaller blocks, or it would lose most of itself at once. */
const BLOCKS_IN_WINDOW_MIN = 8

export interface EventBlock {
  /** At least one. */
  readonly events: readonly Event[]
  /** Of the log entry that made each of them, where that is known. */
  readonly entryIndexes: readonly number[]
  /** About what they take as a row. */
  readonly bytes: number
}

export interface NewEvents {
  readonly events: readonly Event[]
  /** Of the log entry that made each. */
  readonly entryIndexes: readonly number[]
  /** The `rowBytes` of each. */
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

/** The blocks that are on disk, or about to be. */
export class EventWindow {
  readonly #bytesMax: number
  readonly #lasts = new NumberQueue()
  readonly #sizes = new NumberQueue()
  #bytes = 0

  /** @param bytesMax Bytes of blocks that may stay. The newest block always may. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  /** Notes a block that exists. Blocks come in order. */
  note(first: number, last: number, bytes: number): void {
    assert(first <= last && (this.#lasts.length === 0 || this.#lasts.last() < first), 'event rows follow each other')
    this.#lasts.push(last)
    this.#sizes.push(bytes)
    this.#bytes += bytes
  }

  /** Makes blocks of those after `clearedTo`, and notes them. */
  add({ events, entryIndexes, sizes }: NewEvents, clearedTo: number): readonly EventBlock[] {
    const from = countUpTo(events, clearedTo)
    const blockBytes = Math.min(BLOCK_BYTES, this.#bytesMax / BLOCKS_IN_WINDOW_MIN)
    const blocks = blocksOf(events.slice(from), entryIndexes.slice(from), blockBytes, sizes.slice(from))
    for (const block of blocks) this.note((block.events[0] as Event).index, lastIndexOf(block), block.bytes)
    return blocks
  }

  /**
   * Gives up the blocks that hold nothing after `clearedTo`, and the oldest ones past the bound in bytes.
   *
   * @returns The index up to which events are gone now, `clearedTo` or more.
   */
  trim(clearedTo: number): number {
    let cleared = clearedTo
    while (this.#lasts.length > 0) {
      const last = this.#lasts.first()
      const tooMuch = this.#bytes > this.#bytesMax && this.#lasts.length > 1
      if (last > cleared && !tooMuch) break
      this.#lasts.shift()
      this.#bytes -= this.#sizes.shift()
      if (last > cleared) cleared = last
    }
    return cleared
  }
}

export function lastIndexOf({ events }: EventBlock): number {
  return (events.at(-1) as Event).index
}

/** About what an event takes in a row. */
export function rowBytes(event: Event): number {
  return 64 + eventChars(event) + bylineChars(event) + extraBytes(event.node.value) + extraBytes(event.prevNode?.value)
}

/** What UTF-8 takes beyond one byte for each character. */
function extraBytes(value = ''): number {
  return Buffer.byteLength(value) - value.length
}

/** The events of a transaction share theirs. */
function bylineChars({ index, annex }: Event): number {
  if (annex === undefined) return 0
  const { author, transaction } = annex
  if (transaction === undefined) return author.length
  return index === transaction.firstIndex ? author.length + transaction.note.length : 0
}
