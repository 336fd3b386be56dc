/**
 * A command that lives with its files or its environment: started, signalled, restarted, and at the end waited for.
 *
 * Owns: one child at a time, whose standard streams are ours, and how it ends. Leaves to others: when to do what, and which of its
 * processes a signal goes to (`platform/process-tree.ts`).
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { constants } from 'node:os'
import { printable } from '../../platform/printable.ts'
import { getsOwnGroup, ProcessTree } from '../../platform/process-tree.ts'
import { writeError } from '../../platform/standard-error.ts'
import { reasonOf } from './errors.ts'

/** Status of a command that cannot be started, and of one that is not there: the shell's. */
const STATUS_NOT_EXECUTABLE = 126
const STATUS_NOT_FOUND = 127
const STATUS_LEFT_BEHIND = 1
const STATUS_SIGNAL_BASE = 128
/**
 * So long after its start it is told of nothing: a signal kills a program that has no handler yet. Milliseconds; those that start
 * slowly on a busy machine take some hundreds.
 */
const START_GRACE_MS = 1_000

export interface SupervisedOptions {
  readonly command: string
  readonly args: readonly string[]
  /** How it is asked to end before a restart and at our end. */
  readonly killSignal: NodeJS.Signals
  /** After so long it is killed. Milliseconds. */
  readonly killMs: number
}

/** One command. */
export class Supervised {
  readonly #options: SupervisedOptions
  #child: ChildProcess | undefined
  /** Of the last child. What a script has started may outlive it. */
  #tree: ProcessTree | undefined
  /** Resolves when all of a child that was told to end is gone. */
  #stopping: Promise<void> | undefined
  /** The grace of the present child; resolves early when it ends. */
  #grace: Promise<void> = Promise.resolve()
  /** The present child ends because we ask it to, and another follows; undefined: neither. */
  #restarting: Promise<void> | undefined
  #isEnding = false
  #env: NodeJS.ProcessEnv = {}
  #starts = 0
  #downStatus: number | undefined
  #survives: (status: number) => boolean = () => false
  /** Of the last child that has ended. */
  #status = 0
  #ended: (status: number) => void = () => undefined
  /** Status of the command when it has ended by itself, or was told to for good. 128 and the signal's number as in a shell. */
  readonly done: Promise<number> = new Promise((ended) => {
    this.#ended = ended
  })

  constructor(options: SupervisedOptions) {
    this.#options = options
  }

  get running(): boolean {
    return this.#child !== undefined
  }

  get pid(): number | undefined {
    return this.#child?.pid
  }

  get starts(): number {
    return this.#starts
  }

  /** The status with which it has ended, while it waits for `revive` or `restart`. */
  get downStatus(): number | undefined {
    return this.#downStatus
  }

  /** When it ends by itself and `decide` says yes, `done` stays open. */
  survive(decide: (status: number) => boolean): void {
    this.#survives = decide
  }

  /** Starts it again if it is down. */
  revive(env = this.#env): void {
    if (this.#downStatus !== undefined && !this.#isEnding) this.start(env)
  }

  /** Starts it. @param env Its whole environment. */
  start(env: NodeJS.ProcessEnv): void {
    const { command, args } = this.#options
    this.#env = env
    this.#starts += 1
    this.#downStatus = undefined
    const isGroup = getsOwnGroup()
    let child: ChildProcess
    try {
      child = spawn(command, args, { stdio: 'inherit', env, detached: isGroup })
    } catch (error) {
      this.#fail(error)
      return
    }
    this.#child = child
    this.#tree = child.pid === undefined ? undefined : new ProcessTree(child.pid, isGroup)
    this.#grace = graceOf(child)
    child.on('error', (error) => {
      if (child.pid !== undefined) return
      this.#child = undefined
      this.#fail(error)
    })
    child.once('exit', (code, signal) => {
      if (this.#child === child) this.#child = undefined
      this.#status = code ?? STATUS_SIGNAL_BASE + (signal === null ? 0 : constants.signals[signal])
      if (this.#stopping === undefined) this.#wentDown(this.#status)
    })
  }

  /** Sends a signal at once; nothing when it does not run. @throws Error when we may not. */
  signal(signal: NodeJS.Signals): void {
    if (this.#child !== undefined || this.#stopping !== undefined) this.#tree?.signal(signal)
  }

  /**
   * Tells it of something by a signal, when it has had the time to expect one.
   * @returns false when it ended or was restarted meanwhile: there is nobody whom it would tell anything new.
   * @throws Error when we may not signal it.
   */
  async tell(signal: NodeJS.Signals): Promise<boolean> {
    const child = this.#child
    await this.#grace
    if (child === undefined || child !== this.#child) return false
    this.#tree?.tell(signal)
    return true
  }

  /**
   * Ends it and starts it anew. Does nothing when it has ended for good; a restart under way counts for all who ask meanwhile.
   * @throws Error when we may not signal it.
   */
  async restart(env: NodeJS.ProcessEnv): Promise<void> {
    if (this.#child === undefined || this.#isEnding) return this.revive(env)
    // Two files may want it at once, and two restarts side by side would leave two commands.
    this.#restarting ??= this.#restart(env)
    await this.#restarting
  }

  async #restart(env: NodeJS.ProcessEnv): Promise<void> {
    try {
      await this.#stop()
    } finally {
      this.#restarting = undefined
    }
    if (!this.#isEnding) this.start(env)
  }

  /** Ends it for good; resolves when it is gone. One that we may not signal gets the same time, and is then left behind. */
  async end(): Promise<void> {
    this.#isEnding = true
    try {
      await this.#stop()
      this.#ended(this.#status)
    } catch (error) {
      writeError(
        `muster: ${printable(reasonOf(error))}: waiting until it ends, for ${this.#options.killMs / 1000} s at most\n`,
      )
      const timer = setTimeout(() => this.#ended(STATUS_LEFT_BEHIND), this.#options.killMs)
      await this.done
      clearTimeout(timer)
      this.#child?.unref()
    }
  }

  async #stop(): Promise<void> {
    if (this.#stopping === undefined && this.#child !== undefined && this.#tree !== undefined) {
      this.#tree.end(this.#options.killSignal)
      this.#stopping = this.#gone(this.#child, this.#tree)
    }
    await this.#stopping
  }

  async #gone(child: ChildProcess, tree: ProcessTree): Promise<void> {
    const { killMs } = this.#options
    const untilMs = performance.now() + killMs
    // Should the kill be refused, after the first signal was not, only its own end remains.
    const timer = setTimeout(() => void tree.gone(0), killMs)
    await new Promise((resolve) => child.once('exit', resolve))
    clearTimeout(timer)
    await tree.gone(untilMs - performance.now())
    this.#stopping = undefined
  }

  #wentDown(status: number): void {
    if (this.#isEnding || !this.#survives(status)) this.#ended(status)
    else this.#downStatus = status
  }

  #fail(error: unknown): void {
    const isMissing = error instanceof Error && 'code' in error && error.code === 'ENOENT'
    writeError(`muster: cannot run ${printable(`${this.#options.command}: ${reasonOf(error)}`)}\n`)
    this.#wentDown(isMissing ? STATUS_NOT_FOUND : STATUS_NOT_EXECUTABLE)
  }
}

function graceOf(child: ChildProcess): Promise<void> {
  return new Promise((over) => {
    // What cannot be started never ends, and must not hold us up.
    const timer = setTimeout(over, START_GRACE_MS).unref()
    child.once('exit', () => {
      clearTimeout(timer)
      over()
    })
  })
}
