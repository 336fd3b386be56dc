/**
 * One short text that stands for a whole state, to compare members by.
 *
 * Owns: what goes into it and in which order; taking references in one step, so that a member that serves may hash in slices
 * while the tree moves on. Not a hash for security, and never stored.
 */
import { createHash } from 'node:crypto'
import type { Keyspace } from '../tree/keyspace.ts'
import { compareUtf8, type Listing, takeListing } from '../tree/listing.ts'
import type { Node } from '../tree/node.ts'
import { RESERVED_ROOT, ROOT } from '../tree/path.ts'
import type { Landmarks } from './landmarks.ts'

/** Nodes hashed in one step. */
const NODES_PER_STEP = 256
/** A step also ends after so much text. With long values, that of 256 nodes would take twice the memory of the values. */
const CHARS_PER_STEP = 256 * 1024
/** Nodes of one directory that are sorted at once. */
const RUN = 2048

/** A subtree at one moment. */
interface Taken {
  readonly root: Node
  readonly listing: Listing
}

/** Digests both subtrees, names in order, with the store index and the replicated clock. Hex. */
export function digestTree(tree: Keyspace, clockMs: number): string {
  const steps = digestSteps(tree, clockMs)
  for (;;) {
    const next = steps.next()
    if (next.done === true) return next.value
  }
}

/**
 * The same of this moment, in steps of a millisecond or so: each `next` does one, the last returns the digest.
 *
 * @param landmarks Filled on the way.
 */
export function digestSteps(tree: Keyspace, clockMs: number, landmarks?: Landmarks): Generator<void, string, void> {
  const taken = [ROOT, RESERVED_ROOT].map((path) => {
    const root = tree.find(path) as Node
    return { root, listing: takeListing(root, { recursive: true, hidden: true }) }
  })
  return digestTaken(`${tree.storeIndex} ${clockMs}\n`, taken, landmarks)
}

function* digestTaken(
  head: string,
  taken: readonly Taken[],
  landmarks: Landmarks | undefined,
): Generator<void, string, void> {
  const hash = createHash('sha256').update(head)
  let text = ''
  let nodes = 0
  let chars = 0
  for (const { root, listing } of taken) {
    text += describe(root)
    const levels = [{ listing, next: yield* inOrder(listing.nodes) }]
    for (let level = levels.at(-1); level !== undefined; level = levels.at(-1)) {
      const node = level.next()
      if (node === undefined) {
        levels.pop()
        continue
      }
      text += describe(node)
      const below = level.listing.below?.get(node)
      if (below !== undefined) levels.push({ listing: below, next: yield* inOrder(below.nodes) })
      nodes += 1
      const isLong = chars + text.length >= CHARS_PER_STEP
      if (!isLong && nodes % Math.min(landmarks?.spacing ?? NODES_PER_STEP, NODES_PER_STEP) !== 0) continue
      hash.update(text)
      landmarks?.add(text, nodes, node.key)
      chars += text.length
      text = ''
      if (!isLong && nodes % NODES_PER_STEP !== 0) continue
      chars = 0
      yield
    }
  }
  return hash.update(text).digest('hex')
}

/** The next node; undefined at the end. */
type Source = () => Node | undefined

/**
 * Nodes by their keys, in byte order. What is longer than a run is merged on the way, by a tree of merges of two: a sorted copy of a
 * million would have to be got from the system at once, which can hold the loop for longer than anything else here.
 */
function* inOrder(nodes: readonly Node[]): Generator<void, Source, void> {
  let sources: Source[] = []
  for (let start = 0; start < nodes.length; start += RUN) {
    if (start > 0) yield
    sources.push(sourceOf(nodes.slice(start, start + RUN).sort((a, b) => compareUtf8(a.key, b.key))))
  }
  while (sources.length > 1) {
    const merged: Source[] = []
    for (let at = 0; at < sources.length; at += 2) {
      const [left, right] = sources.slice(at, at + 2) as [Source, Source?]
      merged.push(right === undefined ? left : merge(left, right))
    }
    sources = merged
  }
  return sources[0] ?? (() => undefined)
}

function sourceOf(run: readonly Node[]): Source {
  let at = 0
  return () => run[at++]
}

function merge(left: Source, right: Source): Source {
  let a = left()
  let b = right()
  return () => {
    const isLeft = b === undefined || (a !== undefined && compareUtf8(a.key, b.key) < 0)
    const node = isLeft ? a : b
    if (isLeft) a = left()
    else b = right()
    return node
  }
}

function describe(node: Node): string {
  const { key, value, dir, createdIndex, modifiedIndex, deadlineMs, expirationMs } = node
  const due = deadlineMs === 0 ? [] : [deadlineMs, expirationMs]
  return `${JSON.stringify([key, dir, value, createdIndex, modifiedIndex, ...due])}\n`
}
