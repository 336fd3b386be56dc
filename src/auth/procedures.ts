/**
 * Safe changes of users, roles and the flag, as sequences of `/v2/auth` requests. The tool and the console share them.
 *
 * The routes keep etcd's behaviour: enabling opens all keys to guests, creating a user overwrites a password, and a deleted role stays in its
 * holders' records. These sequences avoid that on any server, including etcd and older members. They import nothing, since browsers run them.
 */

export interface AuthClient {
  /** @returns the JSON of the response. @throws for any status but 200 and 201. */
  request(method: 'GET' | 'PUT' | 'DELETE', path: AuthPath, body?: object, query?: string): Promise<unknown>
  /** The HTTP status, if `request` has thrown this for a response. */
  statusOf(error: unknown): number | undefined
}

export type AuthPath = readonly [section: 'users' | 'roles' | 'enable', name?: string]

/** Go writes a list that was never given as null. */
export type Rights = Readonly<Partial<Record<'read' | 'write', readonly string[] | null>>>

/** A member as `/muster/v1/cluster` shows it, or with less as `/v2/members` does. */
export interface PeerPort {
  readonly id: string
  readonly name: string
  readonly peerURLs?: readonly string[] | null
  readonly isPeerPortOpen?: boolean
}

/** Makes a PUT of a user fail instead of changing one that exists, or creating one that does not. etcd ignores them. */
export const CREATE_ONLY = '?prevExist=false'
export const UPDATE_ONLY = '?prevExist=true'

const ALL_KEYS = ['/*', '*']
/** No role can have this name, because it cannot be part of a path. */
const IMPOSSIBLE_ROLE = 'no/role'
const LOOPBACK_HOST = /^(?:localhost|127\.[\d.]+|\[::1\])$/

/**
 * Asks by a change that is always refused. A GET could be stale, and gives 404 also for a user who holds a deleted role.
 * Afterwards the member has caught up, so its next GET is current too.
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

/** Undefined: there is no such role. */
export async function rightsOf(client: AuthClient, role: string): Promise<Rights | undefined> {
  try {
    const found = (await client.request('GET', ['roles', role])) as { readonly permissions?: { readonly kv?: Rights } }
    return found.permissions?.kv ?? {}
  } catch (error) {
    if (client.statusOf(error) === 404) return undefined
    throw error
  }
}

/**
 * Creates a role that nobody holds. Users may still name a deleted role of that name, and are listed with it only once it exists again.
 * So it gets its rights last.
 *
 * @returns the users from whom it was revoked.
 */
export async function createRole(client: AuthClient, role: string, rights: Rights = {}): Promise<readonly string[]> {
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

/** Deletes a role, so that it does not return to its holders whichever client creates it again. */
export async function deleteRole(client: AuthClient, role: string): Promise<void> {
  // For the member to catch up.
  await userExists(client, 'root')
  // The server refuses to delete a built-in role, which must then stay with its holders.
  const { roles } = (await client.request('GET', ['roles'])) as { readonly roles?: readonly { role: string }[] | null }
  if (role !== 'root' && roles?.some((one) => one.role === role)) await revokeFromAll(client, role)
  await client.request('DELETE', ['roles', role])
}

/**
 * Call it before enabling authentication, after `userExists`. It takes access to all keys from guests. Narrower rights can only have been
 * granted on purpose, and stay.
 *
 * @returns whether it has revoked anything.
 */
export async function closeToGuests(client: AuthClient): Promise<boolean> {
  const role = 'guest'
  const rights = await rightsOf(client, role)
  const isOpen = rights !== undefined && coversAllKeys(rights)
  // Without a role of that name, enabling would create one with all rights.
  if (rights === undefined) await createRole(client, role)
  else if (isOpen)
    await client.request('PUT', ['roles', role], { role, revoke: { kv: { read: ALL_KEYS, write: ALL_KEYS } } })
  return isOpen
}

function coversAllKeys({ read, write }: Rights): boolean {
  return ALL_KEYS.some((pattern) => read?.includes(pattern) || write?.includes(pattern))
}

/** The names of the members at whose peer port a stranger can bypass every login. One that does not say is judged by its URLs. */
export function membersWithOpenPeerPort(members: readonly PeerPort[]): readonly string[] {
  const isOpen = (url: string): boolean => url.startsWith('http:') && !LOOPBACK_HOST.test(new URL(url).hostname)
  return members
    .filter(({ isPeerPortOpen, peerURLs }) => isPeerPortOpen ?? peerURLs?.some(isOpen))
    .map(({ id, name }) => name || id)
}

async function revokeFromAll(client: AuthClient, role: string): Promise<readonly string[]> {
  const { users } = (await client.request('GET', ['users'])) as {
    readonly users?: readonly { readonly user: string; readonly roles?: readonly { role: string }[] | null }[] | null
  }
  const holders = (users ?? []).filter(({ roles }) => roles?.some((one) => one.role === role)).map(({ user }) => user)
  for (const user of holders) await client.request('PUT', ['users', user], { user, revoke: [role] })
  return holders
}
