/**
 * Looks at one service again and again, and says so when its status changes, or the reason or output of a bad one.
 *
 * Owns: the loop, the time limit of each look, looking more often until the first success. Leaves to others: one look, counting.
 */
import type { HealthResult } from '../../../lifecycle/types.ts'
import { isSameDiagnosis } from '../../../platform/public-reason.ts'
import { Sleeper } from '../../../platform/sleeper.ts'
import type { Semaphore } from '../semaphore.ts'
import type { Check, CheckResult, CheckTarget } from './check.ts'
import { checkCommand } from './command-check.ts'
import { checkHttp } from './http-check.ts'
import { Tally } from './tally.ts'
import { checkTcp } from './tcp-check.ts'

/** A service that comes up is looked at so often at least, so that it need not wait for its first traffic. Milliseconds. */
const EAGER_MS = 500
/** After so many looks it is not coming up, and is looked at as others are. */
const EAGER_LOOKS_MAX = 120
/** Each new reason is a write to the store, and each new output a line in the log. So the pause between two doubles up to this. Milliseconds. */
const REASON_PAUSE_MS = { first: 500, max: 300_000 } as const

export class Checker {
  readonly #check: Check
  readonly #gate: Semaphore
  readonly #tally: Tally
  readonly #onChange: ((result: CheckResult) => void) | undefined
  readonly #onEach: ((health: HealthResult) => void) | undefined
  readonly #over = new AbortController()
  readonly #alarm = new Sleeper()
  readonly #running: Promise<void>
  readonly #firstLook = Promise.withResolvers<void>()
  #told: { readonly result?: CheckResult; readonly pauseMs: number; readonly atMs: number } = { pauseMs: 0, atMs: 0 }

  /**
   * @param onChange is called with a new status and the look that led to it, and with a new diagnosis of a bad one; never after `close`.
   * @param onEach is called after every look, with the reason that `onChange` got last, and never with output.
   */
  constructor(
    check: Check,
    gate: Semaphore,
    onChange?: (result: CheckResult) => void,
    onEach?: (health: HealthResult) => void,
  ) {
    this.#onEach = onEach
    this.#check = check
    this.#gate = gate
    this.#onChange = onChange
    this.#tally = new Tally(check)
    this.#running = this.#run()
  }

  get status(): CheckResult['status'] {
    return this.#tally.status
  }

  /** Resolves when the first look has been counted, or is given up. */
  get firstLook(): Promise<void> {
    return this.#firstLook.promise
  }

  checkNow(): void {
    this.#alarm.wake()
  }

  /** Ends the look under way; resolves when nothing runs any more. */
  close(): Promise<void> {
    this.#over.abort()
    this.#alarm.wake()
    return this.#running
  }

  async #run(): Promise<void> {
    try {
      await this.#lookAgainAndAgain()
    } finally {
      this.#firstLook.resolve()
    }
  }

  async #lookAgainAndAgain(): Promise<void> {
    const { intervalMs, timeoutMs } = this.#check
    let eagerLooks = EAGER_LOOKS_MAX
    while (!this.#over.signal.aborted) {
      // It moves with the machine's address.
      const { target } = this.#check
      const result = await this.#gate.run(() => this.#look(target, timeoutMs))
      if (this.#over.signal.aborted) return
      const before = this.#tally.status
      const status = this.#tally.note(result)
      if (status !== before) this.#tell({ ...result, status }, 0)
      else if (status !== 'passing' && status === result.status) this.#tellIfNew(result)
      this.#onEach?.({ status, output: this.#told.result?.reason ?? '', isGood: result.status !== 'critical' })
      this.#firstLook.resolve()
      eagerLooks = status === 'critical' ? Math.max(0, eagerLooks - 1) : 0
      const pauseMs = eagerLooks > 0 ? Math.min(intervalMs, EAGER_MS) : intervalMs * (0.95 + Math.random() / 10)
      await this.#alarm.sleepUntil(performance.now() + pauseMs)
    }
  }

  #tellIfNew(result: CheckResult): void {
    const { result: before, pauseMs, atMs } = this.#told
    if (isSameDiagnosis(result, before) || performance.now() < atMs + pauseMs) return
    this.#tell(result, Math.min(REASON_PAUSE_MS.max, 2 * pauseMs || REASON_PAUSE_MS.first))
  }

  #tell(result: CheckResult, pauseMs: number): void {
    this.#told = { result, pauseMs, atMs: performance.now() }
    this.#onChange?.(result)
  }

  async #look(target: CheckTarget, timeoutMs: number): Promise<CheckResult> {
    // A timer of our own: one of AbortSignal.timeout would outlive the look.
    const over = new AbortController()
    const end = (): void => over.abort()
    const timer = setTimeout(end, timeoutMs)
    this.#over.signal.addEventListener('abort', end, { once: true })
    // Closed while it waited for its turn.
    if (this.#over.signal.aborted) end()
    try {
      return await lookAt(target, over.signal)
    } finally {
      clearTimeout(timer)
      this.#over.signal.removeEventListener('abort', end)
    }
  }
}

function lookAt(target: CheckTarget, signal: AbortSignal): Promise<CheckResult> {
  switch (target.kind) {
    case 'http':
      return checkHttp(target, signal)
    case 'tcp':
      return checkTcp(target.host, target.port, signal)
    case 'cmd':
      return checkCommand(target.command, signal)
  }
}
