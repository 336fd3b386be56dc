/**
 * Runs a command for as long as a lock or a leadership is held. It is shared by `muster lock` and `muster elect`.
 *
 * If the lock or leadership is lost, the command gets SIGTERM, and then SIGKILL before another process can acquire it. Signals to this
 * process are forwarded to the command.
 */
import { constants } from 'node:os'
import process from 'node:process'
import { isatty } from 'node:tty'
import { forwardSignal, Program } from '../../../src/agents/supervisor/program.ts'
import { marginMs } from '../../../src/client/coordination/keep-alive-key.ts'
import { queueDirectory } from '../../../src/client/coordination/queue.ts'
import { ApiError, ClientError } from '../../../src/client/errors.ts'
import { formatError, printNotice } from '../cli/exit.ts'

/** muster's own exit statuses, from a range that commands rarely use. */
export const LOCK_EXIT = { unreachable: 69, timedOut: 75, lost: 76, notAllowed: 77 } as const

export const LOCK_EXIT_HELP = `
Exit status: that of the command, or 128 and the signal's number if a signal ended it. 2: usage error; 69: the
cluster cannot be reached; 75: not obtained in time; 76: lost while the command ran, so it was stopped; 77: no login or
no permission.`

const STOP_SIGNALS = ['SIGTERM', 'SIGINT', 'SIGHUP'] as const
const FORWARDED_SIGNALS = ['SIGQUIT', 'SIGUSR1', 'SIGUSR2', 'SIGWINCH'] as const

/** This process received a stop signal while no command was running. */
class SignalInterruption extends Error {
  readonly status: number

  constructor(signal: NodeJS.Signals) {
    super(`interrupted by ${signal}`)
    this.status = 128 + constants.signals[signal]
  }
}

/** The command to run, and the lock or leadership that it runs under. */
export interface CommandUnderLockOptions {
  /** Aborts when the lock or leadership is lost. */
  readonly signal: AbortSignal
  /** Seconds. */
  readonly ttl: number
  readonly command: readonly string[]
  readonly env: NodeJS.ProcessEnv
}

/** Runs the command and handles this process's signals. A signal cancels the wait for the lock, or is forwarded if the command is running. */
export class CommandUnderLockRunner {
  readonly #abortController = new AbortController()
  readonly #handlers = new Map<NodeJS.Signals, () => void>()
  #forward: ((signal: NodeJS.Signals) => void) | undefined
  /** The SIGTERM or SIGINT that was received, if any. */
  #stopSignal: NodeJS.Signals | undefined

  constructor() {
    for (const signal of [...STOP_SIGNALS, ...FORWARDED_SIGNALS]) {
      const handler = (): void => {
        const isStop = STOP_SIGNALS.some((stopSignal) => stopSignal === signal)
        // SIGHUP is only forwarded, because the command may keep running after it.
        if (isStop && signal !== 'SIGHUP') this.#stopSignal = signal
        if (this.#forward !== undefined) this.#forward(signal)
        else if (isStop) this.#abortController.abort(new SignalInterruption(signal))
      }
      this.#handlers.set(signal, handler)
      process.on(signal, handler)
    }
  }

  /** Aborts when this process receives a stop signal while no command is running. */
  get signal(): AbortSignal {
    return this.#abortController.signal
  }

  /**
   * Runs the command until it exits. Its child processes end with it.
   * @returns its exit status, or `LOCK_EXIT.lost`.
   */
  async run({ signal, ttl, command, env }: CommandUnderLockOptions): Promise<number> {
    const { tree, exited } = new Program({ argv: command, hasOwnGroup: !isatty(0) }, { ...process.env, ...env })
    // On a terminal, Ctrl-C has already reached the command.
    this.#forward = (forwarded) => {
      if (!isatty(0) || forwarded !== 'SIGINT') forwardSignal(tree, forwarded)
    }
    let killTimer: NodeJS.Timeout | undefined
    const terminate = (): void => {
      forwardSignal(tree, 'SIGTERM')
      // A lock counts as lost a safety margin before its TTL ends. Use half of that margin. The other half allows for a machine that is
      // slow to kill the command.
      killTimer = setTimeout(() => forwardSignal(tree, 'SIGKILL'), marginMs(ttl) / 2)
    }
    if (signal.aborted) terminate()
    else signal.addEventListener('abort', terminate, { once: true })
    const status = await exited
    this.#forward = undefined
    clearTimeout(killTimer)
    signal.removeEventListener('abort', terminate)
    if (!signal.aborted) return status
    forwardSignal(tree, 'SIGKILL')
    // After a stop signal, do not try to acquire the lock or leadership again.
    if (this.#stopSignal !== undefined) this.#abortController.abort(new SignalInterruption(this.#stopSignal))
    return LOCK_EXIT.lost
  }

  /** Removes the signal handlers. */
  close(): void {
    for (const [signal, handler] of this.#handlers) process.off(signal, handler)
  }
}

/** Prints why the lock or leadership could not be acquired, and returns the exit status. @throws any unexpected error. */
export function reportAcquireFailure(error: unknown, kind: 'lock' | 'election', path: string): number {
  if (error instanceof SignalInterruption) return error.status
  if (error instanceof ApiError && error.status === 401) {
    printNotice(
      `the login is wrong, or has no right to read and write ${queueDirectory(kind, path)}*: ${error.message}`,
    )
    return LOCK_EXIT.notAllowed
  }
  if (!(error instanceof ClientError) && !(error instanceof RangeError)) throw error
  printNotice(formatError(error))
  return error instanceof RangeError ? 2 : LOCK_EXIT.unreachable
}

/** Converts a name to a path: `nightly` becomes `/nightly`. */
export function nameToPath(name: string): string {
  return name.startsWith('/') ? name : `/${name}`
}
