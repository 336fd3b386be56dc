/**
 * Whether this member is too busy to hear its clients.
 *
 * A renewal that waits in one of our own queues says nothing about its owner. So while an overloaded member leads, TTLs run slower. They do
 * not stop, or whoever can keep a member busy could keep every dead instance and lock alive.
 */
import { every } from '../../platform/every.ts'
import type { Log } from '../../platform/logger.ts'
import type { ClientLoad } from '../tls/handshake-line.ts'

const OVERLOADED_PACE = 1 / 4
/** Clients give up on a connection after a few seconds. */
const HANDSHAKE_WAIT_MS_MAX = 1_000
const POLL_INTERVAL_MS = 100
/** A request needs several passes of the loop, and Node.js accepts one connection in each. */
const LAG_MS_MAX = 200
/** Fewer in a row are a pause, and clients outwait those. */
const LAGGING_LOOKS_MIN = 4
/** After the last sign of overload, clients that were turned away need this long to try again. */
const AFTERMATH_MS = 5_000
/** A renewal that was proposed so long ago is late. */
const RENEWAL_MS_MAX = 250

export class Overload implements ClientLoad {
  readonly #log: Log
  /** When each entry of renewals was proposed that is not answered yet, oldest first. The HTTP server bounds them. */
  readonly #renewals = new Set<{ readonly sinceMs: number }>()
  /** Undefined: it is not overloaded. */
  #untilMs: number | undefined

  constructor(log: Log) {
    this.#log = log
  }

  /** See `Clock.pace`. */
  get pace(): number {
    return this.#untilMs === undefined ? 1 : OVERLOADED_PACE
  }

  get areRenewalsLate(): boolean {
    const [oldest] = this.#renewals
    return oldest !== undefined && performance.now() - oldest.sinceMs > RENEWAL_MS_MAX
  }

  /** @returns what to call when they are answered. */
  renewalsProposed(): () => void {
    const entry = { sinceMs: performance.now() }
    this.#renewals.add(entry)
    return () => void this.#renewals.delete(entry)
  }

  handshakeWaits(ms: number): void {
    if (ms > HANDSHAKE_WAIT_MS_MAX) this.#notice('TLS handshakes wait')
  }

  begin(stopping: AbortSignal): void {
    let lookedMs = performance.now()
    let laggingLooks = 0
    every(POLL_INTERVAL_MS, stopping, () => {
      const nowMs = performance.now()
      laggingLooks = nowMs - lookedMs > POLL_INTERVAL_MS + LAG_MS_MAX ? laggingLooks + 1 : 0
      lookedMs = nowMs
      if (laggingLooks >= LAGGING_LOOKS_MIN) this.#notice('the event loop lags')
      if (this.#untilMs === undefined || nowMs < this.#untilMs) return
      this.#untilMs = undefined
      this.#log.info({}, 'this member is no longer overloaded')
    })
  }

  #notice(reason: string): void {
    if (this.#untilMs === undefined)
      this.#log.warn(
        { reason },
        'this member is overloaded: TTLs run slower while it leads. If this lasts, give it more CPU',
      )
    this.#untilMs = performance.now() + AFTERMATH_MS
  }
}
