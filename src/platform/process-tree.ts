/**
 * Signals a command and all its descendants, such as a script and the server that it starts, and waits until they have exited.
 *
 * The command stays in this process's group, so that it keeps the terminal and dies when that group is killed. Its descendants are found
 * through /proc. Without /proc, they can be reached only if the command has its own process group.
 */

import { readdirSync, readFileSync } from 'node:fs'
import { constants } from 'node:os'
import { basename } from 'node:path'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { isatty } from 'node:tty'

/** There is no notification when a process that is not our child exits, so it is polled. */
const POLL_INTERVAL_MS = 25
/** How long to wait after SIGKILL. A process that cannot be signalled, or that hangs in the kernel, is then left behind. */
const KILL_WAIT_MS_MAX = 1_000

/** The most scans for new processes before a signal is sent. */
const SCANS_MAX = 10

const STOP_SIGNALS: ReadonlySet<NodeJS.Signals> = new Set(['SIGTERM', 'SIGINT', 'SIGKILL'])

interface ProcessInfo {
  readonly pid: number
  readonly parent: number
  readonly group: number
  /** Distinguishes the process from a later one with the same pid. */
  readonly startedAt: string
}

/** The value to pass to `spawn` as `detached`. */
export function needsOwnGroup(): boolean {
  return !hasProc() && !isatty(0)
}

export class ProcessTree {
  readonly #pid: number
  readonly #isGroup: boolean
  /** All descendants found so far, with their start times. Once their parent has exited, they could not be found again. */
  readonly #known = new Map<number, string>()
  readonly #handlersForwardSignals: boolean
  #isStopping = false
  /** The last stop signal, and the processes whose parents are expected to forward it. */
  #forwarded: { readonly signal: NodeJS.Signals; readonly parents: Map<number, number> } | undefined

  /**
   * @param handlersForwardSignals Assume that any process that handles a stop signal stops its own children. Otherwise that is assumed only
   * of muster.
   */
  constructor(pid: number, isGroup: boolean, handlersForwardSignals = false) {
    this.#handlersForwardSignals = handlersForwardSignals
    this.#pid = pid
    this.#isGroup = isGroup
    const first = isGroup ? undefined : readProcessInfo(String(pid))
    if (first !== undefined) this.#known.set(pid, first.startedAt)
  }

  /** Whether a stop signal has been sent. */
  get isStopping(): boolean {
    return this.#isStopping
  }

  /** Calls `terminate` for a stop signal, and `notify` for any other. */
  signal(signal: NodeJS.Signals): void {
    if (STOP_SIGNALS.has(signal)) this.terminate(signal)
    else this.notify(signal)
  }

  /** Records that a stop signal was sent by another process. */
  markStopping(): void {
    this.#isStopping = true
  }

  /** Makes sure that every process in the tree gets the signal once. @throws Error if permission is denied. */
  terminate(signal: NodeJS.Signals): void {
    this.#isStopping = true
    if (this.#isGroup && this.#findForwardedTargets(this.#listProcesses() ?? [], signal).size === 0) {
      send(-this.#pid, signal)
      return
    }
    const frozen = new Set<number>()
    try {
      sendToEach(this.#freeze(signal, frozen), signal)
    } finally {
      for (const pid of frozen) trySend(pid, 'SIGCONT')
    }
  }

  /**
   * Suspends the processes that the signal will kill immediately. Otherwise a child that they start between the scan and their exit could
   * not be found. @returns the pids to signal.
   */
  #freeze(signal: NodeJS.Signals, frozen: Set<number>): readonly number[] {
    for (let scans = 1; ; scans += 1) {
      const all = this.#listProcesses()
      const forwarded = this.#findForwardedTargets(all ?? [], signal)
      const pids = all?.map(({ pid }) => pid).filter((pid) => !forwarded.has(pid))
      const unfrozen = pids?.filter((pid) => !frozen.has(pid) && !handlesSignal(pid, signal)) ?? []
      if (unfrozen.length === 0 || scans === SCANS_MAX) return pids ?? [this.#pid]
      for (const pid of unfrozen) {
        frozen.add(pid)
        trySend(pid, 'SIGSTOP')
      }
    }
  }

  /**
   * Finds the processes that will get the signal from an ancestor, since a second signal makes many servers drop their requests. @returns
   * their pids, each with its parent.
   */
  #findForwardedTargets(all: readonly ProcessInfo[], signal: NodeJS.Signals): ReadonlyMap<number, number> {
    const parents = new Map<number, number>()
    const forwarders = new Set(
      all.filter(({ pid }) => handlesSignal(pid, signal) && (this.#handlersForwardSignals || isMuster(pid))),
    )
    for (const { pid } of forwarders) {
      for (const child of all.filter(({ parent }) => parent === pid)) {
        parents.set(child.pid, pid)
        forwarders.add(child)
      }
    }
    this.#forwarded = { signal, parents }
    return parents
  }

  /** Signals the children whose parent exited without forwarding the signal, as a script with a trap may do. */
  #signalOrphans(): void {
    if (this.#forwarded === undefined || this.#forwarded.parents.size === 0) return
    const { signal, parents } = this.#forwarded
    for (const { pid, parent } of this.#listProcesses() ?? []) {
      if (parents.get(pid) !== parent && parents.delete(pid)) trySend(pid, signal)
    }
  }

  /**
   * Sends a signal that is a notification, such as "reload". A script that does not handle it, and would die, is skipped in favour of its
   * descendants. The workers of a server that handles it are not signalled, since they would interpret it differently.
   *
   * @throws Error if permission is denied.
   */
  notify(signal: NodeJS.Signals): void {
    const all = this.#listProcesses() ?? []
    const listeners = (pid: number): number[] => {
      const children = all.filter(({ parent }) => parent === pid)
      const descendants = handlesSignal(pid, signal) ? [] : children.flatMap((child) => listeners(child.pid))
      const handling = descendants.filter((one) => handlesSignal(one, signal))
      return handling.length > 0 ? handling : [pid]
    }
    sendToEach(listeners(this.#pid), signal)
  }

  /** Resolves when all processes have exited. Those that still run after `waitMs` are killed. */
  async waitForExit(waitMs: number): Promise<void> {
    if (await this.#isGoneWithin(waitMs)) return
    try {
      this.terminate('SIGKILL')
    } catch {
      return
    }
    await this.#isGoneWithin(KILL_WAIT_MS_MAX)
  }

  async #isGoneWithin(ms: number): Promise<boolean> {
    const untilMs = performance.now() + ms
    while (this.#isAnyLeft()) {
      if (performance.now() >= untilMs) return false
      this.#signalOrphans()
      await sleep(POLL_INTERVAL_MS)
    }
    return true
  }

  #isAnyLeft(): boolean {
    if (this.#isGroup) return liveProcessGroups([this.#pid]).length > 0
    return (this.#listProcesses()?.length ?? Number(exists(this.#pid))) > 0
  }

  /** Returns undefined if /proc is unavailable. */
  #listProcesses(): readonly ProcessInfo[] | undefined {
    const all = allProcesses()
    if (all === undefined || this.#isGroup) return all?.filter(({ group }) => group === this.#pid)
    const found = all.filter(({ pid, startedAt }) => this.#known.get(pid) === startedAt)
    for (const { pid } of found) found.push(...all.filter((one) => one.parent === pid && !found.includes(one)))
    for (const { pid, startedAt } of found) this.#known.set(pid, startedAt)
    return found
  }
}

/** Returns the process groups that still have a running process. */
export function liveProcessGroups(groups: readonly number[]): readonly number[] {
  const existing = groups.filter((group) => exists(-group))
  // A group also exists while only zombies are in it.
  const all = existing.length > 0 ? allProcesses() : undefined
  return existing.filter((group) => all?.some((one) => one.group === group) ?? true)
}

/** A /proc from another PID namespace has different pids, and cannot be used. */
function hasProc(): boolean {
  return readProcessInfo('self')?.pid === process.pid
}

function allProcesses(): readonly ProcessInfo[] | undefined {
  if (!hasProc()) return undefined
  return readdirSync('/proc').flatMap((name) => (/^\d+$/.test(name) ? (readProcessInfo(name) ?? []) : []))
}

/** Returns undefined if the process has exited. */
function readProcessInfo(name: string): ProcessInfo | undefined {
  const stat = readProc(name, 'stat')
  // The command name in parentheses may contain any character.
  const [state, parent, group, ...more] = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  if (stat === '' || state === 'Z') return undefined
  return { pid: Number.parseInt(stat, 10), parent: Number(parent), group: Number(group), startedAt: more[16] ?? '' }
}

function handlesSignal(pid: number, signal: NodeJS.Signals): boolean {
  const mask = /^SigCgt:\s*([0-9a-f]+)$/m.exec(readProc(String(pid), 'status'))?.[1] ?? '0'
  return ((BigInt(`0x${mask}`) >> BigInt(constants.signals[signal] - 1)) & 1n) === 1n
}

function isMuster(pid: number): boolean {
  const [runtime = '', ...args] = readProc(String(pid), 'cmdline').split('\0')
  const script = args.find((arg) => !arg.startsWith('-')) ?? ''
  // The CLI sets this process title if its arguments contained a password.
  if (runtime.startsWith('muster ')) return true
  return basename(runtime).startsWith('node') && /^muster(\.[jt]s)?$/.test(basename(script))
}

function readProc(name: string, file: string): string {
  try {
    return readFileSync(`/proc/${name}/${file}`, 'latin1')
  } catch {
    return ''
  }
}

function exists(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH'
  }
}

/** As with a process group, this fails only if no process could be signalled. A process that has just exited does not count as signalled. */
function sendToEach(pids: readonly number[], signal: NodeJS.Signals): void {
  const outcomes = pids.map((pid) => trySend(pid, signal))
  const failure = outcomes.find((outcome) => outcome instanceof Error)
  if (failure !== undefined && !outcomes.includes('sent')) throw failure
}

/** Like `send`, but returns the error instead of throwing it. */
function trySend(pid: number, signal: NodeJS.Signals): 'sent' | 'gone' | Error {
  try {
    return send(pid, signal)
  } catch (error) {
    return error as Error
  }
}

function send(pid: number, signal: NodeJS.Signals): 'sent' | 'gone' {
  try {
    process.kill(pid, signal)
    return 'sent'
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === 'ESRCH') return 'gone'
    throw new Error(`cannot signal process ${Math.abs(pid)}: ${message}`, { cause: error })
  }
}
