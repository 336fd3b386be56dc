/**
 * Converts an etcd data directory into a muster data directory: the same member of the same cluster, with the same keys, indexes and users.
 *
 * The log names the new state last, so an interrupted takeover starts over. etcd's files are not modified, so etcd can still resume with
 * them.
 */
import { memberId, type SnapshotMeta } from '../../raft/types.ts'
import type { Disk, StoredMemberState, StoredRaftState } from '../../replica/disk.ts'
import { saveState } from '../../replica/saving/save-state.ts'
import type { StoreOptions } from '../../store/options.ts'
import { RowImporter } from '../../store/saving/row-importer.ts'
import { etcdDataUnsuitable } from './errors.ts'
import { ETCD_FOLDER } from './etcd-folder.ts'
import { type EtcdData, readEtcd } from './read-etcd.ts'
import { rowsOf } from './rows.ts'
import { writeTakeoverFile } from './takeover-file.ts'

/**
 * Reads etcd's data in `dataDir`, and checks that they can be taken over.
 *
 * @param leaveApi3Keys Leave keys of etcd's v3 API behind instead of refusing.
 * @param walDir etcd's `--wal-dir`, or empty if it had none.
 * @throws TakeoverError
 */
export async function readForTakeover(dataDir: string, leaveApi3Keys: boolean, walDir = ''): Promise<EtcdData> {
  const data = await readEtcd(dataDir, walDir)
  if (data.hasV3Keys && !leaveApi3Keys) {
    throw etcdDataUnsuitable(
      `${dataDir} also holds keys of etcd's v3 API, which muster does not serve; to leave them behind, start with --leave-api3-keys`,
    )
  }
  if (data.voters.includes(data.memberId)) return data
  if (data.learners.includes(data.memberId)) {
    throw etcdDataUnsuitable(
      `member ${data.memberId} is a learner; move the voting members to muster first, then move the folder ${ETCD_FOLDER} away and start this one with --initial-cluster-state=existing`,
    )
  }
  throw etcdDataUnsuitable(`member ${data.memberId} was removed from its cluster; take over the data of another member`)
}

/** Writes etcd's data into an empty database. */
export async function takeOver(
  disk: Disk,
  dataDir: string,
  data: EtcdData,
  options: StoreOptions,
): Promise<StoredMemberState> {
  const staging = disk.stage(false)
  const importer = new RowImporter(staging, options)
  for (const [key, value] of rowsOf(data)) if (importer.add(key, value)) await importer.flush()
  const state = { raft: raftStateOf(data), store: await importer.finish() }
  await writeTakeoverFile(dataDir, data)
  await saveState(disk, state, {}, staging)
  return state
}

function raftStateOf({
  clusterId,
  memberId: id,
  voters,
  learners,
  index,
  term,
  currentTerm,
  lastRunningAtMs,
}: EtcdData): StoredRaftState {
  const membership = { voters: voters.map(memberId), learners: learners.map(memberId) }
  const logStart: SnapshotMeta = { index, term, stampMs: lastRunningAtMs, membership }
  return {
    identity: { clusterId, memberId: memberId(id) },
    hardState: { term: currentTerm, vote: undefined, commitIndex: index },
    logStart,
    membership,
    entries: [],
  }
}
