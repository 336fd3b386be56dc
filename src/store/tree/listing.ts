/**
 * Builds, narrows and sorts the listing that a GET of a directory returns.
 *
 * Node references are captured in one step, so that the HTTP layer can render them in slices while the tree changes.
 */
import assert from 'node:assert'
import { Children, isHiddenName } from './children.ts'
import type { Node } from './node.ts'

/** The children of one directory at one moment. Hidden children are included only on request. */
export interface DirectoryListing {
  /** In the order in which they are shown. */
  nodes: readonly Node[]
  /** Recursive only: the contents of the child directories among `nodes`, also of empty ones. */
  readonly subdirectories: ReadonlyMap<Node, DirectoryListing> | undefined
}

export interface ListingOptions {
  /** The whole subtree rather than the children. */
  readonly recursive: boolean
  /** Includes hidden keys, whose names begin with `_`. */
  readonly hidden?: boolean
}

const NO_SUBDIRECTORIES: ReadonlyMap<Node, DirectoryListing> = new Map()

/**
 * Captures the listing of `directory`, in one step and without copying nodes. It is unordered; see `sortListing`. A hidden directory that
 * is requested directly lists its children.
 */
export function captureListing(directory: Node, options: ListingOptions): DirectoryListing {
  const { recursive, hidden = false } = options
  const top = captureLevel(directory, recursive, hidden)
  const pending = recursive ? [{ directory, listing: top }] : []
  for (let level = pending.pop(); level !== undefined; level = pending.pop()) {
    const { children } = level.directory
    if (children?.directories === undefined) continue
    const subdirectories = level.listing.subdirectories as Map<Node, DirectoryListing>
    for (const name of children.directories) {
      if (!hidden && isHiddenName(name)) continue
      const child = children.get(name) as Node
      const listing = captureLevel(child, true, hidden)
      subdirectories.set(child, listing)
      if (child.children?.directories !== undefined) pending.push({ directory: child, listing })
    }
  }
  return top
}

function captureLevel(directory: Node, recursive: boolean, hidden: boolean): DirectoryListing {
  const { children } = directory
  assert(children !== undefined, 'only a directory is listed')
  const subdirectories = recursive ? (children.directories === undefined ? NO_SUBDIRECTORIES : new Map()) : undefined
  return { nodes: hidden ? Array.from(children.values()) : children.visible(), subdirectories }
}

/** A directory with this many children is scanned in about a millisecond. */
const SMALL_QUEUE_NODES_MAX = 10_000
const ZERO = 48

/** Whether `narrowToTicket` takes negligible time. A larger queue must wait for a time slice. */
export function isSmallQueue({ children }: Node): boolean {
  return (children?.size ?? 0) <= SMALL_QUEUE_NODES_MAX
}

/**
 * Returns a copy of `directory` with at most three children: the one with the lowest number, the one before `ticket`, and `ticket` itself.
 * Only names of digits count, in numeric order. That must stay the order of `client/coordination/queue.ts`, or a lock could get two holders.
 *
 * This keeps each of n waiters from being sent all n keys. The names are still scanned, since a sorted index would cost every write.
 */
export function narrowToTicket(directory: Node, ticket: number): Node {
  const nameAt = directory.key === '/' ? 1 : directory.key.length + 1
  let first: Node | undefined
  let firstNumber = 0
  let previous: Node | undefined
  let previousNumber = -1
  let own: Node | undefined
  for (const node of directory.children?.values() ?? []) {
    const number = numberAt(node.key, nameAt)
    if (number === undefined) continue
    if (first === undefined || number < firstNumber) {
      first = node
      firstNumber = number
    }
    if (number === ticket) own = node
    else if (number < ticket && number > previousNumber) {
      previous = node
      previousNumber = number
    }
  }
  const children = new Children<Node>()
  for (const node of [first, previous, own]) {
    if (node === undefined) continue
    // A subdirectory is replaced by an empty copy, since `set` would take its children out of the tree.
    children.set(node.key.slice(nameAt), node.dir ? { ...node, children: new Children() } : node)
  }
  return { ...directory, children }
}

/** Returns the number that `key` ends with from `at` on, or undefined if it has other characters there. */
function numberAt(key: string, at: number): number | undefined {
  let number = 0
  for (; at < key.length; at += 1) {
    const digit = key.charCodeAt(at) - ZERO
    if (digit < 0 || digit > 9) return undefined
    number = number * 10 + digit
  }
  return number
}

/** Runs of this length are sorted at once. Longer lists are merged from such runs, and the sort yields in between. */
const SORT_RUN_LENGTH = 2048

/**
 * Sorts every level by full key, in UTF-8 byte order. It is a generator because a million keys take a second. Each `next` does about a
 * millisecond of work, so a small listing needs only one.
 */
export function* sortListing(listing: DirectoryListing): Generator<void, void, void> {
  const pending = [listing]
  let steps = 0
  for (let level = pending.pop(); level !== undefined; level = pending.pop()) {
    if (level.nodes.length <= SORT_RUN_LENGTH) level.nodes = [...level.nodes].sort(compareNodes)
    else level.nodes = yield* mergeSort(level.nodes)
    steps += level.nodes.length + 1
    if (level.subdirectories !== undefined)
      for (const subdirectories of level.subdirectories.values()) pending.push(subdirectories)
    if (steps < SORT_RUN_LENGTH) continue
    steps = 0
    yield
  }
}

function* mergeSort(nodes: readonly Node[]): Generator<void, Node[], void> {
  let from: Node[] = []
  for (let start = 0; start < nodes.length; start += SORT_RUN_LENGTH) {
    for (const node of nodes.slice(start, start + SORT_RUN_LENGTH).sort(compareNodes)) from.push(node)
    yield
  }
  let into = new Array<Node>(nodes.length)
  for (let width = SORT_RUN_LENGTH; width < nodes.length; width *= 2) {
    let steps = 0
    for (let start = 0; start < nodes.length; start += width * 2) {
      const middle = Math.min(start + width, nodes.length)
      const end = Math.min(start + width * 2, nodes.length)
      let left = start
      let right = middle
      for (let at = start; at < end; at += 1) {
        const takeLeft = right >= end || (left < middle && compareNodes(from[left] as Node, from[right] as Node) <= 0)
        into[at] = (takeLeft ? from[left++] : from[right++]) as Node
        steps += 1
        if (steps % (SORT_RUN_LENGTH * 4) === 0) yield
      }
    }
    const sorted = into
    into = from
    from = sorted
  }
  return from
}

function compareNodes(a: Node, b: Node): number {
  return compareUtf8(a.key, b.key)
}

/**
 * Byte order of the UTF-8 forms, without making them. It differs from the order of JavaScript only where one text has a
 * surrogate (a character above U+FFFF) and the other a character from U+E000 to U+FFFF.
 */
export function compareUtf8(a: string, b: string): number {
  if (a === b) return 0
  const length = Math.min(a.length, b.length)
  for (let at = 0; at < length; at += 1) {
    const left = a.charCodeAt(at)
    const right = b.charCodeAt(at)
    if (left === right) continue
    const leftSurrogate = left >= 0xd800 && left < 0xe000
    const rightSurrogate = right >= 0xd800 && right < 0xe000
    if (leftSurrogate !== rightSurrogate && left >= 0xd800 && right >= 0xd800) return leftSurrogate ? 1 : -1
    return left - right
  }
  return a.length - b.length
}
