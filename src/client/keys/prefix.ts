/**
 * Translates between paths inside a namespace and full keys, including those in nodes and events.
 */
import { posix } from 'node:path'
import type { ChangeJson, EventJson, NodeJson } from './node.ts'

/** Matches a `.` or `..` path segment. */
const DOTS = /(^|\/)\.\.?(\/|$)/

/** The paths below one directory. The whole tree has the prefix ''. */
export class Prefix {
  /** Without a slash at the end. */
  readonly text: string

  /** @param text '' for the whole tree, or the path of a directory. */
  constructor(text: string) {
    this.text = text.replace(/\/+$/, '')
  }

  /** The namespace for a subdirectory of this one. @throws RangeError if the path has a `.` or `..` segment. */
  subNamespace(path: string): Prefix {
    rejectDotSegments(path)
    return new Prefix(this.toFullKey(path))
  }

  /**
   * Returns the full key for a path. Dot segments are resolved here, because a server resolves them in the whole URL, where
   * `/../../version` would not be a key.
   * @throws RangeError for dot segments in a namespace, since they could escape it.
   */
  toFullKey(path: string): string {
    const normalized = path.startsWith('/') ? path : `/${path}`
    if (this.text === '') return DOTS.test(normalized) ? posix.normalize(normalized) : normalized
    rejectDotSegments(normalized)
    return normalized === '/' ? this.text : this.text + normalized
  }

  /** Returns the path of a full key inside the namespace. A key outside it becomes `/`. */
  toRelativePath(key: string): string {
    if (this.text === '') return key
    return key.startsWith(`${this.text}/`) ? key.slice(this.text.length) : '/'
  }

  /** Makes the keys of a node and its descendants relative. */
  relativeNode(relativeNode: NodeJson): NodeJson {
    if (this.text === '') return relativeNode
    const { key, nodes } = relativeNode
    return {
      ...relativeNode,
      ...(key === undefined ? {} : { key: this.toRelativePath(key) }),
      ...(nodes === undefined ? {} : { nodes: nodes.map((each) => this.relativeNode(each)) }),
    }
  }

  relativeEvent(relativeEvent: EventJson): EventJson {
    if (this.text === '') return relativeEvent
    const { action, node, prevNode } = relativeEvent
    const relative = { action, node: this.relativeNode(node) }
    return prevNode === undefined ? relative : { ...relative, prevNode: this.relativeNode(prevNode) }
  }

  relativeChange(relativeChange: ChangeJson): ChangeJson {
    if (this.text === '') return relativeChange
    const removed = relativeChange.removed?.map((node) => ({ ...node, key: this.toRelativePath(node.key) }))
    return { ...relativeChange, ...this.relativeEvent(relativeChange), ...(removed === undefined ? {} : { removed }) }
  }
}

function rejectDotSegments(path: string): void {
  if (DOTS.test(path)) throw new RangeError(`"${path}" must not contain . or .. as a segment`)
}
