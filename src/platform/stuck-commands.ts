/**
 * Counts shell command runs in which a process survived SIGKILL, because it changed its user or hangs in the kernel.
 *
 * The count keeps a repeated command from filling the machine's process table. Zombies are not counted: in a container without an init they
 * remain, and would fail a healthy check forever.
 */
import type { ChildProcess } from 'node:child_process'
import { liveProcessGroups } from './process-table.ts'

/** With this many stuck runs, a command fails without being started. A few are tolerated, since the next run may well succeed. */
export const STUCK_RUNS_MAX = 32

/** Stuck runs by process group. */
const stuck = new Map<number, { readonly name: string; readonly shell: ChildProcess }>()

/** Counts a killed run for as long as anything in its process group lives. */
export function trackIfStuck(name: string, group: number, shell: ChildProcess): void {
  stuck.set(group, { name, shell })
  pruneExited()
}

/** Why the command must not be started now, or undefined if it may. */
export function reasonNotToStart(name: string): string | undefined {
  // Prune only at the limit, because `pruneExited` may read all of /proc.
  if (groupsOf(name).length >= STUCK_RUNS_MAX) pruneExited()
  const groups = groupsOf(name)
  if (groups.length < STUCK_RUNS_MAX) return undefined
  return `was not started: ${groups.length} earlier runs cannot be killed. End them, such as process group ${groups[0]}`
}

function groupsOf(name: string): number[] {
  return [...stuck].filter(([, run]) => run.name === name).map(([group]) => group)
}

function pruneExited(): void {
  // /proc may hide the processes of other users, but the exit of our own child is always reported.
  const orphaned = [...stuck]
    .filter(([, { shell }]) => (shell.exitCode ?? shell.signalCode) !== null)
    .map(([group]) => group)
  const living = liveProcessGroups(orphaned)
  for (const group of orphaned) if (!living.includes(group)) stuck.delete(group)
}
