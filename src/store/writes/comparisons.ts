/**
 * Applies compare-and-swap and compare-and-delete, including the order of their checks and the causes of error 101.
 */
import { ErrorCode } from '../../api.ts'
import type { CompareAndDeleteCommand, CompareAndSwapCommand, PrevIndex } from '../commands/command.ts'
import type { Outcome } from '../commands/outcome.ts'
import { makeEvent } from '../events/event.ts'
import type { Keyspace } from '../tree/keyspace.ts'
import { type Node, viewNode, viewRemoved } from '../tree/node.ts'
import { ROOT } from '../tree/path.ts'
import { successOf, withNewValue } from './writes.ts'

/**
 * PUT with prevIndex or prevValue: replaces value and TTL when the comparison holds, and keeps `createdIndex`. The errors are:
 *
 * - 107: the path is the root.
 * - 100: the key does not exist; 104: an ancestor is a file.
 * - 102: the node is a directory.
 * - 101: the comparison fails.
 */
export function compareAndSwap(tree: Keyspace, command: CompareAndSwapCommand, clockMs: number): Outcome {
  const { path, refresh } = command
  if (path === ROOT) return tree.fail(ErrorCode.rootReadOnly, ROOT)
  const cursor = tree.walk(path)
  const old = cursor.node
  if (old === undefined) return tree.lookupFailure(cursor, path)
  if (old.dir) return tree.fail(ErrorCode.notFile, old.key)
  const difference = compare(old, command.prevIndex, command.prevValue)
  if (difference !== undefined) return tree.fail(ErrorCode.compareFailed, difference)

  const index = tree.incrementIndex()
  const prevNode = viewNode(old, clockMs)
  const node = withNewValue(old, command, index, clockMs)
  tree.put(cursor, path, node, index, refresh)
  return successOf(makeEvent(index, 'compareAndSwap', viewNode(node, clockMs), prevNode, false, refresh))
}

/**
 * DELETE with prevIndex or prevValue: removes the file when the comparison holds. The errors are:
 *
 * - 100: the key does not exist; 104: an ancestor is a file.
 * - 102: the node is a directory. For the root, the error has no cause.
 * - 101: the comparison fails.
 */
export function compareAndDelete(tree: Keyspace, command: CompareAndDeleteCommand, clockMs: number): Outcome {
  const { path } = command
  const cursor = tree.walk(path)
  const old = cursor.node
  if (old === undefined) return tree.lookupFailure(cursor, path)
  if (old.dir) return tree.fail(ErrorCode.notFile, path === ROOT ? '' : old.key)
  const difference = compare(old, command.prevIndex, command.prevValue)
  if (difference !== undefined) return tree.fail(ErrorCode.compareFailed, difference)

  const index = tree.incrementIndex()
  tree.remove(cursor)
  return successOf(makeEvent(index, 'compareAndDelete', viewRemoved(old, index), viewNode(old, clockMs), false, false))
}

/** Undefined when everything that was given holds, else the cause of error 101. */
function compare(node: Node, prevIndex: PrevIndex, prevValue: string): string | undefined {
  const indexHolds = Number(prevIndex) === 0 || prevIndex === node.modifiedIndex
  const valueHolds = prevValue === '' || prevValue === node.value
  if (indexHolds && valueHolds) return undefined
  const index = `[${prevIndex} != ${node.modifiedIndex}]`
  const value = `[${prevValue} != ${node.value}]`
  if (indexHolds) return value
  return valueHolds ? index : `${value} ${index}`
}
