/**
 * Safe changes to users, roles and the auth-enabled flag, as sequences of `/v2/auth` requests. The CLI and the console share them.
 *
 * The routes keep etcd's behaviour: enabling opens all keys to guests, creating a user overwrites a password, and a deleted role stays in
 * its holders' records. These sequences avoid that on any server, including etcd and older members. This file imports nothing, since
 * browsers run it.
 */

export interface AuthClient {
  /** @returns the JSON of the response. @throws for any status but 200 and 201. */
  request(method: 'GET' | 'PUT' | 'DELETE', path: AuthPath, body?: object, query?: string): Promise<unknown>
  /** The HTTP status of an error that `request` threw for a response. */
  statusOf(error: unknown): number | undefined
}

export type AuthPath = readonly [section: 'users' | 'roles' | 'enable', name?: string]

/** Go encodes a list that was never set as null. */
export type RolePermissions = Readonly<Partial<Record<'read' | 'write', readonly string[] | null>>>

/** A member as listed by `/muster/v1/cluster` or, with fewer fields, by `/v2/members`. */
export interface PeerPortInfo {
  readonly id: string
  readonly name: string
  readonly peerURLs?: readonly string[] | null
  /** Whether its peer port is reachable over a network without a certificate, although its options do not explicitly allow that. */
  readonly isPeerPortOpen?: boolean
}

/** Query strings that make a PUT of a user fail instead of changing an existing user, or creating a missing one. etcd ignores them. */
export const CREATE_ONLY = '?prevExist=false'
export const UPDATE_ONLY = '?prevExist=true'

const ALL_KEYS = ['/*', '*']
/** No role can have this name, because it cannot be part of a path. */
const IMPOSSIBLE_ROLE = 'no/role'
const LOOPBACK_HOST = /^(?:localhost|127\.[\d.]+|\[::1\])$/

/**
 * Tests whether a user exists by sending a change that is always refused. A GET could be stale, and also returns 404 for a user who holds a
 * deleted role. Afterwards the member has caught up, so the next GET is current too.
 */
export async function userExists(client: AuthClient, user: string): Promise<boolean> {
  try {
    await client.request('PUT', ['users', user], { user, revoke: [IMPOSSIBLE_ROLE] })
    return true
  } catch (error) {
    const status = client.statusOf(error)
    if (status !== 404 && status !== 409) throw error
    return status === 409
  }
}

/** Why a pattern will not match the keys that its author had in mind, or undefined if it looks right. */
export function patternMistake(pattern: string): string | undefined {
  const said = JSON.stringify(pattern)
  if (!/^(\/|\*$)/.test(pattern)) return `${said} matches nothing: paths begin with "/"`
  if (/[,;]\s*\/|\s\//.test(pattern)) return `${said} counts as one path: give each path separately`
  if (/\*./.test(pattern)) return `${said} has a "*" that matches only itself: it is a wildcard only at the end`
  if (/\/\/|\/\.\.?(\/|$)/.test(pattern)) return `${said} matches nothing: leave out "//", "." and ".."`
  return undefined
}

/** Returns undefined if there is no such role. */
export async function fetchRolePermissions(client: AuthClient, role: string): Promise<RolePermissions | undefined> {
  try {
    const found = (await client.request('GET', ['roles', role])) as {
      readonly permissions?: { readonly kv?: RolePermissions }
    }
    return found.permissions?.kv ?? {}
  } catch (error) {
    if (client.statusOf(error) === 404) return undefined
    throw error
  }
}

/**
 * Creates a role and makes sure that no user holds it. Users may still name a deleted role of that name, which shows in listings only once
 * the role exists again. So the permissions are granted last.
 *
 * @returns the users from whom the role was revoked.
 */
export async function createRole(
  client: AuthClient,
  role: string,
  rights: RolePermissions = {},
): Promise<readonly string[]> {
  await client.request('PUT', ['roles', role], { role, permissions: { kv: { read: null, write: null } } })
  try {
    const holders = await revokeFromAll(client, role)
    if (rights.read?.length || rights.write?.length)
      await client.request('PUT', ['roles', role], { role, grant: { kv: rights } })
    return holders
  } catch (error) {
    // Otherwise a second attempt would find the role, and its former holders would keep it.
    await client.request('DELETE', ['roles', role]).catch(() => {})
    throw error
  }
}

/** Revokes a role from all users and deletes it, so that they do not regain it if any client recreates it. */
export async function deleteRole(client: AuthClient, role: string): Promise<void> {
  // This request makes the member catch up with the leader.
  await userExists(client, 'root')
  // The server refuses to delete a built-in role, which must then stay with its holders.
  const { roles } = (await client.request('GET', ['roles'])) as { readonly roles?: readonly { role: string }[] | null }
  if (role !== 'root' && roles?.some((one) => one.role === role)) await revokeFromAll(client, role)
  await client.request('DELETE', ['roles', role])
}

/**
 * Revokes the guest role's access to all keys. Narrower rights can only have been granted on purpose, so they stay. Call this after
 * `userExists` and before enabling authentication.
 *
 * @returns whether anything was revoked.
 */
export async function revokeFullGuestAccess(client: AuthClient): Promise<boolean> {
  const role = 'guest'
  const rights = await fetchRolePermissions(client, role)
  const isOpen = rights !== undefined && coversAllKeys(rights)
  // Without a role of that name, enabling would create one with all rights.
  if (rights === undefined) await createRole(client, role)
  else if (isOpen)
    await client.request('PUT', ['roles', role], { role, revoke: { kv: { read: ALL_KEYS, write: ALL_KEYS } } })
  return isOpen
}

function coversAllKeys({ read, write }: RolePermissions): boolean {
  return ALL_KEYS.some((pattern) => read?.includes(pattern) || write?.includes(pattern))
}

/**
 * The names of the members whose peer port lets an unauthenticated client bypass authentication. If a member does not report this, its peer
 * URLs decide.
 */
export function membersWithOpenPeerPort(members: readonly PeerPortInfo[]): readonly string[] {
  const isOpen = (url: string): boolean => url.startsWith('http:') && !LOOPBACK_HOST.test(new URL(url).hostname)
  return members
    .filter(({ isPeerPortOpen, peerURLs }) => isPeerPortOpen ?? peerURLs?.some(isOpen))
    .map(({ id, name }) => name || id)
}

/** Whether these peer URLs would be the first through which a client can bypass authentication. */
export function opensFirstPeerPort(members: readonly PeerPortInfo[], peerURLs: readonly string[]): boolean {
  const hasOpenPort = (some: readonly PeerPortInfo[]): boolean => membersWithOpenPeerPort(some).length > 0
  return (
    hasOpenPort([{ id: 'new', name: '', peerURLs }]) &&
    !hasOpenPort(members.map(({ isPeerPortOpen: _, ...member }) => member))
  )
}

async function revokeFromAll(client: AuthClient, role: string): Promise<readonly string[]> {
  const { users } = (await client.request('GET', ['users'])) as {
    readonly users?: readonly { readonly user: string; readonly roles?: readonly { role: string }[] | null }[] | null
  }
  const holders = (users ?? []).filter(({ roles }) => roles?.some((one) => one.role === role)).map(({ user }) => user)
  for (const user of holders) await client.request('PUT', ['users', user], { user, revoke: [role] })
  return holders
}
