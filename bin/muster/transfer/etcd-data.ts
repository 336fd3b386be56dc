/**
 * The keys in the data directory of an etcd that was stopped, as a tree that can be exported.
 *
 * Owns: finding out that there is one, and what is left of times to live. Leaves to others: etcd's files (`src/disk/etcd/`).
 */
import { TransferError } from '../../../src/agents/transfer/errors.ts'
import { PathMap, type Tree, type TreeListing, type TreeNode } from '../../../src/agents/transfer/tree.ts'
import { ETCD_FOLDER, holdsEtcd } from '../../../src/disk/etcd/etcd-folder.ts'
import { type EtcdData, readEtcd } from '../../../src/disk/etcd/read-etcd.ts'
import { keysOf } from '../../../src/disk/etcd/rows.ts'
import type { ProgressDisplay } from '../cli/progress.ts'
import { protectionOf } from './protection.ts'
import type { Source } from './source.ts'

/** Nodes handed on at once. */
const BATCH_NODES = 500

/**
 * What an etcd left in `dataDir`, at and below `prefix`.
 *
 * @param walDir etcd's `--wal-dir`, if it had one.
 * @throws TransferError where there is nothing; TakeoverError.
 */
export async function openEtcdData(
  dataDir: string,
  prefix: string,
  display: ProgressDisplay,
  walDir?: string,
): Promise<Source> {
  if (!holdsEtcd(dataDir)) {
    const sentence = `${dataDir} is no data directory of an etcd: it has no folder ${ETCD_FOLDER} with a log or snapshots`
    throw new TransferError('MUSTER_TRANSFER_NOTHING_THERE', sentence)
  }
  const data = await readEtcd(dataDir, walDir)
  if (data.store.keys.find(prefix) === undefined)
    throw new TransferError('MUSTER_TRANSFER_NOTHING_THERE', `${dataDir} has nothing at ${prefix}`)
  if (data.usesApi3) display.say("there are keys of etcd's v3 API too: they stay where they are")
  const { books } = data.store
  const protection = protectionOf(books.find('/2/enabled')?.value === 'true', books.find('/2/roles/guest')?.value)
  return { source: new EtcdTree(data, new PathMap(prefix, prefix)), hidden: true, ...protection }
}

class EtcdTree implements Tree {
  readonly #data: EtcdData
  readonly #paths: PathMap

  constructor(data: EtcdData, paths: PathMap) {
    this.#data = data
    this.#paths = paths
  }

  async list(): Promise<TreeListing> {
    return { index: this.#data.store.index, clusterId: this.#data.clusterId, nodes: this.#nodes() }
  }

  async *#nodes(): AsyncGenerator<readonly TreeNode[], void, void> {
    let batch: TreeNode[] = []
    for (const { key, dir, value = '', deadlineMs } of keysOf(this.#data)) {
      const path = this.#paths.toTarget(key)
      if (path === undefined || path === '/') continue
      // The time for which etcd did not run does not count.
      const ttlSeconds = deadlineMs === 0 ? undefined : Math.ceil((deadlineMs - this.#data.aliveMs) / 1000)
      batch.push({ path, dir, value, ttlSeconds })
      if (batch.length < BATCH_NODES) continue
      yield batch
      batch = []
    }
    if (batch.length > 0) yield batch
  }
}
