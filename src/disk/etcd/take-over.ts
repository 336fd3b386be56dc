/**
 * An etcd's data directory becomes a muster's: the same member of the same cluster, with the same keys, indexes and users.
 *
 * Owns: when that is to be done, and the order in which it reaches the disk: raft's rows come last, so a start that was cut short
 * begins anew. Nothing of etcd's is changed, so etcd may go on with its own data. Leaves to others: reading it (`read-etcd.ts`), its
 * form here (`rows.ts`), what is noted of it (`takeover-file.ts`).
 */
import { memberId, type SnapshotMeta } from '../../raft/types.ts'
import { initialRows, type RaftState } from '../../replica/raft-rows.ts'
import type { Disk } from '../../store/ports.ts'
import { currentGenerationRow, FIRST_GENERATION, generationRanges, type Row } from '../../store/rows.ts'
import { unsuitable } from './errors.ts'
import { ETCD_FOLDER } from './etcd-folder.ts'
import { type EtcdData, readEtcd } from './read-etcd.ts'
import { rowsOf } from './rows.ts'
import { writeNote } from './takeover-file.ts'

const BATCH_ROWS = 1000

/**
 * Reads what etcd left in `dataDir`.
 *
 * @param leaveApi3Keys Leave keys of etcd's API 3 behind instead of refusing.
 * @param walDir etcd's `--wal-dir`; empty where it had none.
 * @throws TakeoverError
 */
export async function readToTakeOver(dataDir: string, leaveApi3Keys: boolean, walDir = ''): Promise<EtcdData> {
  const data = await readEtcd(dataDir, walDir)
  if (data.usesApi3 && !leaveApi3Keys) {
    throw unsuitable(
      `${dataDir} also holds keys of etcd's API 3, which muster does not serve; to leave them behind, start with --leave-api3-keys`,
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
export async function takeOver(disk: Disk, dataDir: string, data: EtcdData): Promise<void> {
  for (const { gte, lt } of generationRanges(FIRST_GENERATION)) await disk.clearRange(gte, lt)
  let batch: Row[] = []
  for (const row of rowsOf(data)) {
    batch.push(row)
    if (batch.length < BATCH_ROWS) continue
    await disk.write(batch, false)
    batch = []
  }
  await writeNote(dataDir, data)
  await disk.write([...batch, currentGenerationRow(FIRST_GENERATION), ...initialRows(raftStateOf(data))], true)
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
}: EtcdData): RaftState {
  const membership = { voters: voters.map(memberId), learners: learners.map(memberId) }
  const logStart: SnapshotMeta = { index, term, stampMs: aliveMs, membership }
  return {
    identity: { clusterId, memberId: memberId(id) },
    hardState: { term: currentTerm, vote: undefined, commitIndex: index },
    logStart,
    membership,
    entries: [],
    pageStarts: [],
  }
}
