/**
 * Runs of shell commands whose own process outlived SIGKILL, because it has changed its user or hangs in the kernel.
 *
 * Owns: their count, so that a command that is repeated cannot fill the machine's process table.
 *
 * Children that outlive a killed shell are not counted. In a container without an init their zombies stay, and would fail a check for ever.
 */
import type { ChildProcess } from 'node:child_process'

/** With this many stuck runs, a command fails without being started. A few are tolerated, since the next run may well succeed. */
export const STUCK_RUNS_MAX = 32

const stuck = new Map<ChildProcess, string>()

/** Counts the run until it exits. */
export function noteStuck(command: string, child: ChildProcess): void {
  if (child.exitCode !== null || child.signalCode !== null) return
  stuck.set(child, command)
  child.once('exit', () => stuck.delete(child))
}

/** Why the command must not be started now, or undefined if it may. */
export function refusalOf(command: string): string | undefined {
  const pids = [...stuck].filter(([, each]) => each === command).map(([child]) => child.pid)
  if (pids.length < STUCK_RUNS_MAX) return undefined
  return `was not started: ${pids.length} earlier runs cannot be killed. End them, such as process ${pids[0]}`
}
