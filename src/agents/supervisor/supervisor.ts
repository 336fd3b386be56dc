/** Carries out what `Lifecycle` decides: it has the process, the health check, the listing and the timer. */
import process from 'node:process'
import { Lifecycle } from '../../lifecycle/lifecycle.ts'
import {
  type LifecycleInput,
  type LifecycleOutput,
  type LifecycleSettings,
  type ListingState,
  NEVER,
  type ProgramVitals,
  type StopRequest,
} from '../../lifecycle/types.ts'
import { printable } from '../../platform/printable.ts'
import { TIMER_MS_MAX } from '../../platform/sleeper.ts'
import { writeError } from '../../platform/standard-error.ts'
import type { AgentLog } from '../log.ts'
import type { CheckResult, HealthCheck } from '../register/checks/check.ts'
import { Checker } from '../register/checks/checker.ts'
import { Semaphore } from '../register/semaphore.ts'
import { Program, type ProgramOptions, passSignal } from './program.ts'

const DEFAULTS: LifecycleSettings = {
  check: 'none',
  startMs: NEVER,
  unlistMs: NEVER,
  lingerMs: 0,
  stopSignal: 'SIGTERM',
  killMs: NEVER,
  abandonMs: 5_000,
}

/** Where readers learn of the program. */
export interface Listing {
  /** Resolves when the store has it, or is given up. May reject once a later call has replaced it. */
  show(presence: ListingState): Promise<void>
}

export interface SupervisorOptions {
  /** Undefined: something else runs it, and we only judge its health. */
  readonly program?: ProgramOptions | undefined
  readonly settings?: Partial<LifecycleSettings>
  readonly check?: HealthCheck | undefined
  /** Gets the output of a check that fails. */
  readonly log?: AgentLog
  readonly listing?: Listing | undefined
  /** What to print if we may not stop the program. Scripts may know a command's own wording. */
  readonly refusalText?: (error: Error) => string
}

export class Supervisor {
  /** The whole environment of the next start. */
  env: NodeJS.ProcessEnv = process.env
  /** Whether a program that exits now can expect another version. Otherwise that is the end. */
  mayRecover: () => boolean = () => false
  /** Hears of a program that has failed by itself, before anything follows from that. True: it will start it again. */
  rescue: (status: number) => boolean = () => false
  readonly settings: LifecycleSettings
  readonly #options: SupervisorOptions
  readonly #life: Lifecycle
  readonly #ended = Promise.withResolvers<number>()
  readonly #ending = new AbortController()
  /** Each is called after every step. */
  readonly #waiters = new Set<() => void>()
  #program: Program | undefined
  #checker: Checker | undefined
  #timer: NodeJS.Timeout | undefined
  #shown: Promise<void> | undefined
  #onVerdict: ((failure: string | undefined) => void) | undefined
  #refusal: Error | undefined
  #holds = 0
  #starts = 0

  constructor(options: SupervisorOptions = {}) {
    this.#options = options
    this.settings = { ...DEFAULTS, ...options.settings }
    this.#life = new Lifecycle(this.settings)
  }

  /** The program's exit status, once it has ended for good and is deregistered. */
  get done(): Promise<number> {
    return this.#ended.promise
  }

  /** Aborts as soon as the end is certain. */
  get ending(): AbortSignal {
    return this.#ending.signal
  }

  /** False: something else runs it. */
  get hasProgram(): boolean {
    return this.#options.program !== undefined
  }

  get isRunning(): boolean {
    return this.#program?.tree !== undefined
  }

  /** It has exited, and waits for `start`. */
  get isDown(): boolean {
    return this.#life.phase === 'down'
  }

  get isListed(): boolean {
    return this.#life.traffic === 'listed'
  }

  get vitals(): ProgramVitals {
    return this.#life.vitals(performance.now())
  }

  get starts(): number {
    return this.#starts
  }

  /** Starts the program, or restarts it. A restart that is under way serves all who ask. @throws Error when we may not signal it. */
  async start(): Promise<void> {
    this.#refusal = undefined
    this.#step({ kind: 'version' })
    await this.#until(() => !this.#life.isStartPending)
    if (this.#refusal !== undefined) throw this.#refusal
  }

  /** Resolves when it has started and passed its check. */
  async listed(): Promise<void> {
    await this.#until(() => this.isListed)
  }

  /** @returns false if it has exited or restarted before it could take a signal. @throws Error when we may not signal it. */
  async reload(signal: NodeJS.Signals): Promise<boolean> {
    const program = this.#program
    await this.#until(() => !this.#life.isTooYoungToReload)
    if (program !== this.#program || this.#life.phase !== 'running') return false
    program?.tree?.notify(signal)
    return true
  }

  /** Passes a signal on at once. */
  pass(signal: NodeJS.Signals): void {
    passSignal(this.#program?.tree, signal)
  }

  /** Puts the newest version on trial, in place of any earlier trial. @returns why it has failed. Undefined: it has passed, or the signal has aborted. */
  judge(settleMs: number, signal: AbortSignal): Promise<string | undefined> {
    const { promise, resolve } = Promise.withResolvers<string | undefined>()
    const cancel = (): void => {
      resolve(undefined)
      if (this.#onVerdict === resolve) this.#step({ kind: 'cancel trial' })
    }
    if (signal.aborted) return Promise.resolve(undefined)
    signal.addEventListener('abort', cancel)
    this.#onVerdict = resolve
    this.#step({ kind: 'trial', settleMs })
    return promise.finally(() => signal.removeEventListener('abort', cancel))
  }

  /** Keeps the program unlisted until `release` aborts. Resolves when readers have noticed. */
  async hold(release: AbortSignal): Promise<void> {
    if (release.aborted) return
    const count = (change: number): void => {
      this.#holds += change
      this.#step({ kind: 'hold', isHeld: this.#holds > 0 })
    }
    release.addEventListener('abort', () => count(-1), { once: true })
    count(1)
    await this.#until(() => this.#life.traffic === 'none' || release.aborted)
  }

  /** Ends it for good. @returns `done`. */
  stop(request: StopRequest = {}): Promise<number> {
    if (request.isDelivered === true) this.#program?.tree?.expectEnd()
    this.#step({ kind: 'stop', ...request })
    return this.done
  }

  /** For an operator who asks twice. */
  force(signal: NodeJS.Signals): void {
    this.#step({ kind: 'force', signal })
  }

  #step(input: LifecycleInput): void {
    const outputs = this.#life.step(input, performance.now())
    const replies = outputs.flatMap((output) => this.#perform(output) ?? [])
    for (const reply of replies) this.#step(reply)
    clearTimeout(this.#timer)
    const waitMs = Math.max(1, this.#life.dueMs - performance.now())
    if (waitMs !== NEVER) this.#timer = setTimeout(() => this.#step({ kind: 'tick' }), Math.min(waitMs, TIMER_MS_MAX))
    for (const waiter of this.#waiters) waiter()
    if (this.#life.isEnding) this.#ending.abort()
  }

  /** @returns an input that follows at once. */
  #perform(output: LifecycleOutput): LifecycleInput | undefined {
    switch (output.kind) {
      case 'start':
        return void this.#launch()
      case 'signal':
        return this.#signal(output.signal)
      case 'list':
      case 'unlist':
      case 'deregister':
        return this.#show(output)
      case 'start checks':
        return void this.#startChecks(output.id)
      case 'check now':
        return void this.#checker?.checkNow()
      case 'stop checks':
        return void this.#checker?.close()
      case 'verdict':
        return void this.#onVerdict?.(output.failure)
      case 'end':
        this.#program?.abandon()
        return void Promise.all([this.#shown, this.#checker?.close()]).then(() => this.#ended.resolve(output.status))
    }
  }

  #launch(): void {
    const { program } = this.#options
    this.#starts += 1
    this.#program = program && new Program(program, this.env)
    void this.#program?.exited.then((status) => {
      const hasFailed = status !== 0 && !this.#life.isStartPending && !this.#life.isEnding
      this.#step({ kind: 'exited', status, mayRecover: (hasFailed && this.rescue(status)) || this.mayRecover() })
    })
  }

  #signal(signal: NodeJS.Signals): LifecycleInput | undefined {
    if (this.#program === undefined) return { kind: 'exited', status: 0, mayRecover: false }
    try {
      this.#program.tree?.end(signal)
      return undefined
    } catch (error) {
      const { message } = error as Error
      const seconds = this.settings.abandonMs / 1000
      const text =
        this.#options.refusalText?.(error as Error) ?? `${message}: waiting until it ends, for ${seconds} s at most`
      if (this.#life.isEnding) writeError(`muster: ${printable(text)}\n`)
      else this.#refusal = error as Error
      return { kind: 'signal refused' }
    }
  }

  #show(presence: ListingState & { readonly id: number }): LifecycleInput | undefined {
    const confirmation: LifecycleInput =
      presence.kind === 'list' ? { kind: 'tick' } : { kind: 'unlisted', id: presence.id }
    this.#shown = this.#options.listing?.show(presence).then(
      () => this.#step(confirmation),
      () => {},
    )
    return this.#shown === undefined ? confirmation : undefined
  }

  #startChecks(id: number): void {
    const { check, log } = this.#options
    const logOutput = ({ reason, output }: CheckResult): void => {
      if (output) log?.info({ reason, output }, 'the check does not pass')
    }
    this.#checker =
      check && new Checker(check, new Semaphore(1), logOutput, (health) => this.#step({ kind: 'checked', id, health }))
  }

  #until(holds: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      const waiter = (): void => {
        if (!holds()) return
        this.#waiters.delete(waiter)
        resolve()
      }
      this.#waiters.add(waiter)
      waiter()
    })
  }
}
