/**
 * The watch window: the range of indexes that `waitIndex` may request, and the recent events that are cached in memory.
 *
 * Invariant: every event from `memoryFrom` on is in memory, and every event after `clearedTo` is in memory or on disk. So an event stays in
 * memory until a checkpoint has saved it, even beyond the limits. The replica bounds the number of such events.
 */
import assert from 'node:assert'
import type { HistoryLimits } from '../options.ts'
import { type Event, eventBytes } from './event.ts'
import { IndexRuns } from './index-runs.ts'

/** The events of one store. */
export class EventHistory {
  readonly #limits: HistoryLimits
  /** The indexes of all events in the window. They make the limit by count exact, regardless of how events are grouped into rows. */
  readonly #indexes = new IndexRuns()
  #events: Event[] = []
  #head = 0
  #bytes = 0
  #clearedTo: number
  #memoryFrom: number
  #savedTo = 0

  /** An empty history whose events up to `clearedTo` are gone. */
  constructor(limits: HistoryLimits, clearedTo: number) {
    assert(limits.eventsMax >= 1 && limits.memoryEventsMax >= 1, 'a history keeps at least one event')
    this.#limits = limits
    this.#clearedTo = clearedTo
    this.#memoryFrom = clearedTo + 1
  }

  /** The store index of the newest event that was dropped, or 0 if none was. The oldest usable `waitIndex` is one more. */
  get clearedTo(): number {
    return this.#clearedTo
  }

  /** Events from this store index on are in memory. */
  get memoryFrom(): number {
    return this.#memoryFrom
  }

  /** The number of events in the window. */
  get length(): number {
    return this.#indexes.length
  }

  /** The number of events in memory. */
  get memoryLength(): number {
    return this.#events.length - this.#head
  }

  /** Records a new event. */
  record(event: Event): void {
    this.addIndexes(event.index, event.index)
    this.cacheEvent(event)
  }

  /** Records that all events from `first` to `last` exist, in memory or on disk. Indexes must ascend. */
  addIndexes(first: number, last: number): void {
    if (last <= this.#clearedTo) return
    this.#indexes.add(Math.max(first, this.#clearedTo + 1), last)
    this.clearUpTo(this.#indexes.keepNewest(this.#limits.eventsMax))
  }

  /** Keeps an event in memory. Events come in order. */
  cacheEvent(event: Event): void {
    if (event.index <= this.#clearedTo) return
    this.#events.push(event)
    this.#bytes += eventBytes(event)
    this.#enforceLimits()
  }

  /** Records that the disk has all events up to `index`. */
  markSaved(index: number): void {
    this.#savedTo = index
    this.#enforceLimits()
  }

  /** Drops all events up to `clearedTo`. */
  clearUpTo(clearedTo: number): void {
    if (clearedTo <= this.#clearedTo) return
    this.#clearedTo = clearedTo
    this.#indexes.dropTo(clearedTo)
    while (this.memoryLength > 0 && (this.#events[this.#head] as Event).index <= clearedTo) this.#evictOldest()
    if (this.#memoryFrom <= clearedTo) this.#memoryFrom = clearedTo + 1
  }

  /** Records that events before `index` are only on disk. */
  beginMemoryAt(index: number): void {
    assert(
      this.memoryLength === 0 && index > this.#clearedTo,
      'beginMemoryAt needs an empty in-memory history and an index after the cleared events',
    )
    this.#memoryFrom = index
  }

  /** Position, for `at`, of the first event in memory with an index of `index` or more. */
  positionOf(index: number): number {
    let low = this.#head
    let high = this.#events.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#events[middle] as Event).index < index) low = middle + 1
      else high = middle
    }
    return low
  }

  /** The event at a position, or undefined past the end. Positions stay valid until the next event is recorded. */
  at(position: number): Event | undefined {
    return this.#events[position]
  }

  /** The events in memory at this moment, in order. */
  inMemory(): readonly Event[] {
    return this.#events.slice(this.#head)
  }

  #enforceLimits(): void {
    const { memoryEventsMax, memoryBytesMax } = this.#limits
    while (this.memoryLength > memoryEventsMax || (this.#bytes > memoryBytesMax && this.memoryLength > 1)) {
      if ((this.#events[this.#head] as Event).index > this.#savedTo) return
      this.#evictOldest()
    }
  }

  #evictOldest(): void {
    const event = this.#events[this.#head] as Event
    this.#events[this.#head] = undefined as unknown as Event
    this.#head += 1
    this.#bytes -= eventBytes(event)
    this.#memoryFrom = event.index + 1
    if (this.#head > 1024 && this.#head * 2 > this.#events.length) {
      this.#events = this.#events.slice(this.#head)
      this.#head = 0
    }
  }
}
