/**
 * The lifecycle of one supervised program, as a state machine without I/O. A program is "listed" while its address is in service discovery,
 * and a hold keeps a running program unlisted. A trial tests whether it stays healthy with a new version of its configuration.
 *
 * An input only records a fact. Each step then derives the next actions from all facts, so no order of inputs needs a special case.
 */
import { startLimitMs } from './start-limit.ts'
import { TrafficState } from './traffic.ts'
import { Trial } from './trial.ts'
import {
  type HealthResult,
  type LifecycleInput,
  type LifecycleOutput,
  type LifecycleSettings,
  type ListingState,
  NEVER,
  type ProgramVitals,
  type StopRequest,
} from './types.ts'

/** A reload signal kills a program that has not installed its handler yet. Without a health check, there is no way to detect when it has. */
const RELOAD_GRACE_MS = 1_000
const STATUS_ABANDONED = 1

/** `down`: the program has exited. `abandoned`: it should stop, but we lack permission to signal it. `ended`: the final state. */
type LifecyclePhase = 'new' | 'running' | 'stopping' | 'down' | 'abandoned' | 'ended'

export class Lifecycle {
  readonly #settings: LifecycleSettings
  readonly #traffic: TrafficState
  #phase: LifecyclePhase = 'new'
  /**
   * The deadline of the current phase. `running`: when the program may be reloaded. `stopping`: when it is killed. `abandoned`: when we
   * stop waiting for it.
   */
  #dueMs = NEVER
  #hasNewVersion = false
  #isHeld = false
  #stopRequest: (StopRequest & { readonly crash?: string }) | undefined
  #forcedSignal: NodeJS.Signals | undefined
  #exitStatus = 0
  #trial: Trial | undefined
  #checksStarted = 0
  /** Undefined while no health checks run. */
  #checkId: number | undefined
  #health: HealthResult | undefined
  #startedMs = NEVER
  #hasPassedCheck = false
  /** How long the last process that passed its check took to do so. */
  #lastStartMs: number | undefined

  constructor(settings: LifecycleSettings) {
    this.#settings = settings
    this.#traffic = new TrafficState(settings)
  }

  get phase(): LifecyclePhase {
    return this.#phase
  }

  get traffic(): TrafficState['phase'] {
    return this.#traffic.phase
  }

  get isStartPending(): boolean {
    return this.#hasNewVersion && this.#stopRequest === undefined
  }

  get isEnding(): boolean {
    return this.#stopRequest !== undefined
  }

  /** Why the program has failed for good. */
  get crash(): string | undefined {
    return this.#stopRequest?.crash
  }

  get isInReloadGracePeriod(): boolean {
    return this.#phase === 'running' && this.#dueMs !== NEVER
  }

  /** How long a new process may take to pass its check. */
  get startLimitMs(): number {
    return startLimitMs(this.#settings.startTimeoutMs, this.#lastStartMs)
  }

  /** When the next `tick` is needed. */
  get dueMs(): number {
    return this.#phase === 'ended' ? NEVER : Math.min(this.#dueMs, this.#traffic.dueMs, this.#trial?.dueMs ?? NEVER)
  }

  vitals(nowMs: number): ProgramVitals {
    const { check } = this.#settings
    const run = {
      uptimeMs: Math.max(0, nowMs - this.#startedMs),
      exit: this.#phase === 'down' ? this.#exitText : undefined,
      hasPassed: this.#hasPassedCheck,
    }
    if (check === 'none') return { ...run, check }
    if (this.#health === undefined || (!this.#hasPassedCheck && run.uptimeMs < this.startLimitMs))
      return { ...run, check: 'pending' }
    return { ...run, check: this.#health.status === 'critical' ? 'failing' : 'passing', output: this.#health.output }
  }

  /** @returns the actions to perform, in order. */
  step(input: LifecycleInput, nowMs: number): readonly LifecycleOutput[] {
    if (this.#phase === 'ended' || (input.kind === 'checked' && input.id !== this.#checkId)) return []
    this.#record(input, nowMs)
    if (this.#stopRequest !== undefined) this.#trial = undefined
    return [
      ...this.#startIfDue(nowMs),
      ...this.#advanceTrial(nowMs, input.kind === 'checked' ? input.health : undefined),
      ...this.#traffic.publish(this.#desiredListing(), nowMs),
      ...this.#stopIfDue(nowMs),
      ...this.#startOrStopChecks(),
      ...this.#handleDeadline(nowMs),
      ...this.#endIfDue(),
    ]
  }

  #record(input: LifecycleInput, nowMs: number): void {
    switch (input.kind) {
      case 'version':
        this.#hasNewVersion = true
        this.#trial &&= new Trial(this.#settings, this.#trial.settleMs)
        break
      case 'trial':
        this.#trial = new Trial(this.#settings, input.settleMs)
        break
      case 'cancel trial':
        this.#trial = undefined
        break
      case 'checked':
        this.#recordHealth(input.health, nowMs)
        break
      case 'exited':
        this.#recordExit(input.status, input.mayRecover)
        break
      case 'unlisted':
        this.#traffic.confirmUnlisted(input.id, nowMs)
        break
      case 'hold':
        this.#isHeld = input.isHeld
        break
      case 'stop':
        this.#stopRequest ??= input
        if (input.isAlreadySignalled === true && this.#phase === 'running')
          this.#enter('stopping', nowMs + this.#settings.killTimeoutMs)
        break
      case 'force':
        this.#stopRequest ??= {}
        this.#forcedSignal = input.signal
        break
      case 'signal refused':
        this.#hasNewVersion = false
        if (this.#stopRequest === undefined) this.#enter('running', NEVER)
        else this.#enter('abandoned', nowMs + this.#settings.abandonTimeoutMs)
        break
      case 'tick':
        break
    }
  }

  #recordHealth(health: HealthResult, nowMs: number): void {
    this.#health = health
    if (health.isSuccess && this.#settings.check === 'always') this.#dueMs = NEVER
    if (this.#hasPassedCheck || !health.isSuccess || health.status === 'critical') return
    this.#hasPassedCheck = true
    this.#lastStartMs = nowMs - this.#startedMs
  }

  #recordExit(status: number, mayRecover: boolean): void {
    this.#exitStatus = status
    this.#enter('down', NEVER)
    const failsTrial = this.#trial !== undefined && status !== 0
    if (!this.#hasNewVersion && !failsTrial && !mayRecover)
      this.#stopRequest ??= status === 0 ? {} : { crash: this.#exitText }
  }

  get #exitText(): string {
    return `the program exited with status ${this.#exitStatus}`
  }

  get #hasProcess(): boolean {
    return this.#phase !== 'new' && this.#phase !== 'down'
  }

  #startIfDue(nowMs: number): readonly LifecycleOutput[] {
    if (!this.isStartPending || this.#hasProcess) return []
    this.#hasNewVersion = false
    this.#hasPassedCheck = false
    this.#startedMs = nowMs
    this.#enter('running', nowMs + (this.#settings.check === 'always' ? this.startLimitMs : RELOAD_GRACE_MS))
    return [{ kind: 'start' }]
  }

  #advanceTrial(nowMs: number, health: HealthResult | undefined): readonly LifecycleOutput[] {
    if (this.#trial === undefined || this.#hasNewVersion) return []
    const startDueMs = this.#hasPassedCheck ? nowMs : this.#startedMs + this.startLimitMs
    const output: LifecycleOutput | undefined =
      this.#phase === 'down'
        ? { kind: 'trialEnded', failure: this.#exitText }
        : this.#trial.advance(nowMs, health, startDueMs)
    if (output?.kind === 'trialEnded') this.#trial = undefined
    return output === undefined ? [] : [output]
  }

  #desiredListing(): ListingState {
    const starting = { kind: 'unlist', status: 'critical', reason: 'starting', isStarting: true } as const
    if (this.#stopRequest !== undefined) return { kind: 'deregister', crash: this.#stopRequest.crash }
    if (this.#phase === 'new') return starting
    if (this.#phase === 'down') return { kind: 'unlist', status: 'critical', reason: this.#exitText }
    if (this.#hasNewVersion) return { kind: 'unlist', status: 'draining', reason: 'restarting' }
    if (this.#isHeld) return { kind: 'unlist', status: 'draining', reason: 'restarting or stopping' }
    if (this.#settings.check !== 'always') return { kind: 'list' }
    if (this.#health === undefined) return starting
    const { status, output } = this.#health
    if (status === 'critical') {
      const failing = { kind: 'unlist', status, reason: output, isByCheck: true } as const
      return this.#hasPassedCheck ? failing : { ...failing, isStarting: true }
    }
    return status === 'warning' ? { kind: 'list', warning: output } : { kind: 'list' }
  }

  #stopIfDue(nowMs: number): readonly LifecycleOutput[] {
    this.#traffic.advance(nowMs)
    const isPlanned = this.#phase === 'running' && (this.#stopRequest !== undefined || this.#hasNewVersion)
    const isForced = this.#forcedSignal !== undefined && this.#hasProcess && this.traffic !== 'unlisting'
    if (!isForced && !(isPlanned && this.traffic === 'none')) return []
    const signal = this.#forcedSignal ?? this.#stopRequest?.signal ?? this.#settings.stopSignal
    this.#forcedSignal = undefined
    this.#enter('stopping', nowMs + this.#settings.killTimeoutMs)
    return [{ kind: 'signal', signal }]
  }

  /** Checks stop as soon as the program may be replaced, so that no result of one process counts for the next. */
  #startOrStopChecks(): readonly LifecycleOutput[] {
    const { check } = this.#settings
    const isSteady =
      this.#phase === 'running' && this.#stopRequest === undefined && !this.#hasNewVersion && !this.#isHeld
    const isWanted = isSteady && check !== 'none'
    if (isWanted === (this.#checkId !== undefined)) return []
    this.#health = undefined
    this.#checkId = isWanted ? ++this.#checksStarted : undefined
    return [this.#checkId === undefined ? { kind: 'stop checks' } : { kind: 'start checks', id: this.#checkId }]
  }

  #handleDeadline(nowMs: number): readonly LifecycleOutput[] {
    if (nowMs < this.#dueMs) return []
    this.#dueMs = NEVER
    if (this.#phase === 'abandoned') this.#recordExit(STATUS_ABANDONED, false)
    return this.#phase === 'stopping' ? [{ kind: 'signal', signal: 'SIGKILL', isOverdue: true }] : []
  }

  #endIfDue(): readonly LifecycleOutput[] {
    if (this.#stopRequest === undefined || this.#hasProcess) return []
    this.#enter('ended', NEVER)
    return [{ kind: 'end', status: this.#exitStatus }]
  }

  #enter(phase: LifecyclePhase, dueMs: number): void {
    this.#phase = phase
    this.#dueMs = dueMs
  }
}
