/**
 * Makes the target's tree equal to the source's, writing only the differences.
 *
 * One pass reads the target, compares the source with it, writes what differs, and removes what is gone. `apply-events.ts` handles
 * concurrent changes, and `verify.ts` checks the result.
 */
import { BatchWriter } from './batch-writer.ts'
import { TransferError } from './errors.ts'
import { hashNode, hashPath } from './fingerprint.ts'
import { NodeFlag, type NodeTable } from './node-table.ts'
import type { TransferCounts } from './progress.ts'
import type { TargetCluster } from './target.ts'
import type { ReadableTree, TreeNode } from './tree.ts'
import type { TtlKeeper } from './ttl-keeper.ts'
import { WorkerPool } from './worker-pool.ts'
import { removeWritten } from './written-keys.ts'

/** TTLs that differ by no more than this count as equal. They are rounded up to whole seconds, and read at different moments. */
const TTL_TOLERANCE_S = 2

/** `update directory` adds or removes the TTL of a directory that exists. */
type NeededWrite = 'none' | 'put' | 'refresh' | 'update directory' | 'replace key' | 'replace directory'

export interface CopyTreeOptions {
  readonly source: ReadableTree
  readonly targetTree: ReadableTree
  readonly target: TargetCluster
  /** The state of each path, kept between passes. */
  readonly table: NodeTable
  /** If true, remove every key that only the target has. Otherwise remove only keys that this run wrote. */
  readonly mirror: boolean
  /** The number of concurrent single writes. */
  readonly concurrency: number
  readonly counts: TransferCounts
  /** Is notified of every node with a TTL. */
  readonly ttls: TtlKeeper | undefined
  readonly signal: AbortSignal
}

/**
 * Runs one pass.
 *
 * @returns the source's store index from which changes must be followed.
 * @throws ClientError; TransferError; the signal's reason.
 */
export async function copyTree(options: CopyTreeOptions): Promise<number> {
  const { table, source, counts, signal } = options
  table.clearFlagOnAll(NodeFlag.target | NodeFlag.source | NodeFlag.directory)
  const targetHasData = await readTarget(options)
  const workers = new WorkerPool(options.concurrency)
  const writer = new BatchWriter(options, workers)
  const listing = await source.list(signal)
  let sourceHasData = false
  /** Keys at whose path the target has a directory, which can be removed only once it is empty. */
  const blockedByDirs: TreeNode[] = []
  try {
    for await (const batch of listing.nodes) {
      const toWrite: TreeNode[] = []
      for (const node of batch) {
        signal.throwIfAborted()
        sourceHasData ||= isData(node)
        counts.read += 1
        const write = compareNode(options, node)
        if (write === 'put') toWrite.push(node)
        else if (write === 'replace directory') blockedByDirs.push(node)
        // Nothing below the new directory may be written until it has replaced the key.
        else if (write === 'replace key') await putNode(options, node)
        else if (write !== 'none') await workers.add(() => updateTtl(options, node, write))
      }
      // Nothing waits for a later batch, since TTLs would grow by that time.
      await writer.add(toWrite)
    }
    await writer.drain()
  } finally {
    await writer.waitUntilIdle()
  }
  if (options.mirror && targetHasData && !sourceHasData) {
    const message =
      'the source has no key without a TTL, so --delete would empty the target; if you mean that, use muster rm --recursive'
    throw new TransferError('MUSTER_TRANSFER_NOTHING_THERE', message)
  }
  await removeGone(options)
  for (const node of blockedByDirs) {
    await options.target.remove(node.path, { dir: true, recursive: options.mirror })
    await putNode(options, node)
  }
  return listing.index
}

/** A wiped cluster soon has registrations and muster's internal keys again, so those do not count as data. */
function isData({ path, dir, ttlSeconds }: TreeNode): boolean {
  return !dir && ttlSeconds === undefined && !path.includes('/_muster_')
}

/** @returns whether any node `isData`. */
async function readTarget({ targetTree, table, signal }: CopyTreeOptions): Promise<boolean> {
  let hasData = false
  const { nodes } = await targetTree.list(signal)
  for await (const batch of nodes) {
    for (const node of batch) {
      const slot = table.put(hashPath(node.path), hashNode(node))
      table.setFlag(slot, NodeFlag.target | (node.dir ? NodeFlag.directory : 0))
      table.setExpiry(slot, expiryOf(node))
      hasData ||= isData(node)
    }
  }
  return hasData
}

/** Records a node of the source, and returns what the target needs for it. */
function compareNode({ table, counts, ttls }: CopyTreeOptions, node: TreeNode): NeededWrite {
  const path = hashPath(node.path)
  const content = hashNode(node)
  let slot = table.find(path)
  const existsAtTarget = slot >= 0 && table.hasFlag(slot, NodeFlag.target)
  const wasDirectory = existsAtTarget && table.hasFlag(slot, NodeFlag.directory)
  if (node.ttlSeconds !== undefined && node.ttlSeconds <= 0) {
    // The node has expired, and the source is about to remove it. Its copy at the target expires too.
    if (slot >= 0) table.setFlag(slot, NodeFlag.source)
    counts.expired += 1
    return 'none'
  }
  if (node.ttlSeconds === undefined) ttls?.forget(node.path)
  else ttls?.track(node.path, node.ttlSeconds)
  const isEqual = existsAtTarget && table.hasContent(slot, content)
  const hasSameExpiry = isEqual && Math.abs(table.expiry(slot) - expiryOf(node)) <= TTL_TOLERANCE_S
  if (!existsAtTarget || !isEqual) slot = table.put(path, content)
  table.setFlag(slot, NodeFlag.source | NodeFlag.imported)
  table.setExpiry(slot, expiryOf(node))
  if (isEqual && hasSameExpiry) {
    counts.equal += 1
    return 'none'
  }
  if (isEqual && node.ttlSeconds !== undefined) return 'refresh'
  if (wasDirectory) return node.dir ? 'update directory' : 'replace directory'
  return existsAtTarget && node.dir ? 'replace key' : 'put'
}

async function putNode({ target, counts }: CopyTreeOptions, node: TreeNode): Promise<void> {
  if (await target.put(node)) counts.written += 1
}

async function updateTtl(options: CopyTreeOptions, node: TreeNode, write: NeededWrite): Promise<void> {
  const { target, counts, ttls } = options
  await ttls?.pendingRefresh(node.path)
  if (write === 'refresh' && (await target.refresh(node, node.ttlSeconds as number))) counts.written += 1
  else await putNode(options, node)
}

/** Removes the nodes that the source no longer has, if this run may remove them. */
async function removeGone(options: CopyTreeOptions): Promise<void> {
  const { table, target, targetTree, mirror, concurrency, counts, ttls, signal } = options
  if (table.count(mirror ? NodeFlag.target : NodeFlag.target | NodeFlag.imported, NodeFlag.source) === 0) return
  const { nodes } = await targetTree.list(signal)
  const shouldRemove = (slot: number): boolean =>
    (mirror || table.hasFlag(slot, NodeFlag.imported)) && !table.hasFlag(slot, NodeFlag.source)
  await removeWritten(nodes, { target, table, ttls, counts, concurrency, shouldRemove })
}

/** When a node expires, in seconds of this process's monotonic clock. 0 means never. */
function expiryOf({ ttlSeconds }: TreeNode): number {
  return ttlSeconds === undefined ? 0 : Math.round(performance.now() / 1000) + Math.max(ttlSeconds, -1)
}
