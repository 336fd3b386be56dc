/**
 * Computes the writes that make users and roles match a declaration, such as an access file. Pure.
 *
 * Passwords and tokens are left unchanged. Neither root nor the caller can lose the root role.
 */
import type { AccessJson } from '../api.ts'
import type { AuthPut } from '../store/commands/command.ts'
import { GUEST, ROOT } from './access.ts'
import { type AuthDecision, type AuthRejection, acceptChange, RECORDS_MAX, refuse, refuseTooMany } from './decision.ts'
import { type AuthRecords, putRole, putUser, sortedNames } from './records.ts'
import { refuseBuiltIn } from './roles.ts'
import { refuseNestedServices } from './services.ts'
import { revokeTokensOf } from './tokens.ts'

export interface DeclaredAccess extends AccessJson {
  /** Also delete users and roles that are not declared. */
  readonly prune: boolean
}

/** @param caller The requesting user. Undefined while authentication is disabled. */
export function decideDeclaredAccess(
  records: AuthRecords,
  declared: DeclaredAccess,
  caller: string | undefined,
): AuthDecision {
  const users = new Map(declared.users.map(({ user, roles }) => [user, user === ROOT ? [...roles, ROOT] : roles]))
  const roles = new Map(declared.roles.map((role) => [role.role, role]))
  if (users.size < declared.users.length || roles.size < declared.roles.length) {
    return refuse(400, 'a user or a role is named twice')
  }
  // Without a `guest` role, enabling authentication would give guests full access.
  if (declared.prune && !roles.has(GUEST)) roles.set(GUEST, { role: GUEST, read: [], write: [] })
  const undeclared = (names: readonly string[], declaredByName: ReadonlyMap<string, unknown>): ReadonlySet<string> =>
    new Set(declared.prune ? names.filter((name) => name !== ROOT && !declaredByName.has(name)) : [])
  const removed = { users: undeclared(records.userNames(), users), roles: undeclared(records.roleNames(), roles) }

  const exists = (role: string): boolean =>
    roles.has(role) || (records.role(role) !== undefined && !removed.roles.has(role))
  for (const [user, granted] of users) {
    const missing = granted.find((role) => !exists(role))
    if (missing !== undefined) return refuse(400, `the user "${user}" has the role "${missing}", which does not exist`)
  }
  if (caller !== undefined && (removed.users.has(caller) || users.get(caller)?.includes(ROOT) === false)) {
    return refuse(
      409,
      `this would take the role root from "${caller}", who asks for it: let another administrator do it`,
    )
  }
  const builtIn = [...roles.keys()].find((name) => records.isBuiltIn(name))
  if (builtIn !== undefined) return refuseBuiltIn(builtIn)

  const added = new Set([...roles.keys()].filter((name) => records.role(name) === undefined))
  const nestingRefusal = refuseNestedServices(
    [...new Set([...records.roleNames(), ...roles.keys()])].filter(exists).map((role) => ({
      role,
      write: (roles.get(role) ?? records.role(role)?.permissions.kv)?.write ?? null,
      isNew: added.has(role),
    })),
  )
  if (nestingRefusal !== undefined) return nestingRefusal
  // User records may still name a deleted role. Those users must not gain a new role of the same name.
  for (const user of added.size === 0 ? [] : records.userNames()) {
    const currentRoles = records.user(user)?.roles ?? []
    const keptRoles = currentRoles.filter((role) => !added.has(role))
    if (keptRoles.length < currentRoles.length && !users.has(user) && !removed.users.has(user))
      users.set(user, keptRoles)
  }

  const puts: AuthPut[] = []
  for (const { role, read, write } of roles.values()) {
    const old = records.role(role)?.permissions.kv
    if (old !== undefined && isSameSet(old.read, read) && isSameSet(old.write, write)) continue
    puts.push(putRole({ role, permissions: { kv: { read: sortedUnique(read), write: sortedUnique(write) } } }))
  }
  for (const [user, granted] of users) {
    const old = records.user(user)
    if (old === undefined || !isSameSet(old.roles, granted))
      puts.push(putUser({ user, hash: old?.hash ?? '', roles: sortedUnique(granted) }))
  }
  const removals = (['users', 'roles'] as const).flatMap((section) =>
    [...removed[section]].map((name) => ({ key: `${section}/${name}`, value: undefined })),
  )
  return (
    refuseIfTooMany('users', records.userNames(), users, removed.users) ??
    refuseIfTooMany(
      'roles',
      records.roleNames().filter((name) => name !== ROOT),
      roles,
      removed.roles,
    ) ??
    acceptChange(200, [...puts, ...removals, ...revokeTokensOf(records, removed.users)], undefined)
  )
}

function refuseIfTooMany(
  what: 'users' | 'roles',
  existingNames: readonly string[],
  declaredByName: ReadonlyMap<string, unknown>,
  removed: ReadonlySet<string>,
): AuthRejection | undefined {
  return new Set([...existingNames, ...declaredByName.keys()]).size - removed.size > RECORDS_MAX
    ? refuseTooMany(what)
    : undefined
}

function sortedUnique(names: readonly string[] | null): readonly string[] {
  return sortedNames(new Set(names))
}

function isSameSet(one: readonly string[] | null, other: readonly string[]): boolean {
  return JSON.stringify(sortedUnique(one)) === JSON.stringify(sortedUnique(other))
}
