/**
 * Signals a program that may be a wrapper, such as a script that starts a server, and waits until all its processes have exited.
 * docs/signals.md has the rules.
 *
 * A second stop signal makes many servers drop their requests, and nothing shows in advance whether a script will forward the first. So the
 * script's children are paused while it reacts. A forwarded signal then stays pending, where it can be seen, and merges with an equal one.
 */
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { exists, hasSignal, listProcesses, type ProcessInfo } from './process-table.ts'

/** There is no notification when a process that is not our child pauses or exits, so it is polled. */
const POLL_INTERVAL_MS = 25
/** How long a script has to react to the stop signal, while its children are paused. */
const REACTION_MS_MAX = 1_000
/** How long a child that was left to its script may outlive it, before it gets the stop signal from us. */
const ENTRUSTED_MS_MAX = 5_000
/** How long a process may need to pause, if that cannot be observed. */
const PAUSE_DELAY_MS = 100
/** How long to wait after SIGKILL. A process that cannot be signalled, or that hangs in the kernel, is then left behind. */
const KILL_WAIT_MS_MAX = 1_000

export const SHELL = /^(\S*\/)?-?(ba|da|a|k|z)?sh(\s|$)/
/** These run one command and wait for it. A signal would make su kill the command after two seconds, and npm exit before it. */
const LAUNCHER = /^(\S*\/)?(su|runuser|npm)\s/
/** A script may translate the stop signal into any of these. */
const STOP_SIGNALS = ['SIGTERM', 'SIGINT', 'SIGQUIT', 'SIGHUP', 'SIGUSR1', 'SIGUSR2', 'SIGWINCH'] as const

/** Who gets a signal. `auto`: the server behind any wrappers. `program`: only the first process. `all`: every process. */
export const SIGNAL_SCOPES = ['auto', 'program', 'all'] as const
export type SignalScope = (typeof SIGNAL_SCOPES)[number]

export class ProcessTree {
  readonly #pid: number
  readonly #isGroup: boolean
  readonly #scope: SignalScope
  /** All descendants found so far, with their start times. Once their parent has exited, they could not be found again. */
  readonly #known = new Map<number, string>()
  /** The processes that have had the stop signal. */
  readonly #signalled = new Set<number>()
  /** Children that were left to their script. It may have signalled them unobserved. */
  readonly #entrusted = new Set<number>()
  /** The orphans that our process group had before the program started. */
  readonly #strangers: ReadonlySet<number>
  #delivery: Promise<unknown> = Promise.resolve()
  #reactionMs = REACTION_MS_MAX

  /** @param isGroup Whether the program has its own process group. Without a process table, only that reaches its descendants. */
  constructor(pid: number, isGroup: boolean, scope: SignalScope = 'auto') {
    this.#pid = pid
    this.#isGroup = isGroup
    this.#scope = scope
    const all = listProcesses() ?? []
    for (const one of all) if (one.pid === pid) this.#known.set(pid, one.startedAt)
    this.#strangers = new Set(orphansOfOurJob(all).map((one) => one.pid))
  }

  /** The running processes, with siblings in the order of their pids. Undefined without a process table. */
  scan(): readonly ProcessInfo[] | undefined {
    const all = listProcesses()?.filter(({ state }) => state !== 'Z')
    if (all === undefined) return undefined
    const found = all.filter(({ pid, group, startedAt }) => this.#known.get(pid) === startedAt || group === this.#pid)
    found.push(...orphansOfOurJob(all).filter((one) => !this.#strangers.has(one.pid) && !found.includes(one)))
    for (const { pid } of found) found.push(...all.filter((one) => one.parent === pid && !found.includes(one)))
    this.#known.clear()
    for (const { pid, startedAt } of found) this.#known.set(pid, startedAt)
    return found
  }

  /** The pids of the running processes. Without a process table, the first one stands for all. */
  get pids(): readonly number[] {
    return this.scan()?.map(({ pid }) => pid) ?? [this.#pid].filter(() => exists(this.#everyone))
  }

  /** Sends the stop signal, so that no process gets it twice. @param withinMs When the kill is due. @throws Error if permission is denied. */
  terminate(signal: NodeJS.Signals, withinMs: number): void {
    if (signal === 'SIGKILL') return sendToEach(this.#targets, signal)
    sendToEach([this.#pid], 0)
    this.#reactionMs = Math.min(REACTION_MS_MAX, withinMs / 4)
    this.#signalled.clear()
    this.#delivery = this.#signalRoots(signal)
  }

  /** Records a stop signal that the terminal or systemd has sent to all processes. A script's background commands ignore Ctrl-C. */
  markSignalled(signal: NodeJS.Signals): void {
    for (const pid of this.pids) if (hasSignal(pid, 'SigIgn', signal) !== true) this.#signalled.add(pid)
  }

  /**
   * Sends a signal that is a notification, such as "reload". A wrapper that would die of it is skipped in favour of its descendants. The
   * workers of a server are not signalled, since they would interpret it differently.
   *
   * @throws Error if permission is denied.
   */
  notify(signal: NodeJS.Signals, scope: SignalScope): void {
    if (scope === 'all') return sendToEach(this.#targets, signal)
    const pids = scope === 'auto' ? this.#listeners(signal) : []
    sendToEach(pids.length > 0 ? pids : [this.#pid], signal)
  }

  /** Whether a notification is known to reach a handler. */
  hasHandler(signal: NodeJS.Signals): boolean {
    return this.#listeners(signal).some((pid) => hasSignal(pid, 'SigCgt', signal))
  }

  /** Forgets the processes that have left the program's process group, as a daemon does. */
  forgetDaemons(): void {
    const all = listProcesses() ?? []
    const ours = this.#isGroup ? this.#pid : all.find(({ pid }) => pid === process.pid)?.group
    for (const { pid, group } of all) if (group !== ours) this.#known.delete(pid)
  }

  /** Call this when the first process has exited. The rest get the stop signal unless they have had it, and are killed after `waitMs`. */
  async stopLeftovers(signal: NodeJS.Signals, waitMs: number): Promise<void> {
    const dueMs = performance.now() + waitMs
    const entrustedUntilMs = performance.now() + Math.min(ENTRUSTED_MS_MAX, waitMs / 2)
    await this.#delivery
    while (this.pids.length > 0 && performance.now() < dueMs + KILL_WAIT_MS_MAX) {
      if (performance.now() >= entrustedUntilMs) this.#entrusted.clear()
      if (performance.now() >= dueMs) for (const pid of this.#targets) trySend(pid, 'SIGKILL')
      else await this.#signalRoots(signal)
      await sleep(POLL_INTERVAL_MS)
    }
  }

  #listeners(signal: NodeJS.Signals): readonly number[] {
    const all = this.scan() ?? []
    const find = (one: ProcessInfo): number[] =>
      handles(one, signal) ? [one.pid] : all.filter(({ parent }) => parent === one.pid).flatMap(find)
    return all.filter(({ pid }) => pid === this.#pid).flatMap(find)
  }

  get #everyone(): number {
    return this.#isGroup ? -this.#pid : this.#pid
  }

  get #targets(): readonly number[] {
    return this.scan()?.map(({ pid }) => pid) ?? [this.#everyone]
  }

  /** Signals the processes that have no parent in the tree, and have not had the signal. */
  async #signalRoots(signal: NodeJS.Signals): Promise<void> {
    const all = this.scan()
    if (this.#scope === 'program' || (all === undefined && !this.#isGroup)) return this.#sendOnce(this.#pid, signal)
    if (all === undefined) return this.#signalGroup(signal)
    if (this.#scope === 'all') return all.forEach(({ pid }) => void this.#sendOnce(pid, signal))
    const roots = all.filter(
      ({ pid, parent }) => !this.#known.has(parent) && !this.#signalled.has(pid) && !this.#entrusted.has(pid),
    )
    await Promise.all(roots.map((root) => this.#deliver(root, signal)))
  }

  /** Signals a process, which may be paused, and then the children that it does not stop itself. */
  async #deliver(target: ProcessInfo, signal: NodeJS.Signals): Promise<unknown> {
    // Without a process group, a child that a script starts between the scan and its exit could not be found.
    if (!this.#isGroup && target.pid === this.#pid && isWrapper(target)) trySend(target.pid, 'SIGSTOP')
    const children = isWrapper(target) ? this.#childrenOf(target) : []
    if (children.length > 0 && LAUNCHER.test(target.commandLine()) && !this.#signalled.has(target.pid)) {
      trySend(target.pid, 'SIGCONT')
      return Promise.all(children.map((child) => this.#deliver(child, signal)))
    }
    // A job in another group is not paused, because the kernel would send it HUP when its shell exits.
    const paused = children.filter(({ pid, group }) => group === target.group && trySend(pid, 'SIGSTOP') === 'sent')
    const isPausing = ({ pid, state }: ProcessInfo): boolean => state !== 'T' && includes(paused, pid)
    await this.#within(() => paused.length === 0 || !this.#childrenOf(target).some(isPausing))
    this.#sendOnce(target.pid, signal)
    trySend(target.pid, 'SIGCONT')
    // A shell runs its trap only after the foreground command has exited. That is its newest child, which therefore goes first.
    const deliveries: Promise<unknown>[] = []
    for (let count = 1; paused.length > 0; count = paused.length) {
      const isInCharge = await this.#takesCharge(target, children, paused)
      for (const child of paused.splice(isInCharge ? 0 : -count)) {
        if (!isInCharge || this.#signalled.has(child.pid)) deliveries.push(this.#deliver(child, signal))
        else if (trySend(child.pid, 'SIGCONT') === 'sent') this.#entrusted.add(child.pid)
      }
    }
    return Promise.all(deliveries)
  }

  /** Whether a signalled script stops its children itself: it has signalled one, or runs a new command such as `pg_ctl stop`. */
  async #takesCharge(
    script: ProcessInfo,
    children: readonly ProcessInfo[],
    paused: readonly ProcessInfo[],
  ): Promise<boolean> {
    const isRunning = (): boolean => this.pids.includes(script.pid)
    const forwarded = (): ProcessInfo[] => paused.filter(({ pid }) => hasSignal(pid, 'ShdPnd', ...STOP_SIGNALS))
    await this.#within(() => !isRunning() || forwarded().length > 0)
    // It may be about to signal further children.
    await sleep(POLL_INTERVAL_MS)
    for (const { pid } of forwarded()) this.#signalled.add(pid)
    return (
      isRunning() && (forwarded().length > 0 || this.#childrenOf(script).some(({ pid }) => !includes(children, pid)))
    )
  }

  #childrenOf({ pid }: ProcessInfo): readonly ProcessInfo[] {
    return this.scan()?.filter(({ parent }) => parent === pid) ?? []
  }

  /** Without a process table, the whole group gets the signal. Only the first process runs at first, so what it forwards is merged. */
  async #signalGroup(signal: NodeJS.Signals): Promise<void> {
    if (this.#signalled.has(this.#pid)) return
    this.#signalled.add(this.#pid)
    if (this.#scope === 'all') return void trySend(-this.#pid, signal)
    trySend(-this.#pid, 'SIGSTOP')
    await sleep(Math.min(PAUSE_DELAY_MS, this.#reactionMs))
    trySend(-this.#pid, signal)
    trySend(this.#pid, 'SIGCONT')
    await this.#within(() => !exists(this.#pid))
    trySend(-this.#pid, 'SIGCONT')
  }

  #sendOnce(pid: number, signal: NodeJS.Signals): void {
    if (!this.#signalled.has(pid)) trySend(pid, signal)
    this.#signalled.add(pid)
  }

  async #within(isDone: () => boolean): Promise<void> {
    const dueMs = performance.now() + this.#reactionMs
    while (!isDone() && performance.now() < dueMs) await sleep(POLL_INTERVAL_MS)
  }
}

/** A terminal's shell gives each job a process group. If we lead ours, only the program and a pipeline's other commands share it. */
function orphansOfOurJob(all: readonly ProcessInfo[]): readonly ProcessInfo[] {
  const job = all.filter(({ group }) => group === process.pid)
  return job.filter(({ parent }) => parent !== process.ppid && !includes(job, parent))
}

function includes(processes: readonly ProcessInfo[], pid: number): boolean {
  return processes.some((one) => one.pid === pid)
}

function isWrapper(one: ProcessInfo): boolean {
  return SHELL.test(one.commandLine()) || LAUNCHER.test(one.commandLine())
}

/** With an EXIT trap, bash catches every fatal signal only to die of it. No script traps SIGVTALRM, so that one reveals it. */
function handles(one: ProcessInfo, signal: NodeJS.Signals): boolean {
  const isCaught = hasSignal(one.pid, 'SigCgt', signal)
  if (!isWrapper(one)) return isCaught ?? true
  return isCaught === true && SHELL.test(one.commandLine()) && !hasSignal(one.pid, 'SigCgt', 'SIGVTALRM')
}

/** As with a process group, this fails only if no process could be signalled. A process that has just exited does not count as signalled. */
function sendToEach(pids: readonly number[], signal: NodeJS.Signals | 0): void {
  const outcomes = pids.map((pid) => trySend(pid, signal))
  const failure = outcomes.find((outcome) => outcome instanceof Error)
  if (failure !== undefined && !outcomes.includes('sent')) throw failure
}

function trySend(pid: number, signal: NodeJS.Signals | 0): 'sent' | 'gone' | Error {
  try {
    process.kill(pid, signal)
    return 'sent'
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    return code === 'ESRCH' ? 'gone' : new Error(`cannot signal process ${Math.abs(pid)}: ${message}`, { cause: error })
  }
}
