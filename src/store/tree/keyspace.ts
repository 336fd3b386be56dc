/**
 * The tree of keys and directories.
 *
 * Owns: the two roots, walking, putting and taking nodes, the store index, the memory that they take, their proof, and which
 * changed since the last checkpoint. Leaves to others: what each command does (writes.ts, comparisons.ts, removals.ts), rows (rows.ts).
 *
 * Taking a directory away is one step however much is in it: the directory is unhooked, and what was below it is swept
 * from heap and counts later, in pieces (`sweep`). Until then such an orphan is told apart by not being found in the tree.
 */
import assert from 'node:assert'
import { ErrorCode } from '../../api.ts'
import { Proof } from '../checksums/proof.ts'
import { type Failure, failure } from '../commands/outcome.ts'
import { type Change, Changed } from './changed.ts'
import { Children } from './children.ts'
import { ExpiryHeap } from './expiry.ts'
import { nodeBytes, type Tally } from './footprint.ts'
import { makeDirectory, type Node } from './node.ts'
import { ownString, RESERVED_ROOT, ROOT } from './path.ts'

/** Orphans that asking for the next node to fall due may meet, so that a leader that asks each turn is not held up. */
const ORPHANS_SKIPPED_MAX = 1000

/** Where a walk along a path ended. One record, overwritten by every walk. */
export interface Cursor {
  /** The last directory that exists on the way. */
  directory: Node
  /** The node at the path, if there is one. */
  node: Node | undefined
  /** Name of the node in `directory`, existing or not; means nothing unless the walk got that far, see `rest`. */
  name: string
  /** Position in the path of the first component that is missing; that of the name when only the node may be. */
  rest: number
  /** The file that is in the way, if one is. */
  blocked: Node | undefined
}

/** A directory that is being filled from rows, and what stands in front of the last slash of its children. */
export interface Siblings {
  readonly path: string
  readonly directory: Node
}

/** The nodes that have a TTL, in no order. Those with a `modifiedIndex` below `renewedFrom` were not renewed. */
export interface Timed {
  readonly nodes: readonly Node[]
  readonly renewedFrom: number
}

/** The keyspace of one store. */
export class Keyspace {
  readonly #root = makeDirectory(ROOT, 0, 0, 0, new Children())
  readonly #reserved = makeDirectory(RESERVED_ROOT, 0, 0, 0, new Children())
  readonly #cursor: Cursor = { directory: this.#root, node: undefined, name: '', rest: 0, blocked: undefined }
  #changed = new Changed()
  /** Contents of removed directories, from the last to the first to be swept. */
  readonly #orphaned: Iterator<Node>[] = []
  /** Directories in which a start left files packed (`packer.ts`). */
  readonly #packed: Children<Node>[]
  readonly #tally: Tally
  #storeIndex: number
  /** The store index of the first renewal since the last checkpoint. */
  #renewedFrom: number | undefined

  /** When which node falls due. May hold orphans. */
  readonly due = new ExpiryHeap()
  /** Of all nodes but the two roots. Orphans count until they are swept. */
  readonly proof = new Proof()

  /** An empty tree at a store index. @param tally Packed files count themselves in it. */
  constructor(storeIndex = 0, packed: Children<Node>[] = [], tally: Tally = { bytes: 0 }) {
    this.#tally = tally
    this.#packed = packed
    this.#storeIndex = storeIndex
  }

  /** Steps so far: what clients see as `X-Etcd-Index`. */
  get storeIndex(): number {
    return this.#storeIndex
  }

  /** The memory that the nodes take (`footprint.ts`). Orphans count until they are swept. */
  get bytes(): number {
    return this.#tally.bytes
  }

  /** The node at a canonical path, or the exact error: 100 with the first missing component, 104 with the file met. */
  get(path: string): Node | Failure {
    const cursor = this.walk(path)
    return cursor.node ?? this.lookupFailure(cursor, path)
  }

  /** The node at a canonical path, or undefined. */
  find(path: string): Node | undefined {
    return this.walk(path).node
  }

  /** Walks along a canonical path. The answer holds until the next walk. */
  walk(path: string): Cursor {
    const cursor = this.#cursor
    cursor.blocked = undefined
    const user = path.charCodeAt(0) === 47
    let directory = user ? this.#root : this.#reserved
    let start = user ? 1 : 2
    if (path.length < start || (user && path.length === 1)) {
      cursor.directory = directory
      cursor.node = directory
      cursor.name = ''
      cursor.rest = start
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
        cursor.rest = start
        if (slash !== -1) cursor.blocked = child
        return cursor
      }
      directory = child
      start = slash + 1
    }
  }

  /** The error of a walk that found no node. */
  lookupFailure(cursor: Cursor, path: string): Failure {
    if (cursor.blocked !== undefined) return this.fail(ErrorCode.notDirectory, cursor.blocked.key)
    const slash = path.indexOf('/', cursor.rest)
    return this.fail(ErrorCode.keyNotFound, slash === -1 ? path : path.slice(0, slash))
  }

  /** An error at the present store index. */
  fail(code: ErrorCode, cause: string): Failure {
    return failure(code, cause, this.#storeIndex)
  }

  /** Takes the next store index. */
  advance(): number {
    assert(this.#storeIndex < Number.MAX_SAFE_INTEGER, 'the store index is a safe integer')
    this.#storeIndex += 1
    return this.#storeIndex
  }

  /** Takes the store index to a later one, without a change. */
  advanceTo(index: number): void {
    assert(Number.isSafeInteger(index) && index >= this.#storeIndex, 'the store index never goes back')
    this.#storeIndex = index
  }

  /** Takes the store index anywhere. Only for a salvage, which makes a new state of the nodes afterwards. */
  resumeAt(index: number): void {
    this.#storeIndex = index
  }

  /**
   * Hangs a node where the last walk ended, over the node that is there, if any; makes the directories that are missing
   * on the way, permanent and with `index`.
   *
   * @param isRefresh The node has the value of the one that it replaces.
   */
  put(cursor: Cursor, path: string, node: Node, index: number, isRefresh = false): void {
    assert(cursor.blocked === undefined, 'nothing hangs below a file')
    const old = cursor.node
    if (old === undefined) {
      const directory = this.#makeDirectories(cursor, path, index)
      directory.children?.hang(cursor.name, node)
      if (node.deadlineMs !== 0) this.due.add(node)
      this.#came(node, undefined)
    } else {
      cursor.directory.children?.hang(cursor.name, node)
      this.due.replace(old, node)
      this.#came(node, old, isRefresh)
    }
    cursor.node = node
  }

  /** Replaces the node where the last walk ended by its renewed record. A checkpoint needs no new row for that (`drainTimed`). */
  renew(cursor: Cursor, node: Node): void {
    const old = cursor.node as Node
    cursor.directory.children?.replace(cursor.name, old, node)
    cursor.node = node
    this.due.renew(old, node)
    this.proof.remove(old)
    this.proof.add(node)
    this.#renewedFrom ??= node.modifiedIndex
  }

  /** Takes away the node where the last walk ended, with all that is in it. */
  take(cursor: Cursor): Node {
    const node = cursor.node
    assert(node !== undefined && node !== this.#root && node !== this.#reserved, 'what is taken away exists')
    cursor.directory.children?.unhang(cursor.name)
    cursor.node = undefined
    this.#went(node)
    this.#changed.set(node.key, undefined)
    if (node.children !== undefined && node.children.size > 0) this.#changed.removeBelow(node)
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
   * The first node to fall due that is still in the tree. Takes at most `ORPHANS_SKIPPED_MAX` orphans out of its way:
   * undefined as well when there are more of them before it. They are swept away soon, and then it shows.
   */
  nextDue(untilMs?: number): Node | undefined {
    for (let skipped = 0; skipped < ORPHANS_SKIPPED_MAX; skipped += 1) {
      const node = this.due.peek(untilMs)
      if (node === undefined || this.find(node.key) === node) return node
      this.due.remove(node)
    }
    return undefined
  }

  /**
   * The first node that is due at `clockMs` and still in the tree. Takes every orphan out of its way that is due as well,
   * however many: how far sweeping has come differs between members, and what expires must not.
   */
  dueAt(clockMs: number): Node | undefined {
    for (;;) {
      const node = this.due.peek(clockMs)
      if (node === undefined) return undefined
      if (this.find(node.key) === node) return node
      this.due.remove(node)
    }
  }

  /**
   * Hangs a node that was read from a row. Its parent is there already: rows come parents first. False: it is not.
   *
   * @param siblings what the call before returned: rows of one directory mostly follow each other, and then need no walk.
   * @returns where the node hangs, or undefined when it is an orphan.
   */
  restore(node: Node, siblings: Siblings | undefined): Siblings | undefined {
    const { key } = node
    let slash = key.length - 1
    // `lastIndexOf` leaves compiled code, which costs more than this loop.
    while (slash > 0 && key.charCodeAt(slash) !== 47) slash -= 1
    const known = siblings !== undefined && siblings.path.length === slash && key.startsWith(siblings.path)
    const found = known ? siblings : this.#siblingsOf(key, slash)
    if (found === undefined || node.createdIndex < found.directory.createdIndex) return undefined
    const children = found.directory.children as Children<Node>
    const name = key.slice(slash + 1)
    if (children.has(name)) return undefined
    children.hang(name, node)
    this.#tally.bytes += nodeBytes(node)
    this.proof.add(node)
    if (node.deadlineMs !== 0) this.due.add(node)
    return found
  }

  #siblingsOf(key: string, slash: number): Siblings | undefined {
    const { blocked, rest, directory } = this.walk(key)
    return blocked === undefined && rest === slash + 1 ? { path: key.slice(0, slash), directory } : undefined
  }

  /** Makes nodes of up to `countMax` files that a start left packed. @returns whether some may be left. */
  unpack(countMax: number): boolean {
    let left = countMax
    for (let last = this.#packed.at(-1); last !== undefined && left > 0; last = this.#packed.at(-1)) {
      left -= last.unpack(left)
      if (last.packed === undefined) this.#packed.pop()
    }
    return this.#packed.length > 0
  }

  /** Hands over what changed since the last call. It stays as it is, however the tree moves on. */
  drainChanged(): Iterable<Change> {
    const changed = this.#changed
    this.#changed = new Changed()
    return changed.values()
  }

  /** Hands over all nodes that have a TTL, if any was renewed since the last call. No orphans may wait. */
  drainTimed(): Timed | undefined {
    const renewedFrom = this.#renewedFrom
    this.#renewedFrom = undefined
    return renewedFrom === undefined ? undefined : { nodes: this.due.all(), renewedFrom }
  }

  /** About how much memory came and went since then. */
  get changedBytes(): number {
    return this.#changed.bytes
  }

  /** About how much a checkpoint writes for those changes. */
  get changedRowBytes(): number {
    return this.#changed.rowBytes
  }

  /** Of the nodes that were removed since then. */
  get removedBytes(): number {
    return this.#changed.removedBytes
  }

  /** True when contents of removed directories wait to be swept. */
  get hasOrphans(): boolean {
    return this.#orphaned.length > 0
  }

  /** Takes at most `countMax` orphans out of the heap, the tally and the proof. */
  sweep(countMax: number): void {
    for (let count = 0; count < countMax; ) {
      const top = this.#orphaned.at(-1)
      if (top === undefined) return
      const next = top.next()
      if (next.done === true) {
        this.#orphaned.pop()
        continue
      }
      count += 1
      this.#went(next.value)
    }
  }

  #came(node: Node, old: Node | undefined, isRefresh = false): void {
    const bytes = nodeBytes(node)
    const oldBytes = old === undefined ? 0 : nodeBytes(old)
    this.#tally.bytes += bytes - oldBytes
    if (old !== undefined) this.proof.remove(old)
    this.proof.add(node)
    const hadChanged = this.#changed.set(node.key, node)
    // Its value is counted already. Counted again, a long one would make every other refresh write a checkpoint.
    if (isRefresh && hadChanged) return
    this.#changed.bytes += Math.max(bytes, oldBytes)
    // A directory is replaced whenever a child comes or goes, and its row is little more than its path.
    this.#changed.rowBytes += node.dir ? node.key.length : bytes
  }

  #went(node: Node): void {
    const bytes = nodeBytes(node)
    this.#tally.bytes -= bytes
    this.#changed.bytes += bytes
    this.#changed.rowBytes += node.key.length
    this.#changed.removedBytes += bytes
    this.proof.remove(node)
    this.due.remove(node)
    if (node.children !== undefined && node.children.size > 0) this.#orphaned.push(node.children.values())
  }

  #makeDirectories(cursor: Cursor, path: string, index: number): Node {
    let directory = cursor.directory
    let start = cursor.rest
    for (;;) {
      const slash = path.indexOf('/', start)
      if (slash === -1) break
      const made = makeDirectory(ownString(path.slice(0, slash)), index, 0, 0, new Children())
      directory.children?.hang(path.slice(start, slash), made)
      this.#came(made, undefined)
      directory = made
      start = slash + 1
    }
    cursor.directory = directory
    cursor.name = path.slice(start)
    cursor.rest = start
    return directory
  }
}
