/**
 * Holds the reads that no member has answered, and decides when they are retried.
 *
 * All of them share one round of probes. So an unreachable member is dialled once a round, however many reads wait.
 */
import type { ServerResponse } from 'node:http'

export interface WaitingReadsOptions {
  readonly waitingMax: number
  /** The delay between two rounds. */
  readonly retryIntervalMs: number
  /** Looks for members that are back. Resolves within a bounded time, and never rejects. */
  readonly probeMembers: () => Promise<void>
}

export class WaitingReads {
  readonly #options: WaitingReadsOptions
  /** For each waiting read, the function that retries it. */
  readonly #retries = new Set<() => void>()
  /** Set from when a round is scheduled until its probes have ended. */
  #roundTimer: NodeJS.Timeout | undefined
  #isStopped = false

  constructor(options: WaitingReadsOptions) {
    this.#options = options
  }

  get count(): number {
    return this.#retries.size
  }

  /**
   * Calls `retry` after the next round, or after `timeoutMs` if that is sooner. It is not called if the client disconnects first.
   *
   * @returns False if the read cannot wait, because too many do or the proxy is stopping.
   */
  add(response: ServerResponse, timeoutMs: number, retry: () => void): boolean {
    if (this.#isStopped || this.#retries.size >= this.#options.waitingMax) return false
    const remove = (): void => {
      clearTimeout(timer)
      response.off('close', remove)
      this.#retries.delete(removeAndRetry)
    }
    const removeAndRetry = (): void => {
      remove()
      retry()
    }
    const timer = setTimeout(removeAndRetry, timeoutMs)
    response.on('close', remove)
    this.#retries.add(removeAndRetry)
    this.scheduleRound()
    return true
  }

  scheduleRound(): void {
    if (this.#isStopped) return
    this.#roundTimer ??= setTimeout(async () => {
      await this.#options.probeMembers()
      this.#roundTimer = undefined
      this.#retryAll()
    }, this.#options.retryIntervalMs)
  }

  /** Retries every read for the last time. */
  stop(): void {
    this.#isStopped = true
    clearTimeout(this.#roundTimer)
    this.#retryAll()
  }

  #retryAll(): void {
    // A read that fails at once is added again, and must then wait for the next round.
    for (const retry of [...this.#retries]) retry()
  }
}
