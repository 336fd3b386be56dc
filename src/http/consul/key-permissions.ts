/**
 * Computes which parts of a key range a caller may read, and when those permissions last changed.
 *
 * A role's pattern is a range too. So a query is narrowed before it reads any key, and keys that the caller may not read neither wake it
 * nor affect its index.
 */

import { GUEST } from '../../auth/access.ts'
import type { AuthRecords } from '../../auth/records.ts'
import type { Caller } from '../access/caller.ts'
import { mayAccess } from '../access/key-authorizer.ts'
import type { StoreView } from '../ports.ts'
import { covers, type KeyRange } from './key-range.ts'

/** Returns the parts of the requested range that the caller may read. They do not overlap. */
export function readableRanges(records: AuthRecords, caller: Caller, requested: KeyRange): readonly KeyRange[] {
  if (caller.identity === 'authDisabled') return [requested]
  if (!requested.isPrefix) return mayAccess(caller, 'read', requested.path) ? [requested] : []
  const granted = rolesOf(caller)
    .flatMap((name) => records.role(name)?.permissions.kv.read ?? [])
    .map(rangeOf)
  if (granted.some(({ path, isPrefix }) => isPrefix && requested.path.startsWith(path))) return [requested]
  const ranges: KeyRange[] = []
  // A pattern may hold half a surrogate pair, which no path does.
  for (const range of granted.filter(({ path }) => covers(requested, path) && path.isWellFormed()).sort(widerFirst)) {
    const last = ranges.at(-1)
    if (last === undefined || !covers(last, range.path)) ranges.push(range)
  }
  return ranges
}

/**
 * Returns a store index since which the caller's permissions have not changed. Changes to other users and new tokens do not advance it,
 * because Spring Cloud Consul reloads its configuration at every new index.
 */
export function permissionsIndex({ auth }: StoreView, records: AuthRecords, caller: Caller): number {
  const { user } = caller
  const roles = rolesOf(caller).filter((name) => !records.isBuiltIn(name))
  const indexes = roles.map((name) => auth.modifiedIndexOf(`roles/${name}`))
  if (user !== undefined) indexes.push(auth.modifiedIndexOf(`users/${user.user}`))
  // A missing record may have been removed by the last change.
  return indexes.reduce<number>(
    (latest, index) => Math.max(latest, index ?? records.index),
    auth.modifiedIndexOf('enabled') ?? 0,
  )
}

function rolesOf({ identity, user }: Caller): readonly string[] {
  return identity === 'guest' ? [GUEST] : (user?.roles ?? [])
}

function rangeOf(pattern: string): KeyRange {
  const isPrefix = pattern.endsWith('*')
  return { path: isPrefix ? pattern.slice(0, -1) : pattern, isPrefix }
}

function widerFirst(one: KeyRange, other: KeyRange): number {
  if (one.path === other.path) return Number(other.isPrefix) - Number(one.isPrefix)
  return one.path < other.path ? -1 : 1
}
