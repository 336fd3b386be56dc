/**
 * Tracks the nodes that this run wrote at the target, or found equal there, and removes them on request. Without `mirror`, an import
 * removes no other nodes.
 */
import { hashNode, hashPath } from './fingerprint.ts'
import { NodeFlag, type NodeTable } from './node-table.ts'
import type { TransferCounts } from './progress.ts'
import type { TargetCluster } from './target.ts'
import type { TreeNode } from './tree.ts'
import type { TtlKeeper } from './ttl-keeper.ts'
import { WorkerPool } from './worker-pool.ts'

/** Records that this run has written a node, or is about to. */
export function markWritten(node: TreeNode, table: NodeTable): void {
  table.setFlag(table.put(hashPath(node.path), hashNode(node)), NodeFlag.imported | NodeFlag.changed)
  // Parent directories are created implicitly, without an event of their own.
  for (let at = node.path.lastIndexOf('/'); at > 0; at = node.path.lastIndexOf('/', at - 1)) {
    const path = node.path.slice(0, at)
    const pathHash = hashPath(path)
    const slot = table.find(pathHash)
    if (slot >= 0 && (table.hasFlag(slot, NodeFlag.imported) || table.hasFlag(slot, NodeFlag.target))) break
    const directory = hashNode({ path, dir: true, value: '', ttlSeconds: undefined })
    table.setFlag(table.put(pathHash, directory), NodeFlag.imported | NodeFlag.changed)
  }
}

/** Records that a node was removed, or is about to be. */
export function unmarkWritten(path: string, table: NodeTable): void {
  const slot = table.find(hashPath(path))
  if (slot >= 0) table.clearFlag(slot, NodeFlag.imported | NodeFlag.target)
}

export interface RemoveOptions {
  readonly target: TargetCluster
  readonly table: NodeTable
  readonly ttls: TtlKeeper | undefined
  readonly counts: TransferCounts
  /** The number of concurrent removals. */
  readonly concurrency: number
  /** Whether to remove the node in this slot of the table. */
  readonly shouldRemove: (slot: number) => boolean
}

/**
 * Removes the selected nodes: first the keys, and then each directory that is empty by then. A directory that holds keys of other clients
 * stays. `nodes` must list each directory before its contents. @throws as `TargetCluster.remove`.
 */
export async function removeWritten(
  nodes: AsyncIterable<readonly TreeNode[]>,
  { target, table, ttls, counts, concurrency, shouldRemove }: RemoveOptions,
): Promise<void> {
  const workers = new WorkerPool(concurrency)
  const directories: string[] = []
  try {
    for await (const batch of nodes) {
      for (const { path, dir } of batch) {
        const slot = table.find(hashPath(path))
        if (slot < 0 || !shouldRemove(slot)) continue
        table.clearFlag(slot, NodeFlag.imported | NodeFlag.target)
        ttls?.forget(path)
        counts.removed += 1
        if (dir) directories.push(path)
        else await workers.add(() => removeKey(path, target, ttls))
      }
    }
    await workers.drain()
  } finally {
    await workers.waitUntilIdle()
  }
  for (const path of directories.reverse()) {
    await ttls?.pendingRefresh(path)
    await target.remove(path, { dir: true })
  }
}

async function removeKey(path: string, target: TargetCluster, ttls: TtlKeeper | undefined): Promise<void> {
  await ttls?.pendingRefresh(path)
  await target.remove(path, { dir: false })
}
