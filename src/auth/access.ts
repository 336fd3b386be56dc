/**
 * Applies etcd's authorization rules to an authenticated user or a guest. All functions are pure, and the console runs them too.
 *
 * Pattern matching is in `patterns.ts`, authentication in `logins.ts`, and request handling in `http/access/guard.ts`.
 */
import { BUILT_IN_ROLES } from '../api.ts'
import type { KeyPatterns, PatternSet } from './patterns.ts'

/** The user that must exist before auth is enabled, and the role that has all permissions. */
export const ROOT = 'root'
/** The role of requests without credentials. */
export const GUEST = 'guest'

/** A role, as the API shows it. */
export interface RoleJson {
  readonly role: string
  readonly permissions: { readonly kv: { readonly read: KeyPatterns; readonly write: KeyPatterns } }
}

export interface CompiledPermissions {
  readonly read: PatternSet
  readonly write: PatternSet
}

/** Where the rules look up roles: a member's `AuthRecords`, or the roles that the console has read. */
export interface RoleSource {
  compiledPermissions(role: string): CompiledPermissions | undefined
}

interface User {
  readonly roles: readonly string[] | null
}

/** The parts of a key space request that authorization depends on. */
export interface KeyAccessRequest {
  /** The path after `/v2/keys`, decoded but not normalized. It is empty or begins with `/`. */
  readonly key: string
  readonly write: boolean
  /** The request has `recursive=true`, whatever its method. */
  readonly recursive: boolean
}

/** Whether any of the user's roles allows the request. Unknown roles are skipped, and the guest role's permissions do not apply. */
export function userMayAccess(records: RoleSource, user: User, { key, write, recursive }: KeyAccessRequest): boolean {
  if (user.roles === null) return false
  for (const name of user.roles) {
    if (name === ROOT) return true
    const rules = records.compiledPermissions(name)
    if (rules === undefined) continue
    const patterns = write ? rules.write : rules.read
    if (recursive ? patterns.coversSubtree(key) : patterns.covers(key)) return true
  }
  return false
}

/** Whether a request without credentials is allowed. As in etcd, `recursive` requires no extra permission for guests. */
export function guestMayAccess(records: RoleSource, { key, write }: KeyAccessRequest): boolean {
  const rules = records.compiledPermissions(GUEST)
  return rules !== undefined && (write ? rules.write : rules.read).covers(key)
}

/** Whether a user is an administrator, who may change users, roles and members, and enable or disable authentication. */
export function isRoot(user: User): boolean {
  return user.roles?.includes(ROOT) === true
}

/** An operation reserved for root and one built-in role: taking backups, or viewing the clients and the command line. */
export type Privilege = 'backup' | 'monitor'

export function hasPrivilege(records: { isBuiltIn(role: string): boolean }, user: User, privilege: Privilege): boolean {
  const role = BUILT_IN_ROLES[privilege]
  return isRoot(user) || (user.roles?.includes(role) === true && records.isBuiltIn(role))
}

/** Whether any of the user's roles has a write pattern. Without a user, the guest role is checked. */
export function mayWriteAnything(
  records: { role(name: string): RoleJson | undefined },
  user: User | undefined,
): boolean {
  const roles = user === undefined ? [GUEST] : (user.roles ?? [])
  return roles.some((name) => name === ROOT || (records.role(name)?.permissions.kv.write?.length ?? 0) > 0)
}
