/**
 * Locates etcd's data in a data directory. It is separate from the rest of this folder, which is loaded only if there are etcd data.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'

export const ETCD_FOLDER = 'member'

/** An etcd that ran with `--wal-dir` has only its snapshots here. */
export function hasEtcdData(dataDir: string): boolean {
  return ['wal', 'snap'].some((name) => existsSync(join(dataDir, ETCD_FOLDER, name)))
}

/** The location of the log without `--wal-dir`. */
export function defaultWalDir(dataDir: string): string {
  return join(dataDir, ETCD_FOLDER, 'wal')
}
