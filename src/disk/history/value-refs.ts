/**
 * Decides which event values are stored as references into the log, instead of being written again.
 *
 * A segment is kept for as long as an event refers to it. So a checkpoint's events refer to a segment only if their values fill a large
 * part of it, and the history never retains much more of the log than its nominal size. A previous value is found through the event that
 * wrote it.
 */
import type { Index } from '../../raft/types.ts'
import type { Event } from '../../store/events/event.ts'
import type { EventBlock } from '../../store/events/event-blocks.ts'
import { type EntryLocation, REFERENCED_BYTES_MIN } from '../wal/log.ts'
import type { ValueRef } from './block.ts'

/** The fraction of a segment that referenced values must fill. */
const SEGMENT_FRACTION_MIN = 1 / 2

export class ValueRefs {
  readonly #locationOf: (index: Index) => EntryLocation | undefined
  readonly #bytesMin: number
  /** Value locations by event index, in index order. An entry is removed when its event leaves the window. */
  readonly #values = new Map<number, EntryLocation>()

  constructor(locationOf: (index: Index) => EntryLocation | undefined, segmentBytes: number) {
    this.#locationOf = locationOf
    this.#bytesMin = segmentBytes * SEGMENT_FRACTION_MIN
  }

  /**
   * Chooses the references for the new events of a checkpoint. @param clearedTo Events up to this index are discarded, and their segments
   * may be deleted.
   */
  choose(blocks: readonly EventBlock[], clearedTo: number): void {
    for (const index of this.#values.keys()) {
      if (index > clearedTo) break
      this.#values.delete(index)
    }
    const found: (readonly [index: number, place: EntryLocation])[] = []
    for (const { events, entryIndexes } of blocks) {
      for (let at = 0; at < entryIndexes.length; at += 1) {
        // Check the location first: most events have none, and reading every event would block the event loop.
        const location = this.#locationOf(entryIndexes[at] as Index)
        if (location === undefined) continue
        const { index, node, metadata } = events[at] as Event
        // A transaction's entry has many values, and would have to be read in full for each of them.
        if (metadata?.transaction === undefined && isLong(node.value)) found.push([index, location])
      }
    }
    for (const ofSegment of Map.groupBy(found, ([, { segment }]) => segment.number).values()) {
      if (ofSegment.reduce((bytes, [, { length }]) => bytes + length, 0) < this.#bytesMin) continue
      for (const [index, location] of ofSegment) this.#values.set(index, location)
    }
  }

  /** The reference for an event that was passed to `choose`, or undefined if its block must contain its values. */
  refFor({ index, node, prevNode }: Event): ValueRef | undefined {
    const value = isLong(node.value) ? this.#values.get(index) : undefined
    const prevValue = prevNode && isLong(prevNode.value) ? this.#values.get(prevNode.modifiedIndex) : undefined
    return value === undefined && prevValue === undefined ? undefined : { value, prevValue }
  }

  /** Called when the state is replaced, or the log is damaged. */
  clear(): void {
    this.#values.clear()
  }
}

function isLong(value: string | undefined): boolean {
  return value !== undefined && value.length >= REFERENCED_BYTES_MIN
}
