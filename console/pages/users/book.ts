/**
 * The users and roles of a cluster, as the API has them.
 *
 * Owns: its requests, and their answers as sentences. Leaves to others: errors and logins (`api/http.ts`).
 */
import { BUILT_IN_ROLES, type TokenJson } from '../../../src/api.ts'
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
import { ApiError, type Ask, askJson, type Cluster, open } from '../../api/http.ts'
import type { Patterns, Role } from './rights.ts'

export interface User {
  readonly user: string
  /** Those that exist, in full. */
  readonly roles: readonly Role[]
}

export interface Book {
  /** Whether the cluster asks who somebody is. */
  readonly isOn: boolean
  readonly users: readonly User[]
  readonly roles: readonly Role[]
  /** Undefined: the server has none, as etcd, or cannot say now. */
  readonly tokens: readonly TokenJson[] | undefined
}

/** @throws ApiError 401 to whoever is no administrator. */
export async function readBook(of: Cluster, signal?: AbortSignal): Promise<Book> {
  const { enabled } = await askJson<{ readonly enabled: boolean }>(of, 'v2/auth/enable', { signal })
  const [{ users }, { roles }] = await Promise.all([
    askJson<{ readonly users: readonly Partial<User>[] | null }>(of, 'v2/auth/users', { signal }),
    askJson<{ readonly roles: readonly Role[] | null }>(of, 'v2/auth/roles', { signal }),
  ])
  const full = (users ?? []).map(({ user = '', roles: own = [] }) => ({ user, roles: own }))
  const { tokens } = await askJson<Pick<Book, 'tokens'>>(of, 'muster/v1/tokens', { signal }).catch(() => ({
    tokens: undefined,
  }))
  return { isOn: enabled, users: full, roles: roles ?? [], tokens }
}

/** All that a user may be given. The v2 API does not list muster's own. */
export function roleNames({ roles, tokens }: Book): readonly string[] {
  return [...roles.map(({ role }) => role), ...(tokens === undefined ? [] : Object.values(BUILT_IN_ROLES))]
}

export async function revokeToken(of: Cluster, id: string): Promise<void> {
  await open(of, `muster/v1/tokens/${id}`, { method: 'DELETE' })
}

export async function changeOwnPassword(of: Cluster, password: string): Promise<void> {
  await open(of, 'muster/v1/user/password', { method: 'PUT', json: { password } })
}

export interface UserChange {
  /** Empty: stays as it is. */
  readonly password: string
  readonly grant: readonly string[]
  readonly revoke: readonly string[]
}

export async function makeUser(of: Cluster, user: string, password: string, roles: readonly string[]): Promise<void> {
  if (await userExists(authClient(of), user)) throw new Error(`The user ${user} already exists.`)
  const hasRoles = roles.length > 0
  const response = await put(of, `users/${encodeURIComponent(user)}${CREATE_ONLY}`, {
    user,
    password,
    ...(hasRoles ? { roles } : {}),
  })
  // Without roles, etcd cannot tell a new user from a new password.
  if (!hasRoles && response.status !== MADE)
    throw new Error(`Somebody else has just created ${user}. That user now has this password.`)
}

/** Changes a user. @throws ApiError */
export async function changeUser(of: Cluster, user: string, change: UserChange): Promise<void> {
  const { password, grant, revoke } = change
  if (password === '' && grant.length === 0 && revoke.length === 0) return
  const response = await put(of, `users/${encodeURIComponent(user)}${UPDATE_ONLY}`, { user, password, grant, revoke })
  if (response.status === MADE)
    throw new Error(`${user} was deleted in the meantime, and has now been recreated without roles.`)
}

const MADE = 201

/** A role's patterns. */
export interface Rights {
  readonly read: readonly string[]
  readonly write: readonly string[]
}

export async function makeRole(of: Cluster, role: string, rights: Rights): Promise<void> {
  await createRole(authClient(of), role, rights)
}

/** Gives a role what it lacks, and takes what it should not have: what somebody else added meanwhile stays. */
export async function changeRole(of: Cluster, { role, permissions }: Role, rights: Rights): Promise<void> {
  const { read, write } = permissions.kv
  const grant = { kv: { read: without(rights.read, read), write: without(rights.write, write) } }
  const revoke = { kv: { read: without(read, rights.read), write: without(write, rights.write) } }
  if ([grant, revoke].every(({ kv }) => kv.read.length + kv.write.length === 0)) return
  await put(of, `roles/${encodeURIComponent(role)}`, { role, grant, revoke })
}

function without(list: Patterns, others: Patterns): readonly string[] {
  return (list ?? []).filter((each) => others?.includes(each) !== true)
}

export async function remove(of: Cluster, what: 'users' | 'roles', name: string): Promise<void> {
  if (what === 'roles') await deleteRole(authClient(of), name)
  else await ask(of, `users/${encodeURIComponent(name)}`, { method: 'DELETE' })
}

/** Enables or disables authentication. */
export async function setOn(of: Cluster, isOn: boolean): Promise<void> {
  await ask(of, 'enable', { method: isOn ? 'PUT' : 'DELETE' })
}

/** The names of the members whose peer port lets a stranger bypass every login. */
export async function readOpenPeerPorts(of: Cluster): Promise<readonly string[]> {
  type Members = { readonly members: readonly PeerPortInfo[] }
  const { members } = await askJson<Members>(of, 'muster/v1/cluster').catch((error: unknown) => {
    if (!(error instanceof ApiError) || error.status !== 404) throw error
    return askJson<Members>(of, 'v2/members')
  })
  return membersWithOpenPeerPort(members)
}

export function authClient(of: Cluster): AuthClient {
  return {
    request: async (method, [section, name], json, query = '') => {
      const path = name === undefined ? section : `${section}/${encodeURIComponent(name)}`
      const response = await ask(of, path + query, { method, json })
      return method === 'GET' ? response.json() : undefined
    },
    statusOf: (error) => (error instanceof ApiError ? error.status : undefined),
  }
}

function put(of: Cluster, path: string, json: unknown): Promise<Response> {
  return ask(of, path, { method: 'PUT', json })
}

/** The server's sentences begin with the name of its part. */
async function ask(of: Cluster, path: string, request: Ask): Promise<Response> {
  try {
    return await open(of, `v2/auth/${path}`, request)
  } catch (error) {
    if (error instanceof ApiError) error.message = error.message.replace(/^auth: /, '')
    throw error
  }
}
