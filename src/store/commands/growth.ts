/**
 * Estimates whether a write grows the store, and by how much memory, so that it can be rejected when space runs out.
 *
 * Deletes, refreshes and services that heartbeat by rewriting the same value must keep working. The estimate is made before a command is
 * proposed, never while it is applied, so members cannot diverge over it. A concurrent change of the key can make it outdated. A write that
 * will fail anyway is let through, so that the client gets the usual error.
 */

import { authPath } from '../tree/auth-table.ts'
import { directoryBytes, FILE_BYTES, nodeBytes, textBytes } from '../tree/footprint.ts'
import type { Keyspace } from '../tree/keyspace.ts'
import { childPath } from '../tree/path.ts'
import type { AccessCommand, AuthCommand, KeyCommand, TransactionCommand } from './command.ts'

/** A placeholder for the name that a POST will generate. */
const IN_ORDER_NAME = '0'.repeat(20)

export interface Growth<C> {
  /** Whether the command is refused while a disk is full. */
  grows(command: C, tree: Pick<Keyspace, 'find' | 'walk'>): boolean
  /** The memory that the command adds to the store (`footprint.ts`). Never 0 for a write that grows the store and succeeds. */
  addedBytes(command: C, tree: Pick<Keyspace, 'walk'>): number
}

/** Member commands use this too: they are small, and must work when the store is full. */
export const NO_GROWTH: Growth<unknown> = { grows: () => false, addedBytes: () => 0 }

export const KEY_GROWTH: Growth<KeyCommand> = { grows, addedBytes: bytesAddedByWrite }

/**
 * A full disk keeps a reserve for users, roles and tokens. A change that frees as much as it adds, such as a revocation, is always allowed.
 */
export const AUTH_GROWTH: Growth<AuthCommand | AccessCommand> = {
  grows: () => false,
  addedBytes: ({ puts }, tree) => {
    let bytes = 0
    for (const { key, value } of puts) {
      const path = authPath(key)
      const { node } = tree.walk(path)
      bytes += (value === undefined ? 0 : newNodeBytes(path, false, value)) - (node === undefined ? 0 : nodeBytes(node))
    }
    return Math.max(0, bytes)
  },
}

export const TRANSACTION_GROWTH: Growth<TransactionCommand> = {
  grows: (command, tree) => bytesAddedByTransaction(command, tree) > 0,
  addedBytes: bytesAddedByTransaction,
}

/** A path as the earlier changes of a transaction have left it. */
interface PathState {
  readonly children: Map<string, PathState>
  /** An earlier change may have deleted or replaced the tree's node at this path. */
  isReplaced: boolean
  /** This path was already counted as a new directory. */
  isCounted: boolean
}

/** An earlier change may enable one that would fail on the current tree. Deletes are not subtracted, because their memory is freed later. */
function bytesAddedByTransaction({ changes }: TransactionCommand, tree: Pick<Keyspace, 'walk'>): number {
  const root = newPathState()
  let bytes = 0
  for (const change of changes) {
    const { kind, path } = change
    const { node, blockingFile, missingOffset } = tree.walk(path)
    const mayCreate = kind === 'create' || (kind === 'set' && !change.refresh)
    let state = root
    let isReplaced = false
    let end = 0
    for (const name of path.slice(1).split('/')) {
      end += 1 + name.length
      const next = state.children.get(name) ?? newPathState()
      state.children.set(name, next)
      state = next
      isReplaced ||= state.isReplaced
      const isMissing = isReplaced || (blockingFile === undefined && end > missingOffset)
      if (!mayCreate || !isMissing || state.isCounted || end === path.length) continue
      bytes += directoryBytes(path.slice(0, end))
      state.isCounted = true
    }
    if (kind === 'delete' || kind === 'compareAndDelete') {
      state.children.clear()
      Object.assign(state, { isReplaced: true, isCounted: false })
      continue
    }
    const isDirectory = 'dir' in change && change.dir
    const isNew = isReplaced || (mayCreate && node === undefined && blockingFile === undefined)
    bytes += isNew ? newNodeBytes(path, isDirectory, change.value) : bytesAddedByWrite(change, tree)
    state.isReplaced ||= isNew || isDirectory
    state.isCounted ||= isDirectory
  }
  return bytes
}

function newPathState(): PathState {
  return { children: new Map(), isReplaced: false, isCounted: false }
}

function newNodeBytes(path: string, isDirectory: boolean, value: string): number {
  return isDirectory ? directoryBytes(path) : FILE_BYTES + textBytes(path) + textBytes(value)
}

function grows(command: KeyCommand, tree: Pick<Keyspace, 'find'>): boolean {
  if (command.kind === 'create') return command.inOrder || tree.find(command.path) === undefined
  if (command.kind === 'delete' || command.kind === 'compareAndDelete' || command.refresh) return false
  const node = tree.find(command.path)
  if (node === undefined) return command.kind === 'set'
  return !node.dir && command.value.length > (node.value?.length ?? 0)
}

function bytesAddedByWrite(command: KeyCommand, tree: Pick<Keyspace, 'walk'>): number {
  const { kind } = command
  if (kind === 'delete' || kind === 'compareAndDelete') return 0
  const isRefresh = kind !== 'create' && command.refresh
  const isDirectory = (kind === 'create' || kind === 'set') && command.dir
  // As in etcd, a refresh with `dir` turns a file into a directory.
  if (isRefresh && !isDirectory) return 0
  const path = kind === 'create' && command.inOrder ? childPath(command.path, IN_ORDER_NAME) : command.path
  const { node, blockingFile, missingOffset } = tree.walk(path)
  const mayCreate = kind === 'create' || (kind === 'set' && !isRefresh)
  if (node === undefined || path !== command.path) {
    if (!mayCreate || blockingFile !== undefined) return 0
    let bytes = newNodeBytes(path, isDirectory, command.value)
    for (let slash = path.indexOf('/', missingOffset); slash !== -1; slash = path.indexOf('/', slash + 1)) {
      bytes += directoryBytes(path.slice(0, slash))
    }
    return bytes
  }
  if (kind === 'create' || node.value === undefined) return 0
  if (isDirectory) return Math.max(0, directoryBytes(path) - nodeBytes(node))
  const added = textBytes(command.value) - textBytes(node.value, node.valueBytes)
  return Math.max(0, added, command.value.length - node.value.length)
}
