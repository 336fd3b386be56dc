/**
 * Which writes make the store larger, and by how much memory, for when there is no room for that.
 *
 * Owns: telling them from those that must go on: deletes, refreshes, and above all services that say that they live by writing the
 * same value again. Decides before a command is proposed and never while one is applied, so members cannot differ over it; a key that
 * others change in between may be judged by what it was. What fails anyway is let through, to fail with the answer that clients know.
 */

import { directoryBytes, FILE_BYTES, nodeBytes, textBytes } from '../tree/footprint.ts'
import type { Keyspace } from '../tree/keyspace.ts'
import { childPath } from '../tree/path.ts'
import type { KeyCommand, TransactionCommand } from './command.ts'

/** Stands for the name that a POST will make. */
const IN_ORDER_NAME = '0'.repeat(20)

export interface Growth<C> {
  /** Whether the command is refused while a disk is full. */
  grows(command: C, tree: Pick<Keyspace, 'find'>): boolean
  /** The memory that the store will take more (`footprint.ts`). Never 0 for a write that grows and succeeds. */
  addedBytes(command: C, tree: Pick<Keyspace, 'walk'>): number
}

/** Also for users and members: they are small, and have to be looked after when there is no room. */
export const NO_GROWTH: Growth<unknown> = { grows: () => false, addedBytes: () => 0 }

export const KEY_GROWTH: Growth<KeyCommand> = {
  grows,
  addedBytes: (command, tree) => addedBy(command, tree, undefined),
}

export const TRANSACTION_GROWTH: Growth<TransactionCommand> = {
  grows: ({ changes }, tree) => changes.some((change) => grows(change, tree)),
  addedBytes({ changes }, tree) {
    const counted = new Set<string>()
    return changes.reduce((bytes, change) => bytes + addedBy(change, tree, counted), 0)
  },
}

function grows(command: KeyCommand, tree: Pick<Keyspace, 'find'>): boolean {
  if (command.kind === 'create') return command.inOrder || tree.find(command.path) === undefined
  if (command.kind === 'delete' || command.kind === 'compareAndDelete' || command.refresh) return false
  const node = tree.find(command.path)
  if (node === undefined) return command.kind === 'set'
  return !node.dir && command.value.length > (node.value?.length ?? 0)
}

/** @param counted The new directories that earlier changes of a transaction have paid for. */
function addedBy(command: KeyCommand, tree: Pick<Keyspace, 'walk'>, counted: Set<string> | undefined): number {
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
    let bytes = isDirectory ? directoryBytes(path) : FILE_BYTES + textBytes(path) + textBytes(command.value)
    for (let slash = path.indexOf('/', rest); slash !== -1; slash = path.indexOf('/', slash + 1)) {
      const directory = path.slice(0, slash)
      if (counted?.has(directory) !== true) bytes += directoryBytes(directory)
      counted?.add(directory)
    }
    return bytes
  }
  if (kind === 'create' || node.value === undefined) return 0
  if (isDirectory) return Math.max(0, directoryBytes(path) - nodeBytes(node))
  return Math.max(0, textBytes(command.value) - textBytes(node.value), command.value.length - node.value.length)
}
