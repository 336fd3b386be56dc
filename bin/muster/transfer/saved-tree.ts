/** Keys that were read from a snapshot or from etcd's data directory, as a tree that can be exported or imported. */
import { PathMap, type ReadableTree, type TreeNode } from '../../../src/agents/transfer/tree.ts'

/** The number of nodes in one batch. */
const BATCH_NODES = 500

export interface SavedKeys {
  readonly index: number
  readonly clusterId: string
  /** The store's clock when the keys were saved. The time since then does not count against a TTL. */
  readonly clockMs: number
  keys(): Iterable<{
    readonly key: string
    readonly dir: boolean
    readonly value?: string | undefined
    /** The expiry time on the store's clock, or 0 if the key has no TTL. */
    readonly deadlineMs: number
  }>
}

/** The keys at and below `prefix`. */
export function savedTree({ index, clusterId, clockMs, keys }: SavedKeys, prefix: string): ReadableTree {
  const paths = new PathMap(prefix, prefix)
  async function* batches(): AsyncGenerator<readonly TreeNode[], void, void> {
    let batch: TreeNode[] = []
    for (const { key, dir, value = '', deadlineMs } of keys()) {
      const path = paths.toTarget(key)
      if (path === undefined || path === '/') continue
      const ttlSeconds = deadlineMs === 0 ? undefined : Math.ceil((deadlineMs - clockMs) / 1000)
      if (batch.push({ path, dir, value, ttlSeconds }) < BATCH_NODES) continue
      yield batch
      batch = []
    }
    if (batch.length > 0) yield batch
  }
  return { list: async () => ({ index, clusterId, nodes: batches() }) }
}
