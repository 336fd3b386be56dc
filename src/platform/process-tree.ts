/**
 * A command with all that it has started, such as a script and the server behind it.
 *
 * Owns: whom a signal goes to, and waiting until all are gone. The command stays in our process group, so that it keeps the terminal and
 * dies with us when that group is killed. Its descendants are looked up in /proc. Without /proc only a group of its own can be reached.
 */

import { readdirSync, readFileSync } from 'node:fs'
import { constants } from 'node:os'
import { basename } from 'node:path'
import process from 'node:process'
import { setTimeout as rest } from 'node:timers/promises'
import { isatty } from 'node:tty'

/** Nothing tells of the end of a process that is not our child. So often it is looked for. Milliseconds. */
const LOOK_MS = 25
/** After SIGKILL. One that we may not signal, or that hangs in the kernel, is left behind then. Milliseconds. */
const KILLED_MS_MAX = 1_000

/** For new processes, before a signal goes out. */
const LOOKS_MAX = 10

const ENDING: ReadonlySet<NodeJS.Signals> = new Set(['SIGTERM', 'SIGINT', 'SIGKILL'])

interface Running {
  readonly pid: number
  readonly parent: number
  readonly group: number
  /** Tells it from a later process with the same id. */
  readonly startedAt: string
}

/** What `spawn` has to be given as `detached`. */
export function getsOwnGroup(): boolean {
  return !hasProc() && !isatty(0)
}

export class ProcessTree {
  readonly #pid: number
  readonly #isGroup: boolean
  /** Descendants that were found at any time: once their parent has ended, nothing leads to them. */
  readonly #known = new Map<number, string>()
  readonly #trustsHandlers: boolean
  #isEnding = false
  /** The last stop signal, while some processes are left to a parent that got it. */
  #delegated: { readonly signal: NodeJS.Signals; readonly parents: Map<number, number> } | undefined

  /** @param trustsHandlers Any process that handles a stop signal stops its own children. Otherwise only muster is trusted with that. */
  constructor(pid: number, isGroup: boolean, trustsHandlers = false) {
    this.#trustsHandlers = trustsHandlers
    this.#pid = pid
    this.#isGroup = isGroup
    const first = isGroup ? undefined : describe(String(pid))
    if (first !== undefined) this.#known.set(pid, first.startedAt)
  }

  /** Whether it was told to end. */
  get isEnding(): boolean {
    return this.#isEnding
  }

  /** As `end` for a signal that means that, and as `tell` for others. */
  signal(signal: NodeJS.Signals): void {
    if (ENDING.has(signal)) this.end(signal)
    else this.tell(signal)
  }

  /** Somebody else has told it to end. */
  expectEnd(): void {
    this.#isEnding = true
  }

  /** Sees to it that all of it gets the signal once. @throws Error when we may not. */
  end(signal: NodeJS.Signals): void {
    this.#isEnding = true
    if (this.#isGroup && this.#delegate(this.#running() ?? [], signal).size === 0) {
      send(-this.#pid, signal)
      return
    }
    const held = new Set<number>()
    try {
      sendToEach(this.#holdStill(signal, held), signal)
    } finally {
      for (const pid of held) trySend(pid, 'SIGCONT')
    }
  }

  /** Stops those that the signal will end at once: what they start between our look and their end could not be found again. @returns whom to signal. */
  #holdStill(signal: NodeJS.Signals, held: Set<number>): readonly number[] {
    for (let looks = 1; ; looks += 1) {
      const all = this.#running()
      const delegated = this.#delegate(all ?? [], signal)
      const pids = all?.map(({ pid }) => pid).filter((pid) => !delegated.has(pid))
      const moving = pids?.filter((pid) => !held.has(pid) && !handles(pid, signal)) ?? []
      if (moving.length === 0 || looks === LOOKS_MAX) return pids ?? [this.#pid]
      for (const pid of moving) {
        held.add(pid)
        trySend(pid, 'SIGSTOP')
      }
    }
  }

  /** A second signal makes many servers drop their requests. @returns those that will get it from an ancestor, each with its parent. */
  #delegate(all: readonly Running[], signal: NodeJS.Signals): ReadonlyMap<number, number> {
    const parents = new Map<number, number>()
    const trusted = new Set(all.filter(({ pid }) => handles(pid, signal) && (this.#trustsHandlers || isMuster(pid))))
    for (const { pid } of trusted) {
      for (const child of all.filter(({ parent }) => parent === pid)) {
        parents.set(child.pid, pid)
        trusted.add(child)
      }
    }
    this.#delegated = { signal, parents }
    return parents
  }

  /** A script with a trap may end without stopping its server. */
  #signalOrphans(): void {
    if (this.#delegated === undefined || this.#delegated.parents.size === 0) return
    const { signal, parents } = this.#delegated
    for (const { pid, parent } of this.#running() ?? []) {
      if (parents.get(pid) !== parent && parents.delete(pid)) trySend(pid, signal)
    }
  }

  /**
   * Sends a signal that is a message, such as "reload". It passes over a script that would only die of it, to what that has started. It does
   * not go to the workers of a server that handles it: they would take it for something else.
   *
   * @throws Error when we may not.
   */
  tell(signal: NodeJS.Signals): void {
    const all = this.#running() ?? []
    const listeners = (pid: number): number[] => {
      const children = all.filter(({ parent }) => parent === pid)
      const behind = handles(pid, signal) ? [] : children.flatMap((child) => listeners(child.pid))
      const handling = behind.filter((one) => handles(one, signal))
      return handling.length > 0 ? handling : [pid]
    }
    sendToEach(listeners(this.#pid), signal)
  }

  /** Resolves when nothing of it is left. What still runs after so long is killed. */
  async gone(waitMs: number): Promise<void> {
    if (await this.#isGoneWithin(waitMs)) return
    try {
      this.end('SIGKILL')
    } catch {
      return
    }
    await this.#isGoneWithin(KILLED_MS_MAX)
  }

  async #isGoneWithin(ms: number): Promise<boolean> {
    const untilMs = performance.now() + ms
    while (this.#isAnyLeft()) {
      if (performance.now() >= untilMs) return false
      this.#signalOrphans()
      await rest(LOOK_MS)
    }
    return true
  }

  #isAnyLeft(): boolean {
    if (this.#isGroup) return livingGroups([this.#pid]).length > 0
    return (this.#running()?.length ?? Number(exists(this.#pid))) > 0
  }

  /** Undefined: this system does not say. */
  #running(): readonly Running[] | undefined {
    const all = allProcesses()
    if (all === undefined || this.#isGroup) return all?.filter(({ group }) => group === this.#pid)
    const found = all.filter(({ pid, startedAt }) => this.#known.get(pid) === startedAt)
    for (const { pid } of found) found.push(...all.filter((one) => one.parent === pid && !found.includes(one)))
    for (const { pid, startedAt } of found) this.#known.set(pid, startedAt)
    return found
  }
}

/** Those of the process groups in which something still runs. */
export function livingGroups(groups: readonly number[]): readonly number[] {
  const existing = groups.filter((group) => exists(-group))
  // A group also exists while only zombies are in it.
  const all = existing.length > 0 ? allProcesses() : undefined
  return existing.filter((group) => all?.some((one) => one.group === group) ?? true)
}

/** One of another namespace has other ids. */
function hasProc(): boolean {
  return describe('self')?.pid === process.pid
}

function allProcesses(): readonly Running[] | undefined {
  if (!hasProc()) return undefined
  return readdirSync('/proc').flatMap((name) => (/^\d+$/.test(name) ? (describe(name) ?? []) : []))
}

/** Undefined: it has ended. */
function describe(name: string): Running | undefined {
  const stat = readProc(name, 'stat')
  // The name in parentheses may hold anything.
  const [state, parent, group, ...more] = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  if (stat === '' || state === 'Z') return undefined
  return { pid: Number.parseInt(stat, 10), parent: Number(parent), group: Number(group), startedAt: more[16] ?? '' }
}

function handles(pid: number, signal: NodeJS.Signals): boolean {
  const mask = /^SigCgt:\s*([0-9a-f]+)$/m.exec(readProc(String(pid), 'status'))?.[1] ?? '0'
  return ((BigInt(`0x${mask}`) >> BigInt(constants.signals[signal] - 1)) & 1n) === 1n
}

function isMuster(pid: number): boolean {
  const [runtime = '', ...args] = readProc(String(pid), 'cmdline').split('\0')
  const script = args.find((arg) => !arg.startsWith('-')) ?? ''
  // The tool has given itself that title if its arguments held a password.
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

/** As for a group, it is an error only if none could be signalled. A process that has just ended does not count as signalled. */
function sendToEach(pids: readonly number[], signal: NodeJS.Signals): void {
  const outcomes = pids.map((pid) => trySend(pid, signal))
  const refusal = outcomes.find((outcome) => outcome instanceof Error)
  if (refusal !== undefined && !outcomes.includes('sent')) throw refusal
}

/** As `send`, but returns a refusal. */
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
