/**
 * The events that are not on disk yet: those since the last checkpoint was captured, and those of checkpoints that are still being written.
 * The replica bounds their number.
 */
import type { Event } from './event.ts'
import { type NewEvents, rowBytes } from './event-blocks.ts'

export class UnsavedEvents {
  #events: Event[] = []
  #entryIndexes: number[] = []
  /**
   * Each event is measured while it is in the CPU cache. Measuring all at a checkpoint would block the event loop for tens of milliseconds.
   */
  #sizes: number[] = []
  #beingSaved: (readonly Event[])[] = []

  add(event: Event, entryIndex: number): void {
    this.#events.push(event)
    this.#entryIndexes.push(entryIndex)
    this.#sizes.push(rowBytes(event))
  }

  /** Returns the events since the last call. They count as unsaved until `markSaved` covers them. */
  take(): NewEvents {
    const taken = { events: this.#events, entryIndexes: this.#entryIndexes, sizes: this.#sizes }
    if (this.#events.length > 0) this.#beingSaved.push(this.#events)
    this.#events = []
    this.#entryIndexes = []
    this.#sizes = []
    return taken
  }

  markSaved(storeIndex: number): void {
    this.#beingSaved = this.#beingSaved.filter((events) => (events[0] as Event).index > storeIndex)
  }

  /** Returns all unsaved events, in order. */
  all(): readonly Event[] {
    return ([] as Event[]).concat(...this.#beingSaved, this.#events)
  }
}
