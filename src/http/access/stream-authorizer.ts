/**
 * Ends open responses whose permit has become invalid.
 *
 * A stream checks before it sends anything, so nothing reaches a client that has lost its right. Idle streams are ended within a second.
 */
import type { OpenAnswer } from '../keys/reply.ts'
import type { Permit } from './permit.ts'

const SWEEP_INTERVAL_MS = 1000

export class StreamAuthorizer {
  /** One for each open response, so the limits on watchers, locks, listings and backups bound it. */
  readonly #open = new Set<() => boolean>()
  #timer: NodeJS.Timeout | undefined

  /** @returns a check of whether the response may go on. Once it may not, `end` is called. The client learns why when it reconnects. */
  track(response: OpenAnswer, permit: Permit, end: () => void = () => response.destroy()): () => boolean {
    const holds = (): boolean => {
      if (permit.isValid()) return true
      end()
      return false
    }
    if (response.destroyed) return holds
    this.#open.add(holds)
    this.#timer ??= setInterval(() => this.#sweep(), SWEEP_INTERVAL_MS).unref()
    response.on('close', () => this.#open.delete(holds))
    return holds
  }

  #sweep(): void {
    for (const holds of this.#open) holds()
    if (this.#open.size > 0) return
    clearInterval(this.#timer)
    this.#timer = undefined
  }
}
