/**
 * Which commands the log of this cluster may hold.
 *
 * Owns: `0/level`, and what each level brings. Leaves to others: when it is raised (`replica/leader/level-raiser.ts`,
 * `server/start/prepare-cluster.ts`), and keeping out members that do not know it (`peer/handshake.ts`).
 *
 * A member exits on a command that it does not know. So a release's new commands are proposed only once the level says that every member
 * knows them. The level never falls.
 */
import type { Keyspace } from '../tree/keyspace.ts'
import { makeFile } from '../tree/node.ts'

export const Level = {
  first: 1,
  /** Transactions, and the time and author of a write. A directory notes when something was taken out of it. */
  transactions: 2,
  /** Tokens, many changes of users and roles at once, purges, and shared renewals. */
  access: 3,
  /** Writes carry a fence (`fence.ts`). It is raised once the cluster has a user or a role, so a cluster without any can go back to 1.3.0. */
  fences: 4,
} as const

/** What 1.3.0 knows, and so every member that the handshake accepts. Lower levels remain in stored logs, and in clusters that 1.3.0 runs alone. */
export const LEVEL_BASE: number = Level.access
/** The highest that this release knows. */
export const LEVEL_MAX: number = Math.max(...Object.values(Level))

/** The oldest supported release that can run a cluster of this level. Undefined: one after ours. */
export function firstReleaseOf(level: number): string | undefined {
  if (level > LEVEL_MAX) return undefined
  return level === Level.fences ? '2.0.0' : '1.3.0'
}

const PATH = '0/level'

export function levelOf(tree: Pick<Keyspace, 'find'>): number {
  return Number(tree.find(PATH)?.value ?? Level.first)
}

/** The store index at which the level first rose; 0 if it has not. */
export function raisedAt(tree: Pick<Keyspace, 'find'>): number {
  return tree.find(PATH)?.createdIndex ?? 0
}

/** It takes no store index: clients count as they would with etcd. */
export function raiseLevel(tree: Keyspace, to: number): void {
  if (to <= levelOf(tree)) return
  const index = tree.storeIndex
  const cursor = tree.walk(PATH)
  tree.put(cursor, PATH, makeFile(PATH, String(to), cursor.node?.createdIndex ?? index, index, 0, 0), index)
}
