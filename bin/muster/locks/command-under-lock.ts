/**
 * Runs a command for as long as a lock or a leadership is held. It is shared by `muster lock` and `muster elect`.
 *
 * If the lock or leadership is lost, the command gets SIGTERM, and then SIGKILL before another process can acquire it. Signals to this
 * process are forwarded to the command.
 */
import { constants } from 'node:os'
import { Orphans } from '../../../src/agents/supervisor/orphans.ts'
import { Supervisor } from '../../../src/agents/supervisor/supervisor.ts'
import { marginMs } from '../../../src/client/coordination/keep-alive-key.ts'
import { queueDirectory } from '../../../src/client/coordination/queue.ts'
import { ApiError, ClientError } from '../../../src/client/errors.ts'
import { inheritedEnv } from '../../../src/platform/inherited-env.ts'
import { IS_UNDER_NOHUP } from '../../../src/platform/terminal.ts'
import { formatError, printNotice } from '../cli/exit.ts'
import { runtimeFolder } from '../cli/runtime-folder.ts'
import type { ScopeFlags } from '../programs/scope-flag.ts'
import { FORWARDED_SIGNALS, SignalHandlers, STOP_SIGNALS } from '../programs/signals.ts'

/** muster's own exit statuses, from a range that commands rarely use. */
export const LOCK_EXIT = { unreachable: 69, timedOut: 75, lost: 76, notAllowed: 77 } as const

export const LOCK_EXIT_HELP = `
Exit status: that of the command, or 128 and the signal's number if a signal ended it. 2: usage error; 69: the
cluster cannot be reached; 75: not obtained in time; 76: lost while the command ran, so it was stopped; 77: no login or
no permission.`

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
  /** `ttl` is in seconds. */
  readonly flags: ScopeFlags & { readonly ttl: number }
  readonly command: readonly string[]
  readonly env: NodeJS.ProcessEnv
}

/** Runs the command and handles this process's signals. A signal cancels the wait for the lock, or is forwarded if the command is running. */
export class CommandUnderLockRunner implements Disposable {
  readonly #abortController = new AbortController()
  readonly #signals = new SignalHandlers()

  constructor() {
    this.#handleSignalsWhileWaiting()
  }

  /** Aborts when this process receives a stop signal while no command is running. */
  get signal(): AbortSignal {
    return this.#abortController.signal
  }

  /** Runs the command until it exits. @returns its exit status, or `LOCK_EXIT.lost`. */
  async run({ signal, flags: { ttl, signalScope }, command, env }: CommandUnderLockOptions): Promise<number> {
    const orphans = new Orphans(runtimeFolder(), command)
    await orphans.report(printNotice, signal)
    if (this.signal.aborted) return (this.signal.reason as SignalInterruption).status
    if (signal.aborted) return LOCK_EXIT.lost
    const supervisor = new Supervisor({
      program: { argv: command, signalScope, isJob: true, onPid: orphans.record },
      // A command that cannot be signalled keeps the lock until it ends.
      settings: { abandonTimeoutMs: Number.POSITIVE_INFINITY },
    })
    supervisor.env = { ...inheritedEnv(), ...env }
    const receivedStop = this.#signals.supervise(supervisor, { passesStopSignal: true })
    // A lock counts as lost a safety margin before its TTL ends. Use half of that margin. The other half allows for a machine that is slow
    // to kill the command.
    const terminate = (): void => supervisor.stopWithin(marginMs(ttl) / 2)
    signal.addEventListener('abort', terminate, { once: true })
    await supervisor.start()
    const status = await supervisor.done
    signal.removeEventListener('abort', terminate)
    this.#handleSignalsWhileWaiting()
    if (!signal.aborted) return status
    // After a stop signal, do not try to acquire the lock or leadership again.
    if (receivedStop.aborted) this.#abortController.abort(new SignalInterruption(receivedStop.reason))
    return LOCK_EXIT.lost
  }

  [Symbol.dispose](): void {
    this.#signals[Symbol.dispose]()
  }

  #handleSignalsWhileWaiting(): void {
    this.#signals.on(FORWARDED_SIGNALS, () => {})
    this.#signals.on(IS_UNDER_NOHUP ? STOP_SIGNALS : [...STOP_SIGNALS, 'SIGHUP'], (signal) =>
      this.#abortController.abort(new SignalInterruption(signal)),
    )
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
