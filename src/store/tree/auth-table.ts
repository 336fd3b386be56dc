/**
 * Users, roles, tokens and the auth flag, as a typed view of the reserved subtree. `auth/` interprets the records.
 *
 * They are stored at `0/auth/users/<name>`, `0/auth/roles/<name>`, `0/auth/tokens/<id>` and `0/auth/enabled`. The `modifiedIndex` of
 * `0/auth/changed` is the store index of the last change.
 *
 * As in etcd, each put takes one store index, and the very first change four more, for the nodes that etcd creates. Unlike in etcd, no
 * change makes an event.
 */
import assert from 'node:assert'
import type { AccessCommand, AuthCommand } from '../commands/command.ts'
import type { Keyspace } from './keyspace.ts'
import { makeFile } from './node.ts'
import { copyString } from './path.ts'

const ROOT = '0/auth'
const ENABLED = 'enabled'
const CHANGED = 'changed'
/** The store indexes that etcd uses for its three directories, before it records that auth is off. */
const ETCD_DIRECTORY_INDEXES = 3

export type AuthSection = 'users' | 'roles' | 'tokens'
/** `changed` is written by every change. */
export type AuthKey = typeof ENABLED | typeof CHANGED | `${AuthSection}/${string}`

/** Reads users, roles, tokens and the flag out of the tree. */
export class AuthTable {
  readonly #tree: () => Keyspace
  #enabled = false
  #index = 0

  /** @param tree Returns the current tree, which is replaced when a snapshot is installed. */
  constructor(tree: () => Keyspace) {
    this.#tree = tree
    this.refresh()
  }

  /** Whether authentication is enabled. Read on every request. */
  get enabled(): boolean {
    return this.#enabled
  }

  /** Store index of the last change; 0 when there was none. */
  get index(): number {
    return this.#index
  }

  /** The record of that name, or undefined. */
  get(section: AuthSection, name: string): string | undefined {
    return this.#tree().find(`${ROOT}/${section}/${name}`)?.value
  }

  /** Store index at which the flag or a record was last written. Undefined: there is no such record. */
  modifiedIndexOf(key: AuthKey): number | undefined {
    return this.#tree().find(`${ROOT}/${key}`)?.modifiedIndex
  }

  /** All names of a section, in no particular order. */
  names(section: AuthSection): readonly string[] {
    return [...(this.#tree().find(`${ROOT}/${section}`)?.children?.keys() ?? [])]
  }

  /** How many records a section holds. */
  count(section: AuthSection): number {
    return this.#tree().find(`${ROOT}/${section}`)?.children?.size ?? 0
  }

  /** The length of all records of a section together. */
  totalLength(section: AuthSection): number {
    let length = 0
    for (const { value = '' } of this.#tree().find(`${ROOT}/${section}`)?.children?.values() ?? [])
      length += value.length
    return length
  }

  /** Reloads the cached values. The state machine calls this when the subtree changes. */
  refresh(): void {
    this.#enabled = this.#tree().find(`${ROOT}/${ENABLED}`)?.value === 'true'
    this.#index = this.#tree().find(`${ROOT}/${CHANGED}`)?.modifiedIndex ?? 0
  }
}

export function authPath(key: string): string {
  return `${ROOT}/${key}`
}

/** Applies all puts. Returns false, and changes nothing, if auth has changed since the command was computed. */
export function putAuth(tree: Keyspace, command: AuthCommand | AccessCommand): boolean {
  const currentIndex = tree.find(`${ROOT}/${CHANGED}`)?.modifiedIndex ?? 0
  if (currentIndex !== command.prevAuthIndex) return false
  if (currentIndex === 0) {
    for (let step = 0; step < ETCD_DIRECTORY_INDEXES; step += 1) tree.incrementIndex()
    write(tree, ENABLED, 'false', tree.incrementIndex())
  }
  for (const { key, value } of command.puts) write(tree, key, value, tree.incrementIndex())
  if (currentIndex === 0 || command.puts.length > 0) write(tree, CHANGED, '', tree.storeIndex)
  return true
}

function write(tree: Keyspace, key: string, value: string | undefined, index: number): void {
  assert(
    /^(?:enabled|changed|(?:users|roles|tokens)\/[^/]+)$/.test(key),
    'an auth command may write only auth records and the flag that enables auth',
  )
  const path = authPath(key)
  const cursor = tree.walk(path)
  if (value !== undefined) {
    const created = cursor.node?.createdIndex ?? index
    tree.put(cursor, path, makeFile(copyString(path), value, created, index, 0, 0), index)
  } else if (cursor.node !== undefined) tree.remove(cursor)
}
