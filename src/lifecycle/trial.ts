/**
 * The trial of one configuration version: the program must become healthy in time, stay healthy for the settle time, and pass one more
 * check.
 */
import { type HealthResult, type LifecycleOutput, type LifecycleSettings, NEVER } from './types.ts'

const PASSED: LifecycleOutput = { kind: 'trialEnded', failure: undefined }
const CHECK_NOW: LifecycleOutput = { kind: 'check now' }

export class Trial {
  dueMs = NEVER
  readonly settleMs: number
  readonly #settings: LifecycleSettings
  #phase: 'new' | 'starting' | 'settling' | 'confirming' = 'new'
  #output = 'no answer yet'
  /** The length of the current phase. */
  #limitMs = NEVER

  constructor(settings: LifecycleSettings, settleMs: number) {
    this.#settings = settings
    this.settleMs = settleMs
  }

  /**
   * The trial starts with the first call.
   * @param health A check result that has just arrived.
   * @param startDueMs Until when the process may still be starting.
   */
  advance(nowMs: number, health: HealthResult | undefined, startDueMs: number): LifecycleOutput | undefined {
    const { check, startTimeoutMs } = this.#settings
    if (check === 'none') {
      if (this.#phase === 'new') this.#enter('settling', nowMs, this.settleMs)
      return nowMs >= this.dueMs ? PASSED : undefined
    }
    if (this.#phase === 'new') {
      this.#enter('starting', nowMs, Math.max(startTimeoutMs, startDueMs - nowMs))
      return CHECK_NOW
    }
    const result = health && this.#onCheckResult(nowMs, health)
    if (result !== undefined || nowMs < this.dueMs) return result
    if (this.#phase !== 'settling') return { kind: 'trialEnded', failure: this.#timeoutText }
    // After a reload by signal, the first check may have tested the old configuration, and may have been the only check.
    this.#enter('confirming', nowMs, startTimeoutMs)
    return CHECK_NOW
  }

  get #timeoutText(): string {
    const seconds = Math.round(this.#limitMs / 100) / 10
    return `the health check did not pass within ${seconds} s (if the program needs longer, raise --start-timeout): ${this.#output}`
  }

  #onCheckResult(nowMs: number, { status, output, isSuccess }: HealthResult): LifecycleOutput | undefined {
    this.#output = output
    if (status === 'critical')
      return this.#phase === 'starting'
        ? undefined
        : { kind: 'trialEnded', failure: `the health check failed: ${output}` }
    if (isSuccess && this.#phase === 'starting') this.#enter('settling', nowMs, this.settleMs)
    return isSuccess && this.#phase === 'confirming' ? PASSED : undefined
  }

  #enter(phase: 'starting' | 'settling' | 'confirming', nowMs: number, limitMs: number): void {
    this.#phase = phase
    this.#limitMs = limitMs
    this.dueMs = nowMs + limitMs
  }
}
