/**
 * The hidden keys that belong to a document, such as `_JAVA_OPTIONS`, for one search of the history.
 *
 * Their names are no secret from whoever may read the document's shape. Other hidden keys stay hidden.
 */
import { parentOf, selfAndAncestors } from '../../document/node.ts'
import { decodeShape, hiddenPaths, isShapeKey, shapeKey } from '../../document/shape.ts'
import { changesPermanentKey, type Event } from '../../store/events/event.ts'
import type { Keyspace } from '../../store/tree/keyspace.ts'
import { isBelow } from '../../store/tree/path.ts'

/** Of the shapes that one search parses, and the paths that it learns from them. Further ones stay hidden. */
const SHAPE_CHARS_MAX = 8 * 1024 * 1024
const PATHS_MAX = 10_000

export class DocumentKeys {
  readonly #path: string
  readonly #tree: Pick<Keyspace, 'find'>
  readonly #named = new Set<string>()
  /** Directories whose present shape has been read. */
  readonly #read = new Set<string>()
  #chars = 0

  constructor(path: string, tree: Pick<Keyspace, 'find'>) {
    this.#path = path
    this.#tree = tree
  }

  /** Whether to show an event that a watcher of the path does not see. Ask for the newest first. */
  shows(event: Event): boolean {
    const { node, prevNode, index, metadata } = event
    if (!node.key.includes('/_') || !changesPermanentKey(event)) return false
    const isInside = isBelow(this.#path, node.key)
    if (!isShapeKey(node.key)) return isInside && this.#isVisible(node.key)
    const directory = parentOf(node.key)
    if (isInside || isBelow(directory, this.#path))
      for (const text of [node.value, prevNode?.value]) this.#learn(directory, text)
    return isInside && index === metadata?.transaction?.firstIndex && this.#isVisible(directory)
  }

  #isVisible(key: string): boolean {
    const way = selfAndAncestors(key)
    for (const directory of way) {
      const text = this.#read.has(directory) ? undefined : this.#tree.find(shapeKey(directory))?.value
      if (text !== undefined) this.#read.add(directory)
      this.#learn(directory, text)
    }
    return way.every(
      (path) => !isBelow(this.#path, path) || path[path.lastIndexOf('/') + 1] !== '_' || this.#named.has(path),
    )
  }

  #learn(directory: string, text: string | undefined): void {
    if (text === undefined || this.#chars + text.length > SHAPE_CHARS_MAX || !/["/]_/.test(text)) return
    this.#chars += text.length
    const shape = decodeShape(text)
    for (const path of shape === undefined ? [] : hiddenPaths(shape, directory)) {
      if (this.#named.size === PATHS_MAX) return
      this.#named.add(path)
    }
  }
}
