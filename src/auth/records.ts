/**
 * The stored records of users, roles and tokens: their types, the built-in roles, and a cache of parsed records.
 */
import { BUILT_IN_ROLES } from '../api.ts'
import type { AuthPut } from '../store/commands/command.ts'
import type { AuthSection } from '../store/tree/auth-table.ts'
import { type CompiledPermissions, GUEST, ROOT } from './access.ts'
import { type KeyPatterns, PatternSet } from './patterns.ts'
import type { AuthSource } from './ports.ts'

/** A role's permissions, in their JSON form. */
export interface Permissions {
  readonly kv: { readonly read: KeyPatterns; readonly write: KeyPatterns }
}

/** A role, in its JSON form. */
export interface Role {
  readonly role: string
  readonly permissions: Permissions
  /** Empty `grant` and `revoke` objects from the request that created the role. etcd stores and returns them. */
  readonly grant?: Permissions
  readonly revoke?: Permissions
}

export interface User {
  readonly user: string
  /**
   * The password hash from `password.ts`, never returned to clients. Empty if the user has no password and logs in by token or certificate.
   */
  readonly hash: string
  /** In the order given at creation, and sorted after any change. May name roles that do not exist. Null if never set. */
  readonly roles: readonly string[] | null
}

/** The record of a token. The token itself is never stored. */
export interface Token {
  readonly id: string
  readonly user: string
  /** SHA-256, in hex. A token is random and long, so a slow hash would add nothing. */
  readonly hash: string
  /** Wall-clock times. */
  readonly createdMs: number
  readonly expiresMs?: number | undefined
  readonly note?: string | undefined
}

const SURROGATE = /[\ud800-\udfff]/

const FULL_ACCESS: Permissions = { kv: { read: ['/*'], write: ['/*'] } }

/** The root role is built in, and cannot be created, changed or deleted. */
const ROOT_ROLE: Role = { role: ROOT, permissions: FULL_ACCESS }
const SERVICES = ['/services', '/services/*']
/** The key in which `muster snapshot save` records its time. */
const SNAPSHOT_TIME_KEY = ['/_muster_snapshot']
/** The other built-in roles. The v2 API does not list them. A stored role of the same name from an earlier release takes precedence. */
const BUILT_IN = new Map<string, Role>(
  [
    { role: BUILT_IN_ROLES.backup, permissions: { kv: { read: SNAPSHOT_TIME_KEY, write: SNAPSHOT_TIME_KEY } } },
    { role: BUILT_IN_ROLES.monitor, permissions: { kv: { read: SERVICES, write: [] } } },
    { role: BUILT_IN_ROLES.discovery, permissions: { kv: { read: [...SERVICES, '/skydns', '/skydns/*'], write: [] } } },
  ].map((role) => [role.role, role]),
)
const BUILT_IN_PERMISSIONS = new Map([...BUILT_IN].map(([name, role]) => [name, compilePermissions(role)]))
/** The guest role that enabling authentication creates if there is none. */
export const GUEST_ROLE: Role = { role: GUEST, permissions: FULL_ACCESS }

/** The put that stores a user. */
export function putUser(user: User): AuthPut {
  return { key: `users/${user.user}`, value: JSON.stringify(user) }
}

/** The put that stores a role. */
export function putRole(role: Role): AuthPut {
  return { key: `roles/${role.role}`, value: JSON.stringify(role) }
}

/** The put that stores a token. */
export function putToken(token: Token): AuthPut {
  return { key: `tokens/${token.id}`, value: JSON.stringify(token) }
}

/** Returns a new array sorted by UTF-8 bytes, as etcd sorts names and patterns. */
export function sortedNames(names: Iterable<string>): string[] {
  const sorted = [...names].sort()
  // UTF-16 order equals UTF-8 order except for surrogate pairs.
  if (!sorted.some((name) => SURROGATE.test(name))) return sorted
  const keyed = sorted.map((name) => ({ name, bytes: Buffer.from(name) }))
  return keyed.sort((a, b) => Buffer.compare(a.bytes, b.bytes)).map(({ name }) => name)
}

/** Parses records on demand, and caches them until any record changes. */
export class AuthRecords {
  readonly #source: () => AuthSource
  #index = 0
  readonly #users = new Map<string, User | undefined>()
  readonly #roles = new Map<string, Role | undefined>()
  readonly #compiledPermissions = new Map<string, CompiledPermissions | undefined>()
  readonly #tokens = new Map<string, Token | undefined>()

  /** @param source Returns the current source, which may be a different object after a snapshot is installed. */
  constructor(source: () => AuthSource) {
    this.#source = source
  }

  get enabled(): boolean {
    return this.#source().enabled
  }

  /** The store index of the last auth change. */
  get index(): number {
    return this.#source().index
  }

  /** The user named root always has the root role. */
  user(name: string): User | undefined {
    return this.#read(this.#users, 'users', name, readUser)
  }

  role(name: string): Role | undefined {
    return name === ROOT ? ROOT_ROLE : (this.#read(this.#roles, 'roles', name, readRole) ?? BUILT_IN.get(name))
  }

  isBuiltIn(name: string): boolean {
    return name === ROOT || (BUILT_IN.has(name) && this.role(name) === BUILT_IN.get(name))
  }

  token(id: string): Token | undefined {
    return this.#read(this.#tokens, 'tokens', id, readToken)
  }

  /** In no particular order. */
  tokens(): readonly Token[] {
    return this.#source()
      .names('tokens')
      .flatMap((id) => this.token(id) ?? [])
  }

  /** The compiled permissions of a role other than root. */
  compiledPermissions(name: string): CompiledPermissions | undefined {
    return (
      this.#read(this.#compiledPermissions, 'roles', name, readCompiledPermissions) ?? BUILT_IN_PERMISSIONS.get(name)
    )
  }

  /** Sorted. */
  userNames(): readonly string[] {
    return sortedNames(this.#source().names('users'))
  }

  /** Sorted, and including the built-in root role. */
  roleNames(): readonly string[] {
    return sortedNames([ROOT, ...this.#source().names('roles')])
  }

  count(section: AuthSection): number {
    return this.#source().count(section)
  }

  /** The length of the records of all users and roles, now and after these puts. */
  totalLengthWith(puts: readonly AuthPut[]): { readonly before: number; readonly after: number } {
    const source = this.#source()
    const before = source.totalLength('users') + source.totalLength('roles')
    let after = before
    for (const { key, value = '' } of puts) {
      const [section, name = ''] = key.split('/')
      if (section === 'users' || section === 'roles') after += value.length - (source.get(section, name)?.length ?? 0)
    }
    return { before, after }
  }

  #read<T>(
    cache: Map<string, T | undefined>,
    section: AuthSection,
    name: string,
    parse: (text: string) => T,
  ): T | undefined {
    const source = this.#source()
    if (source.index !== this.#index) {
      this.#users.clear()
      this.#roles.clear()
      this.#compiledPermissions.clear()
      this.#tokens.clear()
      this.#index = source.index
    }
    const cached = cache.get(name)
    if (cached !== undefined) return cached
    const text = source.get(section, name)
    // Misses are not cached, because any client can request arbitrary names.
    if (text === undefined) return undefined
    const record = parse(text)
    cache.set(name, record)
    return record
  }
}

function readUser(text: string): User {
  const user = JSON.parse(text) as User
  if (user.user !== ROOT || user.roles?.includes(ROOT) === true) return user
  return { ...user, roles: [...(user.roles ?? []), ROOT] }
}

function readRole(text: string): Role {
  return JSON.parse(text) as Role
}

function readToken(text: string): Token {
  return JSON.parse(text) as Token
}

function readCompiledPermissions(text: string): CompiledPermissions {
  return compilePermissions(readRole(text))
}

function compilePermissions({ permissions: { kv } }: Role): CompiledPermissions {
  return { read: new PatternSet(kv.read), write: new PatternSet(kv.write) }
}
