/** Lists the machine's processes, from /proc or else from `ps`. Only /proc shows how a process treats signals. */
import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { constants } from 'node:os'
import process from 'node:process'

const PS_BYTES_MAX = 64 * 1024 * 1024
const PS_COLUMNS = ['pid', 'ppid', 'pgid', 'state', 'lstart', 'args'].flatMap((name) => ['-o', `${name}=`])
const PS_LINE = /^ *(\d+) +(\d+) +(\d+) +(\S)\S* +((?:\S+ +){5})(.*)$/gm

export interface ProcessInfo {
  readonly pid: number
  readonly parent: number
  readonly group: number
  /** `T`: paused. `Z`: exited, but not reaped. */
  readonly state: string
  /** Distinguishes the process from a later one with the same pid. */
  readonly startedAt: string
  commandLine(): string
}

let hasPs = true

/** Returns undefined if the system has no way to list processes. */
export function listProcesses(): readonly ProcessInfo[] | undefined {
  if (hasProc()) return readdirSync('/proc').flatMap((name) => (/^\d+$/.test(name) ? (readProcess(name) ?? []) : []))
  if (!hasPs) return undefined
  const options = { env: { PATH: process.env['PATH'] }, maxBuffer: PS_BYTES_MAX }
  const all = [...String(spawnSync('ps', ['-A', ...PS_COLUMNS], options).stdout).matchAll(PS_LINE)].map(
    ([, pid, parent, group, state = '', startedAt = '', args = '']) => ({
      ...{ pid: Number(pid), parent: Number(parent), group: Number(group) },
      ...{ state, startedAt, commandLine: () => args },
    }),
  )
  hasPs = all.some(({ pid, parent }) => pid === process.pid && parent === process.ppid)
  return hasPs ? all : undefined
}

/** Whether a process has a handler for one of the signals, ignores one, or has one pending. Undefined without /proc. */
export function hasSignal(
  pid: number,
  set: 'SigCgt' | 'SigIgn' | 'ShdPnd',
  ...signals: readonly NodeJS.Signals[]
): boolean | undefined {
  if (!hasProc()) return undefined
  const mask = BigInt(`0x${new RegExp(`^${set}:\\s*(\\w+)$`, 'm').exec(readProc(pid, 'status'))?.[1] ?? 0}`)
  return signals.some((signal) => ((mask >> BigInt(constants.signals[signal] - 1)) & 1n) === 1n)
}

/** Returns the process groups that still have a running process. A group also exists while only zombies are in it. */
export function liveProcessGroups(groups: readonly number[]): readonly number[] {
  const existing = groups.filter((group) => exists(-group))
  const all = existing.length > 0 ? listProcesses() : undefined
  return existing.filter((group) => all?.some((one) => one.group === group && one.state !== 'Z') ?? true)
}

/** @param pid Negative for a process group. */
export function exists(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH'
  }
}

/** A /proc from another PID namespace has different pids, and cannot be used. */
function hasProc(): boolean {
  return readProcess('self')?.pid === process.pid
}

function readProcess(name: string): ProcessInfo | undefined {
  const stat = readProc(name, 'stat')
  if (stat === '') return undefined
  // The command name in parentheses may contain any character.
  const [state = '', parent, group, ...more] = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  return {
    ...{ pid: Number.parseInt(stat, 10), parent: Number(parent), group: Number(group) },
    ...{ state, startedAt: more[16] ?? '', commandLine: () => readProc(name, 'cmdline').replaceAll('\0', ' ') },
  }
}

function readProc(pid: number | string, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'latin1')
  } catch {
    return ''
  }
}
