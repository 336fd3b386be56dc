/**
 * Detects that this member is too busy to process its clients' requests.
 *
 * A renewal that is stuck in the member's own queues does not mean that its client is dead. So TTLs run slower while the leader is
 * overloaded. They do not stop, or anyone who can keep a member busy could keep every dead instance and lock alive.
 */
import { runEvery } from '../../platform/every.ts'
import type { Log } from '../../platform/logger.ts'
import type { OverloadSignals } from '../tls/handshake-queue.ts'

const OVERLOADED_TTL_RATE = 1 / 4
/** Clients abandon a connection attempt after a few seconds. */
const HANDSHAKE_WAIT_MS_MAX = 1_000
const POLL_INTERVAL_MS = 100
/** A request needs several event loop iterations, and Node.js accepts one connection in each. */
const LAG_MS_MAX = 200
/** Fewer consecutive lagging polls are only a short pause, which clients tolerate. */
const LAGGING_POLLS_MIN = 4
/** After the last sign of overload, rejected clients need this long to retry. */
const COOLDOWN_MS = 5_000
/** A renewal that has been pending for this long is late. */
const RENEWAL_LATE_AFTER_MS = 250

export class OverloadDetector implements OverloadSignals {
  readonly #log: Log
  /** The proposal time of each pending batch of renewals, oldest first. The HTTP server bounds their number. */
  readonly #pendingRenewals = new Set<{ readonly sinceMs: number }>()
  /** When the overload ends. Undefined if the member is not overloaded. */
  #overloadedUntilMs: number | undefined

  constructor(log: Log) {
    this.#log = log
  }

  /** The fraction of elapsed time that currently counts toward TTLs. */
  get ttlRate(): number {
    return this.#overloadedUntilMs === undefined ? 1 : OVERLOADED_TTL_RATE
  }

  get areRenewalsLate(): boolean {
    const [oldest] = this.#pendingRenewals
    return oldest !== undefined && performance.now() - oldest.sinceMs > RENEWAL_LATE_AFTER_MS
  }

  /** @returns a function to call when the batch completes. */
  trackRenewalBatch(): () => void {
    const entry = { sinceMs: performance.now() }
    this.#pendingRenewals.add(entry)
    return () => void this.#pendingRenewals.delete(entry)
  }

  recordHandshakeWait(ms: number): void {
    if (ms > HANDSHAKE_WAIT_MS_MAX) this.#markOverloaded('TLS handshakes wait')
  }

  start(stopping: AbortSignal): void {
    let polledMs = performance.now()
    let laggingPolls = 0
    runEvery(POLL_INTERVAL_MS, stopping, () => {
      const nowMs = performance.now()
      laggingPolls = nowMs - polledMs > POLL_INTERVAL_MS + LAG_MS_MAX ? laggingPolls + 1 : 0
      polledMs = nowMs
      if (laggingPolls >= LAGGING_POLLS_MIN) this.#markOverloaded('the event loop lags')
      if (this.#overloadedUntilMs === undefined || nowMs < this.#overloadedUntilMs) return
      this.#overloadedUntilMs = undefined
      this.#log.info({}, 'this member is no longer overloaded')
    })
  }

  #markOverloaded(reason: string): void {
    if (this.#overloadedUntilMs === undefined)
      this.#log.warn(
        { reason },
        'this member is overloaded: TTLs run slower while it leads. If this lasts, give it more CPU',
      )
    this.#overloadedUntilMs = performance.now() + COOLDOWN_MS
  }
}
