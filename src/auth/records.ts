/**
 * Users, roles and tokens: what a record holds, and reading them.
 *
 * Owns: the shapes, the names that mean something by themselves, records as text in the store, remembering what was read
 * until something changes. Leaves to others: what a user may (access), what a request makes of a record (users, roles).
 */
import { BUILT_IN_ROLES } from '../api.ts'
import type { AuthPut } from '../store/commands/command.ts'
import type { AuthSection } from '../store/tree/auth-table.ts'
import { PatternSet, type Patterns } from './patterns.ts'
import type { AuthSource } from './ports.ts'

/** The user that must exist before auth is enabled, and the role that may everything. */
export const ROOT = 'root'
/** The role of requests without credentials. */
export const GUEST = 'guest'

/** What a role may, as JSON shows it. */
export interface Permissions {
  readonly kv: { readonly read: Patterns; readonly write: Patterns }
}

/** A role, as JSON shows it. */
export interface Role {
  readonly role: string
  readonly permissions: Permissions
  /** Empty ones that came with its creation: etcd keeps them, and shows them. */
  readonly grant?: Permissions
  readonly revoke?: Permissions
}

/** What a role may, made ready for being asked about. */
export interface Rules {
  readonly read: PatternSet
  readonly write: PatternSet
}

/** A user. */
export interface User {
  readonly user: string
  /** As `password.ts` writes it; never shown. Empty: the user has no password, and logs in by token or certificate. */
  readonly hash: string
  /** In the order given at creation, sorted once changed; may name roles that do not exist. Null: never given. */
  readonly roles: readonly string[] | null
}

/** A token. The store never has the token itself. */
export interface Token {
  readonly id: string
  readonly user: string
  /** SHA-256, in hex. A token is random and long, so a slow hash would add nothing. */
  readonly hash: string
  /** Wall times. */
  readonly createdMs: number
  readonly expiresMs?: number | undefined
  readonly note?: string | undefined
}

const SURROGATE = /[\ud800-\udfff]/

const EVERYTHING: Permissions = { kv: { read: ['/*'], write: ['/*'] } }

/** Built in: cannot be made, changed or deleted. */
const ROOT_ROLE: Role = { role: ROOT, permissions: EVERYTHING }
const SERVICES = ['/services', '/services/*']
/** Where `muster snapshot save` notes its time. */
const SNAPSHOT_NOTE = ['/_muster_snapshot']
/** The others that are built in. The v2 API does not list them, and a role of that name from an earlier release comes first. */
const BUILT_IN = new Map<string, Role>(
  [
    { role: BUILT_IN_ROLES.backup, permissions: { kv: { read: SNAPSHOT_NOTE, write: SNAPSHOT_NOTE } } },
    { role: BUILT_IN_ROLES.monitor, permissions: { kv: { read: SERVICES, write: [] } } },
    { role: BUILT_IN_ROLES.discovery, permissions: { kv: { read: [...SERVICES, '/skydns', '/skydns/*'], write: [] } } },
  ].map((role) => [role.role, role]),
)
const BUILT_IN_RULES = new Map([...BUILT_IN].map(([name, role]) => [name, rulesOf(role)]))
/** What enabling makes of the guest role when there is none. */
export const GUEST_ROLE: Role = { role: GUEST, permissions: EVERYTHING }

/** The put that keeps a user. */
export function putUser(user: User): AuthPut {
  return { key: `users/${user.user}`, value: JSON.stringify(user) }
}

/** The put that keeps a role. */
export function putRole(role: Role): AuthPut {
  return { key: `roles/${role.role}`, value: JSON.stringify(role) }
}

/** The put that keeps a token. */
export function putToken(token: Token): AuthPut {
  return { key: `tokens/${token.id}`, value: JSON.stringify(token) }
}

/** By the bytes of their UTF-8, as etcd sorts names and patterns. A new array. */
export function sortedNames(names: Iterable<string>): string[] {
  const sorted = [...names].sort()
  // The order of UTF-16 is that of UTF-8 but for what takes two units.
  if (!sorted.some((name) => SURROGATE.test(name))) return sorted
  const keyed = sorted.map((name) => ({ name, bytes: Buffer.from(name) }))
  return keyed.sort((a, b) => Buffer.compare(a.bytes, b.bytes)).map(({ name }) => name)
}

/** Reads records, each once until something changes. */
export class AuthRecords {
  readonly #source: () => AuthSource
  #index = 0
  readonly #users = new Map<string, User | undefined>()
  readonly #roles = new Map<string, Role | undefined>()
  readonly #rules = new Map<string, Rules | undefined>()
  readonly #tokens = new Map<string, Token | undefined>()

  /** @param source What counts now; it may be another one after a snapshot was installed. */
  constructor(source: () => AuthSource) {
    this.#source = source
  }

  get enabled(): boolean {
    return this.#source().enabled
  }

  /** Store index of the state that is shown. */
  get index(): number {
    return this.#source().index
  }

  /** A user. The one named root always has the role root. */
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

  /** What a role other than root may. */
  rules(name: string): Rules | undefined {
    return this.#read(this.#rules, 'roles', name, readRules) ?? BUILT_IN_RULES.get(name)
  }

  /** Sorted. */
  userNames(): readonly string[] {
    return sortedNames(this.#source().names('users'))
  }

  /** Sorted, the built-in one among them. */
  roleNames(): readonly string[] {
    return sortedNames([ROOT, ...this.#source().names('roles')])
  }

  count(section: AuthSection): number {
    return this.#source().count(section)
  }

  /** The length of the records of all users and roles, now and after these puts. */
  lengthWith(puts: readonly AuthPut[]): { readonly before: number; readonly after: number } {
    const source = this.#source()
    const before = source.lengthOf('users') + source.lengthOf('roles')
    let after = before
    for (const { key, value = '' } of puts) {
      const [section, name = ''] = key.split('/')
      if (section === 'users' || section === 'roles') after += value.length - (source.get(section, name)?.length ?? 0)
    }
    return { before, after }
  }

  #read<T>(
    seen: Map<string, T | undefined>,
    section: AuthSection,
    name: string,
    parse: (text: string) => T,
  ): T | undefined {
    const source = this.#source()
    if (source.index !== this.#index) {
      this.#users.clear()
      this.#roles.clear()
      this.#rules.clear()
      this.#tokens.clear()
      this.#index = source.index
    }
    const known = seen.get(name)
    if (known !== undefined) return known
    const text = source.get(section, name)
    // What does not exist is not remembered: anybody may ask for any name.
    if (text === undefined) return undefined
    const record = parse(text)
    seen.set(name, record)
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

function readRules(text: string): Rules {
  return rulesOf(readRole(text))
}

function rulesOf({ permissions: { kv } }: Role): Rules {
  return { read: new PatternSet(kv.read), write: new PatternSet(kv.write) }
}
