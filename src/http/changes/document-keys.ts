/**
 * Finds the hidden keys that belong to a document, such as `_JAVA_OPTIONS`, during one history search.
 *
 * A document is a configuration file that is stored as a tree of keys. Its shape is a hidden key that records its lists, order, types and
 * names. A caller that may read the shape can already see the names of the document's hidden keys. Other hidden keys stay hidden.
 */
import { parentOf, selfAndAncestors } from '../../document/node.ts'
import { decodeShape, hiddenPaths, isShapeKey, shapeKey } from '../../document/shape.ts'
import { changesPermanentKey, type Event } from '../../store/events/event.ts'
import type { Keyspace } from '../../store/tree/keyspace.ts'
import { isBelow } from '../../store/tree/path.ts'

/** Limits on the total size of the shapes that one search parses, and on the paths taken from them. Keys beyond the limits stay hidden. */
const SHAPE_CHARS_MAX = 8 * 1024 * 1024
const PATHS_MAX = 10_000

export class DocumentKeys {
  readonly #path: string
  readonly #tree: Pick<Keyspace, 'find'>
  readonly #documentPaths = new Set<string>()
  /** The directories whose current shape has been read. */
  readonly #loadedDirectories = new Set<string>()
  #chars = 0

  constructor(path: string, tree: Pick<Keyspace, 'find'>) {
    this.#path = path
    this.#tree = tree
  }

  /** Whether to include an event that a watch on the path would not report. Pass events newest first. */
  reveals(event: Event): boolean {
    const { node, prevNode, index, metadata } = event
    if (!node.key.includes('/_') || !changesPermanentKey(event)) return false
    const isInside = isBelow(this.#path, node.key)
    if (!isShapeKey(node.key)) return isInside && this.#isVisible(node.key)
    const directory = parentOf(node.key)
    if (isInside || isBelow(directory, this.#path))
      for (const text of [node.value, prevNode?.value]) this.#addShape(directory, text)
    return isInside && index === metadata?.transaction?.firstIndex && this.#isVisible(directory)
  }

  #isVisible(key: string): boolean {
    const ancestors = selfAndAncestors(key)
    for (const directory of ancestors) {
      const text = this.#loadedDirectories.has(directory) ? undefined : this.#tree.find(shapeKey(directory))?.value
      if (text !== undefined) this.#loadedDirectories.add(directory)
      this.#addShape(directory, text)
    }
    return ancestors.every(
      (path) => !isBelow(this.#path, path) || path[path.lastIndexOf('/') + 1] !== '_' || this.#documentPaths.has(path),
    )
  }

  #addShape(directory: string, text: string | undefined): void {
    if (text === undefined || this.#chars + text.length > SHAPE_CHARS_MAX || !/["/]_/.test(text)) return
    this.#chars += text.length
    const shape = decodeShape(text)
    for (const path of shape === undefined ? [] : hiddenPaths(shape, directory)) {
      if (this.#documentPaths.size === PATHS_MAX) return
      this.#documentPaths.add(path)
    }
  }
}
