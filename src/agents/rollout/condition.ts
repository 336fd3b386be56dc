/** Whether a program works, apart from any trial. It changes only on evidence, so a restart neither cures a copy nor makes it sick. */
import type { ProgramVitals } from '../../lifecycle/types.ts'
import { type PublicReason, publicReason, trustedReason } from '../../platform/public-reason.ts'

/** Without a check, a new program counts as healthy after so long, or after the settle time if that is shorter. */
const YOUNG_MS = 3_000

export class Condition {
  isStarting = true
  /** Why it does not work. */
  reason: PublicReason | undefined
  /** It has exited by itself, and has not lasted for the settle time since. */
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

  /** The supervisor words `exit` itself, and its `output` is the public reason of a check. */
  update({ upMs, exit, check, output = '' }: ProgramVitals): void {
    const neededMs = this.hasCrashed ? this.#settleMs : Math.min(this.#settleMs, check === 'none' ? YOUNG_MS : 0)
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
