/**
 * The conditions of a transaction.
 *
 * Owns: when each holds, and the error when it does not. They read nothing but the tree: the history differs between members.
 */
import { ErrorCode } from '../../api.ts'
import type { KeyCondition } from '../commands/command.ts'
import { raisedAt } from '../commands/level.ts'
import type { Failure } from '../commands/outcome.ts'
import type { Keyspace } from '../tree/keyspace.ts'
import { type Node, shownIndex } from '../tree/node.ts'
import { ROOT } from '../tree/path.ts'

/** Of a value in the cause of an error. */
const SHOWN_CHARS_MAX = 200

/**
 * Undefined: it holds.
 *
 * - 100: there is nothing; 104: a file is in the way.
 * - 101: a comparison fails.
 * - 102: a value is expected of a directory.
 * - 105: something is there.
 */
export function violationOf(tree: Keyspace, condition: KeyCondition): Failure | undefined {
  const { path, prevExist, prevIndex, prevValue, unchangedSince } = condition
  const cursor = tree.walk(path)
  const { node } = cursor
  if (prevExist === false) return node === undefined ? undefined : tree.fail(ErrorCode.keyExists, path)
  if (node === undefined) return tree.lookupFailure(cursor, path)
  if (prevIndex !== undefined && prevIndex !== shownIndex(node)) {
    return tree.fail(ErrorCode.compareFailed, `[${prevIndex} != ${shownIndex(node)}]`)
  }
  if (prevValue !== undefined && prevValue !== node.value) {
    if (node.value === undefined) return tree.fail(ErrorCode.notFile, path)
    return tree.fail(ErrorCode.compareFailed, `[${shortened(prevValue)} != ${shortened(node.value)}]`)
  }
  const change = unchangedSince === undefined ? undefined : changeAfter(tree, node, unchangedSince)
  return change === undefined ? undefined : tree.fail(ErrorCode.compareFailed, change)
}

/** Names no key: that could be a hidden one. */
function changeAfter(tree: Keyspace, node: Node, index: number): string | undefined {
  // The root has no row in which it could note removals.
  const newest = node.key === ROOT ? tree.storeIndex : Math.max(node.modifiedIndex, node.children?.newestIndex ?? 0)
  // Until then a removal left no index behind. So an older `newestIndex` may be that of a removed key, which only some members remember.
  const knownFrom = node.dir ? raisedAt(tree) : 0
  if (newest > Math.max(index, knownFrom)) return `${node.key} has changed at index ${newest}`
  if (index < knownFrom) return `${node.key} may have changed: removals are known from index ${knownFrom} on`
  return undefined
}

function shortened(value: string): string {
  return value.length <= SHOWN_CHARS_MAX ? value : `${value.slice(0, SHOWN_CHARS_MAX).toWellFormed()}…`
}
