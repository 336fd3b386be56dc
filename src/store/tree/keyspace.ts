/**
 * The tree of keys and directories, with its store index, memory count, checksum and the changes since the last checkpoint.
 *
 * Removing a directory takes constant time: it is detached, and its descendants are removed from the expiry heap and the counts later, in
 * batches (`sweep`). Until then they are *orphans*, which are recognized by not being found in the tree.
 */
import assert from 'node:assert'
import { ErrorCode } from '../../api.ts'
import { TreeChecksum } from '../checksums/tree-checksum.ts'
import { type CommandFailure, failure } from '../commands/outcome.ts'
import { ChangedNodes, type NodeChange } from './changed-nodes.ts'
import { Children } from './children.ts'
import { ExpiryHeap } from './expiry.ts'
import { type ByteCounter, nodeBytes } from './footprint.ts'
import { makeDirectory, type Node } from './node.ts'
import { copyString, RESERVED_ROOT, ROOT } from './path.ts'

/** Orphans that `nextToExpire` skips in one call, so that a leader that calls it in every iteration is not blocked. */
const ORPHANS_SKIPPED_MAX = 1000

/** The result of walking a path. There is one cursor object, which every walk overwrites. */
export interface TreeCursor {
  /** The last directory that exists on the way. */
  directory: Node
  /** The node at the path, if there is one. */
  node: Node | undefined
  /** The node's name in `directory`, whether or not it exists. Valid only if the walk got that far; see `missingOffset`. */
  name: string
  /** The offset in the path of the first missing component, or of the last component if all ancestors exist. */
  missingOffset: number
  /** The file that was found where the path needs a directory, if any. */
  blockingFile: Node | undefined
}

/** A directory that is being filled from rows. `path` is its children's keys up to the last slash. */
export interface ParentDirectory {
  readonly path: string
  readonly directory: Node
}

/** The nodes that have a TTL, in no order. Those with a `modifiedIndex` below `renewedFrom` were not renewed. */
export interface TtlNodes {
  readonly nodes: readonly Node[]
  readonly renewedFrom: number
}

/** The keyspace of one store. */
export class Keyspace {
  readonly #root = makeDirectory(ROOT, 0, 0, 0, new Children())
  readonly #reserved = makeDirectory(RESERVED_ROOT, 0, 0, 0, new Children())
  readonly #cursor: TreeCursor = {
    directory: this.#root,
    node: undefined,
    name: '',
    missingOffset: 0,
    blockingFile: undefined,
  }
  #changed = new ChangedNodes()
  /** A stack of iterators over the contents of removed directories that are not swept yet. */
  readonly #orphaned: Iterator<Node>[] = []
  /** Directories that have packed files, which were left undecoded at startup (`packer.ts`). */
  readonly #packed: Children<Node>[]
  readonly #memory: ByteCounter
  #storeIndex: number
  /** The store index of the first renewal since the last checkpoint. */
  #renewedFrom: number | undefined

  /** The nodes that have a TTL, by deadline. May hold orphans. */
  readonly expiryHeap = new ExpiryHeap()
  /** Covers all nodes except the two roots. Orphans count until they are swept. */
  readonly checksum = new TreeChecksum()

  /** Creates an empty tree at a store index. @param memory The memory counter, which packed files also update. */
  constructor(storeIndex = 0, packed: Children<Node>[] = [], memory: ByteCounter = { bytes: 0 }) {
    this.#memory = memory
    this.#packed = packed
    this.#storeIndex = storeIndex
  }

  /** The index that clients see as `X-Etcd-Index`. */
  get storeIndex(): number {
    return this.#storeIndex
  }

  /** The memory that the nodes take (`footprint.ts`). Orphans count until they are swept. */
  get bytes(): number {
    return this.#memory.bytes
  }

  /** The node at a canonical path. Otherwise error 100 with the first missing component, or 104 with the ancestor that is a file. */
  get(path: string): Node | CommandFailure {
    const cursor = this.walk(path)
    return cursor.node ?? this.lookupFailure(cursor, path)
  }

  /** The node at a canonical path, or undefined. */
  find(path: string): Node | undefined {
    return this.walk(path).node
  }

  /** Walks a canonical path. The returned cursor is valid until the next walk. */
  walk(path: string): TreeCursor {
    const cursor = this.#cursor
    cursor.blockingFile = undefined
    const isUserPath = path.charCodeAt(0) === 47
    let directory = isUserPath ? this.#root : this.#reserved
    let start = isUserPath ? 1 : 2
    if (path.length < start || (isUserPath && path.length === 1)) {
      cursor.directory = directory
      cursor.node = directory
      cursor.name = ''
      cursor.missingOffset = start
      return cursor
    }
    for (;;) {
      const slash = path.indexOf('/', start)
      const name = slash === -1 ? path.slice(start) : path.slice(start, slash)
      const child: Node | undefined = (directory.children as Children<Node>).get(name)
      if (slash === -1 || child === undefined || child.children === undefined) {
        cursor.directory = directory
        cursor.node = slash === -1 ? child : undefined
        cursor.name = name
        cursor.missingOffset = start
        if (slash !== -1) cursor.blockingFile = child
        return cursor
      }
      directory = child
      start = slash + 1
    }
  }

  /** The error of a walk that found no node. */
  lookupFailure(cursor: TreeCursor, path: string): CommandFailure {
    if (cursor.blockingFile !== undefined) return this.fail(ErrorCode.notDirectory, cursor.blockingFile.key)
    const slash = path.indexOf('/', cursor.missingOffset)
    return this.fail(ErrorCode.keyNotFound, slash === -1 ? path : path.slice(0, slash))
  }

  /** An error at the present store index. */
  fail(code: ErrorCode, cause: string): CommandFailure {
    return failure(code, cause, this.#storeIndex)
  }

  /** Increments the store index, and returns it. */
  incrementIndex(): number {
    assert(this.#storeIndex < Number.MAX_SAFE_INTEGER, 'the store index is a safe integer')
    this.#storeIndex += 1
    return this.#storeIndex
  }

  /** Raises the store index without changing any node. */
  advanceIndexTo(index: number): void {
    assert(Number.isSafeInteger(index) && index >= this.#storeIndex, 'the store index never goes back')
    this.#storeIndex = index
  }

  /** Sets the store index to any value. Only for salvaging damaged data, which builds a new state from the nodes afterwards. */
  resetIndex(index: number): void {
    this.#storeIndex = index
  }

  /**
   * Stores a node at the cursor, replacing any existing one. Missing ancestors are created without a TTL, at `index`.
   *
   * @param isRefresh The node has the same value as the one that it replaces.
   */
  put(cursor: TreeCursor, path: string, node: Node, index: number, isRefresh = false): void {
    assert(cursor.blockingFile === undefined, 'a node cannot be put below a file')
    const old = cursor.node
    if (old === undefined) {
      const directory = this.#makeDirectories(cursor, path, index)
      directory.children?.set(cursor.name, node)
      if (node.deadlineMs !== 0) this.expiryHeap.add(node)
      this.#onAdded(node, undefined)
    } else {
      cursor.directory.children?.set(cursor.name, node)
      this.expiryHeap.replace(old, node)
      this.#onAdded(node, old, isRefresh)
    }
    cursor.node = node
  }

  /** Replaces the node at the cursor with its renewed version. A checkpoint needs no new row for that (`drainTtlNodes`). */
  renew(cursor: TreeCursor, node: Node): void {
    const old = cursor.node as Node
    cursor.directory.children?.replace(cursor.name, old, node)
    cursor.node = node
    this.expiryHeap.renew(old, node)
    this.checksum.remove(old)
    this.checksum.add(node)
    this.#renewedFrom ??= node.modifiedIndex
  }

  /** Removes the node at the cursor, with all its contents. */
  remove(cursor: TreeCursor): Node {
    const node = cursor.node
    assert(
      node !== undefined && node !== this.#root && node !== this.#reserved,
      'the node to remove must exist and must not be a root',
    )
    cursor.directory.children?.delete(cursor.name)
    cursor.node = undefined
    this.#onRemoved(node)
    this.#changed.set(node.key, undefined)
    if (node.children !== undefined && node.children.size > 0) this.#changed.recordRemovedDirectory(node)
    return node
  }

  /** Notes that the directory at `path` has changed at `index`. The roots are never replaced. */
  touch(path: string, index: number): void {
    const cursor = this.walk(path)
    const { node } = cursor
    if (node?.children === undefined || node === this.#root) return
    const { key, createdIndex, deadlineMs, expirationMs, children } = node
    this.put(cursor, path, makeDirectory(key, createdIndex, deadlineMs, expirationMs, children, index), index)
  }

  /**
   * The node in the tree that expires first. It skips at most `ORPHANS_SKIPPED_MAX` orphans, and returns undefined if more precede that
   * node. They are swept soon, and then a later call finds it.
   */
  nextToExpire(untilMs?: number): Node | undefined {
    for (let skipped = 0; skipped < ORPHANS_SKIPPED_MAX; skipped += 1) {
      const node = this.expiryHeap.peek(untilMs)
      if (node === undefined || this.find(node.key) === node) return node
      this.expiryHeap.remove(node)
    }
    return undefined
  }

  /**
   * The first node in the tree that has expired at `clockMs`. It skips any number of expired orphans, because sweeping progress differs
   * between members and must not affect which keys expire.
   */
  firstExpiredAt(clockMs: number): Node | undefined {
    for (;;) {
      const node = this.expiryHeap.peek(clockMs)
      if (node === undefined) return undefined
      if (this.find(node.key) === node) return node
      this.expiryHeap.remove(node)
    }
  }

  /**
   * Inserts a node that was read from a row. Rows come parents first, so a node without a parent is an orphan.
   *
   * @param lastParent The result of the previous call. Rows of one directory are mostly consecutive, and then need no walk.
   * @returns The node's parent directory, or undefined if it is an orphan.
   */
  restore(node: Node, lastParent: ParentDirectory | undefined): ParentDirectory | undefined {
    const { key } = node
    let slash = key.length - 1
    // `lastIndexOf` leaves compiled code, which costs more than this loop.
    while (slash > 0 && key.charCodeAt(slash) !== 47) slash -= 1
    const isSameParent = lastParent !== undefined && lastParent.path.length === slash && key.startsWith(lastParent.path)
    const found = isSameParent ? lastParent : this.#parentOf(key, slash)
    if (found === undefined || node.createdIndex < found.directory.createdIndex) return undefined
    const children = found.directory.children as Children<Node>
    const name = key.slice(slash + 1)
    if (children.has(name)) return undefined
    children.set(name, node)
    this.#memory.bytes += nodeBytes(node)
    this.checksum.add(node)
    if (node.deadlineMs !== 0) this.expiryHeap.add(node)
    return found
  }

  #parentOf(key: string, slash: number): ParentDirectory | undefined {
    const { blockingFile, missingOffset, directory } = this.walk(key)
    return blockingFile === undefined && missingOffset === slash + 1
      ? { path: key.slice(0, slash), directory }
      : undefined
  }

  /** Decodes up to `countMax` files that were left packed at startup. @returns Whether some may be left. */
  unpack(countMax: number): boolean {
    let left = countMax
    for (let last = this.#packed.at(-1); last !== undefined && left > 0; last = this.#packed.at(-1)) {
      left -= last.unpack(left)
      if (last.packed === undefined) this.#packed.pop()
    }
    return this.#packed.length > 0
  }

  /** Returns the changes since the last call. Later writes do not affect the result. */
  drainChanged(): Iterable<NodeChange> {
    const changed = this.#changed
    this.#changed = new ChangedNodes()
    return changed.values()
  }

  /** Returns all nodes that have a TTL, if any was renewed since the last call. All orphans must be swept first. */
  drainTtlNodes(): TtlNodes | undefined {
    const renewedFrom = this.#renewedFrom
    this.#renewedFrom = undefined
    return renewedFrom === undefined ? undefined : { nodes: this.expiryHeap.all(), renewedFrom }
  }

  /** The approximate memory of the nodes added and removed since the last `drainChanged`. */
  get changedBytes(): number {
    return this.#changed.bytes
  }

  /** About how much a checkpoint writes for those changes. */
  get changedRowBytes(): number {
    return this.#changed.rowBytes
  }

  /** The approximate memory of the nodes removed since the last `drainChanged`. */
  get removedBytes(): number {
    return this.#changed.removedBytes
  }

  /** True when contents of removed directories wait to be swept. */
  get hasOrphans(): boolean {
    return this.#orphaned.length > 0
  }

  /** Removes at most `countMax` orphans from the expiry heap, the memory count and the checksum. */
  sweep(countMax: number): void {
    for (let count = 0; count < countMax;) {
      const top = this.#orphaned.at(-1)
      if (top === undefined) return
      const next = top.next()
      if (next.done === true) {
        this.#orphaned.pop()
        continue
      }
      count += 1
      this.#onRemoved(next.value)
    }
  }

  #onAdded(node: Node, old: Node | undefined, isRefresh = false): void {
    const bytes = nodeBytes(node)
    const oldBytes = old === undefined ? 0 : nodeBytes(old)
    this.#memory.bytes += bytes - oldBytes
    if (old !== undefined) this.checksum.remove(old)
    this.checksum.add(node)
    const hadChanged = this.#changed.set(node.key, node)
    // The value is already counted. Counting a long value again would make every other refresh trigger a checkpoint.
    if (isRefresh && hadChanged) return
    this.#changed.bytes += Math.max(bytes, oldBytes)
    // A directory is replaced whenever a child is added or removed, and its row is little more than its path.
    this.#changed.rowBytes += node.dir ? node.key.length : bytes
  }

  #onRemoved(node: Node): void {
    const bytes = nodeBytes(node)
    this.#memory.bytes -= bytes
    this.#changed.bytes += bytes
    this.#changed.rowBytes += node.key.length
    this.#changed.removedBytes += bytes
    this.checksum.remove(node)
    this.expiryHeap.remove(node)
    if (node.children !== undefined && node.children.size > 0) this.#orphaned.push(node.children.values())
  }

  #makeDirectories(cursor: TreeCursor, path: string, index: number): Node {
    let directory = cursor.directory
    let start = cursor.missingOffset
    for (;;) {
      const slash = path.indexOf('/', start)
      if (slash === -1) break
      const made = makeDirectory(copyString(path.slice(0, slash)), index, 0, 0, new Children())
      directory.children?.set(path.slice(start, slash), made)
      this.#onAdded(made, undefined)
      directory = made
      start = slash + 1
    }
    cursor.directory = directory
    cursor.name = path.slice(start)
    cursor.missingOffset = start
    return directory
  }
}
