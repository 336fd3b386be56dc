/**
 * Opens the data directory of a stopped etcd as a key tree that can be exported. `src/disk/etcd/` reads etcd's files.
 */

import { TransferError } from '../../../src/agents/transfer/errors.ts'
import { guestAccessOf } from '../../../src/agents/transfer/exposure.ts'
import { ETCD_FOLDER, hasEtcdData } from '../../../src/disk/etcd/etcd-folder.ts'
import { readEtcd } from '../../../src/disk/etcd/read-etcd.ts'
import { keysOf } from '../../../src/disk/etcd/rows.ts'
import type { ProgressDisplay } from '../cli/progress.ts'
import type { ExportSource } from './export-source.ts'
import { savedTree } from './saved-tree.ts'

/**
 * Opens the keys at and below `prefix` in etcd's `dataDir`.
 *
 * @param walDir etcd's `--wal-dir`, if it had one.
 * @throws TransferError if there is no data, or TakeoverError if it cannot be read.
 */
export async function openEtcdData(
  dataDir: string,
  prefix: string,
  display: ProgressDisplay,
  walDir?: string,
): Promise<ExportSource> {
  if (!hasEtcdData(dataDir)) {
    const message = `${dataDir} is no data directory of an etcd: it has no folder ${ETCD_FOLDER} with a log or snapshots`
    throw new TransferError('MUSTER_TRANSFER_NOTHING_THERE', message)
  }
  const data = await readEtcd(dataDir, walDir)
  if (data.store.keys.find(prefix) === undefined)
    throw new TransferError('MUSTER_TRANSFER_NOTHING_THERE', `${dataDir} has nothing at ${prefix}`)
  if (data.hasV3Keys) display.printMessage("there are keys of etcd's v3 API too: they stay where they are")
  const { internal } = data.store
  const guestAccess = guestAccessOf(
    internal.find('/2/enabled')?.value === 'true',
    internal.find('/2/roles/guest')?.value,
  )
  const saved = {
    index: data.store.index,
    clusterId: data.clusterId,
    clockMs: data.lastRunningAtMs,
    keys: () => keysOf(data),
  }
  return { source: savedTree(saved, prefix), hidden: true, ...guestAccess }
}
