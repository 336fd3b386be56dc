/**
 * Where etcd keeps its data in a data directory. Apart from the rest of this folder, which is loaded only where there is some.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'

export const ETCD_FOLDER = 'member'

/** An etcd that ran with `--wal-dir` has only its snapshots here. */
export function holdsEtcd(dataDir: string): boolean {
  return ['wal', 'snap'].some((name) => existsSync(join(dataDir, ETCD_FOLDER, name)))
}

/** Where the log is without `--wal-dir`. */
export function usualWalDir(dataDir: string): string {
  return join(dataDir, ETCD_FOLDER, 'wal')
}
