/**
 * The disk as a replica sees it. Types only.
 *
 * Owns: what the log and a checkpoint promise. A turn waits for the log alone. Checkpoints are written beside the turns, and the log keeps
 * what they do not hold yet. Leaves to `disk/` the files.
 */
import type { Entry, HardState, MemberId, Membership, SnapshotMeta } from '../raft/types.ts'
import type { BackwardReader, HistoryReader, RowSink } from '../store/ports.ts'
import type { CheckpointData } from '../store/saving/state-capture.ts'
import type { StateMachine } from '../store/state-machine.ts'
import type { RosterData } from './membership/roster.ts'
import type { StepList } from './saving/index-steps.ts'

/** Who a data directory belongs to. */
export interface Identity {
  readonly clusterId: string
  readonly memberId: MemberId
}

/** What the core starts from. */
export interface RaftState {
  readonly identity: Identity
  readonly hardState: HardState
  /** Where the log starts: everything up to `index` is in the tree only. */
  readonly logStart: SnapshotMeta
  /** As of the applied index. */
  readonly membership: Membership
  readonly entries: readonly Entry[]
}

/** What a member starts from. */
export interface MemberState {
  readonly raft: RaftState
  readonly store: StateMachine
}

/** What the log holds beside its entries. A disk without a state has none of it, or only its application. */
export interface Facts {
  readonly identity?: Identity
  readonly hardState?: HardState
  readonly logStart?: SnapshotMeta
  /** The number of the saved state that counts (`Staging.finish`). */
  readonly generation?: number
  /** Missing until this disk has a seat, and in data that came from etcd or from format 1 or 2. */
  readonly roster?: RosterData
  /** Kept while it has no seat (`admission/`). */
  readonly application?: object
  /** It was made from a backup, and has never run. */
  readonly isRestored?: true
  /** `--force-new-cluster` has been given at every start since this disk came into its cluster. */
  readonly isRefounded?: true
  /** Of the entries that were applied since the last record that had any. */
  readonly steps?: StepList
}

/** Null takes a fact away. */
export type FactChanges = { -readonly [Name in keyof Facts]?: Facts[Name] | null }

/** One atomic addition to the log. */
export interface LogWrite {
  readonly facts: FactChanges
  /** Contiguous. Whatever the log holds at or after the first one's index is void. */
  readonly entries?: readonly Entry[]
  /** All earlier entries are void: another state takes their place. */
  readonly startsAnew?: boolean
}

export interface Checkpoint extends CheckpointData {
  readonly membership: Membership
}

/** A state that is written beside the one that counts. It counts once the log names it; a start deletes it otherwise. */
export interface Staging extends RowSink {
  /** Writes `checkpoint` over the rows that were added, and syncs all of it. @returns its generation. */
  finish(checkpoint: Checkpoint): Promise<number>
  /** It will never count. */
  discard(): void
}

export interface HeldHistory extends HistoryReader, BackwardReader {
  release(): void
}

/** What waits for the disk fails with StoreError MUSTER_DISK_FAILED. Nothing may be assumed of it then, and the process should end. */
export interface Disk {
  /** With all that was handed to `write`. */
  readonly facts: Facts
  /**
   * Writes take effect in the order of the calls, and a crash loses a suffix of them only.
   *
   * @param sync When true, this write and all before it survive a power cut once the promise resolves. Entries need it. When
   *   false, the facts only wait in memory for the next write that is synced, and nothing can fail.
   */
  write(write: LogWrite, sync: boolean): Promise<void>
  /**
   * Brings the saved state up to `checkpoint`, atomically. The log must have its entries, and a commit index that covers them.
   * One call at a time.
   *
   * @returns false if the saved state is damaged. The events were saved all the same, and the next checkpoint has to be a whole one.
   */
  checkpoint(checkpoint: Checkpoint): Promise<boolean>
  /** @param keepsHistory It goes on from the events of the state that counts now. */
  stage(keepsHistory: boolean): Staging
  /** The events that are on the disk now. They stay until they are released. */
  holdHistory(): HeldHistory
  /** Later writes go to fresh files, so that damaged ones can go with the head of the log. */
  renewLog(): void
}
