/**
 * The storage interface that a replica uses, and its guarantees. `disk/` implements it.
 *
 * An iteration of the replica loop waits only for the log. Checkpoints are written in the background, and the log keeps the entries that
 * they do not cover yet.
 */
import type { Entry, HardState, MemberId, Membership, SnapshotMeta } from '../raft/types.ts'
import type { BackwardReader, HistoryReader, RowSink } from '../store/ports.ts'
import type { CheckpointData } from '../store/saving/state-capture.ts'
import type { StateMachine } from '../store/state-machine.ts'
import type { BindingTableData } from './membership/binding-table.ts'
import type { StepList } from './saving/index-steps.ts'

/** The cluster and member that a data directory belongs to. */
export interface MemberIdentity {
  readonly clusterId: string
  readonly memberId: MemberId
}

/** The stored state that the Raft core starts from. */
export interface StoredRaftState {
  readonly identity: MemberIdentity
  readonly hardState: HardState
  /** The compaction point. Entries up to its `index` are no longer in the log, and only the saved state reflects them. */
  readonly logStart: SnapshotMeta
  /** The membership as of the applied index. */
  readonly membership: Membership
  readonly entries: readonly Entry[]
}

/** The stored state that a member starts from. */
export interface StoredMemberState {
  readonly raft: StoredRaftState
  readonly store: StateMachine
}

/**
 * The metadata that the log stores beside its entries. The field names are stored on disk. A data directory without a state has none of it,
 * or only `application`.
 */
export interface LogMetadata {
  readonly identity?: MemberIdentity
  readonly hardState?: HardState
  readonly logStart?: SnapshotMeta
  /** The number of the active saved state (`StagedState.finish`). */
  readonly generation?: number
  /**
   * The binding table, which binds each member id to one data directory. Absent until this data directory is bound, and in data from etcd
   * or of data format 1 or 2.
   */
  readonly roster?: BindingTableData
  /** The `JoinProgress`, kept until this data directory is bound to a member id (`admission/`). */
  readonly application?: object
  /** The data directory was restored from a backup, and has never run. */
  readonly isRestored?: true
  /** `--force-new-cluster` has been given at every start since this data directory entered its cluster. */
  readonly isRefounded?: true
  /**
   * How far each entry advanced the store index, for the entries applied since the last record with such a list (`saving/index-steps.ts`).
   */
  readonly steps?: StepList
}

/** An update of the metadata. Null deletes a field. */
export type LogMetadataChanges = { -readonly [Name in keyof LogMetadata]?: LogMetadata[Name] | null }

/** One atomic addition to the log. */
export interface LogWrite {
  readonly metadata: LogMetadataChanges
  /** The entries are contiguous, and replace all entries in the log from the first one's index on. */
  readonly entries?: readonly Entry[]
  /** Discards all earlier entries, because a different state replaces them. */
  readonly discardsEarlierEntries?: boolean
}

export interface Checkpoint extends CheckpointData {
  readonly membership: Membership
  /** It is full only in order to leave deleted keys behind. So it may use as much of the free space as a compaction. */
  readonly freesSpace?: boolean
}

/**
 * A state that is written beside the active one. It becomes active once the log names its generation. Otherwise the next start deletes it.
 */
export interface StagedState extends RowSink {
  /** Writes `checkpoint` over the rows that were added, and syncs all of it. @returns its generation. */
  finish(checkpoint: Checkpoint): Promise<number>
  /** Abandons this state. */
  discard(): void
}

export interface PinnedHistory extends HistoryReader, BackwardReader {
  release(): void
}

/** Asynchronous methods fail with StoreError MUSTER_DISK_FAILED. The disk's state is then unknown, and the process should exit. */
export interface Disk {
  /** The current metadata, including every change passed to `write`. */
  readonly metadata: LogMetadata
  /**
   * Writes take effect in call order, and a crash loses only a suffix of them.
   *
   * @param sync If true, this write and all earlier ones survive a power cut once the promise resolves. Entries require it. If false, the
   * metadata waits in memory for the next synced write, and the call cannot fail.
   */
  write(write: LogWrite, sync: boolean): Promise<void>
  /**
   * Atomically updates the saved state to `checkpoint`. The log must have its entries, and a commit index that covers them. Calls must not
   * overlap.
   *
   * @returns false if the saved state is damaged. The events were still saved, and the next checkpoint has to be a full one.
   */
  checkpoint(checkpoint: Checkpoint): Promise<boolean>
  /** @param keepsHistory The staged state inherits the event history of the active state. */
  stage(keepsHistory: boolean): StagedState
  /** Keeps the events that are on disk now readable until they are released. */
  pinHistory(): PinnedHistory
  /** Sends later writes to new files, so that damaged files are deleted when the log is trimmed. */
  rotateLog(): void
}
