/**
 * Runs of shell commands in which a process outlived SIGKILL, because it has changed its user or hangs in the kernel.
 *
 * Owns: their count, so that a command that is repeated cannot fill the machine's process table.
 *
 * Zombies do not count. In a container without an init they stay, and would fail a healthy check for ever.
 */
import type { ChildProcess } from 'node:child_process'
import { livingGroups } from './process-tree.ts'

/** With this many stuck runs, a command fails without being started. A few are tolerated, since the next run may well succeed. */
export const STUCK_RUNS_MAX = 32

/** By process group. */
const stuck = new Map<number, { readonly name: string; readonly shell: ChildProcess }>()

/** Counts a killed run for as long as anything in its process group lives. */
export function noteIfStuck(name: string, group: number, shell: ChildProcess): void {
  stuck.set(group, { name, shell })
  forgetEnded()
}

/** Why the command must not be started now, or undefined if it may. */
export function refusalOf(name: string): string | undefined {
  // Only at the limit, because `forgetEnded` may read all of /proc.
  if (groupsOf(name).length >= STUCK_RUNS_MAX) forgetEnded()
  const groups = groupsOf(name)
  if (groups.length < STUCK_RUNS_MAX) return undefined
  return `was not started: ${groups.length} earlier runs cannot be killed. End them, such as process group ${groups[0]}`
}

function groupsOf(name: string): number[] {
  return [...stuck].filter(([, run]) => run.name === name).map(([group]) => group)
}

function forgetEnded(): void {
  // /proc may hide the processes of other users, but we do hear when our own child ends.
  const orphaned = [...stuck]
    .filter(([, { shell }]) => (shell.exitCode ?? shell.signalCode) !== null)
    .map(([group]) => group)
  const living = livingGroups(orphaned)
  for (const group of orphaned) if (!living.includes(group)) stuck.delete(group)
}
