/**
 * An adaptive debounce: it runs soon after a single change, and less often during a stream of changes.
 *
 * A run starts when nothing has changed for `minMs`, and at the latest `maxMs` after the first change. If a change comes within `maxMs` of
 * the last run, the quiet period doubles, up to `maxMs`. So continuous changes cause one run per `maxMs`, and isolated changes are not
 * delayed further.
 */
import type { DebounceWait } from './duration.ts'

export class Debounce {
  readonly #wait: DebounceWait
  readonly #run: () => void
  #timer: NodeJS.Timeout | undefined
  #firstChangeAtMs = 0
  #quietMs: number
  #ranAtMs = Number.NEGATIVE_INFINITY

  /** @param run Called when the changes have stopped. */
  constructor(wait: DebounceWait, run: () => void) {
    this.#wait = wait
    this.#run = run
    this.#quietMs = wait.minMs
  }

  /** Whether there are changes for which no run has started. */
  get isPending(): boolean {
    return this.#timer !== undefined
  }

  /** Records a change. */
  recordChange(): void {
    const nowMs = performance.now()
    const { minMs, maxMs } = this.#wait
    if (this.#timer === undefined) {
      this.#firstChangeAtMs = nowMs
      const isBurst = nowMs - this.#ranAtMs < maxMs
      this.#quietMs = isBurst ? Math.min(Math.max(this.#quietMs * 2, 1), maxMs) : minMs
    }
    clearTimeout(this.#timer)
    const leftMs = this.#firstChangeAtMs + maxMs - nowMs
    this.#timer = setTimeout(() => this.#fire(), Math.max(0, Math.min(this.#quietMs, leftMs)))
  }

  stop(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
  }

  #fire(): void {
    this.#timer = undefined
    this.#ranAtMs = performance.now()
    this.#run()
  }
}
