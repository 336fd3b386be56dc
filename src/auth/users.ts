/**
 * Decides PUT and DELETE requests for a user, with etcd's statuses and order of checks. Pure.
 */
import { TOKEN_PATTERN } from '../api.ts'
import { ROOT } from './access.ts'
import { type AuthDecision, acceptChange, RECORDS_MAX, refuse, refuseInStore, refuseTooMany } from './decision.ts'
import { type AuthRecords, putUser, sortedNames, type User } from './records.ts'
import { revokeTokensOf } from './tokens.ts'

/** The decoded body of a PUT. Omitted lists are null. */
export interface UserInput {
  readonly user: string
  readonly password: string
  readonly roles: readonly string[] | null
  /** The roles to add to the user. */
  readonly grant: readonly string[] | null
  /** The roles to remove from the user. */
  readonly revoke: readonly string[] | null
}

/**
 * PUT `/v2/auth/users/NAME`.
 *
 * @param name The name in the URL.
 * @param hash The hash of the password in the body. Any placeholder will do to find out whether there is a change.
 * @param prevExist A muster extension: whether the user must exist, or must not exist.
 */
export function decideUserPut(
  records: AuthRecords,
  name: string,
  input: UserInput,
  hash: string,
  prevExist?: boolean,
): AuthDecision {
  if (input.user !== name) return refuse(400, 'User JSON name does not match the name in the URL')
  if (TOKEN_PATTERN.test(input.password)) return refuse(400, 'auth: A token cannot be set as a password')
  const hasGrantOrRevoke = isNonEmpty(input.grant) || isNonEmpty(input.revoke)
  if (hasGrantOrRevoke && isNonEmpty(input.roles)) return refuse(400, 'User JSON contains both roles and grant/revoke')
  const old = records.user(name)
  if (prevExist === false && old !== undefined) return refuse(409, `auth: User ${name} already exists.`)
  if (prevExist === true && old === undefined) return refuse(404, `auth: User ${name} does not exist.`)
  if (!hasGrantOrRevoke && (isNonEmpty(input.roles) || old === undefined)) return create(records, input, hash, old)
  return old === undefined ? refuse(404, `auth: User ${name} does not exist.`) : update(old, input, hash)
}

/** DELETE `/v2/auth/users/NAME`. */
export function decideUserDelete(records: AuthRecords, name: string): AuthDecision {
  if (records.enabled && name === ROOT) return refuse(403, 'auth: Cannot delete root user while auth is enabled.')
  if (records.user(name) === undefined) return refuseInStore(404, `auth: User ${name} does not exist`)
  return acceptChange(
    200,
    [{ key: `users/${name}`, value: undefined }, ...revokeTokensOf(records, new Set([name]))],
    undefined,
  )
}

function create(records: AuthRecords, input: UserInput, hash: string, old: User | undefined): AuthDecision {
  const { user: name, password } = input
  if (password === '') return refuse(400, `auth: Cannot create user ${name} with an empty password`)
  if (old !== undefined) return refuseInStore(409, `auth: User ${name} already exists.`)
  if (records.count('users') >= RECORDS_MAX) return refuseTooMany('users')
  const requestedRoles = input.roles ?? null
  const roles =
    name === ROOT && requestedRoles?.includes(ROOT) !== true ? [...(requestedRoles ?? []), ROOT] : requestedRoles
  const user: User = { user: name, hash, roles }
  // As in etcd, a new user gets status 200 if the request lists roles, and 201 otherwise.
  return acceptChange(isNonEmpty(requestedRoles) ? 200 : 201, [putUser(user)], { user })
}

/** Applies all grants and then all revokes, atomically. */
function update(old: User, input: UserInput, hash: string): AuthDecision {
  const roles = new Set(old.roles)
  for (const role of input.grant ?? []) {
    if (roles.has(role)) return refuse(409, `auth: Granting duplicate role ${role} for user ${old.user}`)
    roles.add(role)
  }
  for (const role of input.revoke ?? []) {
    if (!roles.delete(role)) return refuse(409, `auth: Revoking ungranted role ${role} for user ${old.user}`)
  }
  const user: User = { user: old.user, hash: input.password === '' ? old.hash : hash, roles: sortedNames(roles) }
  if (input.password === '' && isSame(user.roles, old.roles)) {
    return refuse(400, 'auth: User not updated. Use grant/revoke/password to update the user.')
  }
  return acceptChange(200, [putUser(user)], { user })
}

function isNonEmpty(list: readonly string[] | null): boolean {
  return list !== null && list.length > 0
}

/** Null differs from an empty list, and order matters. */
function isSame(a: readonly string[] | null, b: readonly string[] | null): boolean {
  if (a === null || b === null) return a === b
  return a.length === b.length && a.every((name, at) => name === b[at])
}
