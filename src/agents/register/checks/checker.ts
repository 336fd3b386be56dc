/**
 * Runs a health check periodically, with a timeout for each probe, and more often until the first success.
 *
 * It reports each change of status, and each new reason or output while the check is not passing.
 */

import type { HealthResult } from '../../../lifecycle/types.ts'
import { isSameDiagnosis } from '../../../platform/public-reason.ts'
import { Sleeper } from '../../../platform/sleeper.ts'
import type { Semaphore } from '../semaphore.ts'
import type { HealthCheck } from './check.ts'
import { type CheckTarget, probe } from './kinds.ts'
import type { CheckResult } from './result.ts'
import { RiseFallCounter } from './rise-fall.ts'

/** The longest interval until the first success, so that a starting service gets traffic soon. */
const STARTUP_INTERVAL_MS = 500
/** After this many probes without success, the normal interval applies. */
const STARTUP_PROBES_MAX = 120
/** Each new reason causes a store write, and each new output a log line. So the minimum time between reports doubles up to `max`. */
const REASON_PAUSE_MS = { first: 500, max: 300_000 } as const

export class Checker {
  readonly #check: HealthCheck
  readonly #gate: Semaphore
  readonly #tally: RiseFallCounter
  readonly #onChange: ((result: CheckResult) => void) | undefined
  readonly #onEach: ((health: HealthResult) => void) | undefined
  readonly #probe: typeof probe
  readonly #shutdown = new AbortController()
  readonly #sleeper = new Sleeper()
  readonly #running: Promise<void>
  readonly #firstProbe = Promise.withResolvers<void>()
  #lastReport: { readonly result?: CheckResult; readonly pauseMs: number; readonly atMs: number } = {
    pauseMs: 0,
    atMs: 0,
  }

  /**
   * @param onChange Called with the result that changed the status, or with a new diagnosis while not passing. Never called after `close`.
   * @param onEach Called after every probe, with the reason last passed to `onChange`. It never gets the probe's output.
   * @param probeOnce Replaces the usual probe for the check's kind.
   */
  constructor(
    check: HealthCheck,
    gate: Semaphore,
    onChange?: (result: CheckResult) => void,
    onEach?: (health: HealthResult) => void,
    probeOnce = probe,
  ) {
    this.#probe = probeOnce
    this.#onEach = onEach
    this.#check = check
    this.#gate = gate
    this.#onChange = onChange
    this.#tally = new RiseFallCounter(check)
    this.#running = this.#run()
  }

  get status(): CheckResult['status'] {
    return this.#tally.status
  }

  /** Resolves when the first probe has been counted or cancelled. */
  get firstProbe(): Promise<void> {
    return this.#firstProbe.promise
  }

  checkNow(): void {
    this.#sleeper.wake()
  }

  /** Aborts the probe in progress, and resolves when the loop has stopped. */
  close(): Promise<void> {
    this.#shutdown.abort()
    this.#sleeper.wake()
    return this.#running
  }

  async #run(): Promise<void> {
    try {
      await this.#probeLoop()
    } finally {
      this.#firstProbe.resolve()
    }
  }

  async #probeLoop(): Promise<void> {
    const { intervalMs, timeoutMs } = this.#check
    let startupProbesLeft = STARTUP_PROBES_MAX
    while (!this.#shutdown.signal.aborted) {
      // Read the target each time, because it can change with the machine's address.
      const { target } = this.#check
      const result = await this.#gate.run(() => this.#probeWithTimeout(target, timeoutMs))
      if (this.#shutdown.signal.aborted) return
      const before = this.#tally.status
      const status = this.#tally.record(result)
      if (status !== before) this.#report({ ...result, status }, 0)
      else if (status !== 'passing' && status === result.status) this.#reportIfNew(result)
      this.#onEach?.({ status, output: this.#lastReport.result?.reason ?? '', isSuccess: result.status !== 'critical' })
      this.#firstProbe.resolve()
      startupProbesLeft = status === 'critical' ? Math.max(0, startupProbesLeft - 1) : 0
      const pauseMs =
        startupProbesLeft > 0 ? Math.min(intervalMs, STARTUP_INTERVAL_MS) : intervalMs * (0.95 + Math.random() / 10)
      await this.#sleeper.sleepUntil(performance.now() + pauseMs)
    }
  }

  #reportIfNew(result: CheckResult): void {
    const { result: before, pauseMs, atMs } = this.#lastReport
    if (isSameDiagnosis(result, before) || performance.now() < atMs + pauseMs) return
    this.#report(result, Math.min(REASON_PAUSE_MS.max, 2 * pauseMs || REASON_PAUSE_MS.first))
  }

  #report(result: CheckResult, pauseMs: number): void {
    this.#lastReport = { result, pauseMs, atMs: performance.now() }
    this.#onChange?.(result)
  }

  async #probeWithTimeout(target: CheckTarget, timeoutMs: number): Promise<CheckResult> {
    // Use our own timer, because the timer of AbortSignal.timeout would outlive the probe.
    const abortController = new AbortController()
    const end = (): void => abortController.abort()
    const timer = setTimeout(end, timeoutMs)
    this.#shutdown.signal.addEventListener('abort', end, { once: true })
    // The checker may have been closed while it waited for the semaphore.
    if (this.#shutdown.signal.aborted) end()
    try {
      return await this.#probe(target, abortController.signal)
    } finally {
      clearTimeout(timer)
      this.#shutdown.signal.removeEventListener('abort', end)
    }
  }
}
