/**
 * Decides PUT and DELETE requests for a role, with etcd's statuses and order of checks. Pure.
 */

import { ROOT } from './access.ts'
import {
  type AuthDecision,
  type AuthRejection,
  acceptChange,
  RECORDS_MAX,
  refuse,
  refuseInStore,
  refuseTooMany,
} from './decision.ts'
import type { KeyPatterns } from './patterns.ts'
import { type AuthRecords, type Permissions, putRole, type Role, sortedNames } from './records.ts'

/** The decoded body of a PUT. Omitted fields are undefined. */
export interface RoleInput {
  readonly role: string
  readonly permissions: Permissions
  /** The permissions to add to the role. */
  readonly grant: Permissions | undefined
  /** The permissions to remove from the role. */
  readonly revoke: Permissions | undefined
}

/** PUT `/v2/auth/roles/NAME`. @param name The name in the URL. */
export function decideRolePut(records: AuthRecords, name: string, input: RoleInput): AuthDecision {
  if (input.role !== name) return refuse(400, 'Role JSON name does not match the name in the URL')
  const isCreate = isEmpty(input.grant) && isEmpty(input.revoke)
  if (!isCreate && !isEmpty(input.permissions)) {
    return refuse(400, 'Role JSON contains both permissions and grant/revoke')
  }
  if (records.isBuiltIn(name)) return refuseBuiltIn(name)
  const old = records.role(name)
  if (!isCreate) return old === undefined ? refuse(404, `auth: Role ${name} does not exist.`) : update(old, input)
  if (old !== undefined) return refuseInStore(409, `auth: Role ${name} already exists.`)
  if (records.count('roles') >= RECORDS_MAX) return refuseTooMany('roles')
  const role: Role = {
    role: name,
    permissions: input.permissions,
    ...(input.grant === undefined ? {} : { grant: input.grant }),
    ...(input.revoke === undefined ? {} : { revoke: input.revoke }),
  }
  return acceptChange(201, [putRole(role)], { role })
}

/** DELETE `/v2/auth/roles/NAME`. */
export function decideRoleDelete(records: AuthRecords, name: string): AuthDecision {
  if (records.isBuiltIn(name)) return refuseBuiltIn(name)
  if (records.role(name) === undefined) return refuseInStore(404, `auth: Role ${name} doesn't exist.`)
  return acceptChange(200, [{ key: `roles/${name}`, value: undefined }], undefined)
}

export function refuseBuiltIn(name: string): AuthRejection {
  return refuse(403, `auth: Cannot modify role ${name}: is ${name === ROOT ? 'root' : 'a built-in'} role.`)
}

/** Applies all grants and then all revokes, atomically. */
function update(old: Role, input: RoleInput): AuthDecision {
  let { read, write } = old.permissions.kv
  if (input.grant !== undefined) {
    const { kv } = input.grant
    const readPatterns = grantPatterns(read, kv.read)
    if (typeof readPatterns === 'string') return refuse(409, `auth: Granting duplicate read permission ${readPatterns}`)
    const writePatterns = grantPatterns(write, kv.write)
    if (typeof writePatterns === 'string')
      return refuse(409, `auth: Granting duplicate write permission ${writePatterns}`)
    read = readPatterns
    write = writePatterns
  }
  if (input.revoke !== undefined) {
    read = revokePatterns(read, input.revoke.kv.read)
    write = revokePatterns(write, input.revoke.kv.write)
  }
  const role: Role = { role: old.role, permissions: { kv: { read, write } } }
  if (JSON.stringify(role) === JSON.stringify(old)) {
    return refuse(400, 'auth: Role not updated. Use grant/revoke to update the role.')
  }
  return acceptChange(200, [putRole(role)], { role })
}

/** Returns the sorted list with the patterns added, or the first pattern that is already in the list. */
function grantPatterns(list: KeyPatterns, added: KeyPatterns): readonly string[] | string {
  const patterns = new Set(list)
  for (const pattern of added ?? []) {
    if (patterns.has(pattern)) return pattern
    patterns.add(pattern)
  }
  return sortedNames(patterns)
}

/** Returns the sorted list with the patterns removed. Patterns that are not in the list are ignored. */
function revokePatterns(list: KeyPatterns, removed: KeyPatterns): readonly string[] {
  const patterns = new Set(list)
  for (const pattern of removed ?? []) patterns.delete(pattern)
  return sortedNames(patterns)
}

function isEmpty(permissions: Permissions | undefined): boolean {
  if (permissions === undefined) return true
  const { read, write } = permissions.kv
  return (read?.length ?? 0) === 0 && (write?.length ?? 0) === 0
}
