/** Runs a program once, with this process's standard streams. It signals the program, and reports the exit status as a shell would. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { constants } from 'node:os'
import process from 'node:process'
import type { LifecycleSettings } from '../../lifecycle/types.ts'
import { printable } from '../../platform/printable.ts'
import { type ProcessGuard, startGuard } from '../../platform/process-guard.ts'
import { ProcessTree, type SignalScope } from '../../platform/process-tree.ts'
import { writeStderr } from '../../platform/standard-error.ts'
import { planLaunch } from './launch.ts'

const EXIT_STATUS = { cannotRun: 126, notFound: 127, bySignal: 128 } as const
/** How long other processes may outlive the first: at most after a stop signal without a kill timeout, and after an exit by itself. */
const LEFTOVER_MS = { stopped: 30_000, exited: 2_000 } as const
/** Scripts start their servers early, so the scans become rarer. */
const SCAN_INTERVAL_MS = { first: 100, max: 5_000 } as const

export interface ProgramOptions {
  readonly argv: readonly string[]
  readonly signalScope?: SignalScope | undefined
  /** If true, what a successful program has started in the background keeps running. */
  readonly isJob?: boolean
  /** Called with the pid at the start, and with undefined when all processes have exited. */
  readonly onPid?: ((pid: number | undefined) => void) | undefined
}

export class Program {
  /** Resolves to the exit status, once the descendants have exited too. Never rejects. */
  readonly exited: Promise<number>
  /** The terminal or systemd has sent it a stop signal, and we have sent none since. */
  wasInterrupted = false
  killTimeoutMs: number
  #stopSignal: NodeJS.Signals
  #isStopping = false
  #running: { child: ChildProcess; tree: ProcessTree; guard: ProcessGuard; notifyScope: SignalScope } | undefined
  #inquiry: Promise<unknown> | undefined
  #scanTimer: NodeJS.Timeout | undefined

  /** @param env The program's complete environment. */
  constructor(
    options: ProgramOptions,
    env: NodeJS.ProcessEnv,
    stop: Pick<LifecycleSettings, 'stopSignal' | 'killTimeoutMs'>,
  ) {
    this.killTimeoutMs = stop.killTimeoutMs
    this.#stopSignal = stop.stopSignal
    this.exited = this.#run(options, env)
      .catch((error: NodeJS.ErrnoException) => {
        report(`cannot run "${options.argv[0]}": ${error.message}`)
        return error.code === 'ENOENT' ? EXIT_STATUS.notFound : EXIT_STATUS.cannotRun
      })
      .then((status) => {
        if (status === EXIT_STATUS.notFound && env['PATH'] !== undefined && env['PATH'] !== process.env['PATH'])
          report(
            'a key named "path" has replaced the variable PATH: rename that key, or name commands by their full path',
          )
        return status
      })
  }

  /** False if the program could not be started, or has exited. */
  get isRunning(): boolean {
    return this.#running !== undefined
  }

  /** @throws Error if permission is denied. */
  terminate(signal: NodeJS.Signals): void {
    this.#running?.tree.terminate(signal, this.killTimeoutMs)
    this.#stopSignal = signal
    this.#isStopping = true
    this.wasInterrupted = false
  }

  /** @param needsHandler Drop the signal unless the program handles it. @throws Error if permission is denied. */
  notify(signal: NodeJS.Signals, needsHandler = false): void {
    if (needsHandler && this.#running?.tree.hasHandler(signal) === false)
      report(`${signal} is not forwarded, since the command could die of it`)
    else this.#running?.tree.notify(signal, this.#running.notifyScope)
  }

  /** Whether a signal that this process has just received went to the program too. */
  alsoReceived(signal: NodeJS.Signals): Promise<boolean> {
    if (this.#running === undefined) return Promise.resolve(false)
    const { guard, tree } = this.#running
    const inquiry = guard.alsoReceived(signal).then((isReceived) => {
      if (!isReceived || (signal !== 'SIGINT' && signal !== 'SIGTERM')) return isReceived
      tree.markSignalled(signal)
      this.wasInterrupted = this.#isStopping = true
      return true
    })
    this.#inquiry = inquiry
    return inquiry
  }

  /** Lets this process exit while the program is still running. */
  abandon(): void {
    this.#running?.child.unref()
    this.#running?.guard.stop()
  }

  async #run({ argv, signalScope = 'auto', isJob, onPid }: ProgramOptions, env: NodeJS.ProcessEnv): Promise<number> {
    const { options, notifyScope, ...launch } = planLaunch(argv, env, signalScope)
    const guard = startGuard(options.detached)
    using _stopGuard = { [Symbol.dispose]: guard.stop }
    const child = spawn(launch.argv[0] ?? '', launch.argv.slice(1), options)
    if (child.pid === undefined) throw (await once(child, 'error'))[0]
    guard.watch(child.pid)
    const tree = new ProcessTree(child.pid, options.detached, signalScope)
    this.#running = { child, tree, guard, notifyScope }
    onPid?.(child.pid)
    if (!options.detached) this.#keepScanning(tree, SCAN_INTERVAL_MS.first)
    const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals]
    clearTimeout(this.#scanTimer)
    // After Ctrl-C, the exit may be reported to us before our own signal is.
    if (!this.#isStopping && (code !== 0 || tree.pids.length > 0)) await this.alsoReceived('SIGINT')
    await this.#inquiry
    const stoppedMs = Number.isFinite(this.killTimeoutMs) ? this.killTimeoutMs : LEFTOVER_MS.stopped
    if (!this.#isStopping) tree.forgetDaemons()
    if (this.#isStopping || isJob !== true || code !== 0)
      await tree.stopLeftovers(this.#stopSignal, this.#isStopping ? stoppedMs : LEFTOVER_MS.exited)
    const { pids } = tree
    if (pids.length > 0) report(`the command has exited, and left these processes running: ${pids.join(', ')}`)
    onPid?.(undefined)
    this.#running = undefined
    return code ?? EXIT_STATUS.bySignal + constants.signals[signal]
  }

  /** Without its own process group, a server can be found after its script has died only if it was seen before. */
  #keepScanning(tree: ProcessTree, afterMs: number): void {
    this.#scanTimer = setTimeout(() => {
      tree.scan()
      this.#keepScanning(tree, Math.min(2 * afterMs, SCAN_INTERVAL_MS.max))
    }, afterMs).unref()
  }
}

export function report(text: string): void {
  writeStderr(`muster: ${printable(text)}\n`)
}
