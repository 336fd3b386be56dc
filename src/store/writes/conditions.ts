/**
 * Checks the conditions of a transaction. They read only the tree, because the history differs between members.
 */
import { ErrorCode } from '../../api.ts'
import type { KeyCondition } from '../commands/command.ts'
import { levelRaisedAt } from '../commands/feature-level.ts'
import type { CommandFailure } from '../commands/outcome.ts'
import type { Keyspace } from '../tree/keyspace.ts'
import { type Node, visibleModifiedIndex } from '../tree/node.ts'
import { ROOT } from '../tree/path.ts'

/** The most characters of a value that appear in the cause of an error. */
const SHOWN_CHARS_MAX = 200

/**
 * Returns undefined if the condition holds, otherwise one of these errors:
 *
 * - 100: the key does not exist; 104: an ancestor is a file.
 * - 101: a comparison fails.
 * - 102: `prevValue` is given for a directory.
 * - 105: the key already exists.
 */
export function checkCondition(tree: Keyspace, condition: KeyCondition): CommandFailure | undefined {
  const { path, prevExist, prevIndex, prevValue, unchangedSince } = condition
  const cursor = tree.walk(path)
  const { node } = cursor
  if (prevExist === false) return node === undefined ? undefined : tree.fail(ErrorCode.keyExists, path)
  if (node === undefined) return tree.lookupFailure(cursor, path)
  if (prevIndex !== undefined && prevIndex !== visibleModifiedIndex(node)) {
    return tree.fail(ErrorCode.compareFailed, `[${prevIndex} != ${visibleModifiedIndex(node)}]`)
  }
  if (prevValue !== undefined && prevValue !== node.value) {
    if (node.value === undefined) return tree.fail(ErrorCode.notFile, path)
    return tree.fail(ErrorCode.compareFailed, `[${truncate(prevValue)} != ${truncate(node.value)}]`)
  }
  const change = unchangedSince === undefined ? undefined : describeChangeAfter(tree, node, unchangedSince)
  return change === undefined ? undefined : tree.fail(ErrorCode.compareFailed, change)
}

/** Describes a change at or below `node` after `index`, if there was one. It does not name the changed key, which could be hidden. */
function describeChangeAfter(tree: Keyspace, node: Node, index: number): string | undefined {
  // The root is not stored, so it cannot record the index of a removal.
  const newest = node.key === ROOT ? tree.storeIndex : Math.max(node.modifiedIndex, node.children?.newestIndex ?? 0)
  // Before the feature level was raised, removals were not recorded. So an older `newestIndex` may belong to a removed key, and differ
  // between members.
  const knownFrom = node.dir ? levelRaisedAt(tree) : 0
  if (newest > Math.max(index, knownFrom)) return `${node.key} has changed at index ${newest}`
  if (index < knownFrom) return `${node.key} may have changed: removals are known from index ${knownFrom} on`
  return undefined
}

function truncate(value: string): string {
  return value.length <= SHOWN_CHARS_MAX ? value : `${value.slice(0, SHOWN_CHARS_MAX).toWellFormed()}…`
}
