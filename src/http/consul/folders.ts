/**
 * Decides which empty directories are listed as Consul's folder keys, `NAME/` without a value: those that a document has as `{}`.
 *
 * Such a map has a meaning: Traefik's `tls: {}` turns on https. A directory that only lost its last key has none, and Traefik would reject
 * its whole configuration because of it.
 */

import { decodeShape, emptyMapPaths, isShapeKey, mayHaveEmptyMap, SHAPE_NAME } from '../../document/shape.ts'
import type { Event } from '../../store/events/event.ts'
import type { Keyspace } from '../../store/tree/keyspace.ts'
import type { Node } from '../../store/tree/node.ts'
import { ROOT } from '../../store/tree/path.ts'
import { prefixOf } from './key-range.ts'

interface Ancestor {
  readonly directory: Node
  /** Undefined unless a document was applied to the directory. */
  readonly shape: Node | undefined
}

/** Hidden keys do not count, since listings leave them out. */
export function isEmptyDirectory({ children }: Node): boolean {
  return children !== undefined && children.size === children.hiddenCount
}

/** Yields the directories above a node, from the root down. */
export function* ancestorsOf(tree: Keyspace, { key }: Node): Generator<Ancestor, void, void> {
  let directory = tree.find(ROOT)
  for (const name of key.slice(1).split('/')) {
    if (directory === undefined) return
    yield { directory, shape: directory.children?.get(SHAPE_NAME) }
    directory = directory.children?.get(name)
  }
}

/** Whether the event changes a shape that may declare a folder, before or afterwards. */
export function mayChangeFolders({ node, prevNode }: Event): boolean {
  return isShapeKey(node.key) && (mayHaveEmptyMap(node.value) || mayHaveEmptyMap(prevNode?.value))
}

/** For one listing, during which the tree does not change. It decodes each shape at most once. */
export class Folders {
  readonly #tree: Keyspace
  readonly #decodedShapes = new Set<Node>()
  readonly #emptyMaps = new Set<Node>()

  constructor(tree: Keyspace) {
    this.#tree = tree
  }

  /** Returns the directory under its name as a folder key, or undefined if it is not listed. */
  entryOf(node: Node): Node | undefined {
    if (!isEmptyDirectory(node)) return undefined
    for (const { directory, shape } of ancestorsOf(this.#tree, node)) {
      if (shape !== undefined && !this.#decodedShapes.has(shape)) this.#addEmptyMaps(directory, shape)
    }
    if (!this.#emptyMaps.has(node)) return undefined
    return { ...node, key: prefixOf(node.key), modifiedIndex: node.createdIndex }
  }

  #addEmptyMaps(directory: Node, shape: Node): void {
    this.#decodedShapes.add(shape)
    const top = mayHaveEmptyMap(shape.value) ? decodeShape(shape.value) : undefined
    for (const path of top === undefined ? [] : emptyMapPaths(top, directory.key)) {
      const node = this.#tree.find(path)
      if (node !== undefined) this.#emptyMaps.add(node)
    }
  }
}
