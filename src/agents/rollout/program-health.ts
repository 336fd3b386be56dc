/**
 * Tracks whether a program works, independently of any trial. The state changes only on evidence, so a restart alone makes a participant
 * neither healthy nor unhealthy.
 */
import type { ProgramVitals } from '../../lifecycle/types.ts'
import { type PublicReason, publicReason, trustedReason } from '../../platform/public-reason.ts'

/** Without a check, a new program counts as healthy after this time, or after the settle time if that is shorter. */
const UPTIME_MS_MIN = 3_000

export class ProgramHealth {
  isStarting = true
  /** Why the program does not work. */
  failureReason: PublicReason | undefined
  /** The program has exited by itself, and has not stayed up for the settle time since. */
  hasCrashed = false
  hasWorked = false
  #unhealthySinceMs = 0
  readonly #settleMs: number

  constructor(settleMs: number) {
    this.#settleMs = settleMs
  }

  get unhealthyMs(): number {
    return this.failureReason === undefined ? 0 : performance.now() - this.#unhealthySinceMs
  }

  /** `exit` and `output` are safe to publish: the supervisor writes `exit` itself, and `output` is the public reason of a check. */
  update({ uptimeMs, exit, check, output = '' }: ProgramVitals): void {
    const neededMs = this.hasCrashed ? this.#settleMs : Math.min(this.#settleMs, check === 'none' ? UPTIME_MS_MIN : 0)
    this.hasCrashed ||= exit !== undefined
    if (exit !== undefined) this.markUnhealthy(trustedReason(exit))
    else if (check === 'failing') this.markUnhealthy(publicReason`the health check failed: ${trustedReason(output)}`)
    else if (check !== 'pending' && uptimeMs >= neededMs) this.markHealthy()
  }

  markHealthy(): void {
    this.hasWorked = true
    this.isStarting = this.hasCrashed = false
    this.failureReason = undefined
  }

  markUnhealthy(failureReason: PublicReason): void {
    if (this.failureReason === undefined) this.#unhealthySinceMs = performance.now()
    this.isStarting = false
    this.failureReason = failureReason
  }
}
