/**
 * Computes a digest of the whole state, for comparing members. It is not meant for security, and is never stored.
 *
 * Node references are captured in one step, so a serving member can hash them in slices while the tree changes.
 */
import { createHash } from 'node:crypto'
import type { Keyspace } from '../tree/keyspace.ts'
import { captureListing, compareUtf8, type DirectoryListing } from '../tree/listing.ts'
import type { Node } from '../tree/node.ts'
import { RESERVED_ROOT, ROOT } from '../tree/path.ts'
import type { ChecksumSamples } from './checksum-samples.ts'

/** Nodes hashed in one step. */
const NODES_PER_STEP = 256
/** A step also ends after this much text. With long values, the text of 256 nodes would take twice the memory of the values. */
const CHARS_PER_STEP = 256 * 1024
/** Nodes of one directory that are sorted at once. */
const SORT_RUN_LENGTH = 2048

/** A subtree at one moment. */
interface CapturedSubtree {
  readonly root: Node
  readonly listing: DirectoryListing
}

/** Returns the hex digest of the user keys and the reserved subtree, in key order, together with the store index and the replicated clock. */
export function digestTree(tree: Keyspace, clockMs: number): string {
  const steps = digestSteps(tree, clockMs)
  for (;;) {
    const next = steps.next()
    if (next.done === true) return next.value
  }
}

/**
 * Computes the digest of the current state in steps of about a millisecond. Each `next` does one step, and the last returns the digest.
 *
 * @param samples Receives intermediate checksums.
 */
export function digestSteps(tree: Keyspace, clockMs: number, samples?: ChecksumSamples): Generator<void, string, void> {
  const subtrees = [ROOT, RESERVED_ROOT].map((path) => {
    const root = tree.find(path) as Node
    return { root, listing: captureListing(root, { recursive: true, hidden: true }) }
  })
  return digestSubtrees(`${tree.storeIndex} ${clockMs}\n`, subtrees, samples)
}

function* digestSubtrees(
  header: string,
  subtrees: readonly CapturedSubtree[],
  samples: ChecksumSamples | undefined,
): Generator<void, string, void> {
  const hash = createHash('sha256').update(header)
  let text = ''
  let nodes = 0
  let chars = 0
  for (const { root, listing } of subtrees) {
    text += serializeNode(root)
    const levels = [{ listing, next: yield* inOrder(listing.nodes) }]
    for (let level = levels.at(-1); level !== undefined; level = levels.at(-1)) {
      const node = level.next()
      if (node === undefined) {
        levels.pop()
        continue
      }
      text += serializeNode(node)
      const subdirectory = level.listing.subdirectories?.get(node)
      if (subdirectory !== undefined) levels.push({ listing: subdirectory, next: yield* inOrder(subdirectory.nodes) })
      nodes += 1
      const isTextFull = chars + text.length >= CHARS_PER_STEP
      if (!isTextFull && nodes % Math.min(samples?.spacing ?? NODES_PER_STEP, NODES_PER_STEP) !== 0) continue
      hash.update(text)
      samples?.add(text, nodes, node.key)
      chars += text.length
      text = ''
      if (!isTextFull && nodes % NODES_PER_STEP !== 0) continue
      chars = 0
      yield
    }
  }
  return hash.update(text).digest('hex')
}

/** The next node; undefined at the end. */
type NodeSource = () => Node | undefined

/**
 * Returns the nodes in byte order of their keys. Sorted runs are merged lazily, by a binary tree of merges. A sorted copy of a million
 * nodes would need one large allocation, which can block the event loop for longer than any other step here.
 */
function* inOrder(nodes: readonly Node[]): Generator<void, NodeSource, void> {
  let sources: NodeSource[] = []
  for (let start = 0; start < nodes.length; start += SORT_RUN_LENGTH) {
    if (start > 0) yield
    sources.push(sourceOf(nodes.slice(start, start + SORT_RUN_LENGTH).sort((a, b) => compareUtf8(a.key, b.key))))
  }
  while (sources.length > 1) {
    const merged: NodeSource[] = []
    for (let at = 0; at < sources.length; at += 2) {
      const [left, right] = sources.slice(at, at + 2) as [NodeSource, NodeSource?]
      merged.push(right === undefined ? left : merge(left, right))
    }
    sources = merged
  }
  return sources[0] ?? (() => undefined)
}

function sourceOf(run: readonly Node[]): NodeSource {
  let at = 0
  return () => run[at++]
}

function merge(left: NodeSource, right: NodeSource): NodeSource {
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

function serializeNode(node: Node): string {
  const { key, value, dir, createdIndex, modifiedIndex, deadlineMs, expirationMs } = node
  const expiry = deadlineMs === 0 ? [] : [deadlineMs, expirationMs]
  return `${JSON.stringify([key, dir, value, createdIndex, modifiedIndex, ...expiry])}\n`
}
