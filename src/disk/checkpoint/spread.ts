/**
 * Spreads the work of a checkpoint over the time until the next one.
 *
 * Owns: when it rests between two slices. With a slice in each pass of the loop, it would take half of a busy member's time for a while. All
 * members do so at the same entry, and the writes of that moment would be the slowest hundredth.
 */
import { setImmediate as nextPass, setTimeout as wait } from 'node:timers/promises'

/** After a slice of about a millisecond. */
export const REST_MS = 6
/** A checkpoint rests at most so often, since other work on the disk waits in line behind it. */
export const RESTS_MAX = 200
/** It stops resting once the log has grown by this part of what it grew before. Otherwise the next checkpoint would be late. */
const GROWTH_PART = 1 / 2

export class Spread {
  readonly #rest: () => Promise<void>
  /** Of entries, since the last checkpoint began. */
  #bytes = 0
  #hurriesAtBytes = 0
  #restsLeft = 0
  /** Entries came since the last pause. */
  #isBusy = false

  constructor(rest = (): Promise<void> => wait(REST_MS)) {
    this.#rest = rest
  }

  /** So many bytes of entries go to the log. */
  logged(bytes: number): void {
    this.#bytes += bytes
    this.#isBusy ||= bytes > 0
  }

  async over<T>(checkpoint: () => Promise<T>): Promise<T> {
    this.#hurriesAtBytes = this.#bytes * GROWTH_PART
    this.#bytes = 0
    this.#restsLeft = RESTS_MAX
    this.#isBusy = false
    try {
      return await checkpoint()
    } finally {
      this.#restsLeft = 0
    }
  }

  /** Lets others have the loop. It rests only while somebody writes, so a member that is idle or stops loses no time. */
  pause(): Promise<void> {
    const rests = this.#isBusy && this.#restsLeft > 0 && this.#bytes < this.#hurriesAtBytes
    this.#isBusy = false
    if (!rests) return nextPass()
    this.#restsLeft -= 1
    return this.#rest()
  }
}
