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
  reason: PublicReason | undefined
  /** The program has exited by itself, and has not stayed up for the settle time since. */
  hasCrashed = false
  hasWorked = false
  #sinceMs = 0
  readonly #settleMs: number

  constructor(settleMs: number) {
    this.#settleMs = settleMs
  }

  get unhealthyMs(): number {
    return this.reason === undefined ? 0 : performance.now() - this.#sinceMs
  }

  /** `exit` and `output` are safe to publish: the supervisor writes `exit` itself, and `output` is the public reason of a check. */
  update({ upMs, exit, check, output = '' }: ProgramVitals): void {
    const neededMs = this.hasCrashed ? this.#settleMs : Math.min(this.#settleMs, check === 'none' ? UPTIME_MS_MIN : 0)
    this.hasCrashed ||= exit !== undefined
    if (exit !== undefined) this.fail(trustedReason(exit))
    else if (check === 'failing') this.fail(publicReason`the health check failed: ${trustedReason(output)}`)
    else if (check !== 'pending' && upMs >= neededMs) this.pass()
  }

  pass(): void {
    this.hasWorked = true
    this.isStarting = this.hasCrashed = false
    this.reason = undefined
  }

  fail(reason: PublicReason): void {
    if (this.reason === undefined) this.#sinceMs = performance.now()
    this.isStarting = false
    this.reason = reason
  }
}
