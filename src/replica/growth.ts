/**
 * Which writes make the store larger, and by how much memory, for when there is no room for that.
 *
 * Owns: telling them from those that must go on: deletes, refreshes, and above all services that say that they live by writing the
 * same value again. Decides before a command is proposed and never while one is applied, so members cannot differ over it; a key that
 * others change in between may be judged by what it was. What fails anyway is let through, to fail with the answer that clients know.
 */
import { type Command, type KeyCommand, keyChangesOf } from '../store/command.ts'
import { directoryBytes, FILE_BYTES, nodeBytes, textBytes } from '../store/footprint.ts'
import type { Keyspace } from '../store/keyspace.ts'
import { childPath } from '../store/path.ts'

/** Stands for the name that a POST will make. */
const IN_ORDER_NAME = '0'.repeat(20)

export function growsStore(command: Command, tree: Pick<Keyspace, 'find'>): boolean {
  switch (command.kind) {
    case 'create':
      return command.inOrder || tree.find(command.path) === undefined
    case 'set':
    case 'update':
    case 'compareAndSwap': {
      if (command.refresh) return false
      const node = tree.find(command.path)
      if (node === undefined) return command.kind === 'set'
      return !node.dir && command.value.length > (node.value?.length ?? 0)
    }
    case 'transaction':
      return command.changes.some((change) => growsStore(change, tree))
    default:
      // Users and members have to be looked after, now more than ever, and are small.
      return false
  }
}

/** The memory that the store will take more (`store/footprint.ts`). Never 0 for a write that `growsStore` and succeeds. */
export function addedBytes(command: Command, tree: Pick<Keyspace, 'walk'>): number {
  const counted = command.kind === 'transaction' ? new Set<string>() : undefined
  let bytes = 0
  for (const change of keyChangesOf(command)) bytes += addedBy(change, tree, counted)
  return bytes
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
