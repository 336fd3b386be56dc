/**
 * Ends open responses whose permit has become invalid.
 *
 * A stream checks before it sends anything, so nothing reaches a client that has lost its permission. Idle streams are ended within a
 * second.
 */
import type { LongLivedResponse } from '../keys/responses.ts'
import type { Permit } from './permit.ts'

const SWEEP_INTERVAL_MS = 1000

export class StreamAuthorizer {
  /** One check for each open response. The limits on watchers, locks, listings and backups bound their number. */
  readonly #open = new Set<() => boolean>()
  #timer: NodeJS.Timeout | undefined

  /**
   * @returns A function that checks whether the response may continue, and calls `end` if not. The client learns the reason when it
   * reconnects.
   */
  track(response: LongLivedResponse, permit: Permit, end: () => void = () => response.destroy()): () => boolean {
    const checkAccess = (): boolean => {
      if (permit.isValid()) return true
      end()
      return false
    }
    if (response.destroyed) return checkAccess
    this.#open.add(checkAccess)
    this.#timer ??= setInterval(() => this.#sweep(), SWEEP_INTERVAL_MS).unref()
    response.on('close', () => this.#open.delete(checkAccess))
    return checkAccess
  }

  #sweep(): void {
    for (const checkAccess of this.#open) checkAccess()
    if (this.#open.size > 0) return
    clearInterval(this.#timer)
    this.#timer = undefined
  }
}
