/**
 * Which writes make the store larger, and by how much memory, for when there is no room for that.
 *
 * Owns: telling them from those that must go on: deletes, refreshes, and above all services that say that they live by writing the
 * same value again. Decides before a command is proposed and never while one is applied, so members cannot differ over it; a key that
 * others change in between may be judged by what it was. What fails anyway is let through, to fail with the answer that clients know.
 */

import { authPath } from '../tree/auth-table.ts'
import { directoryBytes, FILE_BYTES, nodeBytes, textBytes } from '../tree/footprint.ts'
import type { Keyspace } from '../tree/keyspace.ts'
import { childPath } from '../tree/path.ts'
import type { AccessCommand, AuthCommand, KeyCommand, TransactionCommand } from './command.ts'

/** Stands for the name that a POST will make. */
const IN_ORDER_NAME = '0'.repeat(20)

export interface Growth<C> {
  /** Whether the command is refused while a disk is full. */
  grows(command: C, tree: Pick<Keyspace, 'find' | 'walk'>): boolean
  /** The memory that the store will take more (`footprint.ts`). Never 0 for a write that grows and succeeds. */
  addedBytes(command: C, tree: Pick<Keyspace, 'walk'>): number
}

/** Also for members: they are small, and have to be looked after when there is no room. */
export const NO_GROWTH: Growth<unknown> = { grows: () => false, addedBytes: () => 0 }

export const KEY_GROWTH: Growth<KeyCommand> = { grows, addedBytes: addedBy }

/** A full disk keeps enough free for users, roles and tokens. A change that takes away as much as it adds, as a revocation does, always goes on. */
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
  grows: (command, tree) => addedByAll(command, tree) > 0,
  addedBytes: addedByAll,
}

/** A path as the earlier changes of a transaction have left it. */
interface Trace {
  readonly below: Map<string, Trace>
  /** What the tree has here may be gone, or something else. */
  isReplaced: boolean
  /** It was counted as a new directory. */
  isCounted: boolean
}

/** An earlier change may clear the way for one that would fail now. What it deletes is not taken off: that memory comes back later. */
function addedByAll({ changes }: TransactionCommand, tree: Pick<Keyspace, 'walk'>): number {
  const root = newTrace()
  let bytes = 0
  for (const change of changes) {
    const { kind, path } = change
    const { node, blocked, rest } = tree.walk(path)
    const mayCreate = kind === 'create' || (kind === 'set' && !change.refresh)
    let trace = root
    let isReplaced = false
    let end = 0
    for (const name of path.slice(1).split('/')) {
      end += 1 + name.length
      const next = trace.below.get(name) ?? newTrace()
      trace.below.set(name, next)
      trace = next
      isReplaced ||= trace.isReplaced
      const isMissing = isReplaced || (blocked === undefined && end > rest)
      if (!mayCreate || !isMissing || trace.isCounted || end === path.length) continue
      bytes += directoryBytes(path.slice(0, end))
      trace.isCounted = true
    }
    if (kind === 'delete' || kind === 'compareAndDelete') {
      trace.below.clear()
      Object.assign(trace, { isReplaced: true, isCounted: false })
      continue
    }
    const isDirectory = 'dir' in change && change.dir
    const isNew = isReplaced || (mayCreate && node === undefined && blocked === undefined)
    bytes += isNew ? newNodeBytes(path, isDirectory, change.value) : addedBy(change, tree)
    trace.isReplaced ||= isNew || isDirectory
    trace.isCounted ||= isDirectory
  }
  return bytes
}

function newTrace(): Trace {
  return { below: new Map(), isReplaced: false, isCounted: false }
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

function addedBy(command: KeyCommand, tree: Pick<Keyspace, 'walk'>): number {
  const { kind } = command
  if (kind === 'delete' || kind === 'compareAndDelete') return 0
  const isRefresh = kind !== 'create' && command.refresh
  const isDirectory = (kind === 'create' || kind === 'set') && command.dir
  // As in etcd, a refresh with `dir` turns a file into a directory.
  if (isRefresh && !isDirectory) return 0
  const path = kind === 'create' && command.inOrder ? childPath(command.path, IN_ORDER_NAME) : command.path
  const { node, blocked, rest } = tree.walk(path)
  const mayCreate = kind === 'create' || (kind === 'set' && !isRefresh)
  if (node === undefined || path !== command.path) {
    if (!mayCreate || blocked !== undefined) return 0
    let bytes = newNodeBytes(path, isDirectory, command.value)
    for (let slash = path.indexOf('/', rest); slash !== -1; slash = path.indexOf('/', slash + 1)) {
      bytes += directoryBytes(path.slice(0, slash))
    }
    return bytes
  }
  if (kind === 'create' || node.value === undefined) return 0
  if (isDirectory) return Math.max(0, directoryBytes(path) - nodeBytes(node))
  const added = textBytes(command.value) - textBytes(node.value, node.valueBytes)
  return Math.max(0, added, command.value.length - node.value.length)
}
