/**
 * Spreads the work of a checkpoint over the time until the next one, by sleeping between slices.
 *
 * With one slice per event loop iteration, a checkpoint would take half of a busy member's time for a while. All members checkpoint at the
 * same entry, so the writes of that moment would determine the p99 latency.
 */
import { setImmediate as nextEventLoopTurn, setTimeout as wait } from 'node:timers/promises'

/** The sleep after each slice of about a millisecond. */
export const SLEEP_MS = 6
/** A checkpoint sleeps at most this many times, since other disk jobs are queued behind it. */
export const SLEEPS_MAX = 200
/**
 * Sleeping stops once the log has grown by this fraction of its growth before the checkpoint. Otherwise the next checkpoint would be late.
 */
const GROWTH_FRACTION = 1 / 2

export class CheckpointPacer {
  readonly #sleep: () => Promise<void>
  /** The bytes of entries logged since the last checkpoint began. */
  #bytes = 0
  #stopSleepingAtBytes = 0
  #sleepsLeft = 0
  /** Entries were logged since the last pause. */
  #isBusy = false

  constructor(sleep = (): Promise<void> => wait(SLEEP_MS)) {
    this.#sleep = sleep
  }

  /** Records that this many bytes of entries are being written to the log. */
  recordLogWrite(bytes: number): void {
    this.#bytes += bytes
    this.#isBusy ||= bytes > 0
  }

  async run<T>(checkpoint: () => Promise<T>): Promise<T> {
    this.#stopSleepingAtBytes = this.#bytes * GROWTH_FRACTION
    this.#bytes = 0
    this.#sleepsLeft = SLEEPS_MAX
    this.#isBusy = false
    try {
      return await checkpoint()
    } finally {
      this.#sleepsLeft = 0
    }
  }

  /** Yields to the event loop. It sleeps only while clients are writing, so an idle or stopping member loses no time. */
  pause(): Promise<void> {
    const shouldSleep = this.#isBusy && this.#sleepsLeft > 0 && this.#bytes < this.#stopSleepingAtBytes
    this.#isBusy = false
    if (!shouldSleep) return nextEventLoopTurn()
    this.#sleepsLeft -= 1
    return this.#sleep()
  }
}
