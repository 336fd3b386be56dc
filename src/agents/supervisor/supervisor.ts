/**
 * Runs one program, and performs the actions that `Lifecycle` returns. It owns the process, the health check, the timer and the listing. A
 * program is "listed" while its address is in service discovery.
 */
import { EventEmitter } from 'node:events'
import process from 'node:process'
import { Lifecycle } from '../../lifecycle/lifecycle.ts'
import {
  type HealthResult,
  type LifecycleInput,
  type LifecycleOutput,
  type LifecycleSettings,
  type ListingState,
  NEVER,
  type ProgramVitals,
  type StopRequest,
} from '../../lifecycle/types.ts'
import { messageOf } from '../../platform/coded-error.ts'
import { TIMER_MS_MAX } from '../../platform/sleeper.ts'
import type { AgentLog } from '../log.ts'
import type { HealthCheck } from '../register/checks/check.ts'
import { Checker } from '../register/checks/checker.ts'
import { type CheckResult, failedCheckMessage } from '../register/checks/result.ts'
import { Semaphore } from '../register/semaphore.ts'
import { PortProbe } from './port-probe.ts'
import { Program, type ProgramOptions, report } from './program.ts'

const DEFAULTS: LifecycleSettings = {
  check: 'none',
  startTimeoutMs: NEVER,
  unlistTimeoutMs: NEVER,
  lingerMs: 0,
  stopSignal: 'SIGTERM',
  killTimeoutMs: NEVER,
  abandonTimeoutMs: 5_000,
}

/** Publishes the program's state in service discovery. */
export interface ServiceListing {
  /** Resolves when the store has the state, or the attempt is abandoned. May reject once a later call has superseded it. */
  publish(state: ListingState): Promise<void>
}

export interface SupervisorOptions {
  /** Undefined if the program runs elsewhere, and the supervisor only checks its health. */
  readonly program?: ProgramOptions | undefined
  readonly settings?: Partial<LifecycleSettings>
  readonly check?: HealthCheck | undefined
  /** Receives the output of a failed check, and a warning if the program has to be killed. */
  readonly log?: AgentLog
  /** Publishes the program's state in service discovery. */
  readonly listing?: ServiceListing | undefined
}

/** Emits `start` just after each start of the program, and `step` whenever its vitals or its listing may have changed. */
export class Supervisor extends EventEmitter<{ start: []; step: [] }> {
  /** The complete environment for the next start. */
  env: NodeJS.ProcessEnv = process.env
  /** Whether another version of the configuration may fix a program that exits now. If not, the supervisor ends. */
  mayRecover: () => boolean = () => false
  /** Called first when the program fails by itself. Returns true if the callee will restart the program. */
  tryRecoverFromCrash: (status: number) => boolean = () => false
  readonly settings: LifecycleSettings
  readonly #options: SupervisorOptions
  readonly #lifecycle: Lifecycle
  readonly #portProbe: PortProbe | undefined
  readonly #ended = Promise.withResolvers<number>()
  readonly #shutdown = new AbortController()
  /** Each is called after every step. */
  readonly #waiters = new Set<() => void>()
  #program: Program | undefined
  #checker: Checker | undefined
  #timer: NodeJS.Timeout | undefined
  #publishing: Promise<void> | undefined
  #onTrialResult: ((failure: string | undefined) => void) | undefined
  #signalError: Error | undefined
  #unlistRequests = 0
  #startCount = 0
  #isRecovering = false

  constructor(options: SupervisorOptions = {}) {
    super()
    this.#options = options
    this.settings = { ...DEFAULTS, ...options.settings }
    this.#lifecycle = new Lifecycle(this.settings)
    this.#portProbe = options.check?.learnsHttp === true ? new PortProbe(options.check.timeoutMs) : undefined
  }

  /** Resolves to the program's exit status, once it has exited permanently and is deregistered. */
  get done(): Promise<number> {
    return this.#ended.promise
  }

  /** Aborts as soon as it is certain that the supervisor will end. */
  get shutdownSignal(): AbortSignal {
    return this.#shutdown.signal
  }

  /** False if the program runs elsewhere. */
  get hasProgram(): boolean {
    return this.#options.program !== undefined
  }

  get isRunning(): boolean {
    return this.#program?.isRunning === true
  }

  /** The program has exited, and waits for `start`. */
  get isDown(): boolean {
    return this.#lifecycle.phase === 'down'
  }

  get crash(): string | undefined {
    return this.#lifecycle.crash
  }

  get isListed(): boolean {
    return this.#lifecycle.traffic === 'listed'
  }

  get vitals(): ProgramVitals {
    return this.#isRecovering
      ? { uptimeMs: 0, check: 'pending', hasPassed: false }
      : this.#lifecycle.vitals(performance.now())
  }

  /** How long a new process may take to pass its check. */
  get startLimitMs(): number {
    return this.#lifecycle.startLimitMs
  }

  get startCount(): number {
    return this.#startCount
  }

  /** Starts or restarts the program. Concurrent calls share one restart. @throws Error if we lack permission to signal it. */
  async start(): Promise<void> {
    this.#signalError = undefined
    this.#step({ kind: 'version' })
    await this.#until(() => !this.#lifecycle.isStartPending)
    if (this.#signalError !== undefined) throw this.#signalError
  }

  /** Resolves when the program has started and passed its check. */
  async waitUntilListed(): Promise<void> {
    await this.#until(() => this.isListed)
  }

  /** @returns false if the program exited or restarted before it was ready for a signal. @throws Error if we lack permission to signal it. */
  async reload(signal: NodeJS.Signals): Promise<boolean> {
    const program = this.#program
    await this.#until(() => !this.#lifecycle.isInReloadGracePeriod)
    if (program !== this.#program || this.#lifecycle.phase !== 'running') return false
    program?.notify(signal)
    return true
  }

  /** Forwards a signal immediately. @param needsHandler Drop it unless the program handles it. */
  forwardSignal(signal: NodeJS.Signals, needsHandler = false): void {
    try {
      this.#program?.notify(signal, needsHandler)
    } catch (error) {
      report(messageOf(error))
    }
  }

  /** Whether a signal that this process has just received went to the program too, from the terminal or from systemd. */
  async alsoReceived(signal: NodeJS.Signals): Promise<boolean> {
    return (await this.#program?.alsoReceived(signal)) === true
  }

  /**
   * Starts a trial of the newest configuration, replacing any earlier trial: the program must become healthy, and stay so for `settleMs`.
   * @returns the reason of a failure, or undefined if the trial passed or the signal aborted.
   */
  runTrial(settleMs: number, signal: AbortSignal): Promise<string | undefined> {
    const { promise, resolve } = Promise.withResolvers<string | undefined>()
    const cancel = (): void => {
      resolve(undefined)
      if (this.#onTrialResult === resolve) this.#step({ kind: 'cancel trial' })
    }
    if (signal.aborted) return Promise.resolve(undefined)
    signal.addEventListener('abort', cancel)
    this.#onTrialResult = resolve
    this.#step({ kind: 'trial', settleMs })
    return promise.finally(() => signal.removeEventListener('abort', cancel))
  }

  /** Keeps the program unlisted until `release` aborts. Resolves when clients have had time to notice. */
  async keepUnlisted(release: AbortSignal): Promise<void> {
    if (release.aborted) return
    const count = (change: number): void => {
      this.#unlistRequests += change
      this.#step({ kind: 'hold', isHeld: this.#unlistRequests > 0 })
    }
    release.addEventListener('abort', () => count(-1), { once: true })
    count(1)
    await this.#until(() => this.#lifecycle.traffic === 'none' || release.aborted)
  }

  /** Stops the program permanently. @returns `done`. */
  stop(request: StopRequest = {}): Promise<number> {
    this.#step({ kind: 'stop', ...request })
    return this.done
  }

  /** Stops the program, and kills it after `ms` whatever the settings are. */
  stopWithin(ms: number): void {
    if (this.#program !== undefined) this.#program.killTimeoutMs = ms
    const timer = setTimeout(() => this.forceStop('SIGKILL'), ms)
    void this.stop().then(() => clearTimeout(timer))
  }

  /** Forces the stop, when an operator requests it a second time. */
  forceStop(signal: NodeJS.Signals): void {
    this.#step({ kind: 'force', signal })
  }

  #step(input: LifecycleInput): void {
    const outputs = this.#lifecycle.step(input, performance.now())
    const replies = outputs.flatMap((output) => this.#perform(output) ?? [])
    for (const reply of replies) this.#step(reply)
    clearTimeout(this.#timer)
    const waitMs = Math.max(1, this.#lifecycle.dueMs - performance.now())
    if (waitMs !== NEVER) this.#timer = setTimeout(() => this.#step({ kind: 'tick' }), Math.min(waitMs, TIMER_MS_MAX))
    for (const waiter of this.#waiters) waiter()
    if (this.#lifecycle.isEnding) this.#shutdown.abort()
    this.emit('step')
  }

  /** @returns an input to process immediately, if any. */
  #perform(output: LifecycleOutput): LifecycleInput | undefined {
    switch (output.kind) {
      case 'start':
        return void this.#launch()
      case 'signal':
        if (output.isOverdue === true) this.#logKill()
        return this.#signal(output.signal)
      case 'list':
      case 'unlist':
      case 'deregister':
        return this.#publish(output)
      case 'start checks':
        return void this.#startChecks(output.id)
      case 'check now':
        this.#portProbe?.requireAnswer()
        return void this.#checker?.checkNow()
      case 'stop checks':
        this.#portProbe?.stopLearning()
        return void this.#checker?.close()
      case 'trialEnded':
        return void this.#onTrialResult?.(output.failure)
      case 'end':
        this.#program?.abandon()
        return void Promise.all([this.#publishing, this.#checker?.close()]).then(() =>
          this.#ended.resolve(output.status),
        )
    }
  }

  #launch(): void {
    const { program } = this.#options
    this.#startCount += 1
    this.#isRecovering = false
    this.#program = program && new Program(program, this.env, this.settings)
    void this.#program?.exited.then((status) => {
      // An exit after Ctrl-C is no crash, and must not be followed by a restart.
      if (this.#program?.wasInterrupted === true) void this.stop({ isAlreadySignalled: true })
      const hasFailed = status !== 0 && !this.#lifecycle.isStartPending && !this.#lifecycle.isEnding
      this.#isRecovering = hasFailed && this.tryRecoverFromCrash(status)
      this.#step({ kind: 'exited', status, mayRecover: this.#isRecovering || this.mayRecover() })
    })
    this.emit('start')
  }

  #signal(signal: NodeJS.Signals): LifecycleInput | undefined {
    if (this.#program === undefined) return { kind: 'exited', status: 0, mayRecover: false }
    try {
      this.#program.terminate(signal)
      return undefined
    } catch (error) {
      const seconds = this.settings.abandonTimeoutMs / 1000
      const limit = seconds === NEVER ? '' : `, for ${seconds} s at most`
      if (this.#lifecycle.isEnding) report(`${messageOf(error)}: waiting until it ends${limit}`)
      else this.#signalError = error as Error
      return { kind: 'signal refused' }
    }
  }

  #logKill(): void {
    const seconds = this.settings.killTimeoutMs / 1000
    this.#options.log?.warn(
      {},
      `killing the program, which has not exited ${seconds} s after its stop signal: if it needs longer, raise --kill-timeout`,
    )
  }

  #publish(state: ListingState & { readonly id: number }): LifecycleInput | undefined {
    const confirmation: LifecycleInput = state.kind === 'list' ? { kind: 'tick' } : { kind: 'unlisted', id: state.id }
    this.#publishing = this.#options.listing?.publish(state).then(
      () => this.#step(confirmation),
      () => {},
    )
    return this.#publishing === undefined ? confirmation : undefined
  }

  #startChecks(id: number): void {
    const { check, log } = this.#options
    let hasPassed = false
    const logOutput = ({ status, reason, output }: CheckResult): void => {
      hasPassed ||= status !== 'critical'
      if (output || !hasPassed) log?.info({ reason, output: output || undefined }, failedCheckMessage(!hasPassed))
    }
    const onEach = (health: HealthResult): void => this.#step({ kind: 'checked', id, health })
    this.#portProbe?.requireAnswer()
    this.#checker = check && new Checker(check, new Semaphore(1), logOutput, onEach, this.#portProbe?.probe)
  }

  #until(predicate: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      const waiter = (): void => {
        if (!predicate()) return
        this.#waiters.delete(waiter)
        resolve()
      }
      this.#waiters.add(waiter)
      waiter()
    })
  }
}
