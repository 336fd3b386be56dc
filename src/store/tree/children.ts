/**
 * The children of a directory, by name. It also tracks hidden children, subdirectories and the newest index, so that no query has to scan
 * every child.
 *
 * A child is keyed by a hash of its name, and the name is read from its key. V8 interns each string that is a Map key, and scans that table
 * during the pause of a full garbage collection: some 60 ms for a million names. Only a child whose hash collides is keyed by its name.
 */
import assert from 'node:assert'
import { copyString } from './path.ts'

const SLASH = 47
const UNDERSCORE = 95

let nextSeed = 0

/** Seeds the hashes of directories made from now on, so that clients cannot choose names that slow them down. No result depends on it. */
export function seedNameHashes(seed: number): void {
  nextSeed = seed | 0
}

/** Children that are not decoded yet (`packed-files.ts`). Each is returned once. */
export interface PackedChildren<Child> {
  readonly size: number
  take(name: string): Child | undefined
  takeNext(): Child | undefined
}

interface ChildLike<Child extends ChildLike<Child>> {
  readonly key: string
  readonly modifiedIndex: number
  readonly children: Children<Child> | undefined
}

/** `Child` is always `Node`. It is a parameter because a node holds its children, so `node.ts` imports this file. */
export class Children<Child extends ChildLike<Child>> {
  /** Children that listings leave out. */
  hiddenCount = 0
  /** Names of the child directories. Undefined: there are none. */
  directories: Set<string> | undefined = undefined
  /** Files that were left undecoded at startup. Each becomes a node on first access. */
  packed: PackedChildren<Child> | undefined = undefined
  readonly #nodes = new Map<number | string, Child>()
  readonly #seed = nextSeed
  /** Where the name begins in the key of each child. */
  #nameOffset = 0
  /** For each colliding hash, the number of children that are keyed by name instead. */
  #collisions: Map<number, number> | undefined
  /** The children of the parent directory. */
  #parent: Children<Child> | undefined
  #newestIndex = 0

  /** The highest `modifiedIndex` ever stored in this subtree. It does not decrease when that node is removed. */
  get newestIndex(): number {
    return this.#newestIndex
  }

  get size(): number {
    return this.#nodes.size + (this.packed?.size ?? 0)
  }

  get(name: string): Child | undefined {
    this.#unpackNamed(name)
    const hash = hashName(name, this.#seed)
    const node = this.#nodes.get(hash)
    if (node !== undefined && this.#isNamed(node, name)) return node
    return this.#collisions?.has(hash) === true ? this.#nodes.get(name) : undefined
  }

  has(name: string): boolean {
    return this.get(name) !== undefined
  }

  values(): MapIterator<Child> {
    this.unpack(Number.POSITIVE_INFINITY)
    return this.#nodes.values()
  }

  /** The children that listings show. */
  visible(): Child[] {
    const nodes = Array.from(this.values())
    return this.hiddenCount === 0 ? nodes : nodes.filter(({ key }) => key.charCodeAt(this.#nameOffset) !== UNDERSCORE)
  }

  *keys(): Generator<string, void, void> {
    for (const [name] of this) yield name
  }

  *[Symbol.iterator](): Generator<readonly [name: string, node: Child], void, void> {
    for (const node of this.values()) yield [node.key.slice(this.#nameOffset), node]
  }

  /** Adds a child, or replaces the one with that name. Its key ends with `name`. A directory is never replaced by a file. */
  set(name: string, node: Child): void {
    this.#unpackNamed(name)
    this.#insert(name, node)
  }

  /** Like `set`, for a child that is known to exist. It avoids comparing names. */
  replace(name: string, old: Child, node: Child): void {
    const hash = hashName(name, this.#seed)
    this.#nodes.set(this.#nodes.get(hash) === old ? hash : name, node)
    this.raiseNewestIndex(node.modifiedIndex)
  }

  /** Raises `newestIndex` to a child's `modifiedIndex`, here and in all ancestors. */
  raiseNewestIndex(index: number): void {
    let level: Children<Child> | undefined = this
    for (; level !== undefined && level.#newestIndex < index; level = level.#parent) level.#newestIndex = index
  }

  /** Decodes up to `countMax` packed files into nodes. @returns The number decoded. */
  unpack(countMax: number): number {
    let count = 0
    for (; count < countMax && this.packed !== undefined; count += 1) {
      const node = this.packed.takeNext()
      if (node === undefined) {
        this.packed = undefined
        break
      }
      // The first child of a directory is never packed, so `#nameOffset` is already set.
      this.#insert(node.key.slice(this.#nameOffset), node)
    }
    return count
  }

  delete(name: string): void {
    this.#unpackNamed(name)
    const hash = hashName(name, this.#seed)
    const mapKey = this.#mapKeyOf(name, hash)
    if (!this.#nodes.delete(mapKey)) return
    this.#updateCounts(name, hash, mapKey, -1)
    this.directories?.delete(name)
    if (this.directories?.size === 0) this.directories = undefined
  }

  #unpackNamed(name: string): void {
    const node = this.packed?.take(name)
    if (node !== undefined) this.#insert(name, node)
  }

  #insert(name: string, node: Child): void {
    this.#nameOffset = node.key.length - name.length
    assert(node.key.charCodeAt(this.#nameOffset - 1) === SLASH, 'the key of a child ends with its name')
    const before = this.#nodes.size
    const hash = hashName(name, this.#seed)
    const mapKey = this.#mapKeyOf(name, hash)
    this.#nodes.set(mapKey, node)
    if (this.#nodes.size > before) this.#updateCounts(name, hash, mapKey, 1)
    this.raiseNewestIndex(node.modifiedIndex)
    if (node.children === undefined) return
    node.children.#parent = this
    this.directories ??= new Set()
    this.directories.add(copyString(name))
  }

  /** The Map key under which the child with this name is, or would be, stored. */
  #mapKeyOf(name: string, hash: number): number | string {
    const existing = this.#nodes.get(hash)
    if (existing !== undefined) return this.#isNamed(existing, name) ? hash : copyString(name)
    // The child that it collided with may have been removed.
    return this.#collisions?.has(hash) === true && this.#nodes.has(name) ? name : hash
  }

  #updateCounts(name: string, hash: number, mapKey: number | string, step: 1 | -1): void {
    if (isHiddenName(name)) this.hiddenCount += step
    if (mapKey === hash) return
    this.#collisions ??= new Map()
    const count = (this.#collisions.get(hash) ?? 0) + step
    if (count > 0) this.#collisions.set(hash, count)
    else this.#collisions.delete(hash)
  }

  #isNamed({ key }: Child, name: string): boolean {
    // `endsWith` goes through both strings a character at a time, and takes several times as long.
    return key.length === this.#nameOffset + name.length && key.slice(this.#nameOffset) === name
  }
}

/** True for a name that listings leave out. */
export function isHiddenName(name: string): boolean {
  return name.charCodeAt(0) === UNDERSCORE
}

/** A 30-bit hash, which V8 stores as a small integer without a heap object. */
export function hashName(name: string, seed: number): number {
  let hash = seed
  for (let at = 0; at < name.length; at += 1) {
    hash = Math.imul(hash ^ name.charCodeAt(at), 0x9e3779b1)
    hash ^= hash >>> 15
  }
  return hash & 0x3fffffff
}
