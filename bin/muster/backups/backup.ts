/**
 * `muster backup`: writes a data directory from which a new single-member cluster can be started.
 *
 * etcdctl's command of the same name copies the files of a running member. This one downloads a snapshot over the network and restores it
 * with `src/disk/backup/`.
 */
import { mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import process from 'node:process'
import type { Command } from 'commander'
import { type DataDirectoryOwner, ownerOf } from '../../../src/disk/backup/data-directory-owner.ts'
import { INDEX_AHEAD, restore } from '../../../src/disk/backup/restore.ts'
import { saveSnapshotFile } from '../../../src/disk/backup/save.ts'
import { hasEtcdData } from '../../../src/disk/etcd/etcd-folder.ts'
import { type ClusterIdentity, describeIdentity, isSameCluster } from '../../../src/platform/cluster-identity.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { loadConfig } from '../../../src/server/config/load.ts'
import { addEtcdctlCommand, etcdctlAction, formatExamples } from '../etcdctl/command.ts'
import { CommandFailed, ETCDCTL_EXIT } from '../etcdctl/failures.ts'
import { createSnapshotClient, snapshotErrorMessage } from './snapshot-save.ts'

interface BackupFlags {
  readonly dataDir?: string
  readonly backupDir?: string
  readonly local?: boolean
}

export function addBackup(program: Command): void {
  addEtcdctlCommand(program, 'backup', 'back up to a data directory, as etcdctl does; prefer snapshot')
    .option('--data-dir <DIR>', "a member's data directory; fails unless the endpoints lead to its cluster")
    .option('--wal-dir <DIR>', 'ignored')
    .option('--backup-dir <DIR>', 'the data directory to create, for a new cluster of one member')
    .option('--backup-wal-dir <DIR>', 'ignored')
    .option('--local', 'save what the member has, without asking the leader; for when the majority is lost')
    .option('--with-v3', 'ignored')
    .addHelpText('after', formatExamples('backup --backup-dir /backups/today', 'snapshot save backup.snap'))
    .action(etcdctlAction(backUp))
}

async function backUp(cmd: Command): Promise<void> {
  const { dataDir = '', backupDir = '', local = false }: BackupFlags = cmd.opts()
  if (backupDir === '')
    throw backupError('--backup-dir is missing. To save a cluster to a file: muster snapshot save FILE')
  const owner = dataDir === '' ? undefined : await readOwningCluster(dataDir)
  const loaded = loadConfig([`--data-dir=${backupDir}`], process.env)
  if ('exit' in loaded) throw backupError(loaded.exit.stderr?.split('\n', 1)[0] ?? '')
  const { name, initialAdvertisePeerUrls, initialClusterToken: token } = loaded.config
  const client = await createSnapshotClient(cmd.optsWithGlobals())
  // The temporary snapshot goes into the backup directory, whose disk must have space for the data anyway.
  const file = join(backupDir, '.snapshot')
  try {
    await mkdir(backupDir, { recursive: true, mode: 0o700 })
    const { signal } = new AbortController()
    const { bytes } = await client.openBackup({ signal, isLocal: local })
    const { header } = await saveSnapshotFile({ file, bytes, signal, onBytes: () => {} })
    if (owner !== undefined && !isSameCluster(owner, header))
      throw new RangeError(clusterMismatchMessage(dataDir, owner, header))
    const members = [{ name, peerUrls: initialAdvertisePeerUrls.map(({ href }) => href) }]
    await restore({ file, dataDir: backupDir, members, name, token, indexAhead: INDEX_AHEAD })
  } catch (error) {
    if (!(error instanceof Error)) throw error
    throw backupError(snapshotErrorMessage(error))
  } finally {
    await client.close()
    await rm(file, { force: true })
  }
}

/** Reads which cluster a data directory belongs to. The data itself is downloaded over the network. */
async function readOwningCluster(dataDir: string): Promise<DataDirectoryOwner> {
  const owner = await ownerOf(dataDir)
  if (owner !== undefined) return owner
  if (hasEtcdData(dataDir))
    throw backupError(
      `${dataDir} is that of an etcd: copy it while etcd is stopped, or use muster export --from-data-dir`,
    )
  throw backupError(
    `cannot tell which cluster ${dataDir} belongs to: it has no readable cluster.json. Leave out --data-dir to save the cluster at --endpoints`,
  )
}

function clusterMismatchMessage(dataDir: string, owner: DataDirectoryOwner, found: ClusterIdentity): string {
  const option = commandLine(['--endpoints', owner.clientUrls.join(',') || 'URL'])
  return `${dataDir} belongs to cluster ${describeIdentity(owner)}, but the endpoints lead to ${describeIdentity(found)}. Name its member: ${option}`
}

function backupError(reason: string): CommandFailed {
  return new CommandFailed(ETCDCTL_EXIT.error, `Error:  ${reason}`)
}
