/**
 * The events that are not on the disk yet.
 *
 * Owns: those since the last cut with the entries that made them, and those of cuts that are still being written. How many these are is the
 * replica's to bound.
 */
import type { Event } from './event.ts'
import { type NewEvents, rowBytes } from './event-blocks.ts'

export class UnsavedEvents {
  #events: Event[] = []
  #entryIndexes: number[] = []
  /** Taken while an event is in the CPU's cache. Measuring them all at a cut would hold the loop for tens of milliseconds. */
  #sizes: number[] = []
  #underWay: (readonly Event[])[] = []

  add(event: Event, entryIndex: number): void {
    this.#events.push(event)
    this.#entryIndexes.push(entryIndex)
    this.#sizes.push(rowBytes(event))
  }

  /** Those since the last call. They count as unsaved until `saved` covers them. */
  take(): NewEvents {
    const taken = { events: this.#events, entryIndexes: this.#entryIndexes, sizes: this.#sizes }
    if (this.#events.length > 0) this.#underWay.push(this.#events)
    this.#events = []
    this.#entryIndexes = []
    this.#sizes = []
    return taken
  }

  saved(storeIndex: number): void {
    this.#underWay = this.#underWay.filter((events) => (events[0] as Event).index > storeIndex)
  }

  /** In order. */
  all(): readonly Event[] {
    return ([] as Event[]).concat(...this.#underWay, this.#events)
  }
}
