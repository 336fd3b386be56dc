/**
 * Runs long tasks in time slices, so that they do not block the event loop.
 *
 * All queued tasks share one slice per event loop iteration, in round-robin order. Tasks that start immediately share a second slice.
 */

/** A task that works until `shouldYield` returns true, which marks the end of the slice. Returns true when it has finished. */
export type SlicedWork = (shouldYield: () => boolean) => boolean

export class TimeSlicer {
  readonly #sliceMsMax: number
  readonly #queue: SlicedWork[] = []
  #scheduled = false
  /** The time that `runNow` has used in this iteration. */
  #spentMs = 0

  constructor(sliceMsMax: number) {
    this.#sliceMsMax = sliceMsMax
  }

  /** Queues a task. It starts in a later event loop iteration. */
  add(work: SlicedWork): void {
    this.#queue.push(work)
    this.#schedule()
  }

  /**
   * Runs a task immediately, for as long as this iteration's slice has time left. Returns true if the task finished. Otherwise the caller
   * must queue it with `add`.
   */
  runNow(work: SlicedWork): boolean {
    const leftMs = this.#sliceMsMax - this.#spentMs
    if (leftMs <= 0) return false
    const startMs = performance.now()
    const isDone = work(yieldAfter(startMs + leftMs))
    this.#spentMs += performance.now() - startMs
    this.#schedule()
    return isDone
  }

  /**
   * A task that finishes early leaves the rest of the slice to the next one. Otherwise each short listing would wait for its own iteration.
   */
  #runSlice(): void {
    const shouldYield = yieldAfter(performance.now() + this.#sliceMsMax)
    for (let left = this.#queue.length; left > 0; left -= 1) {
      const work = this.#queue.shift() as SlicedWork
      if (!work(shouldYield)) return void this.#queue.push(work)
      if (shouldYield()) return
    }
  }

  #schedule(): void {
    if (this.#scheduled || (this.#queue.length === 0 && this.#spentMs === 0)) return
    this.#scheduled = true
    setImmediate(() => {
      this.#scheduled = false
      this.#spentMs = 0
      this.#runSlice()
      this.#schedule()
    })
  }
}

function yieldAfter(endMs: number): () => boolean {
  return () => performance.now() >= endMs
}
