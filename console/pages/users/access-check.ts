/**
 * Finds the role and the pattern that let a user reach a key.
 *
 * The member's own rule (`src/auth/access.ts`) decides each request. This file adds which requests reach a key: as in etcd, a request for a
 * directory needs no permission for the keys in it.
 */
import { BUILT_IN_ROLES } from '../../../src/api.ts'
import { guestMayAccess, type KeyAccessRequest, type RoleJson, userMayAccess } from '../../../src/auth/access.ts'
import { PatternSet } from '../../../src/auth/patterns.ts'
import { parentOf } from '../../../src/document/node.ts'

export interface MatchingGrant {
  readonly role: string
  /** Undefined for a built-in role that needs no pattern. */
  readonly pattern?: string | undefined
  /** How the key is reached, unless by a plain request for it. */
  readonly detour?: string | undefined
}

/** Returns the member's rule for a user, or a guest, with these roles. */
export function ruleOf(roles: readonly RoleJson[], isGuest: boolean): (request: KeyAccessRequest) => boolean {
  const compiled = new Map(
    roles.map(({ role, permissions: { kv } }) => [
      role,
      { read: new PatternSet(kv.read), write: new PatternSet(kv.write) },
    ]),
  )
  const source = { compiledPermissions: (role: string) => compiled.get(role) }
  const user = { roles: [...compiled.keys()] }
  return (request) => (isGuest ? guestMayAccess(source, request) : userMayAccess(source, user, request))
}

/** Returns the most direct grant, or undefined if no request is allowed. @param wanted Its key must be canonical. */
export function findGrant(
  roles: readonly RoleJson[],
  isGuest: boolean,
  wanted: KeyAccessRequest,
): MatchingGrant | undefined {
  const mayAccess = ruleOf(roles, isGuest)
  for (const { detour, ...request } of requestsThatReach(wanted)) {
    if (!mayAccess(request)) continue
    for (const { role, permissions } of roles) {
      const allowsWith = (patterns: readonly string[]): boolean =>
        ruleOf([{ role, permissions: { kv: { read: patterns, write: patterns } } }], isGuest)(request)
      if (allowsWith([])) return { role }
      const pattern = permissions.kv[request.write ? 'write' : 'read']?.find((each) => allowsWith([each]))
      if (pattern !== undefined) return { role, pattern, detour }
    }
  }
  const role = BUILT_IN_ROLES.backup
  return !wanted.write && roles.some((each) => each.role === role) ? { role, detour: 'in a backup' } : undefined
}

function* requestsThatReach(wanted: KeyAccessRequest): Generator<KeyAccessRequest & { readonly detour?: string }> {
  const { key, write, recursive } = wanted
  // The member checks the path as it is written, and `/app/` names the same node as `/app`.
  const spellings = (path: string): readonly string[] => (path === '/' ? [path] : [path, `${path}/`])
  yield wanted
  if (key !== '/') yield { ...wanted, key: `${key}/`, detour: `as ${key}/` }
  if (write && !recursive) return
  for (let below = key; below !== '/'; below = parentOf(below)) {
    // Listings leave out names that begin with `_`.
    if (!write && /\/_[^/]*$/.test(below)) return
    const path = write ? below : parentOf(below)
    for (const each of spellings(path)) {
      if (write) yield { key: each, write, recursive: false, detour: `by giving ${path} a TTL` }
      else yield { key: each, write, recursive: recursive || below !== key, detour: `in a listing of ${each}` }
    }
  }
}
