/**
 * The versions that one program goes through: its start, the trial of a new one, and the way back.
 *
 * The supervisor judges each, and this keeps the report. None of this needs the store, so a copy that is cut off still goes back.
 */
import { once } from 'node:events'
import { exponentialDelayMs, pause } from '../../platform/backoff.ts'
import type { Diagnosis, PublicReason } from '../../platform/public-reason.ts'
import { isHealthy, isUnhealthy } from '../../rollout/queue.ts'
import {
  isConfirmed,
  NO_ROUND,
  type ParticipantReport,
  REASON_CHARS_MAX,
  type RolloutState,
} from '../../rollout/records.ts'
import type { VersionSettings } from '../../rollout/settings.ts'
import { shortId, UNCHECKED_WARNING } from '../../rollout/status.ts'
import { Condition } from './condition.ts'
import type { FirstVersion } from './first-version.ts'
import type { CopyOptions } from './ports.ts'

/** A program that has gone back counts as busy until it has been healthy for so long. One that has ended is started again after as long. */
const RECOVERY_MS = 1_000
/** A sick copy tries the same version again after a pause that doubles. */
const ABSTENTION_MS = { min: 15_000, max: 300_000 } as const
/** An outage shorter than this is no reason to try a refused version. A program that keeps crashing waits as long for that chance. */
const OUTAGE_MS = 30_000

export class Trials {
  readonly #options: CopyOptions
  readonly #over: AbortSignal
  readonly #onChange: () => void
  readonly #condition: Condition
  #state: RolloutState | undefined
  #runs: VersionSettings | undefined
  /** The last that it ran and that the group had confirmed. */
  #good: VersionSettings | undefined
  /** The last round whose target it ran or tried. */
  #round = NO_ROUND
  /** `switching`: to a version from which there is no way back. */
  #phase: 'idle' | 'trying' | 'switching' = 'idle'
  #problem: PublicReason | undefined
  #wentBackMs = Number.NEGATIVE_INFINITY
  #refused: ParticipantReport['refused']
  #abstention: { readonly version: string; readonly count: number; readonly untilMs: number } | undefined
  #work: { readonly isWatch: boolean; readonly end: AbortController } | undefined

  constructor(options: CopyOptions, over: AbortSignal, onChange: () => void) {
    this.#options = options
    this.#over = over
    this.#onChange = onChange
    this.#condition = new Condition(options.settleMs)
  }

  get report(): ParticipantReport {
    const { name, traffic, program } = this.#options
    const { reason, isStarting } = this.#condition
    const report = {
      name,
      runs: this.#runs?.id,
      trying: this.#phase === 'idle' ? undefined : this.#round,
      refused: this.#refused,
      problem: this.#problem && shortened(this.#problem),
      unhealthy: reason && shortened(reason),
      isStarting: isStarting || undefined,
      isUnchecked: program.isUnchecked() || undefined,
      traffic: traffic?.(),
    }
    return isHealthy(report) ? report : { ...report, abstains: this.#abstains() }
  }

  get good(): VersionSettings | undefined {
    return this.#good
  }

  /** Whether there is a version to go back to if the program ends now. */
  get isOnTrial(): boolean {
    return this.#phase === 'trying' || this.#runs?.id !== this.#good?.id
  }

  /** Whether a program that ends now has another version to hope for: the last good one, or a newer one. */
  get mayRecover(): boolean {
    if (this.isOnTrial || this.#phase !== 'idle') return true
    const { program, settleMs } = this.#options
    const newest = program.newest()?.settings.id
    if (newest === undefined || newest === this.#runs?.id || newest === this.#abstention?.version) return false
    const isTarget = this.#state?.target.id === newest
    if (isTarget && this.#state?.failure === undefined) return true
    // One crash after a long run says nothing against the last good version.
    if (isTarget && isHealthy(this.report) && program.vitals().upMs > settleMs) return false
    return this.#condition.unhealthyMs < OUTAGE_MS
  }

  start({ good, trial }: FirstVersion): void {
    const { program } = this.#options
    this.#good = good
    this.#runs = trial ?? good
    if (trial !== undefined) return this.#begin((signal) => this.#try(trial, good, signal))
    // A program that is older than this copy keeps its former values until its restart or reload has ended.
    if (program.mayBeRunning()) this.#phase = 'switching'
    this.#begin(() => program.use(good))
  }

  /** It ends a watch. A copy that has begun to go back gives the turn back later. @param settings Those of the target. */
  takeTurn(state: RolloutState, settings: VersionSettings): void {
    if (this.#phase !== 'idle' || this.#over.aborted) return
    this.abort()
    this.#round = state.round
    this.#refused = undefined
    if (state.isAccepted !== true && !(isConfirmed(state) && isUnhealthy(this.report)))
      return this.#begin((signal) => this.#try(settings, this.#runs as VersionSettings, signal))
    this.#begin(() => this.#adopt(settings))
  }

  refuse(round: number, version: string, { reason, output }: Diagnosis): void {
    this.#options.log.error({ version: shortId(version) }, `refusing the new version: ${output ?? reason}`)
    this.#refused = { round, version, reason: shortened(reason), isInTrial: this.#phase === 'trying' }
    this.#onChange()
  }

  /** Ends a trial or a watch. A way back is always gone to its end. */
  abort(): void {
    this.#work?.end.abort()
  }

  /** Brings the report up to date. */
  observe(state: RolloutState | undefined): void {
    const { program } = this.#options
    const runs = this.#runs
    this.#state = state
    if (runs === undefined) return
    if (this.#refused?.round !== state?.round) this.#refused = undefined
    if (runs.id === state?.target.id && (this.#phase === 'idle' || this.#round === NO_ROUND)) this.#round = state.round
    if (this.#phase === 'trying' && this.#round === NO_ROUND && runs.id !== (program.newest()?.settings ?? runs).id)
      this.abort()
    if (this.#phase !== 'idle') return
    if (runs.id === state?.good.id) this.#good = runs
    if (this.#work?.isWatch !== false) program.trust(!this.isOnTrial)
    // After the way back, a file that kills the program looks good until it has done so again.
    const isSettled = performance.now() >= this.#wentBackMs + this.#options.settleMs
    this.#problem = program.problem()?.reason ?? (isSettled ? undefined : this.#problem)
    if (this.#problem !== undefined && !program.hasStarted()) this.#condition.fail(this.#problem)
    else if (!this.isOnTrial || this.#condition.reason !== undefined) this.#condition.update(program.vitals())
  }

  /** Between turns. A version that has passed here is watched until the group has confirmed it. */
  tend(): void {
    const { program } = this.#options
    const runs = this.#runs
    if (runs === undefined || this.#phase !== 'idle') return
    if (this.#work !== undefined) {
      if (this.#work.isWatch && !this.isOnTrial) this.abort()
    } else if (this.isOnTrial) this.#begin((signal) => this.#watch(runs, signal), true)
    else if (program.vitals().exit !== undefined) {
      this.#begin(async (signal) => {
        await pause(RECOVERY_MS, signal)
        if (!signal.aborted) await program.use(runs)
      })
    }
  }

  async #try(settings: VersionSettings, before: VersionSettings, signal: AbortSignal): Promise<void> {
    const { program, settleMs, log } = this.#options
    const version = shortId(settings.id)
    const wasHealthy = isHealthy(this.report)
    this.#phase = 'trying'
    log.info(
      { version },
      `${this.#round === NO_ROUND ? 'no copy is healthy' : "this copy's turn"}: trying the new version`,
    )
    if (program.isUnchecked()) log.warn({ version }, UNCHECKED_WARNING)
    program.trust(false)
    const using = program.use(settings, true)
    // The old program may still be draining when another copy refuses the version. Then this one never starts it.
    await Promise.race([using, once(signal, 'abort')])
    const failure = signal.aborted ? undefined : await this.#judge(settleMs, signal)
    if (this.#state?.isAccepted === true && this.#state.target.id === settings.id) {
      // Using the same settings again would not wait for a restart that is under way.
      await using
      return this.#adopt(settings)
    }
    if (failure !== undefined && wasHealthy) this.refuse(this.#round, settings.id, failure)
    else if (failure !== undefined) this.#abstain(settings.id, failure)
    if (failure !== undefined || signal.aborted) {
      await this.#switchTo(before, 'going back to')
      this.#wentBackMs = performance.now()
      return
    }
    this.#runs = settings
    this.#abstention = this.#problem = undefined
    this.#condition.pass()
    log.info({ version }, 'the new version works')
  }

  async #watch(runs: VersionSettings, signal: AbortSignal): Promise<void> {
    const reason = await this.#options.program.judge(Number.POSITIVE_INFINITY, signal)
    if (reason === undefined || signal.aborted) return
    // It may have gone back to this version from a newer one, whose round is not to blame.
    this.refuse(runs.id === this.#state?.target.id ? this.#round : NO_ROUND, runs.id, { reason })
    await this.#switchTo(this.#good as VersionSettings, 'going back to')
  }

  #adopt(settings: VersionSettings): Promise<void> {
    this.#good = settings
    return this.#switchTo(settings, 'taking')
  }

  async #switchTo(settings: VersionSettings, verb: string): Promise<void> {
    const { program, settleMs, log } = this.#options
    const version = shortId(settings.id)
    if (this.#over.aborted) return
    log.info({ version }, `${verb} the last good version`)
    this.#phase = 'switching'
    this.#runs = settings
    await program.use(settings)
    if (!isHealthy(this.report)) return
    const failure = await this.#judge(Math.min(settleMs, RECOVERY_MS), this.#over)
    if (failure === undefined) return
    log.error({ version }, `the last good version fails too: ${failure.output ?? failure.reason}`)
    // Also if that version is unconfirmed. Otherwise the copy would pass for healthy, and refuse the next one.
    this.#condition.update(program.vitals())
  }

  async #judge(forMs: number, signal: AbortSignal): Promise<Diagnosis | undefined> {
    const { program } = this.#options
    const problem = program.problem()
    if (problem !== undefined) return problem
    const reason = await program.judge(forMs, signal)
    return reason === undefined ? undefined : { reason }
  }

  #abstain(version: string, { reason, output }: Diagnosis): void {
    this.#options.log.warn(
      { version: shortId(version) },
      `the new version fails, but this copy was not healthy before: ${output ?? reason}`,
    )
    const count = this.#abstention?.version === version ? this.#abstention.count + 1 : 1
    this.#abstention = {
      version,
      count,
      untilMs: performance.now() + exponentialDelayMs(count, ABSTENTION_MS.max, ABSTENTION_MS.min),
    }
  }

  #abstains(): string | undefined {
    const { hasWorked, hasCrashed, unhealthyMs } = this.#condition
    const { failure, earlier, target } = this.#state ?? {}
    // A copy that has never worked may be restarted before it has waited that long.
    const isBrief = hasWorked && !hasCrashed && unhealthyMs < OUTAGE_MS
    if ((failure ?? earlier) !== undefined && isBrief) return target?.id
    return performance.now() < (this.#abstention?.untilMs ?? 0) ? this.#abstention?.version : undefined
  }

  #begin(work: (signal: AbortSignal) => Promise<void>, isWatch = false): void {
    const end = new AbortController()
    this.#work = { isWatch, end }
    void work(AbortSignal.any([end.signal, this.#over])).finally(() => {
      // A signal with listeners lives as long as it may still abort.
      end.abort()
      if (this.#work?.end !== end) return
      this.#work = undefined
      this.#phase = 'idle'
      this.observe(this.#state)
      this.#onChange()
    })
  }
}

/** Every reason in a report passes through here, so none can be output. */
function shortened(text: PublicReason): string {
  return text.slice(0, REASON_CHARS_MAX).toWellFormed()
}
