/**
 * Users and roles as JSON: bodies that come in, answers that go out.
 *
 * Owns: the shapes of bodies, and the order of fields going out. As in etcd, what follows the first value of a body is ignored.
 * Leaves to others: what is done with them (auth/).
 */

import * as v from 'valibot'
import type { KeyPatterns } from '../../auth/patterns.ts'
import type { AuthRecords, Permissions, Role, User } from '../../auth/records.ts'
import type { RoleInput } from '../../auth/roles.ts'
import type { UserInput } from '../../auth/users.ts'
import { endOfString } from '../../platform/json-size.ts'
import { tryParseJson } from '../../platform/schema.ts'
import { jsonString } from '../keys/json.ts'
import type { Pieces } from '../keys/pieces.ts'
import { GO_STRING, GO_STRINGS, goStruct } from './go-struct.ts'

const USER = goStruct({
  user: GO_STRING,
  password: GO_STRING,
  roles: GO_STRINGS,
  grant: GO_STRINGS,
  revoke: GO_STRINGS,
})
const PERMISSIONS = goStruct({ kv: v.nullish(goStruct({ read: GO_STRINGS, write: GO_STRINGS }), {}) })
const ROLE = goStruct({
  role: GO_STRING,
  permissions: v.nullish(PERMISSIONS, {}),
  grant: v.nullish(PERMISSIONS),
  revoke: v.nullish(PERMISSIONS),
})

/** The body of a PUT of a user. Undefined: it is not that. */
export function decodeUser(text: string): UserInput | undefined {
  return tryParseJson(USER, firstValue(text))
}

/** The body of a PUT of a role. Undefined: it is not that. */
export function decodeRole(text: string): RoleInput | undefined {
  const input = tryParseJson(ROLE, firstValue(text))
  return input && { ...input, grant: input.grant ?? undefined, revoke: input.revoke ?? undefined }
}

/** The text of the first JSON value, when it is an object or null: no other is of use. Its end may be missing. */
function firstValue(text: string): string | undefined {
  const start = /[^ \t\r\n]/.exec(text)?.index ?? text.length
  if (text.startsWith('null', start)) return 'null'
  if (text[start] !== '{') return undefined
  for (let at = start, depth = 0; at < text.length; at += 1) {
    if (text[at] === '"') at = endOfString(text, at)
    else if (text[at] === '{') depth += 1
    else if (text[at] === '}' && --depth === 0) return text.slice(start, at + 1)
  }
  return undefined
}

/** A user with the names of its roles: the answer to a change. */
export function renderUser({ user, roles }: User): string {
  return `{"user":${jsonString(user)},"roles":${renderList(roles)}}`
}

/** A user with its roles in full: the answer to a question. @param roles Those that exist. */
export function* userPieces(user: User, roles: readonly Role[]): Pieces {
  const start = `{"user":${jsonString(user.user)}`
  if (roles.length === 0) return `${start}}`
  yield `${start},"roles":[`
  for (const [at, role] of roles.entries()) yield at === 0 ? renderRole(role) : `,${renderRole(role)}`
  return ']}'
}

/** All users, each as it is when its turn comes; roles that do not exist are left out. */
export function* usersPieces(records: AuthRecords): Pieces {
  const names = records.userNames()
  if (names.length === 0) return '{"users":null}\n'
  yield '{"users":['
  let separator = ''
  for (const name of names) {
    const user = records.user(name)
    if (user === undefined) continue
    const roles = (user.roles ?? []).map((role) => records.role(role)).filter((role) => role !== undefined)
    yield separator
    yield yield* userPieces(user, roles)
    separator = ','
  }
  return ']}\n'
}

/** All roles, each as it is when its turn comes. */
export function* rolesPieces(records: AuthRecords): Pieces {
  yield '{"roles":['
  let separator = ''
  for (const name of records.roleNames()) {
    const role = records.role(name)
    if (role === undefined) continue
    yield `${separator}${renderRole(role)}`
    separator = ','
  }
  return ']}\n'
}

/** A role. */
export function renderRole({ role, permissions, grant, revoke }: Role): string {
  let text = `{"role":${jsonString(role)},"permissions":${renderPermissions(permissions)}`
  if (grant !== undefined) text += `,"grant":${renderPermissions(grant)}`
  if (revoke !== undefined) text += `,"revoke":${renderPermissions(revoke)}`
  return `${text}}`
}

function renderPermissions({ kv }: Permissions): string {
  return `{"kv":{"read":${renderList(kv.read)},"write":${renderList(kv.write)}}}`
}

function renderList(list: KeyPatterns): string {
  return list === null ? 'null' : `[${list.map(jsonString).join(',')}]`
}
