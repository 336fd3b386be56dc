/**
 * Tracks whether a program works, independently of any trial, and is the one gate that decides whether muster may stop it.
 *
 * The health changes only on evidence, so a restart alone makes a participant neither healthy nor unhealthy.
 */
import type { ProgramVitals } from '../lifecycle/types.ts'
import { type PublicReason, publicReason, trustedReason } from '../platform/public-reason.ts'

/** Without a check, a new program counts as started after this time, or after the settle time if that is shorter. */
const UPTIME_MS_MIN = 3_000
/** A failure shorter than this may be a dependency's, and end by itself. */
export const OUTAGE_MS = 30_000

/** `with capacity`: the program works, so the coordinator must have found that the others can serve without it. */
export type StopPermission = 'yes' | 'with capacity' | 'not yet'

export class ProgramHealth {
  isStarting = true
  /** Why the program does not work. */
  failureReason: PublicReason | undefined
  /** The program has exited by itself, and has not stayed up for the settle time since. */
  hasCrashed = false
  hasWorked = false
  #unhealthySinceMs = 0
  #failingSinceMs = Number.POSITIVE_INFINITY
  readonly #settleMs: number

  constructor(settleMs: number) {
    this.#settleMs = Math.min(settleMs, OUTAGE_MS)
  }

  /** Call this at every step, also during a trial. */
  watchCheck({ check }: ProgramVitals, nowMs: number): void {
    this.#failingSinceMs = check === 'failing' ? Math.min(this.#failingSinceMs, nowMs) : Number.POSITIVE_INFINITY
  }

  /** @param patienceMs How long a check that has passed before may take to pass again. */
  mayStop({ exit, check, hasPassed, uptimeMs }: ProgramVitals, nowMs: number, patienceMs: number): StopPermission {
    if (exit !== undefined) return 'yes'
    if (check === 'failing') return !hasPassed || nowMs >= this.#failingSinceMs + patienceMs ? 'yes' : 'not yet'
    return check === 'passing' || (check === 'none' && uptimeMs >= this.#startMs) ? 'with capacity' : 'not yet'
  }

  isFailureRecent(nowMs: number): boolean {
    return this.failureReason === undefined || nowMs < this.#unhealthySinceMs + OUTAGE_MS
  }

  /** `exit` and `output` are safe to publish: the supervisor writes `exit` itself, and `output` is the public reason of a check. */
  update({ uptimeMs, exit, check, output = '' }: ProgramVitals, nowMs: number): void {
    const neededMs = this.hasCrashed ? this.#settleMs : check === 'none' ? this.#startMs : 0
    this.hasCrashed ||= exit !== undefined
    if (exit !== undefined) this.markUnhealthy(trustedReason(exit), nowMs)
    else if (check === 'failing')
      this.markUnhealthy(publicReason`the health check failed: ${trustedReason(output)}`, nowMs)
    else if (check !== 'pending' && uptimeMs >= neededMs) this.markHealthy()
  }

  markHealthy(): void {
    this.hasWorked = true
    this.isStarting = this.hasCrashed = false
    this.failureReason = undefined
  }

  markUnhealthy(failureReason: PublicReason, nowMs: number): void {
    if (this.failureReason === undefined) this.#unhealthySinceMs = nowMs
    this.isStarting = false
    this.failureReason = failureReason
  }

  get #startMs(): number {
    return Math.min(this.#settleMs, UPTIME_MS_MIN)
  }
}
