/**
 * Parses and renders the JSON for users and roles, with etcd's field order.
 *
 * As in etcd, anything after the first JSON value of a request body is ignored.
 */

import * as v from 'valibot'
import type { KeyPatterns } from '../../auth/patterns.ts'
import type { AuthRecords, Permissions, Role, User } from '../../auth/records.ts'
import type { RoleInput } from '../../auth/roles.ts'
import type { UserInput } from '../../auth/users.ts'
import { endOfString } from '../../platform/json-size.ts'
import { tryParseJson } from '../../platform/schema.ts'
import type { Chunks } from '../keys/chunks.ts'
import { jsonString } from '../keys/json.ts'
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

/** Parses the body of a user PUT. Returns undefined if it is invalid. */
export function decodeUser(text: string): UserInput | undefined {
  return tryParseJson(USER, firstValue(text))
}

/** Parses the body of a role PUT. Returns undefined if it is invalid. */
export function decodeRole(text: string): RoleInput | undefined {
  const input = tryParseJson(ROLE, firstValue(text))
  return input && { ...input, grant: input.grant ?? undefined, revoke: input.revoke ?? undefined }
}

/** Returns the text of the first JSON value if it is null or a complete object, otherwise undefined. */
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

/** Renders a user with only the names of its roles, for the response to a change. */
export function renderUser({ user, roles }: User): string {
  return `{"user":${jsonString(user)},"roles":${renderList(roles)}}`
}

/**
 * Renders a user with its full roles, for the response to a GET.
 * @param roles The user's roles that exist.
 */
export function* userChunks(user: User, roles: readonly Role[]): Chunks {
  const start = `{"user":${jsonString(user.user)}`
  if (roles.length === 0) return `${start}}`
  yield `${start},"roles":[`
  for (const [at, role] of roles.entries()) yield at === 0 ? renderRole(role) : `,${renderRole(role)}`
  return ']}'
}

/** Renders all users, reading each record only when it is reached. Roles that do not exist are omitted. */
export function* userListChunks(records: AuthRecords): Chunks {
  const names = records.userNames()
  if (names.length === 0) return '{"users":null}\n'
  yield '{"users":['
  let separator = ''
  for (const name of names) {
    const user = records.user(name)
    if (user === undefined) continue
    const roles = (user.roles ?? []).map((role) => records.role(role)).filter((role) => role !== undefined)
    yield separator
    yield yield* userChunks(user, roles)
    separator = ','
  }
  return ']}\n'
}

/** Renders all roles, reading each record only when it is reached. */
export function* roleListChunks(records: AuthRecords): Chunks {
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
