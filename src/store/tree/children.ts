/**
 * What a directory holds, by name.
 *
 * Owns: finding a child, and what is known of a million keys without looking at each: the census for a listing, and the newest index.
 *
 * A child is filed under a hash of its name, and the name is read from its key. V8 puts each string that is a key of a Map into one table,
 * and walks that table while the program stands still for a full garbage collection: some 60 ms for a million names. Only a child whose
 * hash is taken is filed under its name.
 */
import assert from 'node:assert'
import { ownString } from './path.ts'

const SLASH = 47
const UNDERSCORE = 95

let nextSeed = 0

/** Seeds the hashes of directories made from now on, so that clients cannot choose names that slow them down. No result depends on it. */
export function seedNames(seed: number): void {
  nextSeed = seed | 0
}

/** Children that are still bytes (`packed-files.ts`). Each is handed out once. */
export interface Packed<Child> {
  readonly size: number
  take(name: string): Child | undefined
  takeNext(): Child | undefined
}

interface Filed<Child extends Filed<Child>> {
  readonly key: string
  readonly modifiedIndex: number
  readonly children: Children<Child> | undefined
}

/** `Child` is always `Node`. It is a parameter because a node holds its children, so `node.ts` imports this file. */
export class Children<Child extends Filed<Child>> {
  /** Children that listings leave out. */
  hiddenCount = 0
  /** Names of the child directories. Undefined: there are none. */
  directories: Set<string> | undefined = undefined
  /** Files that a start left as bytes. Each becomes a node when it is first asked for. */
  packed: Packed<Child> | undefined = undefined
  readonly #nodes = new Map<number | string, Child>()
  readonly #seed = nextSeed
  /** Where the name begins in the key of each child. */
  #nameAt = 0
  /** The hash of each child that is filed under its name, with how many they are. */
  #shared: Map<number, number> | undefined
  /** Those among which the directory itself hangs. */
  #above: Children<Child> | undefined
  #newestIndex = 0

  /** The highest `modifiedIndex` that was hung here or further below. It does not fall when that node is taken away. */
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
    return this.#shared?.has(hash) === true ? this.#nodes.get(name) : undefined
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
    return this.hiddenCount === 0 ? nodes : nodes.filter(({ key }) => key.charCodeAt(this.#nameAt) !== UNDERSCORE)
  }

  *keys(): Generator<string, void, void> {
    for (const [name] of this) yield name
  }

  *[Symbol.iterator](): Generator<readonly [name: string, node: Child], void, void> {
    for (const node of this.values()) yield [node.key.slice(this.#nameAt), node]
  }

  /** Puts a child in place, new or over the one of that name. Its key ends with `name`. A directory is never replaced by a file. */
  hang(name: string, node: Child): void {
    this.#unpackNamed(name)
    this.#file(name, node)
  }

  /** As `hang`, over a child that is known to be there. No names have to be compared then. */
  replace(name: string, old: Child, node: Child): void {
    const hash = hashName(name, this.#seed)
    this.#nodes.set(this.#nodes.get(hash) === old ? hash : name, node)
    this.noteIndex(node.modifiedIndex)
  }

  /** Notes the `modifiedIndex` of a child, here and in all directories above. */
  noteIndex(index: number): void {
    let level: Children<Child> | undefined = this
    for (; level !== undefined && level.#newestIndex < index; level = level.#above) level.#newestIndex = index
  }

  /** Makes nodes of up to `countMax` packed files. @returns how many that were. */
  unpack(countMax: number): number {
    let count = 0
    for (; count < countMax && this.packed !== undefined; count += 1) {
      const node = this.packed.takeNext()
      if (node === undefined) {
        this.packed = undefined
        break
      }
      // The first child of a directory is never packed, so it is known where names begin.
      this.#file(node.key.slice(this.#nameAt), node)
    }
    return count
  }

  /** Takes a child away. */
  unhang(name: string): void {
    this.#unpackNamed(name)
    const hash = hashName(name, this.#seed)
    const place = this.#placeOf(name, hash)
    if (!this.#nodes.delete(place)) return
    this.#count(name, hash, place, -1)
    this.directories?.delete(name)
    if (this.directories?.size === 0) this.directories = undefined
  }

  #unpackNamed(name: string): void {
    const node = this.packed?.take(name)
    if (node !== undefined) this.#file(name, node)
  }

  #file(name: string, node: Child): void {
    this.#nameAt = node.key.length - name.length
    assert(node.key.charCodeAt(this.#nameAt - 1) === SLASH, 'the key of a child ends with its name')
    const before = this.#nodes.size
    const hash = hashName(name, this.#seed)
    const place = this.#placeOf(name, hash)
    this.#nodes.set(place, node)
    if (this.#nodes.size > before) this.#count(name, hash, place, 1)
    this.noteIndex(node.modifiedIndex)
    if (node.children === undefined) return
    node.children.#above = this
    this.directories ??= new Set()
    this.directories.add(ownString(name))
  }

  /** Where the child of this name is filed, or would be. */
  #placeOf(name: string, hash: number): number | string {
    const holder = this.#nodes.get(hash)
    if (holder !== undefined) return this.#isNamed(holder, name) ? hash : ownString(name)
    // The child that had taken its hash may be gone.
    return this.#shared?.has(hash) === true && this.#nodes.has(name) ? name : hash
  }

  #count(name: string, hash: number, place: number | string, step: 1 | -1): void {
    if (isHiddenName(name)) this.hiddenCount += step
    if (place === hash) return
    this.#shared ??= new Map()
    const count = (this.#shared.get(hash) ?? 0) + step
    if (count > 0) this.#shared.set(hash, count)
    else this.#shared.delete(hash)
  }

  #isNamed({ key }: Child, name: string): boolean {
    // `endsWith` goes through both strings a character at a time, and takes several times as long.
    return key.length === this.#nameAt + name.length && key.slice(this.#nameAt) === name
  }
}

/** True for a name that listings leave out. */
export function isHiddenName(name: string): boolean {
  return name.charCodeAt(0) === UNDERSCORE
}

/** 30 bits, which V8 keeps without an object. */
export function hashName(name: string, seed: number): number {
  let hash = seed
  for (let at = 0; at < name.length; at += 1) {
    hash = Math.imul(hash ^ name.charCodeAt(at), 0x9e3779b1)
    hash ^= hash >>> 15
  }
  return hash & 0x3fffffff
}
