/**
 * API calls that read and change the users, roles and tokens of a cluster. `api/http.ts` handles errors and logins.
 */
import { BUILT_IN_ROLES, type TokenJson } from '../../../src/api.ts'
import type { RoleJson } from '../../../src/auth/access.ts'
import type { KeyPatterns } from '../../../src/auth/patterns.ts'
import {
  type AuthClient,
  CREATE_ONLY,
  createRole,
  deleteRole,
  membersWithOpenPeerPort,
  type PeerPortInfo,
  UPDATE_ONLY,
  userExists,
} from '../../../src/auth/procedures.ts'
import {
  type ApiRequestOptions,
  type ApiResponse,
  type ClusterTarget,
  fetchApi,
  fetchJson,
  HttpApiError,
} from '../../api/http.ts'
import { isAuthEnabled } from '../../api/login.ts'

export interface UserWithRoles {
  readonly user: string
  /** The user's roles that exist, with their permissions. */
  readonly roles: readonly RoleJson[]
}

export interface AuthState {
  /** Whether authentication is enabled. */
  readonly isEnabled: boolean
  readonly users: readonly UserWithRoles[]
  readonly roles: readonly RoleJson[]
  /** Undefined if the server does not support tokens, like etcd, or the request for them failed. */
  readonly tokens: readonly TokenJson[] | undefined
}

/** @throws HttpApiError 401 if the user is not an administrator. */
export async function readAuthState(cluster: ClusterTarget, signal?: AbortSignal): Promise<AuthState> {
  const isEnabled = await isAuthEnabled(cluster)
  const [{ users }, { roles }] = await Promise.all([
    fetchJson<{ readonly users: readonly Partial<UserWithRoles>[] | null }>(cluster, 'v2/auth/users', { signal }),
    fetchJson<{ readonly roles: readonly RoleJson[] | null }>(cluster, 'v2/auth/roles', { signal }),
  ])
  const usersWithRoles = (users ?? []).map(({ user = '', roles: userRoles = [] }) => ({ user, roles: userRoles }))
  const { tokens } = await fetchJson<Pick<AuthState, 'tokens'>>(cluster, 'muster/v1/tokens', { signal }).catch(() => ({
    tokens: undefined,
  }))
  return { isEnabled, users: usersWithRoles, roles: roles ?? [], tokens }
}

/** The names of all roles that can be granted, including muster's built-in roles, which the v2 API does not list. */
export function roleNames({ roles, tokens }: AuthState): readonly string[] {
  return [...roles.map(({ role }) => role), ...(tokens === undefined ? [] : Object.values(BUILT_IN_ROLES))]
}

export async function revokeToken(cluster: ClusterTarget, id: string): Promise<void> {
  await fetchApi(cluster, `muster/v1/tokens/${id}`, { method: 'DELETE' })
}

export async function changeOwnPassword(cluster: ClusterTarget, password: string): Promise<void> {
  await fetchApi(cluster, 'muster/v1/user/password', { method: 'PUT', json: { password } })
}

export interface UserChange {
  /** An empty string keeps the current password. */
  readonly password: string
  readonly grant: readonly string[]
  readonly revoke: readonly string[]
}

export async function createUser(
  cluster: ClusterTarget,
  user: string,
  password: string,
  roles: readonly string[],
): Promise<void> {
  if (await userExists(authClient(cluster), user)) throw new Error(`The user ${user} already exists.`)
  const hasRoles = roles.length > 0
  const response = await put(cluster, `users/${encodeURIComponent(user)}${CREATE_ONLY}`, {
    user,
    password,
    ...(hasRoles ? { roles } : {}),
  })
  // Without roles, etcd treats the request as a password change if the user already exists.
  if (!hasRoles && response.status !== HTTP_CREATED)
    throw new Error(`Somebody else has just created ${user}. That user now has this password.`)
}

/** Changes a user's password and roles. @throws HttpApiError */
export async function changeUser(cluster: ClusterTarget, user: string, change: UserChange): Promise<void> {
  const { password, grant, revoke } = change
  if (password === '' && grant.length === 0 && revoke.length === 0) return
  // etcd would create the user again.
  if (!(await userExists(authClient(cluster), user)))
    throw new Error(`The user ${user} has been deleted. Nothing was changed.`)
  const response = await put(cluster, `users/${encodeURIComponent(user)}${UPDATE_ONLY}`, {
    user,
    password,
    grant,
    revoke,
  })
  if (response.status === HTTP_CREATED)
    throw new Error(`${user} was deleted in the meantime, and has now been recreated without roles.`)
}

const HTTP_CREATED = 201

/** A role's patterns. */
export interface RolePatterns {
  readonly read: readonly string[]
  readonly write: readonly string[]
}

export async function addRole(cluster: ClusterTarget, role: string, patterns: RolePatterns): Promise<void> {
  await createRole(authClient(cluster), role, patterns)
}

/** Sends only the patterns to grant and to revoke, so that patterns which another client added meanwhile are kept. */
export async function changeRole(
  cluster: ClusterTarget,
  { role, permissions }: RoleJson,
  patterns: RolePatterns,
): Promise<void> {
  const { read, write } = permissions.kv
  const grant = { kv: { read: difference(patterns.read, read), write: difference(patterns.write, write) } }
  const revoke = { kv: { read: difference(read, patterns.read), write: difference(write, patterns.write) } }
  if ([grant, revoke].every(({ kv }) => kv.read.length + kv.write.length === 0)) return
  await put(cluster, `roles/${encodeURIComponent(role)}`, { role, grant, revoke })
}

function difference(list: KeyPatterns, others: KeyPatterns): readonly string[] {
  return (list ?? []).filter((each) => others?.includes(each) !== true)
}

export async function deleteUserOrRole(cluster: ClusterTarget, kind: 'users' | 'roles', name: string): Promise<void> {
  if (kind === 'roles') await deleteRole(authClient(cluster), name)
  else await authRequest(cluster, `users/${encodeURIComponent(name)}`, { method: 'DELETE' })
}

/** Enables or disables authentication. */
export async function setAuthEnabled(cluster: ClusterTarget, isEnabled: boolean): Promise<void> {
  await authRequest(cluster, 'enable', { method: isEnabled ? 'PUT' : 'DELETE' })
}

/** The names of the members whose peer port lets an unauthenticated client bypass authentication. */
export async function readOpenPeerPorts(cluster: ClusterTarget): Promise<readonly string[]> {
  type Members = { readonly members: readonly PeerPortInfo[] }
  const { members } = await fetchJson<Members>(cluster, 'muster/v1/cluster').catch((error: unknown) => {
    if (!(error instanceof HttpApiError) || error.status !== 404) throw error
    return fetchJson<Members>(cluster, 'v2/members')
  })
  return membersWithOpenPeerPort(members)
}

export function authClient(cluster: ClusterTarget): AuthClient {
  return {
    request: async (method, [section, name], json, query = '') => {
      const path = name === undefined ? section : `${section}/${encodeURIComponent(name)}`
      const response = await authRequest(cluster, path + query, { method, json })
      return method === 'GET' ? response.json() : undefined
    },
    statusOf: (error) => (error instanceof HttpApiError ? error.status : undefined),
  }
}

function put(cluster: ClusterTarget, path: string, json: unknown): Promise<ApiResponse> {
  return authRequest(cluster, path, { method: 'PUT', json })
}

/** Sends a request to the auth API, and strips the `auth: ` prefix from its error messages. */
async function authRequest(cluster: ClusterTarget, path: string, request: ApiRequestOptions): Promise<ApiResponse> {
  try {
    return await fetchApi(cluster, `v2/auth/${path}`, request)
  } catch (error) {
    if (error instanceof HttpApiError)
      error.message = error.message.replace(/^auth: (.)/, (_, first: string) => first.toUpperCase())
    throw error
  }
}
