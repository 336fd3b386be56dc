/**
 * An etcd's data directory becomes a muster's: the same member of the same cluster, with the same keys, indexes and users.
 *
 * Owns: when that is to be done, and the order in which it reaches the disk: the log names it last, so a start that was cut short
 * begins anew. Nothing of etcd's is changed, so etcd may go on with its own data. Leaves to others: reading it (`read-etcd.ts`), its
 * form here (`rows.ts`), what is noted of it (`takeover-file.ts`).
 */
import { memberId, type SnapshotMeta } from '../../raft/types.ts'
import type { Disk, StoredMemberState, StoredRaftState } from '../../replica/disk.ts'
import { saveState } from '../../replica/saving/save-state.ts'
import type { StoreOptions } from '../../store/options.ts'
import { RowImporter } from '../../store/saving/row-importer.ts'
import { unsuitable } from './errors.ts'
import { ETCD_FOLDER } from './etcd-folder.ts'
import { type EtcdData, readEtcd } from './read-etcd.ts'
import { rowsOf } from './rows.ts'
import { writeNote } from './takeover-file.ts'

/**
 * Reads what etcd left in `dataDir`.
 *
 * @param leaveApi3Keys Leave keys of etcd's v3 API behind instead of refusing.
 * @param walDir etcd's `--wal-dir`; empty where it had none.
 * @throws TakeoverError
 */
export async function readToTakeOver(dataDir: string, leaveApi3Keys: boolean, walDir = ''): Promise<EtcdData> {
  const data = await readEtcd(dataDir, walDir)
  if (data.usesApi3 && !leaveApi3Keys) {
    throw unsuitable(
      `${dataDir} also holds keys of etcd's v3 API, which muster does not serve; to leave them behind, start with --leave-api3-keys`,
    )
  }
  if (data.voters.includes(data.memberId)) return data
  if (data.learners.includes(data.memberId)) {
    throw unsuitable(
      `member ${data.memberId} is a learner; move the voting members to muster first, then move the folder ${ETCD_FOLDER} away and start this one with --initial-cluster-state=existing`,
    )
  }
  throw unsuitable(`member ${data.memberId} was removed from its cluster; take over the data of another member`)
}

/** Fills an empty database with it. */
export async function takeOver(
  disk: Disk,
  dataDir: string,
  data: EtcdData,
  options: StoreOptions,
): Promise<StoredMemberState> {
  const staging = disk.stage(false)
  const intake = new RowImporter(staging, options)
  for (const [key, value] of rowsOf(data)) if (intake.add(key, value)) await intake.flush()
  const state = { raft: raftStateOf(data), store: await intake.finish() }
  await writeNote(dataDir, data)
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
  aliveMs,
}: EtcdData): StoredRaftState {
  const membership = { voters: voters.map(memberId), learners: learners.map(memberId) }
  const logStart: SnapshotMeta = { index, term, stampMs: aliveMs, membership }
  return {
    identity: { clusterId, memberId: memberId(id) },
    hardState: { term: currentTerm, vote: undefined, commitIndex: index },
    logStart,
    membership,
    entries: [],
  }
}
