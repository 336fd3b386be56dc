/**
 * The cluster's feature level, stored at `0/level`, which determines the commands that its log may hold.
 *
 * A member exits on a command that it does not know. So a release's new commands are proposed only once the level shows that every member
 * knows them. The level never falls.
 *
 * `replica/leader/level-raiser.ts` and `server/start/prepare-cluster.ts` raise it, and `peer/handshake.ts` rejects members that do not
 * support it.
 */
import type { Keyspace } from '../tree/keyspace.ts'
import { makeFile } from '../tree/node.ts'

export const FeatureLevel = {
  first: 1,
  /** Transactions, and the time and author of a write. A directory records the index at which a child was removed. */
  transactions: 2,
  /** Tokens, many changes of users and roles at once, purging a key's history, and renewing many TTLs in one entry. */
  access: 3,
  /** Writes carry a fence, which rejects them if their authorization has changed (`fence.ts`). */
  fences: 4,
} as const

/**
 * The level of 1.3.0, which every member that passes the handshake supports. Lower levels remain in stored logs, and in clusters that run
 * only 1.3.0.
 */
export const LEVEL_BASE: number = FeatureLevel.access
/** The highest level that this release supports. */
export const LEVEL_MAX: number = Math.max(...Object.values(FeatureLevel))

/** The oldest supported release that can run a cluster of each level. A new level does not compile without its row. */
const FIRST_RELEASES: Readonly<Record<(typeof FeatureLevel)[keyof typeof FeatureLevel], string>> = {
  [FeatureLevel.first]: '1.3.0',
  [FeatureLevel.transactions]: '1.3.0',
  [FeatureLevel.access]: '1.3.0',
  [FeatureLevel.fences]: '2.0.0',
}

/** Undefined if the level needs a release newer than this one. */
export function firstReleaseOf(level: number): string | undefined {
  return FIRST_RELEASES[level as keyof typeof FIRST_RELEASES]
}

/**
 * The level to raise a cluster to, given the highest that all its members agree to. Fences protect only users and roles, so they alone are
 * no reason to end the downgrade path of a cluster that has none.
 */
export function targetLevel(agreed: number, hasUsersOrRoles: boolean): number {
  return agreed === FeatureLevel.fences && !hasUsersOrRoles ? LEVEL_BASE : agreed
}

const PATH = '0/level'

export function levelOf(tree: Pick<Keyspace, 'find'>): number {
  return Number(tree.find(PATH)?.value ?? FeatureLevel.first)
}

/** The store index at which the level first rose; 0 if it has not. */
export function levelRaisedAt(tree: Pick<Keyspace, 'find'>): number {
  return tree.find(PATH)?.createdIndex ?? 0
}

/** Takes no store index, so that clients see the same indexes as with etcd. */
export function raiseLevel(tree: Keyspace, to: number): void {
  if (to <= levelOf(tree)) return
  const index = tree.storeIndex
  const cursor = tree.walk(PATH)
  tree.put(cursor, PATH, makeFile(PATH, String(to), cursor.node?.createdIndex ?? index, index, 0, 0), index)
}
