/**
 * Maps Consul's flat key space onto the tree, and finds the keys that a prefix covers.
 *
 * A prefix is plain text, so `/app` covers `/app/port` and `/apple`.
 */

import type { Keyspace } from '../../store/tree/keyspace.ts'
import type { Node } from '../../store/tree/node.ts'
import { isCanonicalPath, parentPath, ROOT } from '../../store/tree/path.ts'

/** One key, or all keys that begin with `path`. */
export interface KeyRange {
  /** Begins with a slash. */
  readonly path: string
  readonly isPrefix: boolean
}

/** Whether the range includes the key. As in the v2 API, a hidden name is included only if the range names it explicitly. */
export function covers({ path, isPrefix }: KeyRange, key: string): boolean {
  if (key === path) return true
  if (!isPrefix || !key.startsWith(path)) return false
  const implicitFrom = key[path.length] === '/' ? path.length : path.lastIndexOf('/')
  return !key.includes('/_', implicitFrom)
}

/** Returns the prefix that all keys in a directory share. */
export function prefixOf(directory: string): string {
  return directory === ROOT ? ROOT : `${directory}/`
}

/** Also returns undefined for a path that no node can have, such as `/app/`. */
export function nodeAt(tree: Keyspace, path: string): Node | undefined {
  return isCanonicalPath(path) ? tree.find(path) : undefined
}

/** Yields the topmost keys and directories of a range, without their descendants, in no particular order. */
export function* topLevelNodes(tree: Keyspace, range: KeyRange): Generator<Node, void, void> {
  const { path, isPrefix } = range
  const candidates = isPrefix ? nodeAt(tree, parentPath(path))?.children?.values() : [nodeAt(tree, path)]
  for (const node of candidates ?? []) if (node !== undefined && covers(range, node.key)) yield node
}

/** Yields a node from `topLevelNodes` and its descendants within the range, in no particular order. */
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
