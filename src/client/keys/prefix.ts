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
  below(path: string): Prefix {
    rejectDotSegments(path)
    return new Prefix(this.full(path))
  }

  /**
   * Returns the full key for a path. Dot segments are resolved here, because a server resolves them in the whole URL, where
   * `/../../version` would not be a key.
   * @throws RangeError for dot segments in a namespace, since they could escape it.
   */
  full(path: string): string {
    const own = path.startsWith('/') ? path : `/${path}`
    if (this.text === '') return DOTS.test(own) ? posix.normalize(own) : own
    rejectDotSegments(own)
    return own === '/' ? this.text : this.text + own
  }

  /** Returns the path of a full key inside the namespace. A key outside it becomes `/`. */
  relative(key: string): string {
    if (this.text === '') return key
    return key.startsWith(`${this.text}/`) ? key.slice(this.text.length) : '/'
  }

  /** Makes the keys of a node and its descendants relative. */
  node(node: NodeJson): NodeJson {
    if (this.text === '') return node
    const { key, nodes } = node
    return {
      ...node,
      ...(key === undefined ? {} : { key: this.relative(key) }),
      ...(nodes === undefined ? {} : { nodes: nodes.map((each) => this.node(each)) }),
    }
  }

  event(event: EventJson): EventJson {
    if (this.text === '') return event
    const { action, node, prevNode } = event
    const own = { action, node: this.node(node) }
    return prevNode === undefined ? own : { ...own, prevNode: this.node(prevNode) }
  }

  change(change: ChangeJson): ChangeJson {
    if (this.text === '') return change
    const removed = change.removed?.map((node) => ({ ...node, key: this.relative(node.key) }))
    return { ...change, ...this.event(change), ...(removed === undefined ? {} : { removed }) }
  }
}

function rejectDotSegments(path: string): void {
  if (DOTS.test(path)) throw new RangeError(`"${path}" must not contain . or .. as a segment`)
}
