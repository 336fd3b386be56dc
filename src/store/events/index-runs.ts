/**
 * A set of ascending store indexes, stored as contiguous runs. Most events have consecutive indexes, so a history of 100,000 is often a
 * single run.
 */
import assert from 'node:assert'
import { NumberQueue } from './number-queue.ts'

export class IndexRuns {
  /** The gaps between the runs, oldest first. Each is two numbers: the first index of the gap, and the first index of the next run. */
  readonly #gaps = new NumberQueue()
  #first = 0
  #last = 0
  #length = 0

  get length(): number {
    return this.#length
  }

  /** Adds all indexes from `first` to `last`. */
  add(first: number, last: number): void {
    assert(first <= last && first > this.#last, 'events are numbered upwards')
    if (this.#length === 0) {
      this.#first = first
    } else if (first > this.#last + 1) {
      this.#gaps.push(this.#last + 1)
      this.#gaps.push(first)
    }
    this.#last = last
    this.#length += last - first + 1
  }

  /** Drops all up to `index`. */
  dropTo(index: number): void {
    while (this.#length > 0 && this.#first <= index) this.#dropFromOldestRun(index - this.#first + 1)
  }

  /** Drops the oldest until `count` are left. @returns the last that was dropped, or 0. */
  keepNewest(count: number): number {
    let dropped = 0
    while (this.#length > count) dropped = this.#dropFromOldestRun(this.#length - count)
    return dropped
  }

  /** Drops up to `count` of the oldest run. @returns the last that was dropped. */
  #dropFromOldestRun(count: number): number {
    const hasGap = this.#gaps.length > 0
    const end = hasGap ? this.#gaps.first() : this.#last + 1
    const next = Math.min(this.#first + count, end)
    this.#length -= next - this.#first
    this.#first = next
    if (hasGap && next === end) {
      this.#gaps.shift()
      this.#first = this.#gaps.shift()
    }
    return next - 1
  }
}
