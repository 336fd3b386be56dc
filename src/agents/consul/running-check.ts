/**
 * One check of a registration, with its last result. The proxy probes it with the `Checker` of `register/`, or the program renews it by
 * heartbeats.
 */

import { publicReason } from '../../platform/public-reason.ts'
import { TIMER_MS_MAX } from '../../platform/sleeper.ts'
import { Checker } from '../register/checks/checker.ts'
import { checkName } from '../register/checks/kinds.ts'
import type { CheckResult } from '../register/checks/result.ts'
import type { Semaphore } from '../register/semaphore.ts'
import type { CheckDefinition } from './definition.ts'

export type CheckStatus = CheckResult['status']

/** Consul's limit. */
const NOTE_CHARS_MAX = 4096

const HEARTBEAT_REASONS = {
  passing: publicReason`the program reports that it passes`,
  warning: publicReason`the program reports a warning`,
  critical: publicReason`the program reports a failure`,
}

export class RunningCheck {
  readonly definition: CheckDefinition
  /** Undefined until the check has started or got a heartbeat. */
  result: CheckResult | undefined
  /** The text of the last heartbeat. It may quote a secret, so it goes neither to the store, nor to the disk, nor to the log. */
  note = ''
  readonly #onChange: () => void
  #checker: Checker | undefined
  #expiryTimer: NodeJS.Timeout | undefined
  #isStopped = false

  constructor(definition: CheckDefinition, onChange: () => void) {
    this.definition = definition
    this.#onChange = onChange
  }

  /** Does not call `onChange` at once. @param status What holds until the first probe or heartbeat. */
  start(status: CheckStatus, probeSemaphore: Semaphore): void {
    const { probe } = this.definition
    if (probe === undefined) {
      if (this.result !== undefined) return
      this.result = { status, reason: publicReason`no heartbeat yet`, check: 'TTL' }
      this.#restartTtl()
      return
    }
    const check = checkName(probe.target)
    const initialStatus = status === 'critical' ? 'critical' : 'passing'
    // The checker reports no further success while it passes.
    const reason = initialStatus === 'passing' ? publicReason`no probe has failed` : publicReason`not checked yet`
    this.result = { status: initialStatus, reason, check }
    this.#checker = new Checker({ ...probe, initialStatus }, probeSemaphore, (result) => {
      this.result = { ...result, check }
      this.#onChange()
    })
  }

  heartbeat(status: CheckStatus, note: string): void {
    if (this.#isStopped) return
    this.#restartTtl()
    this.#setTtlResult({ status, reason: HEARTBEAT_REASONS[status] }, note.slice(0, NOTE_CHARS_MAX))
  }

  stop(): void {
    this.#isStopped = true
    clearTimeout(this.#expiryTimer)
    void this.#checker?.close()
  }

  #restartTtl(): void {
    const { ttlMs = 0 } = this.definition
    const expired = { status: 'critical', reason: publicReason`no heartbeat for ${ttlMs / 1000} s` } as const
    clearTimeout(this.#expiryTimer)
    this.#expiryTimer = setTimeout(() => this.#setTtlResult(expired, ''), Math.min(ttlMs, TIMER_MS_MAX))
  }

  #setTtlResult(result: CheckResult, note: string): void {
    this.result = { ...result, check: 'TTL' }
    this.note = note
    this.#onChange()
  }
}
