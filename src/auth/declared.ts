/**
 * What it takes to have the users and roles that somebody declares, as an access file does. Pure.
 *
 * Owns: that passwords and tokens stay as they are, and that neither root nor whoever asks loses the role root.
 */
import type { AccessJson } from '../api.ts'
import type { AuthPut } from '../store/commands/command.ts'
import { change, type Decision, RECORDS_MAX, type Refused, refuse, refuseAnother } from './decision.ts'
import { type AuthRecords, GUEST, putRole, putUser, ROOT, sortedNames } from './records.ts'
import { refuseBuiltIn } from './roles.ts'
import { refuseNestedServices } from './services.ts'
import { revokingAll } from './tokens.ts'

export interface Declared extends AccessJson {
  /** Users and roles that are not named go too. */
  readonly prune: boolean
}

/** @param asker Undefined while authentication is disabled. */
export function decideDeclared(records: AuthRecords, declared: Declared, asker: string | undefined): Decision {
  const users = new Map(declared.users.map(({ user, roles }) => [user, user === ROOT ? [...roles, ROOT] : roles]))
  const roles = new Map(declared.roles.map((role) => [role.role, role]))
  if (users.size < declared.users.length || roles.size < declared.roles.length) {
    return refuse(400, 'a user or a role is named twice')
  }
  // Without a role of that name, enabling authentication would give guests everything.
  if (declared.prune && !roles.has(GUEST)) roles.set(GUEST, { role: GUEST, read: [], write: [] })
  const unnamed = (names: readonly string[], named: ReadonlyMap<string, unknown>): ReadonlySet<string> =>
    new Set(declared.prune ? names.filter((name) => name !== ROOT && !named.has(name)) : [])
  const gone = { users: unnamed(records.userNames(), users), roles: unnamed(records.roleNames(), roles) }

  const exists = (role: string): boolean =>
    roles.has(role) || (records.role(role) !== undefined && !gone.roles.has(role))
  for (const [user, granted] of users) {
    const missing = granted.find((role) => !exists(role))
    if (missing !== undefined) return refuse(400, `the user "${user}" has the role "${missing}", which does not exist`)
  }
  if (asker !== undefined && (gone.users.has(asker) || users.get(asker)?.includes(ROOT) === false)) {
    return refuse(
      409,
      `this would take the role root from "${asker}", who asks for it: let another administrator do it`,
    )
  }
  const builtIn = [...roles.keys()].find((name) => records.isBuiltIn(name))
  if (builtIn !== undefined) return refuseBuiltIn(builtIn)

  const added = new Set([...roles.keys()].filter((name) => records.role(name) === undefined))
  const nested = refuseNestedServices(
    [...new Set([...records.roleNames(), ...roles.keys()])].filter(exists).map((role) => ({
      role,
      write: (roles.get(role) ?? records.role(role)?.permissions.kv)?.write ?? null,
      isNew: added.has(role),
    })),
  )
  if (nested !== undefined) return nested
  // A deleted role may still stand in the records of its holders. They must not get a new one of that name.
  for (const user of added.size === 0 ? [] : records.userNames()) {
    const held = records.user(user)?.roles ?? []
    const kept = held.filter((role) => !added.has(role))
    if (kept.length < held.length && !users.has(user) && !gone.users.has(user)) users.set(user, kept)
  }

  const puts: AuthPut[] = []
  for (const { role, read, write } of roles.values()) {
    const old = records.role(role)?.permissions.kv
    if (old !== undefined && isSameSet(old.read, read) && isSameSet(old.write, write)) continue
    puts.push(putRole({ role, permissions: { kv: { read: asSet(read), write: asSet(write) } } }))
  }
  for (const [user, granted] of users) {
    const old = records.user(user)
    if (old === undefined || !isSameSet(old.roles, granted))
      puts.push(putUser({ user, hash: old?.hash ?? '', roles: asSet(granted) }))
  }
  const removals = (['users', 'roles'] as const).flatMap((section) =>
    [...gone[section]].map((name) => ({ key: `${section}/${name}`, value: undefined })),
  )
  return (
    tooMany('users', records.userNames(), users, gone.users) ??
    tooMany(
      'roles',
      records.roleNames().filter((name) => name !== ROOT),
      roles,
      gone.roles,
    ) ??
    change(200, [...puts, ...removals, ...revokingAll(records, gone.users)], undefined)
  )
}

function tooMany(
  what: 'users' | 'roles',
  present: readonly string[],
  named: ReadonlyMap<string, unknown>,
  gone: ReadonlySet<string>,
): Refused | undefined {
  return new Set([...present, ...named.keys()]).size - gone.size > RECORDS_MAX ? refuseAnother(what) : undefined
}

function asSet(names: readonly string[] | null): readonly string[] {
  return sortedNames(new Set(names))
}

function isSameSet(one: readonly string[] | null, other: readonly string[]): boolean {
  return JSON.stringify(asSet(one)) === JSON.stringify(asSet(other))
}
