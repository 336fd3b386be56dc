/**
 * Rate-limits the log lines about failed handshakes, since unauthenticated clients can cause any number of them.
 */
import type { Log } from '../../platform/logger.ts'
import { TLS_LIMITS, type TlsLimits, type TlsRole } from './settings.ts'

/** The log of one listener. */
export class HandshakeLog {
  readonly #log: Log
  readonly #role: TlsRole
  readonly #limits: TlsLimits
  readonly #nowMs: () => number
  /** The address and reason of each line in the current window. At most `linesMax`. */
  readonly #logged = new Set<string>()
  #windowStartMs = Number.NEGATIVE_INFINITY
  /** The number of lines suppressed since the last one was written. */
  #suppressed = 0

  /** @param nowMs a monotonic clock */
  constructor(log: Log, role: TlsRole, nowMs: () => number, limits: TlsLimits = TLS_LIMITS) {
    this.#log = log
    this.#role = role
    this.#nowMs = nowMs
    this.#limits = limits
  }

  /** Logs why the connection from `address` was closed, unless the rate limit suppresses it. */
  logFailure(address: string, reason: string): void {
    const nowMs = this.#nowMs()
    if (nowMs - this.#windowStartMs >= this.#limits.logWindowMs) {
      this.#windowStartMs = nowMs
      this.#logged.clear()
    }
    const key = `${address} ${reason}`
    if (this.#logged.has(key) || this.#logged.size >= this.#limits.linesMax) {
      this.#suppressed += 1
      return
    }
    this.#logged.add(key)
    const fields = { tls: this.#role, address, reason, ...(this.#suppressed > 0 ? { leftOut: this.#suppressed } : {}) }
    this.#suppressed = 0
    this.#log.warn(fields, 'closed a connection: its TLS handshake failed')
  }
}
