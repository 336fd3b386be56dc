/**
 * Consul's flat keys, laid over the tree. Pure.
 *
 * Owns: which keys a prefix covers, and finding them. A prefix is plain text, so `/app` covers `/app/port` and `/apple`.
 */

import type { Keyspace } from '../../store/tree/keyspace.ts'
import type { Node } from '../../store/tree/node.ts'
import { isClean, parentPath } from '../../store/tree/path.ts'

/** One key, or all that begin with `path`. */
export interface KeyRange {
  /** Begins with a slash. */
  readonly path: string
  readonly isPrefix: boolean
}

/** As in the v2 API, a hidden name shows only to those who spell it out. */
export function covers({ path, isPrefix }: KeyRange, key: string): boolean {
  if (key === path) return true
  if (!isPrefix || !key.startsWith(path)) return false
  const unspelledFrom = key[path.length] === '/' ? path.length : path.lastIndexOf('/')
  return !key.includes('/_', unspelledFrom)
}

/** Undefined also for a path that no node can have, as `/app/`. */
export function nodeAt(tree: Keyspace, path: string): Node | undefined {
  return isClean(path) ? tree.find(path) : undefined
}

/** The keys and directories of a range, without what those directories hold. In no order. */
export function* topsOf(tree: Keyspace, range: KeyRange): Generator<Node, void, void> {
  const { path, isPrefix } = range
  const candidates = isPrefix ? nodeAt(tree, parentPath(path))?.children?.values() : [nodeAt(tree, path)]
  for (const node of candidates ?? []) if (node !== undefined && covers(range, node.key)) yield node
}

/** One of those, and all that the range covers below it. In no order. */
export function* subtreeOf(top: Node, range: KeyRange): Generator<Node, void, void> {
  yield top
  const directories = range.isPrefix ? [top] : []
  for (let directory = directories.pop(); directory !== undefined; directory = directories.pop()) {
    const hasHidden = directory.children?.hiddenCount !== 0
    for (const node of directory.children?.values() ?? []) {
      if (hasHidden && !covers(range, node.key)) continue
      yield node
      if (node.dir) directories.push(node)
    }
  }
}
