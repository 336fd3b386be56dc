/**
 * Who may do what: roles, users, guests. Pure.
 *
 * Owns: etcd's rules, from a known user to yes or no. Leaves to others: what a pattern covers
 * (patterns), who is asking (logins), requests (http/access/guard.ts).
 */
import { BUILT_IN_ROLES } from '../api.ts'
import { type AuthRecords, GUEST, ROOT, type User } from './records.ts'

/** A request to the key space, as far as it matters here. */
export interface KeyQuestion {
  /** What follows `/v2/keys` in the path, decoded and otherwise as it came: empty, or begins with `/`. */
  readonly key: string
  readonly write: boolean
  /** The request said `recursive=true`, whatever its method. */
  readonly recursive: boolean
}

/** Whether any role of a user allows it. Roles that do not exist are skipped; guest's rights do not count. */
export function mayUser(records: AuthRecords, user: User, { key, write, recursive }: KeyQuestion): boolean {
  if (user.roles === null) return false
  for (const name of user.roles) {
    if (name === ROOT) return true
    const rules = records.rules(name)
    if (rules === undefined) continue
    const patterns = write ? rules.write : rules.read
    if (recursive ? patterns.coversBelow(key) : patterns.covers(key)) return true
  }
  return false
}

/** Whether a request without credentials may. As in etcd, `recursive` asks no more of guests than any request. */
export function mayGuest(records: AuthRecords, { key, write }: KeyQuestion): boolean {
  const rules = records.rules(GUEST)
  return rules !== undefined && (write ? rules.write : rules.read).covers(key)
}

/** Whether a user is an administrator: may change users, roles, members and the flag. */
export function isRoot(user: User): boolean {
  return user.roles?.includes(ROOT) === true
}

/** What only root and one built-in role may do: take backups, or see the clients and the command line. */
export type Duty = 'backup' | 'monitor'

export function hasDuty(records: AuthRecords, user: User, duty: Duty): boolean {
  const role = BUILT_IN_ROLES[duty]
  return isRoot(user) || (user.roles?.includes(role) === true && records.isBuiltIn(role))
}

/** Whether any role of a user, or else that of guests, has a pattern for writing. */
export function mayWriteAnything(records: AuthRecords, user: User | undefined): boolean {
  const roles = user === undefined ? [GUEST] : (user.roles ?? [])
  return roles.some((name) => name === ROOT || (records.role(name)?.permissions.kv.write?.length ?? 0) > 0)
}
