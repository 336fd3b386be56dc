/** Warns while the running cluster does not match the member's folder (the options and certificates that `muster init` wrote). */
import { isOpenToGuests } from '../../auth/enable.ts'
import { AuthRecords } from '../../auth/records.ts'
import type { Replica } from '../../replica/replica.ts'
import type { Config } from '../config/config.ts'
import type { FolderMatch } from '../start/folder-check.ts'

const SPLIT_MESSAGE =
  'this member serves the data of another cluster than its folder describes, so it shares no keys or locks with the other members. ' +
  'See "Members that run as separate clusters" in docs/init.md'
const OUTDATED_MESSAGE =
  "the cluster has grown, but this member's read-only folder lists it alone, so it would found a second cluster if it lost its data. " +
  'Run muster init, copy the folder, and restart the member'
const OPEN_TO_GUESTS_MESSAGE =
  'the folder of this member demands logins, but guests have all keys. Run muster auth enable, or if it is enabled: ' +
  "muster role revoke guest --path '/*' --readwrite"

/** @param isMarkedBootstrapped the folder records that its cluster exists. @returns a function that runs the check once. */
export function createFolderCheck(
  config: Config,
  replica: Pick<Replica, 'store' | 'alarms'>,
  folderMatch: FolderMatch,
  isMarkedBootstrapped: boolean,
): () => void {
  const { store, alarms } = replica
  const records = new AuthRecords(() => store.auth)
  const wouldBootstrapAlone =
    !isMarkedBootstrapped && config.initialClusterState === 'new' && config.initialCluster.length === 1
  return () => {
    const isAlone = store.members.list().length === 1
    alarms.warnOrClear(
      'MUSTER_FOLDER_MISMATCH',
      folderMatch === 'foreignInUse' ? SPLIT_MESSAGE : wouldBootstrapAlone && !isAlone ? OUTDATED_MESSAGE : undefined,
    )
    alarms.warnOrClear(
      'MUSTER_OPEN_TO_GUESTS',
      config.requireLogin && isOpenToGuests(records) ? OPEN_TO_GUESTS_MESSAGE : undefined,
    )
  }
}
