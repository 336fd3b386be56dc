/**
 * The keys in the data directory of an etcd that was stopped, as a tree that can be exported.
 *
 * Owns: finding out that there is one. Leaves to others: etcd's files (`src/disk/etcd/`).
 */

import { TransferError } from '../../../src/agents/transfer/errors.ts'
import { ETCD_FOLDER, hasEtcdData } from '../../../src/disk/etcd/etcd-folder.ts'
import { readEtcd } from '../../../src/disk/etcd/read-etcd.ts'
import { keysOf } from '../../../src/disk/etcd/rows.ts'
import type { ProgressDisplay } from '../cli/progress.ts'
import { protectionOf } from './protection.ts'
import { savedTree } from './saved-tree.ts'
import type { Source } from './source.ts'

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
  if (!hasEtcdData(dataDir)) {
    const sentence = `${dataDir} is no data directory of an etcd: it has no folder ${ETCD_FOLDER} with a log or snapshots`
    throw new TransferError('MUSTER_TRANSFER_NOTHING_THERE', sentence)
  }
  const data = await readEtcd(dataDir, walDir)
  if (data.store.keys.find(prefix) === undefined)
    throw new TransferError('MUSTER_TRANSFER_NOTHING_THERE', `${dataDir} has nothing at ${prefix}`)
  if (data.usesApi3) display.say("there are keys of etcd's v3 API too: they stay where they are")
  const { internal } = data.store
  const protection = protectionOf(internal.find('/2/enabled')?.value === 'true', internal.find('/2/roles/guest')?.value)
  const saved = { index: data.store.index, clusterId: data.clusterId, clockMs: data.aliveMs, keys: () => keysOf(data) }
  return { source: savedTree(saved, prefix), hidden: true, ...protection }
}
