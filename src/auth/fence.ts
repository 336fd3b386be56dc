/**
 * Builds the fence of a write: the list of auth records that the caller's rights depend on. The store refuses the write if one of them has
 * changed (`store/commands/fence.ts`).
 */
import type { Fence } from '../store/commands/command.ts'
import type { AuthKey } from '../store/tree/auth-table.ts'
import { GUEST, isRoot } from './access.ts'
import type { AuthRecords, Token, User } from './records.ts'

/**
 * Every log entry carries the role names. The writes of a user with more roles are fenced against any access change instead, and so are
 * retried more often.
 */
export const FENCE_ROLES_MAX = 32

/** @param user The user's current record, or undefined for a guest. */
export function fenceOf(records: AuthRecords, user: User | undefined, token: Token | undefined): Fence {
  return { authIndex: records.index, keysJson: JSON.stringify(keysOf(records, user, token)) }
}

function keysOf(records: AuthRecords, user: User | undefined, token: Token | undefined): readonly AuthKey[] {
  if (!records.enabled) return []
  if (user === undefined) return [`roles/${GUEST}`]
  const roles = isRoot(user) ? [] : (user.roles ?? [])
  if (roles.length > FENCE_ROLES_MAX) return ['changed']
  const keys: AuthKey[] = [`users/${user.user}`]
  if (token !== undefined) keys.push(`tokens/${token.id}`)
  // A role without a record is built in or grants nothing, so no permission can be revoked from it.
  for (const role of roles) if (records.role(role) !== undefined && !records.isBuiltIn(role)) keys.push(`roles/${role}`)
  return keys
}
