/**
 * Computes an expensive response body once for all requests that wait for it.
 *
 * Only one computation runs at a time, in time slices. Requests that arrive during a computation share the next one.
 */
import type { ServerResponse } from 'node:http'
import type { TimeSlicer } from '../keys/time-slicer.ts'

interface SingleFlightWaiter {
  readonly response: ServerResponse
  readonly done: (text: string) => void
}

/** Repeats the computation for as long as requests are waiting. */
export class SingleFlight {
  readonly #slicer: TimeSlicer
  readonly #begin: () => Generator<void, string, void>
  readonly #waitingMax: number
  #waiting: SingleFlightWaiter[] = []
  #busy = false

  /**
   * @param begin Captures the current state, and returns a generator that computes the text in steps of about a millisecond.
   * @param waitingMax The most requests that may wait for the next computation.
   */
  constructor(slicer: TimeSlicer, waitingMax: number, begin: () => Generator<void, string, void>) {
    this.#slicer = slicer
    this.#waitingMax = waitingMax
    this.#begin = begin
  }

  /**
   * Calls `done` with the result of a computation that starts after this call. `done` may never be called if the client disconnects.
   * Returns false if too many requests are waiting.
   */
  request(response: ServerResponse, done: (text: string) => void): boolean {
    if (this.#waiting.length >= this.#waitingMax) return false
    this.#waiting.push({ response, done })
    this.#next()
    return true
  }

  #next(): void {
    if (this.#busy || this.#waiting.length === 0) return
    this.#busy = true
    let served: readonly SingleFlightWaiter[] = []
    let steps: Generator<void, string, void> | undefined
    this.#slicer.add((shouldYield) => {
      if (steps === undefined) {
        served = this.#waiting
        this.#waiting = []
        steps = this.#begin()
      }
      while (served.some(({ response }) => !response.destroyed)) {
        const next = steps.next()
        if (next.done === true) {
          for (const { done } of served) done(next.value)
          break
        }
        if (shouldYield()) return false
      }
      this.#busy = false
      this.#next()
      return true
    })
  }
}
