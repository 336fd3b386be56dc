/** The trial of one version: the program has to become healthy in time, stay so for the settle time, and pass one more check. */
import { type Health, type LifecycleSettings, NEVER, type Output } from './types.ts'

const PASSED: Output = { kind: 'verdict', failure: undefined }
const CHECK_NOW: Output = { kind: 'check now' }

export class Trial {
  dueMs = NEVER
  readonly settleMs: number
  readonly #settings: LifecycleSettings
  #phase: 'new' | 'starting' | 'settling' | 'confirming' = 'new'
  #output = 'no answer yet'

  constructor(settings: LifecycleSettings, settleMs: number) {
    this.#settings = settings
    this.settleMs = settleMs
  }

  /** Its time runs from the first call. @param health A result that has just arrived. */
  advance(nowMs: number, health: Health | undefined): Output | undefined {
    const { check, startMs } = this.#settings
    if (check === 'none') {
      if (this.#phase === 'new') this.#enter('settling', nowMs + this.settleMs)
      return nowMs >= this.dueMs ? PASSED : undefined
    }
    if (this.#phase === 'new') {
      this.#enter('starting', nowMs + startMs)
      return CHECK_NOW
    }
    const verdict = health && this.#judge(nowMs, health)
    if (verdict !== undefined || nowMs < this.dueMs) return verdict
    if (this.#phase !== 'settling')
      return { kind: 'verdict', failure: `the health check did not pass within ${startMs / 1000} s: ${this.#output}` }
    // After a reload by signal, the first check may have seen the old configuration, and may have been the only one.
    this.#enter('confirming', nowMs + startMs)
    return CHECK_NOW
  }

  #judge(nowMs: number, { status, output, isGood }: Health): Output | undefined {
    this.#output = output
    if (status === 'critical')
      return this.#phase === 'starting' ? undefined : { kind: 'verdict', failure: `the health check failed: ${output}` }
    if (isGood && this.#phase === 'starting') this.#enter('settling', nowMs + this.settleMs)
    return isGood && this.#phase === 'confirming' ? PASSED : undefined
  }

  #enter(phase: 'starting' | 'settling' | 'confirming', dueMs: number): void {
    this.#phase = phase
    this.dueMs = dueMs
  }
}
