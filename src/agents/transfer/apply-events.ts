/**
 * Applies the source's events to the target, in order.
 *
 * It decides which events may be applied concurrently, and which keys may be removed. `target.ts` performs the writes, and `event-feed.ts`
 * reads the events.
 */
import type { EventJson } from '../../client/keys/node.ts'
import type { QueuedEvent } from './event-queue.ts'
import type { LiveTree } from './live-tree.ts'
import { NodeFlag, type NodeTable } from './node-table.ts'
import type { TransferCounts } from './progress.ts'
import type { TargetCluster } from './target.ts'
import type { PathMap, TreeNode } from './tree.ts'
import type { TtlKeeper } from './ttl-keeper.ts'
import { WorkerPool } from './worker-pool.ts'
import { markWritten, removeWritten, unmarkWritten } from './written-keys.ts'

export interface ApplyOptions {
  readonly target: TargetCluster
  readonly targetTree: LiveTree
  readonly paths: PathMap
  readonly table: NodeTable
  /** If true, a deleted directory is removed with all its contents. Otherwise only the keys that this run wrote are removed. */
  readonly mirror: boolean
  readonly concurrency: number
  readonly counts: TransferCounts
  readonly ttls: TtlKeeper
}

/** The most keys in one batch of concurrent writes. Only the last change of each key is applied, since only its final state matters. */
const BATCH_KEYS_MAX = 256

/** Events for keys that do not depend on each other. */
type EventBatch = Map<string, QueuedEvent>

/** Applies events to the target. @throws as `TargetCluster.put`. */
export async function applyEvents(events: readonly QueuedEvent[], options: ApplyOptions): Promise<void> {
  const { paths, counts } = options
  let batch: EventBatch = new Map()
  const flush = async (): Promise<void> => {
    const workers = new WorkerPool(options.concurrency)
    try {
      for (const [path, queued] of batch) await workers.add(() => applyToKey(path, queued, options))
      await workers.drain()
    } finally {
      await workers.waitUntilIdle()
      batch = new Map()
    }
  }
  for (const queued of events) {
    const key = queued.event.node.key ?? '/'
    // Deleting an ancestor deletes the whole subtree.
    const removesAncestor = isRemoval(queued.event) && (key === '/' || paths.from.startsWith(`${key}/`))
    const path = removesAncestor ? paths.to : paths.toTarget(key)
    counts.events += 1
    if (path === undefined || path === '/') continue
    if (removesAncestor || isDirectory(queued.event)) {
      await flush()
      await applyToDirectory(path, queued, options)
      continue
    }
    // A key that was set and then deleted leaves its parent directories behind, so both events must be applied.
    const removesBatchedKey = batch.has(path) && isRemoval(queued.event)
    if (batch.size >= BATCH_KEYS_MAX || removesBatchedKey || hasAncestor(batch, path)) await flush()
    batch.set(path, queued)
  }
  await flush()
}

async function applyToKey(path: string, queued: QueuedEvent, options: ApplyOptions): Promise<void> {
  const { target, ttls } = options
  const node = nodeOf(path, queued)
  if (isRemoval(queued.event)) {
    ttls.forget(path)
    unmarkWritten(path, options.table)
    await ttls.pendingRefresh(path)
    await target.remove(path, { dir: false })
    return
  }
  recordWrite(node, options)
  await ttls.pendingRefresh(path)
  // The key has already expired, and its next event will be the expiry.
  if (node.ttlSeconds !== undefined && node.ttlSeconds <= 0) return
  await target.put(node)
}

async function applyToDirectory(path: string, queued: QueuedEvent, options: ApplyOptions): Promise<void> {
  const { target, targetTree, table, ttls, counts, mirror, concurrency } = options
  if (!isRemoval(queued.event)) {
    const node = nodeOf(path, queued)
    recordWrite(node, options)
    await ttls.pendingRefresh(path)
    await target.put(node)
    return
  }
  ttls.forget(path)
  await ttls.pendingRefresh(path)
  await ttls.forgetBelow(path)
  if (mirror) {
    await target.remove(path, { dir: true, recursive: true })
    return
  }
  const shouldRemove = (slot: number): boolean => table.hasFlag(slot, NodeFlag.imported)
  await removeWritten(targetTree.nodesBelow(path), { target, table, ttls, counts, concurrency, shouldRemove })
}

/** Records a node that is about to be written. */
function recordWrite(node: TreeNode, { table, ttls }: ApplyOptions): void {
  markWritten(node, table)
  if (node.ttlSeconds === undefined) ttls.forget(node.path)
  else ttls.track(node.path, node.ttlSeconds)
}

function nodeOf(path: string, { event, arrivedMs }: QueuedEvent): TreeNode {
  const { value = '', expiration, ttl = 0 } = event.node
  const dir = isDirectory(event)
  const ageSeconds = Math.floor((performance.now() - arrivedMs) / 1000)
  const ttlSeconds = expiration === undefined ? undefined : ttl <= 0 ? ttl : Math.max(1, ttl - ageSeconds)
  return { path, dir, value: dir ? '' : value, ttlSeconds }
}

function isRemoval({ action }: EventJson): boolean {
  return action === 'delete' || action === 'compareAndDelete' || action === 'expire'
}

/** etcd 2.3 omits `dir` when a directory expires, but `prevNode` has it. */
function isDirectory({ action, node, prevNode }: EventJson): boolean {
  return node.dir === true || (action === 'expire' && prevNode?.dir === true)
}

function hasAncestor(batch: EventBatch, path: string): boolean {
  for (let at = path.lastIndexOf('/'); at > 0; at = path.lastIndexOf('/', at - 1)) {
    if (batch.has(path.slice(0, at))) return true
  }
  return false
}
