/**
 * The in-memory copy of a subtree behind a view. It applies events and enforces the size limits.
 */

import type { EventJson, NodeJson } from '../keys/node.ts'
import { treeTooLargeError } from '../keys/node.ts'
import { ViewDirectoryTree } from './view-directories.ts'

/** A key or directory of a view. */
export interface ViewNode {
  readonly path: string
  readonly dir: boolean
  /** Empty for directories. */
  readonly value: string
  /** For a directory that was created implicitly, the index of the key that created it. */
  readonly createdIndex: number
  readonly modifiedIndex: number
}

/** The directory tree of each view. It is built only when `directoryTreeOf` is called. */
const DIRECTORY_TREES = new WeakMap<ReadonlyMap<string, ViewNode>, ViewDirectoryTree>()

/** The nodes that have a TTL. This is not a field of the node, because programs compare and print nodes. */
const NODES_WITH_TTL = new WeakSet<ViewNode>()

export function hasTtl(node: ViewNode): boolean {
  return NODES_WITH_TTL.has(node)
}

/**
 * The nodes of a view as a tree of directories, kept up to date with the view. Call this for each view, since a reloaded view gets a new
 * tree.
 */
export function directoryTreeOf(rootPath: string, nodes: ReadonlyMap<string, ViewNode>): ViewDirectoryTree {
  let tree = DIRECTORY_TREES.get(nodes)
  if (tree === undefined) {
    tree = new ViewDirectoryTree(rootPath)
    for (const node of nodes.values()) tree.set(node.path, node)
    DIRECTORY_TREES.set(nodes, tree)
  }
  return tree
}

/** Nodes by path. The root directory `/` has no node. */
export class ViewTree {
  readonly #rootPath: string
  readonly #nodesMax: number
  readonly #charsMax: number
  readonly #nodes = new Map<string, ViewNode>()
  #chars = 0

  /** @param rootPath The path of the subtree. */
  constructor(rootPath: string, nodesMax: number, charsMax: number) {
    this.#rootPath = rootPath
    this.#nodesMax = nodesMax
    this.#charsMax = charsMax
  }

  get nodes(): ReadonlyMap<string, ViewNode> {
    return this.#nodes
  }

  /** Replaces all nodes with the result of a read. @param node Undefined empties the tree. @throws ClientError if a limit is exceeded. */
  replace(node: NodeJson | undefined): void {
    this.#nodes.clear()
    DIRECTORY_TREES.delete(this.#nodes)
    this.#chars = 0
    if (node !== undefined) this.#putTree(node)
  }

  /** Applies an event. @throws ClientError if a limit is exceeded. */
  apply({ action, node }: EventJson): void {
    const path = node.key ?? '/'
    if (action === 'delete' || action === 'compareAndDelete' || action === 'expire') this.#remove(path)
    else if (path !== '/') {
      this.#addParents(path, node.modifiedIndex ?? 0)
      this.#put(path, node)
    }
  }

  #putTree(node: NodeJson): void {
    const { key, nodes } = node
    if (key !== undefined && key !== '/') this.#put(key, node)
    if (nodes !== undefined) for (const each of nodes) this.#putTree(each)
  }

  #put(path: string, { dir = false, value = '', createdIndex = 0, modifiedIndex = 0, expiration }: NodeJson): void {
    const before = this.#nodes.get(path)
    const node = { path, dir, value: dir ? '' : value, createdIndex, modifiedIndex }
    if (expiration !== undefined) NODES_WITH_TTL.add(node)
    // An updated node keeps its position in the map, so a directory stays before its contents.
    this.#nodes.set(path, node)
    DIRECTORY_TREES.get(this.#nodes)?.set(path, node)
    this.#chars += node.value.length + (before === undefined ? path.length : -before.value.length)
    if (this.#nodes.size > this.#nodesMax) throw treeTooLargeError(this.#rootPath, `${this.#nodesMax} nodes`)
    if (this.#chars > this.#charsMax) throw treeTooLargeError(this.#rootPath, `${this.#charsMax} characters`)
  }

  /** Adds missing parent directories, since there are no events for directories that are created implicitly. */
  #addParents(path: string, index: number): void {
    const from = this.#rootPath === '/' ? 1 : this.#rootPath.length
    for (let at = path.indexOf('/', from); at > 0; at = path.indexOf('/', at + 1)) {
      const parent = path.slice(0, at)
      if (this.#nodes.has(parent)) continue
      this.#put(parent, { dir: true, createdIndex: index, modifiedIndex: index })
    }
  }

  #remove(path: string): void {
    if (path === '/' || path === this.#rootPath || this.#rootPath.startsWith(`${path}/`)) {
      this.replace(undefined)
      return
    }
    const node = this.#nodes.get(path)
    this.#drop(path)
    if (node?.dir !== true) return
    for (const below of this.#nodes.keys()) if (below.startsWith(`${path}/`)) this.#drop(below)
  }

  #drop(path: string): void {
    const node = this.#nodes.get(path)
    if (node === undefined) return
    this.#chars -= path.length + node.value.length
    this.#nodes.delete(path)
    DIRECTORY_TREES.get(this.#nodes)?.set(path, undefined)
  }
}
