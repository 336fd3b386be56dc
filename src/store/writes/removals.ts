/**
 * Applies unconditional deletes and expiry. The leader decides when to propose an expiry.
 */
import { ErrorCode } from '../../api.ts'
import { type DeleteCommand, EXPIRED_COUNT_MAX } from '../commands/command.ts'
import type { Outcome } from '../commands/outcome.ts'
import { type Event, makeEvent } from '../events/event.ts'
import type { Keyspace } from '../tree/keyspace.ts'
import { type Node, viewNode, viewRemoved } from '../tree/node.ts'
import { ROOT } from '../tree/path.ts'
import { successOf } from './writes.ts'

/**
 * DELETE without conditions. The errors are:
 *
 * - 107: the path is the root.
 * - 100: the key does not exist; 104: an ancestor is a file.
 * - 102: the node is a directory, and neither `dir` nor `recursive` is set.
 * - 108: the directory is not empty, and `recursive` is not set. Hidden children count.
 */
export function remove(tree: Keyspace, command: DeleteCommand, clockMs: number): Outcome {
  const { path, recursive } = command
  if (path === ROOT) return tree.fail(ErrorCode.rootReadOnly, ROOT)
  const cursor = tree.walk(path)
  const old = cursor.node
  if (old === undefined) return tree.lookupFailure(cursor, path)
  if (old.children !== undefined && !recursive) {
    if (!command.dir) return tree.fail(ErrorCode.notFile, old.key)
    if (old.children.size > 0) return tree.fail(ErrorCode.directoryNotEmpty, old.key)
  }

  const index = tree.incrementIndex()
  tree.remove(cursor)
  return successOf(makeEvent(index, 'delete', viewRemoved(old, index), viewNode(old, clockMs), false, false))
}

/**
 * Removes the nodes that have expired at `clockMs`, earliest first, and at most `EXPIRED_COUNT_MAX`. Each takes one store index and makes
 * one event.
 *
 * @param onEvent Called after each removal, with its event and the removed node.
 */
export function expire(tree: Keyspace, clockMs: number, onEvent: (event: Event, node: Node) => void): void {
  for (let count = 0; count < EXPIRED_COUNT_MAX; count += 1) {
    const node = tree.firstExpiredAt(clockMs)
    if (node === undefined) return
    const index = tree.incrementIndex()
    tree.remove(tree.walk(node.key))
    onEvent(makeEvent(index, 'expire', viewRemoved(node, index), viewNode(node, clockMs), false, false), node)
  }
}
