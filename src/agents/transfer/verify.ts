/**
 * Verifies that the target has the same keys as the source. It counts and digests both trees, and lists the differences. It writes nothing.
 *
 * The trees are read one after the other, and the source once more to name missing paths. The source may change in between. So a path that
 * had an event meanwhile is compared with that event. Each path that differs is then rechecked a few times, while events are still being
 * applied. The digests reflect the moments of reading, so after changes they may differ although the trees are equal.
 */
import { setTimeout as wait } from 'node:timers/promises'
import { hashNode, hashPath, isSameHash, NodeSetDigest } from './fingerprint.ts'
import { inOrderIndex } from './in-order.ts'
import { NodeFlag, type NodeTable } from './node-table.ts'
import type { TransferCounts } from './progress.ts'
import type { ReadableTree, TreeNode } from './tree.ts'
import { WorkerPool } from './worker-pool.ts'

/** The most differences that are listed and rechecked. Further ones are only counted. */
const DIFFERING_MAX = 1_000
/** The most rechecks of a path that differs. */
const RECHECKS_MAX = 20
const RECHECK_PAUSE_MS = 250
const RECHECK_CONCURRENCY = 16
/** A node that expires this soon may already be gone on one side. */
const NEARLY_EXPIRED_S = 2

export interface TreeDifference {
  readonly path: string
  /** `twice at the source`: keys with different bytes that the API shows under the same name. At most one of them can be copied. */
  readonly kind: 'missing' | 'differs' | 'only at the target' | 'twice at the source'
}

export interface TreeVerification {
  readonly equal: boolean
  /** The node counts and digests cover the source's nodes, and the target's nodes with the same paths. */
  readonly sourceNodes: number
  readonly targetNodes: number
  readonly sourceDigest: string
  readonly targetDigest: string
  /** The first `DIFFERING_MAX` differences. */
  readonly differences: readonly TreeDifference[]
  readonly differenceCount: number
  /** The number of paths that were changing, and were equal when compared individually. */
  readonly settled: number
  /** Nodes that only the target has, and that this transfer did not write. */
  readonly extras: number
  /** A sample of the paths that `extras` counts. */
  readonly extraPaths: readonly string[]
  /** The largest index in the name of an in-order key at the source, or 0 if there is none. */
  readonly inOrderIndex: number
}

export interface VerifyOptions {
  readonly source: ReadableTree
  readonly targetTree: ReadableTree
  readonly table: NodeTable
  /** If true, a node that only the target has counts as a difference. */
  readonly mirror: boolean
  /** Reads one node from either side, by its path at the target. Undefined if the source cannot read single nodes. */
  readonly peek:
    | undefined
    | {
        source(path: string): Promise<TreeNode | undefined>
        target(path: string): Promise<TreeNode | undefined>
      }
  /** Whether the target refused to write the path. Such a path is known to differ and is reported elsewhere, so it is not rechecked. */
  readonly isRefused?: (path: string) => boolean
  readonly counts: TransferCounts
  readonly signal: AbortSignal
}

const EXTRA_PATHS_MAX = 5

/** Compares both trees. @throws ClientError; TransferError; the signal's reason. */
export async function verifyTrees(options: VerifyOptions): Promise<TreeVerification> {
  const { table, peek } = options
  table.clearFlagOnAll(NodeFlag.source | NodeFlag.target | NodeFlag.changed)
  const differences: TreeDifference[] = []
  const extraPaths: string[] = []
  let differenceCount = 0
  const addDifference = (path: string, kind: TreeDifference['kind']): void => {
    differenceCount += 1
    if (differences.length < DIFFERING_MAX) differences.push({ path, kind })
  }
  const { digest: sourceDigest, inOrderIndex: largestInOrderIndex } = await readSource(options, addDifference)
  const { digest: targetDigest, extras, changed } = await readTarget(options, addDifference, extraPaths)
  const missing = table.count(NodeFlag.source, NodeFlag.target)
  if (missing > 0) await findMissingPaths(options, addDifference)
  const remaining =
    peek === undefined || differenceCount > differences.length
      ? differences
      : await recheckDifferences(options, peek, differences)
  const cleared = differences.length - remaining.length
  const settled = changed + cleared
  // If no path differs and none was changing, the counts and digests must match too.
  const mayDigestsDiffer = missing > 0 || settled > 0
  const hasSameDigest = sourceDigest.nodes === targetDigest.nodes && sourceDigest.toString() === targetDigest.toString()
  return {
    equal: remaining.length === 0 && (hasSameDigest || mayDigestsDiffer),
    sourceNodes: sourceDigest.nodes,
    targetNodes: targetDigest.nodes,
    sourceDigest: sourceDigest.toString(),
    targetDigest: targetDigest.toString(),
    differences: remaining,
    differenceCount: differenceCount - cleared,
    settled,
    extras,
    extraPaths,
    inOrderIndex: largestInOrderIndex,
  }
}

async function readSource(
  { source, table, counts, signal }: VerifyOptions,
  addDifference: (path: string, kind: TreeDifference['kind']) => void,
): Promise<{ readonly digest: NodeSetDigest; readonly inOrderIndex: number }> {
  const digest = new NodeSetDigest()
  let largest = 0
  const { index, nodes } = await source.list(signal)
  for await (const batch of nodes) {
    signal.throwIfAborted()
    for (const node of batch) {
      if (isExpired(node)) continue
      const fingerprint = hashNode(node)
      digest.add(fingerprint)
      const path = hashPath(node.path)
      const slot = table.find(path)
      if (slot >= 0 && table.hasFlag(slot, NodeFlag.source)) addDifference(node.path, 'twice at the source')
      // The content from an event is at least as new as this listing, or else another event will follow.
      const isNewer = slot >= 0 && table.hasFlag(slot, NodeFlag.changed)
      table.setFlag(isNewer ? slot : table.put(path, fingerprint), NodeFlag.source)
      largest = Math.max(largest, inOrderIndex(node.path, index))
      counts.compared += 1
    }
  }
  return { digest, inOrderIndex: largest }
}

async function readTarget(
  { targetTree, table, mirror, counts, signal }: VerifyOptions,
  addDifference: (path: string, kind: TreeDifference['kind']) => void,
  extraPaths: string[],
): Promise<{ readonly digest: NodeSetDigest; readonly extras: number; readonly changed: number }> {
  const digest = new NodeSetDigest()
  let extras = 0
  let changed = 0
  const { nodes } = await targetTree.list(signal)
  for await (const batch of nodes) {
    signal.throwIfAborted()
    for (const node of batch) {
      const slot = table.find(hashPath(node.path))
      const fingerprint = hashNode(node)
      counts.compared += 1
      if (slot >= 0 && table.hasFlag(slot, NodeFlag.source)) {
        table.setFlag(slot, NodeFlag.target)
        digest.add(fingerprint)
        if (!table.hasContent(slot, fingerprint)) addDifference(node.path, 'differs')
        else if (table.hasFlag(slot, NodeFlag.changed)) changed += 1
        continue
      }
      if (slot >= 0 && table.hasFlag(slot, NodeFlag.changed) && table.hasContent(slot, fingerprint)) {
        digest.add(fingerprint)
        changed += 1
        continue
      }
      if (node.ttlSeconds !== undefined && node.ttlSeconds <= NEARLY_EXPIRED_S) continue
      if (mirror || (slot >= 0 && table.hasFlag(slot, NodeFlag.imported))) {
        digest.add(fingerprint)
        addDifference(node.path, 'only at the target')
        continue
      }
      extras += 1
      if (extraPaths.length < EXTRA_PATHS_MAX) extraPaths.push(node.path)
    }
  }
  return { digest, extras, changed }
}

async function findMissingPaths(
  { source, table, signal }: VerifyOptions,
  addDifference: (path: string, kind: TreeDifference['kind']) => void,
): Promise<void> {
  const { nodes } = await source.list(signal)
  for await (const batch of nodes) {
    signal.throwIfAborted()
    for (const node of batch) {
      const slot = table.find(hashPath(node.path))
      const isMissing = slot >= 0 && table.hasFlag(slot, NodeFlag.source) && !table.hasFlag(slot, NodeFlag.target)
      if (isMissing && !isNearlyExpired(node)) addDifference(node.path, 'missing')
    }
  }
}

/** Rechecks each path until both sides agree, at most `RECHECKS_MAX` times. Returns the paths that still differ. */
async function recheckDifferences(
  { signal, isRefused, counts }: VerifyOptions,
  peek: NonNullable<VerifyOptions['peek']>,
  differences: readonly TreeDifference[],
): Promise<readonly TreeDifference[]> {
  const permanent: TreeDifference[] = []
  let remaining: TreeDifference[] = []
  for (const difference of differences) {
    const isPermanent = difference.kind === 'twice at the source' || isRefused?.(difference.path) === true
    ;(isPermanent ? permanent : remaining).push(difference)
  }
  for (let rechecks = 0; remaining.length > 0 && rechecks < RECHECKS_MAX; rechecks += 1) {
    if (rechecks > 0) await wait(RECHECK_PAUSE_MS, undefined, { signal })
    const stillDifferent: TreeDifference[] = []
    const workers = new WorkerPool(RECHECK_CONCURRENCY)
    counts.left = remaining.length
    try {
      for (const difference of remaining) {
        signal.throwIfAborted()
        await workers.add(async () => {
          const [sourceNode, targetNode] = await Promise.all([
            peek.source(difference.path),
            peek.target(difference.path),
          ])
          if (isSame(sourceNode, targetNode)) counts.left -= 1
          else stillDifferent.push(difference)
        })
      }
      await workers.drain()
    } finally {
      await workers.waitUntilIdle()
    }
    remaining = stillDifferent
  }
  counts.left = 0
  return [...permanent, ...remaining]
}

function isSame(source: TreeNode | undefined, target: TreeNode | undefined): boolean {
  if (source === undefined || target === undefined) {
    const one = source ?? target
    return one === undefined || isNearlyExpired(one)
  }
  return isSameHash(hashNode(source), hashNode(target))
}

function isExpired({ ttlSeconds }: TreeNode): boolean {
  return ttlSeconds !== undefined && ttlSeconds <= 0
}

function isNearlyExpired({ ttlSeconds }: TreeNode): boolean {
  return ttlSeconds !== undefined && ttlSeconds <= NEARLY_EXPIRED_S
}
