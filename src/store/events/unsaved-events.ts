/**
 * The events that are not on the disk yet.
 *
 * Owns: those since the last cut with the entries that made them, and those of cuts that are still being written. How many these are is the
 * replica's to bound.
 */
import type { Event } from './event.ts'

export interface EventsOfCut {
  readonly events: readonly Event[]
  /** Of the log entry that made each. */
  readonly entryIndexes: readonly number[]
}

export class UnsavedEvents {
  #events: Event[] = []
  #entryIndexes: number[] = []
  #underWay: (readonly Event[])[] = []

  add(event: Event, entryIndex: number): void {
    this.#events.push(event)
    this.#entryIndexes.push(entryIndex)
  }

  /** Those since the last call. They count as unsaved until `saved` covers them. */
  take(): EventsOfCut {
    const taken = { events: this.#events, entryIndexes: this.#entryIndexes }
    if (this.#events.length > 0) this.#underWay.push(this.#events)
    this.#events = []
    this.#entryIndexes = []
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
