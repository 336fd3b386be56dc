/**
 * Which values of events stay in the log, instead of being written again.
 *
 * Owns: the rule. A segment is kept for as long as an event refers to it. So the events of a checkpoint refer to a segment only if their
 * values make up a good part of it, and the history never keeps much more of the log than it counts for. The value before a change is found
 * through the event that wrote it.
 */
import type { Index } from '../../raft/types.ts'
import type { Event } from '../../store/events/event.ts'
import type { EventBlock } from '../../store/events/event-blocks.ts'
import { type EntryPlace, REFERRED_BYTES_MIN } from '../wal/log.ts'
import type { Referral } from './block.ts'

/** Of a segment's size. */
const SHARE_MIN = 1 / 2

export class Referrals {
  readonly #placeOf: (index: Index) => EntryPlace | undefined
  readonly #bytesMin: number
  /** By the index of their event, in its order. They go when it leaves the window. */
  readonly #values = new Map<number, EntryPlace>()

  constructor(placeOf: (index: Index) => EntryPlace | undefined, segmentBytes: number) {
    this.#placeOf = placeOf
    this.#bytesMin = segmentBytes * SHARE_MIN
  }

  /** Decides for the new events of a checkpoint. @param clearedTo Events up to here are gone, and may have taken their segments along. */
  choose(blocks: readonly EventBlock[], clearedTo: number): void {
    for (const index of this.#values.keys()) {
      if (index > clearedTo) break
      this.#values.delete(index)
    }
    const found: (readonly [index: number, place: EntryPlace])[] = []
    for (const { events, entryIndexes } of blocks) {
      for (let at = 0; at < entryIndexes.length; at += 1) {
        // Asked first, since most events have none, and reading each would hold the loop.
        const place = this.#placeOf(entryIndexes[at] as Index)
        if (place === undefined) continue
        const { index, node, metadata } = events[at] as Event
        // The entry of a transaction has many values, and would be read whole for each.
        if (metadata?.transaction === undefined && isLong(node.value)) found.push([index, place])
      }
    }
    for (const ofSegment of Map.groupBy(found, ([, { segment }]) => segment.number).values()) {
      if (ofSegment.reduce((bytes, [, { length }]) => bytes + length, 0) < this.#bytesMin) continue
      for (const [index, place] of ofSegment) this.#values.set(index, place)
    }
  }

  /** Of an event that `choose` has seen. Undefined: its block holds its values. */
  of({ index, node, prevNode }: Event): Referral | undefined {
    const value = isLong(node.value) ? this.#values.get(index) : undefined
    const prevValue = prevNode && isLong(prevNode.value) ? this.#values.get(prevNode.modifiedIndex) : undefined
    return value === undefined && prevValue === undefined ? undefined : { value, prevValue }
  }

  /** Another state counts from now on, or the log is damaged. */
  forget(): void {
    this.#values.clear()
  }
}

function isLong(value: string | undefined): boolean {
  return value !== undefined && value.length >= REFERRED_BYTES_MIN
}
