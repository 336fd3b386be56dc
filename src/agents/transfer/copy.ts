/**
 * Makes the target's tree like the source's, writing only what differs.
 *
 * Owns: one pass: read the target, read the source beside it, write differences, remove what is gone. Leaves to others: what
 * changes meanwhile (feed, apply), proving that it worked (verify).
 */
import { TransferError } from './errors.ts'
import { printOfNode, printOfPath } from './fingerprint.ts'
import { Mark, type NodeTable } from './node-table.ts'
import type { Counts } from './progress.ts'
import type { Target } from './target.ts'
import type { Tree, TreeNode } from './tree.ts'
import type { TtlKeeper } from './ttl-keeper.ts'
import { WorkerPool } from './worker-pool.ts'
import { removeWritten } from './written-keys.ts'

/** TTLs that differ by no more than this are left alone: whole seconds, rounded up, read at different moments. */
const TTL_SLACK_S = 2

export interface CopyOptions {
  readonly source: Tree
  readonly targetTree: Tree
  readonly target: Target
  /** What this run knows; kept from pass to pass. */
  readonly table: NodeTable
  /** Remove what only the target has, whoever wrote it. Otherwise only what this run wrote. */
  readonly mirror: boolean
  /** Writes at once. */
  readonly concurrency: number
  readonly counts: Counts
  /** Hears of every node with a TTL. */
  readonly ttls: TtlKeeper | undefined
  readonly signal: AbortSignal
}

/**
 * Runs one pass.
 *
 * @returns the source's store index from which on changes have to be followed.
 * @throws ClientError; TransferError; the signal's reason.
 */
export async function copyTree(options: CopyOptions): Promise<number> {
  const { table, source, counts, signal } = options
  table.unmarkAll(Mark.target | Mark.source | Mark.directory)
  const targetHasData = await readTarget(options)
  const workers = new WorkerPool(options.concurrency)
  const listing = await source.list(signal)
  let sourceHasData = false
  /** Keys where the target has a directory, which can only go once it is empty. */
  const inTheWay: TreeNode[] = []
  try {
    for await (const batch of listing.nodes) {
      for (const node of batch) {
        signal.throwIfAborted()
        sourceHasData ||= isData(node)
        counts.read += 1
        await copyNode(options, node, workers, inTheWay)
      }
    }
    await workers.drain()
  } finally {
    await workers.settle()
  }
  if (options.mirror && targetHasData && !sourceHasData) {
    const sentence =
      'the source has no key without a TTL, so --delete would empty the target; if you mean that, use muster rm --recursive'
    throw new TransferError('MUSTER_TRANSFER_NOTHING_THERE', sentence)
  }
  await removeGone(options)
  for (const node of inTheWay) {
    await options.target.remove(node.path, { dir: true, recursive: options.mirror })
    if (await options.target.put(node)) counts.written += 1
  }
  return listing.index
}

/** A wiped cluster soon has registrations and muster's own notes again, so those do not count. */
function isData({ path, dir, ttlSeconds }: TreeNode): boolean {
  return !dir && ttlSeconds === undefined && !path.includes('/_muster_')
}

/** @returns whether any node `isData`. */
async function readTarget({ targetTree, table, signal }: CopyOptions): Promise<boolean> {
  let hasData = false
  const { nodes } = await targetTree.list(signal)
  for await (const batch of nodes) {
    for (const node of batch) {
      const slot = table.put(printOfPath(node.path), printOfNode(node))
      table.mark(slot, Mark.target | (node.dir ? Mark.directory : 0))
      table.setDue(slot, dueOf(node))
      hasData ||= isData(node)
    }
  }
  return hasData
}

async function copyNode(
  options: CopyOptions,
  node: TreeNode,
  workers: WorkerPool,
  inTheWay: TreeNode[],
): Promise<void> {
  const { table, target, counts, ttls } = options
  const path = printOfPath(node.path)
  const content = printOfNode(node)
  let slot = table.find(path)
  const isThere = slot >= 0 && table.has(slot, Mark.target)
  const wasDirectory = isThere && table.has(slot, Mark.directory)
  if (node.ttlSeconds !== undefined && node.ttlSeconds <= 0) {
    // It is due: the source is about to remove it. At the target it goes the same way.
    if (slot >= 0) table.mark(slot, Mark.source)
    counts.expired += 1
    return
  }
  if (node.ttlSeconds === undefined) ttls?.forget(node.path)
  else ttls?.track(node.path, node.ttlSeconds)
  const isEqual = isThere && table.hasContent(slot, content)
  const isOnTime = isEqual && Math.abs(table.due(slot) - dueOf(node)) <= TTL_SLACK_S
  if (!isThere || !isEqual) slot = table.put(path, content)
  table.mark(slot, Mark.source | Mark.imported)
  table.setDue(slot, dueOf(node))
  if (isEqual && isOnTime) {
    counts.equal += 1
    return
  }
  const { ttlSeconds } = node
  if (isEqual && ttlSeconds !== undefined) {
    await workers.add(async () => {
      await ttls?.settled(node.path)
      if (!(await target.refresh(node, ttlSeconds))) await target.put(node)
      counts.written += 1
    })
    return
  }
  if (isThere && wasDirectory && !node.dir) {
    inTheWay.push(node)
    return
  }
  if (isThere && node.dir && !wasDirectory) {
    // A directory in place of a key: nothing below may be written before.
    await workers.drain()
    if (await target.put(node)) counts.written += 1
    return
  }
  await workers.add(async () => {
    const refreshing = ttls?.settled(node.path)
    if (refreshing !== undefined) await refreshing
    if (await target.put(node)) counts.written += 1
  })
}

/** Removes what the source no longer has, as far as it is ours to remove. */
async function removeGone(options: CopyOptions): Promise<void> {
  const { table, target, targetTree, mirror, concurrency, counts, ttls, signal } = options
  if (table.count(mirror ? Mark.target : Mark.target | Mark.imported, Mark.source) === 0) return
  const { nodes } = await targetTree.list(signal)
  const mayGo = (slot: number): boolean => (mirror || table.has(slot, Mark.imported)) && !table.has(slot, Mark.source)
  await removeWritten(nodes, { target, table, ttls, counts, concurrency, mayGo })
}

/** When a node falls due, in seconds of this process's monotonic clock; 0: never. */
function dueOf({ ttlSeconds }: TreeNode): number {
  return ttlSeconds === undefined ? 0 : Math.round(performance.now() / 1000) + Math.max(ttlSeconds, -1)
}
