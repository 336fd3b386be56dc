/**
 * One participant of a rollout, as a state machine without I/O. It takes a program through the versions of its configuration. DESIGN.md
 * draws it.
 *
 * No transition needs the store, so a participant that is cut off still rolls back.
 */
import type { ProgramVitals } from '../lifecycle/types.ts'
import { type Diagnosis, type PublicReason, trustedReason } from '../platform/public-reason.ts'
import { OUTAGE_MS, ProgramHealth, type StopPermission } from './health.ts'
import { isHealthy } from './queue.ts'
import {
  isConfirmed,
  isRoundActive,
  NO_ROUND,
  type ParticipantReport,
  type RolloutState,
  truncateReason,
  UNTESTED,
} from './records.ts'
import type { VersionSettings } from './settings.ts'
import { Verdict } from './verdict.ts'

/** After a switch, a program is busy until it has been healthy for this long. One that has exited is restarted after the same time. */
const RECOVERY_MS = 1_000
/** How long a check may fail before the program is stopped. */
const PATIENCE_MS = 10_000
const AT_REST: readonly ParticipantPhase[] = ['steady', 'unconfirmed', 'untested']

export type ParticipantPhase =
  'steady' | 'applying' | 'trying' | 'unconfirmed' | 'untested' | 'failing' | 'switching' | 'recovering'

export interface InitialVersion {
  /** The group's last good version. */
  readonly good: VersionSettings
  /** A newer version to try first, because no participant works. */
  readonly trial?: VersionSettings
  /** The version with which the program has already started, from the cache. */
  readonly cached?: VersionSettings | undefined
}

export interface ParticipantFacts {
  readonly nowMs: number
  readonly state: RolloutState | undefined
  readonly vitals: ProgramVitals
  readonly hasStarted: boolean
  /** Why the version in use has not reached the program. */
  readonly problem: Diagnosis | undefined
  /** The id of the version that is in the store. */
  readonly newestId: string | undefined
}

export type ParticipantInput =
  | { readonly kind: 'tick' }
  /** The store has confirmed that this participant holds an update slot, and the gate still allows its use. */
  | { readonly kind: 'slot'; readonly state: RolloutState; readonly settings: VersionSettings }
  | { readonly kind: 'applied'; readonly hasRestarted: boolean }
  /** `failure` is safe to publish: the supervisor writes it itself, and receives only the public reason of a check. */
  | { readonly kind: 'trial ended'; readonly failure: string | undefined }

/** A task ends with the input `applied` or `trial ended`, unless another task replaces it. */
export type ParticipantTask =
  | { readonly kind: 'apply'; readonly settings: VersionSettings; readonly isOnTrial: boolean }
  | { readonly kind: 'trial'; readonly forMs: number }

export type LogLine = readonly [level: 'info' | 'warn' | 'error', version: string, text: string]

export class ParticipantMachine {
  phase: ParticipantPhase = 'steady'
  task: ParticipantTask | undefined
  readonly verdict = new Verdict(({ version, reason, output }) =>
    this.#log.push(['error', version, `refusing the new version: ${output ?? reason}`]),
  )
  /** The last version that the program ran and that the group had confirmed. */
  good: VersionSettings
  /** The last version that has passed a trial here, or `good`. */
  #passed: VersionSettings
  #running: VersionSettings
  /** The version in the report. During a trial it is the one from before. */
  #runs: string
  /** The way back to `good` needs a restart, and not only a reload. */
  #hasRestarted: boolean
  /** The last round whose target the program ran or tried. */
  #round = NO_ROUND
  #facts: ParticipantFacts
  #problem: PublicReason | undefined
  #switchedMs = Number.NEGATIVE_INFINITY
  #restartMs = Number.POSITIVE_INFINITY
  /** An outage was proven during this trial. */
  #isExcused = false
  #outageSeenMs = Number.NEGATIVE_INFINITY
  readonly #settleMs: number
  readonly #health: ProgramHealth
  readonly #log: LogLine[] = []

  /** @param mayBeRunning The program is busy until it has the version, because it still has other values. */
  constructor(
    { good, trial, cached }: InitialVersion,
    settleMs: number,
    facts: ParticipantFacts,
    mayBeRunning: boolean,
  ) {
    this.good = good
    this.#passed = cached ?? good
    this.#running = cached ?? trial ?? good
    this.#runs = this.#running.id
    this.#hasRestarted = cached !== undefined
    this.#facts = facts
    this.#settleMs = settleMs
    this.#health = new ProgramHealth(settleMs)
    if (this.#running === trial) this.#try(trial, 'the group is not healthy')
    else this.#apply(mayBeRunning ? 'switching' : 'steady')
  }

  get report(): Omit<ParticipantReport, 'name'> {
    const { state, nowMs } = this.#facts
    const { failureReason, isStarting, hasWorked } = this.#health
    const hasJustFailed = failureReason !== undefined && hasWorked && this.#health.isFailureRecent(nowMs)
    return {
      runs: this.#runs,
      trying: this.#isIdle ? undefined : this.#round,
      refused: this.verdict.refused,
      problem: this.#problem && truncateReason(this.#problem),
      unhealthy: failureReason && truncateReason(failureReason),
      isStarting: isStarting || undefined,
      isProtected: (this.#isAtRest && this.mayStop() === 'not yet') || undefined,
      fails: hasJustFailed ? 'old' : this.phase === 'failing' ? 'new' : undefined,
      abstains: this.#isHealthy ? undefined : this.#abstainedVersion(),
      heard: state?.rollCall ?? 0,
    }
  }

  /** Whether there is a version to roll back to if the program exits now. */
  get isOnTrial(): boolean {
    return this.#running.id !== this.#fallback.id
  }

  /** Whether time alone may cause a transition. */
  get needsTicks(): boolean {
    return this.phase === 'failing' || this.verdict.isPending || this.#facts.vitals.exit !== undefined
  }

  /** The gate. Every stop of the program that a rollout causes needs this permission. */
  mayStop(patienceMs = PATIENCE_MS): StopPermission {
    const { vitals, nowMs, hasStarted, state } = this.#facts
    return !hasStarted || state?.phase === 'accepted' ? 'yes' : this.#health.mayStop(vitals, nowMs, patienceMs)
  }

  /** Whether another version could fix the program if it exits now: the last good version, or a newer one. */
  mayRecover({ newestId, state, vitals, nowMs }: ParticipantFacts): boolean {
    if (this.phase !== 'steady' || this.verdict.isPending) return true
    if ([undefined, this.good.id, this.verdict.abstention?.version].includes(newestId)) return false
    const isTarget = state?.target.id === newestId
    if (isTarget && state?.phase !== 'stopped') return true
    // One crash after a long run is no evidence against the last good version.
    return !(isTarget && this.#isHealthy && vitals.uptimeMs > this.#settleMs) && this.#health.isFailureRecent(nowMs)
  }

  step(input: ParticipantInput, facts: ParticipantFacts): readonly LogLine[] {
    this.#facts = facts
    this.#health.watchCheck(facts.vitals, facts.nowMs)
    this.#observeGroup()
    if (input.kind === 'applied') this.#hasRestarted ||= input.hasRestarted
    if (input.kind === 'slot') this.#useSlot(input.state, input.settings)
    else this.#transition(input)
    if (this.#isAtRest) this.#observeProgram()
    this.verdict.convictIfDue(facts.nowMs)
    return this.#log.splice(0)
  }

  #transition(input: ParticipantInput): void {
    const { problem } = this.#facts
    const failure = input.kind === 'trial ended' && input.failure ? { reason: trustedReason(input.failure) } : undefined
    const hasEnded = input.kind !== 'tick'
    switch (this.phase) {
      case 'steady':
        return this.#restartIfDown()
      case 'applying':
        if (hasEnded) return problem ? this.#reject(problem) : this.#watch('trying', this.#settleMs)
        // The old program may still be draining. Then this participant never starts the unwanted version.
        return this.#isSuperseded && !this.#hasPassed ? this.#goBack() : undefined
      case 'trying':
        if (hasEnded) return failure ? this.#fail(failure) : this.#pass()
        if (this.#isSuperseded) return this.#hasRestarted || this.#hasPassed ? this.#rest() : this.#goBack()
        return
      case 'unconfirmed':
      case 'untested':
        if (!this.isOnTrial) return this.#rest()
        return failure && this.#fail(failure)
      case 'failing':
        return this.#recoverOrGoBack()
      case 'switching':
        if (!hasEnded) return
        this.#switchedMs = this.#facts.nowMs
        return this.#isHealthy && !problem
          ? this.#watch('recovering', Math.min(this.#settleMs, RECOVERY_MS))
          : this.#rest()
      case 'recovering':
        return hasEnded ? this.#recover(failure) : undefined
    }
  }

  #observeGroup(): void {
    const { state } = this.#facts
    if (this.verdict.refused?.round !== state?.round) this.verdict.refused = undefined
    const runsTarget = this.#runs === state?.target.id && state.phase !== 'stopped'
    if (runsTarget && (this.#isIdle || this.#round === NO_ROUND)) this.#round = state.round
    if (this.#running.id === state?.good.id && (this.#isAtRest || state.phase === 'accepted'))
      this.good = this.#passed = this.#running
    if (state?.outage !== undefined) this.#outageSeenMs = this.#facts.nowMs
    this.#isExcused = state?.outage === 'proven' || (this.#isExcused && !this.#isAtRest)
    if (this.#isExcused || this.#isSuperseded) this.verdict.acquit()
  }

  #observeProgram(): void {
    const { problem, hasStarted, vitals, nowMs } = this.#facts
    // After a rollback, a file that crashes the program appears to be good until the program crashes again.
    this.#problem = problem?.reason ?? (nowMs < this.#switchedMs + this.#settleMs ? this.#problem : undefined)
    if (this.#problem !== undefined && !hasStarted) this.#health.markUnhealthy(this.#problem, nowMs)
    // The failure of an unconfirmed version is reported by its trial, and may not be the participant's.
    else if (!this.isOnTrial || !this.#isHealthy) this.#health.update(vitals, nowMs)
  }

  #useSlot(state: RolloutState, settings: VersionSettings): void {
    // The program has failed, or the round has ended, while the slot was being taken. The slot is released later.
    if (!this.#isIdle || !isRoundActive(this.#facts.state, state.round)) return
    this.#round = state.round
    this.verdict.acquit()
    const isWayBack = this.phase === 'untested' && settings.id === this.good.id
    if (!isWayBack && state.phase !== 'accepted' && (this.#isHealthy || !isConfirmed(state)))
      return this.#try(settings, "this copy's turn")
    this.good = settings
    this.#switchTo(settings, isWayBack ? 'going back to' : 'taking')
  }

  #try(settings: VersionSettings, occasion: string): void {
    this.#log.push(['info', settings.id, `${occasion}: trying the new version`])
    this.#running = settings
    this.#apply('applying')
  }

  #pass(): void {
    this.#log.push(['info', this.#running.id, 'the new version works'])
    this.#passed = this.#running
    this.verdict.abstention = this.#problem = undefined
    this.#health.markHealthy()
    this.#rest()
  }

  /** The program has exited, or fails its check. That may have another cause than the version. */
  #fail(why: Diagnosis): void {
    this.#blame(why)
    this.phase = 'failing'
    this.task = undefined
    this.#recoverOrGoBack()
  }

  /** The version cannot even be applied, which no outage explains. The slot still covers the way back. */
  #reject(why: Diagnosis): void {
    this.#blame(why)
    this.verdict.convict()
    this.#goBack()
  }

  #blame(why: Diagnosis): void {
    const { state, nowMs } = this.#facts
    const version = this.#running.id
    this.#log.push(['warn', version, `the new version fails: ${why.output ?? why.reason}`])
    if (!this.#isHealthy) this.verdict.abstain(version, nowMs)
    else if (version === state?.target.id)
      this.verdict.suspect({ ...why, round: this.#round, version, isInTrial: !this.#hasPassed })
  }

  #recoverOrGoBack(): void {
    const { exit, check } = this.#facts.vitals
    if (!this.isOnTrial || (exit === undefined && check === 'passing')) {
      this.verdict.dismiss()
      this.#watch('trying', this.#settleMs)
    } else if (this.mayStop(this.#patienceMs) === 'yes') this.#goBack()
  }

  #goBack(): void {
    this.verdict.noteRollback(this.#facts.nowMs)
    this.#switchTo(this.#fallback, 'going back to')
  }

  #switchTo(settings: VersionSettings, verb: string): void {
    this.#log.push(['info', settings.id, `${verb} the last good version`])
    this.#running = this.#passed = settings
    this.#runs = settings.id
    this.#apply('switching')
  }

  /** If the old version works where the new one has failed, the new one is at fault. */
  #recover(failure: Diagnosis | undefined): void {
    if (failure === undefined) this.verdict.convict()
    else {
      this.#log.push(['error', this.#running.id, `the last good version fails too: ${failure.reason}`])
      this.#health.update(this.#facts.vitals, this.#facts.nowMs)
    }
    this.#rest()
  }

  /** A version that the group has not confirmed is watched until it has. */
  #rest(): void {
    this.#runs = this.#running.id + (this.#hasPassed ? '' : UNTESTED)
    if (this.isOnTrial) return this.#watch(this.#hasPassed ? 'unconfirmed' : 'untested', Number.POSITIVE_INFINITY)
    this.phase = 'steady'
    this.task = undefined
    this.#hasRestarted = false
  }

  #restartIfDown(): void {
    const { vitals, nowMs } = this.#facts
    this.#restartMs = Math.min(this.#restartMs, nowMs + RECOVERY_MS)
    if (vitals.exit === undefined) this.#restartMs = Number.POSITIVE_INFINITY
    else if (nowMs >= this.#restartMs) this.#apply('steady')
  }

  #apply(phase: ParticipantPhase): void {
    this.phase = phase
    this.task = { kind: 'apply', settings: this.#running, isOnTrial: phase === 'applying' }
    this.#restartMs = Number.POSITIVE_INFINITY
  }

  #watch(phase: ParticipantPhase, forMs: number): void {
    this.phase = phase
    this.task = { kind: 'trial', forMs }
  }

  #abstainedVersion(): string | undefined {
    const { state, nowMs } = this.#facts
    // A brief outage does not justify a refused version. A participant that has never worked may be restarted before that time is over.
    const isBrief = this.#health.hasWorked && !this.#health.hasCrashed && this.#health.isFailureRecent(nowMs)
    if (isBrief && (state?.phase === 'stopped' || state?.phase === 'retest')) return state.target.id
    const { untilMs = 0, version } = this.verdict.abstention ?? {}
    return nowMs < untilMs ? version : undefined
  }

  /** How long a failing check delays the way back. A reload stops nothing, so it need not wait. */
  get #patienceMs(): number {
    // When an outage ends, the checks do not all pass at the same moment.
    if (this.#facts.nowMs < this.#outageSeenMs + PATIENCE_MS) return OUTAGE_MS
    return this.#hasRestarted && this.verdict.refused === undefined ? PATIENCE_MS : 0
  }

  get #isAtRest(): boolean {
    return AT_REST.includes(this.phase)
  }

  get #isIdle(): boolean {
    return this.#isAtRest && !this.verdict.isPending
  }

  get #fallback(): VersionSettings {
    return this.#hasPassed ? this.good : this.#passed
  }

  get #hasPassed(): boolean {
    return this.#running.id === this.#passed.id
  }

  get #isHealthy(): boolean {
    const { isStarting, failureReason: unhealthy } = this.#health
    return isHealthy({ runs: this.#runs, isStarting: isStarting || undefined, unhealthy, problem: this.#problem })
  }

  /** The trial has lost its purpose: its round has ended, or the keys changed before a round began. */
  get #isSuperseded(): boolean {
    if (this.#round !== NO_ROUND) return !isRoundActive(this.#facts.state, this.#round)
    return (this.#facts.newestId ?? this.#running.id) !== this.#running.id
  }
}
