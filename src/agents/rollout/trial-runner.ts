/**
 * Takes one program through the versions of its configuration: the initial start, the trial of a new version, and the rollback.
 *
 * The supervisor runs each trial, and this class maintains the report that the rollout participant publishes. None of this needs the store,
 * so a participant that is cut off still rolls back. A participant whose trial fails refuses the version if it was healthy before.
 * Otherwise it abstains: it skips the version for a while, without stopping the rollout.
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
import type { InitialVersion } from './initial-version.ts'
import type { ParticipantOptions } from './ports.ts'
import { ProgramHealth } from './program-health.ts'

/**
 * After a rollback, a program counts as busy until it has been healthy for this long. A program that has exited is restarted after the same
 * time.
 */
const RECOVERY_MS = 1_000
/** An unhealthy participant retries the same version with exponential backoff. */
const RETRY_BACKOFF_MS = { min: 15_000, max: 300_000 } as const
/**
 * An outage shorter than this does not justify trying a refused version. A program that keeps crashing waits this long for the chance to
 * try one.
 */
const OUTAGE_MS = 30_000

export class TrialRunner {
  readonly #options: ParticipantOptions
  readonly #shutdown: AbortSignal
  readonly #onChange: () => void
  readonly #health: ProgramHealth
  #state: RolloutState | undefined
  #currentSettings: VersionSettings | undefined
  /** The last version that the program ran and that the group had confirmed. */
  #lastGood: VersionSettings | undefined
  /** The last round whose target the program ran or tried. */
  #round = NO_ROUND
  /** `switching`: the program is moving to a version that will not be rolled back. */
  #phase: 'idle' | 'trying' | 'switching' = 'idle'
  #problem: PublicReason | undefined
  #rolledBackAtMs = Number.NEGATIVE_INFINITY
  #refused: ParticipantReport['refused']
  #abstention: { readonly version: string; readonly count: number; readonly untilMs: number } | undefined
  #task: { readonly isMonitor: boolean; readonly abortController: AbortController } | undefined

  constructor(options: ParticipantOptions, shutdown: AbortSignal, onChange: () => void) {
    this.#options = options
    this.#shutdown = shutdown
    this.#onChange = onChange
    this.#health = new ProgramHealth(options.settleMs)
  }

  get report(): ParticipantReport {
    const { name, traffic, program } = this.#options
    const { failureReason, isStarting } = this.#health
    const report = {
      name,
      runs: this.#currentSettings?.id,
      trying: this.#phase === 'idle' ? undefined : this.#round,
      refused: this.#refused,
      problem: this.#problem && truncateReason(this.#problem),
      unhealthy: failureReason && truncateReason(failureReason),
      isStarting: isStarting || undefined,
      isUnchecked: program.isUnchecked() || undefined,
      traffic: traffic?.(),
    }
    return isHealthy(report) ? report : { ...report, abstains: this.#abstainedVersion() }
  }

  get lastGood(): VersionSettings | undefined {
    return this.#lastGood
  }

  /** Whether there is a version to roll back to if the program exits now. */
  get isOnTrial(): boolean {
    return this.#phase === 'trying' || this.#currentSettings?.id !== this.#lastGood?.id
  }

  /** Whether another version could fix the program if it exits now: the last good version, or a newer one. */
  get mayRecover(): boolean {
    if (this.isOnTrial || this.#phase !== 'idle') return true
    const { program, settleMs } = this.#options
    const newest = program.newest()?.settings.id
    if (newest === undefined || newest === this.#currentSettings?.id || newest === this.#abstention?.version)
      return false
    const isTarget = this.#state?.target.id === newest
    if (isTarget && this.#state?.failure === undefined) return true
    // One crash after a long run is no evidence against the last good version.
    if (isTarget && isHealthy(this.report) && program.vitals().uptimeMs > settleMs) return false
    return this.#health.unhealthyMs < OUTAGE_MS
  }

  start({ good: lastGood, trial }: InitialVersion): void {
    const { program } = this.#options
    this.#lastGood = lastGood
    this.#currentSettings = trial ?? lastGood
    if (trial !== undefined) return this.#startTask((signal) => this.#tryVersion(trial, lastGood, signal))
    // A program that started before this participant keeps its old values until its restart or reload has finished.
    if (program.mayBeRunning()) this.#phase = 'switching'
    this.#startTask(() => program.applySettings(lastGood))
  }

  /**
   * Uses an update slot, and ends a running `#monitorUntilConfirmed`. A participant that is already rolling back releases the slot later
   * instead. @param settings The settings of the target.
   */
  startUpdate(state: RolloutState, settings: VersionSettings): void {
    if (this.#phase !== 'idle' || this.#shutdown.aborted) return
    this.abort()
    this.#round = state.round
    this.#refused = undefined
    if (state.isAccepted !== true && !(isConfirmed(state) && isUnhealthy(this.report)))
      return this.#startTask((signal) => this.#tryVersion(settings, this.#currentSettings as VersionSettings, signal))
    this.#startTask(() => this.#adopt(settings))
  }

  refuse(round: number, version: string, { reason, output }: Diagnosis): void {
    this.#options.log.error({ version: shortId(version) }, `refusing the new version: ${output ?? reason}`)
    this.#refused = { round, version, reason: truncateReason(reason), isInTrial: this.#phase === 'trying' }
    this.#onChange()
  }

  /** Aborts a trial or a `#monitorUntilConfirmed`. A rollback always runs to completion. */
  abort(): void {
    this.#task?.abortController.abort()
  }

  /** Brings the report up to date with the state of the rollout and of the program. */
  updateReport(state: RolloutState | undefined): void {
    const { program } = this.#options
    const current = this.#currentSettings
    this.#state = state
    if (current === undefined) return
    if (this.#refused?.round !== state?.round) this.#refused = undefined
    if (current.id === state?.target.id && (this.#phase === 'idle' || this.#round === NO_ROUND))
      this.#round = state.round
    if (
      this.#phase === 'trying' &&
      this.#round === NO_ROUND &&
      current.id !== (program.newest()?.settings ?? current).id
    )
      this.abort()
    if (this.#phase !== 'idle') return
    if (current.id === state?.good.id) this.#lastGood = current
    if (this.#task?.isMonitor !== false) program.setTrusted(!this.isOnTrial)
    // After a rollback, a file that crashes the program appears to be good until the program crashes again.
    const isSettled = performance.now() >= this.#rolledBackAtMs + this.#options.settleMs
    this.#problem = program.problem()?.reason ?? (isSettled ? undefined : this.#problem)
    if (this.#problem !== undefined && !program.hasStarted()) this.#health.markUnhealthy(this.#problem)
    else if (!this.isOnTrial || this.#health.failureReason !== undefined) this.#health.update(program.vitals())
  }

  /** Runs between updates. A version that has passed its trial here is monitored until the group has confirmed it. */
  monitor(): void {
    const { program } = this.#options
    const current = this.#currentSettings
    if (current === undefined || this.#phase !== 'idle') return
    if (this.#task !== undefined) {
      if (this.#task.isMonitor && !this.isOnTrial) this.abort()
    } else if (this.isOnTrial) this.#startTask((signal) => this.#monitorUntilConfirmed(current, signal), true)
    else if (program.vitals().exit !== undefined) {
      this.#startTask(async (signal) => {
        await pause(RECOVERY_MS, signal)
        if (!signal.aborted) await program.applySettings(current)
      })
    }
  }

  async #tryVersion(settings: VersionSettings, before: VersionSettings, signal: AbortSignal): Promise<void> {
    const { program, settleMs, log } = this.#options
    const version = shortId(settings.id)
    const wasHealthy = isHealthy(this.report)
    this.#phase = 'trying'
    log.info(
      { version },
      `${this.#round === NO_ROUND ? 'no copy is healthy' : "this copy's turn"}: trying the new version`,
    )
    if (program.isUnchecked()) log.warn({ version }, UNCHECKED_WARNING)
    program.setTrusted(false)
    const applying = program.applySettings(settings, true)
    // The old program may still be draining when another participant refuses the version. Then this participant never starts that version.
    await Promise.race([applying, once(signal, 'abort')])
    const failure = signal.aborted ? undefined : await this.#runTrial(settleMs, signal)
    if (this.#state?.isAccepted === true && this.#state.target.id === settings.id) {
      // Applying the same settings again would not wait for a restart that is in progress.
      await applying
      return this.#adopt(settings)
    }
    if (failure !== undefined && wasHealthy) this.refuse(this.#round, settings.id, failure)
    else if (failure !== undefined) this.#abstain(settings.id, failure)
    if (failure !== undefined || signal.aborted) {
      await this.#switchTo(before, 'going back to')
      this.#rolledBackAtMs = performance.now()
      return
    }
    this.#currentSettings = settings
    this.#abstention = this.#problem = undefined
    this.#health.markHealthy()
    log.info({ version }, 'the new version works')
  }

  async #monitorUntilConfirmed(current: VersionSettings, signal: AbortSignal): Promise<void> {
    const reason = await this.#options.program.runTrial(Number.POSITIVE_INFINITY, signal)
    if (reason === undefined || signal.aborted) return
    // The participant may have rolled back to this version from a newer one. The newer version's round is then not at fault.
    this.refuse(current.id === this.#state?.target.id ? this.#round : NO_ROUND, current.id, { reason })
    await this.#switchTo(this.#lastGood as VersionSettings, 'going back to')
  }

  #adopt(settings: VersionSettings): Promise<void> {
    this.#lastGood = settings
    return this.#switchTo(settings, 'taking')
  }

  async #switchTo(settings: VersionSettings, verb: string): Promise<void> {
    const { program, settleMs, log } = this.#options
    const version = shortId(settings.id)
    if (this.#shutdown.aborted) return
    log.info({ version }, `${verb} the last good version`)
    this.#phase = 'switching'
    this.#currentSettings = settings
    await program.applySettings(settings)
    if (!isHealthy(this.report)) return
    const failure = await this.#runTrial(Math.min(settleMs, RECOVERY_MS), this.#shutdown)
    if (failure === undefined) return
    log.error({ version }, `the last good version fails too: ${failure.output ?? failure.reason}`)
    // This also applies if the version is unconfirmed. Otherwise the participant would appear healthy, and refuse the next version.
    this.#health.update(program.vitals())
  }

  async #runTrial(forMs: number, signal: AbortSignal): Promise<Diagnosis | undefined> {
    const { program } = this.#options
    const problem = program.problem()
    if (problem !== undefined) return problem
    const reason = await program.runTrial(forMs, signal)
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
      untilMs: performance.now() + exponentialDelayMs(count, RETRY_BACKOFF_MS.max, RETRY_BACKOFF_MS.min),
    }
  }

  #abstainedVersion(): string | undefined {
    const { hasWorked, hasCrashed, unhealthyMs } = this.#health
    const { failure, earlier, target } = this.#state ?? {}
    // A participant that has never worked may be restarted before `OUTAGE_MS` has passed.
    const isBriefOutage = hasWorked && !hasCrashed && unhealthyMs < OUTAGE_MS
    if ((failure ?? earlier) !== undefined && isBriefOutage) return target?.id
    return performance.now() < (this.#abstention?.untilMs ?? 0) ? this.#abstention?.version : undefined
  }

  #startTask(work: (signal: AbortSignal) => Promise<void>, isMonitor = false): void {
    const abortController = new AbortController()
    this.#task = { isMonitor, abortController }
    void work(AbortSignal.any([abortController.signal, this.#shutdown])).finally(() => {
      // A signal with listeners is not garbage-collected as long as it may still abort.
      abortController.abort()
      if (this.#task?.abortController !== abortController) return
      this.#task = undefined
      this.#phase = 'idle'
      this.updateReport(this.#state)
      this.#onChange()
    })
  }
}

/** Every reason in a report passes through here. The parameter's type keeps the output of commands out of reports. */
function truncateReason(text: PublicReason): string {
  return text.slice(0, REASON_CHARS_MAX).toWellFormed()
}
