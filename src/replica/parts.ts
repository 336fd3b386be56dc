/**
 * The settings and dependencies of a replica. `server/cluster/replication.ts` provides them.
 */
import type { Log } from '../platform/logger.ts'
import type { RaftConfig } from '../raft/config.ts'
import type { MemberId } from '../raft/types.ts'
import type { StateMachine } from '../store/state-machine.ts'
import type { StoredRaftState } from './disk.ts'
import type { AgreedLevel } from './leader/level-raiser.ts'
import type { BindingTableData } from './membership/binding-table.ts'
import type { Clock, Transport } from './ports.ts'
import type { LargeWriteLimits } from './requests/large-proposals.ts'
import type { CheckpointBounds, CheckpointCapacity, RepairReason } from './saving/checkpoints.ts'
import type { LogBounds } from './saving/log-retention.ts'

export interface ReplicaSettings {
  readonly raft: RaftConfig
  readonly log: LogBounds
  readonly checkpoint: CheckpointBounds
  /** Writes and quorum reads of this member's clients that may wait at once. */
  readonly requestsMax: number
  /** Total size of the commands of waiting writes. It bounds memory use during an election. */
  readonly requestBytesMax: number
  /** Which writes count as large, and how a leader throttles them. */
  readonly largeWrites: LargeWriteLimits
  /** The timeout of a write or quorum read. */
  readonly requestTimeoutMs: number
  /** A leader that was stalled for this long steps down before it does anything else. */
  readonly electionTimeoutMs: number
  /** How long a removed member still gets the log; see `PromotionSettings`. Milliseconds. */
  readonly removalGraceMs: number
  /** Peer messages that may wait for the next iteration. More are dropped. Raft resends all but proposals, which time out at their origin. */
  readonly inboxMax: number
}

export interface ReplicaParts {
  readonly settings: ReplicaSettings
  /** The Raft state that was read from disk at startup. */
  readonly restored: StoredRaftState
  /** The binding table, which binds each member id to one data directory, as it is on disk. */
  readonly bindings: BindingTableData
  readonly store: StateMachine
  readonly transport: Transport
  readonly clock: Clock
  readonly log: Log
  /** The first request sequence number of this process, far from those of earlier processes. */
  readonly firstSeq: number
  /** Called when there is work, and either no iteration is in progress or the replica may work during its disk write. */
  readonly wake: () => void
  /** Requests a call of `broadcastCommit` after a short delay. Without this callback, the commit index is sent at the next tick. */
  readonly scheduleCommitBroadcast?: (commitIndex: number) => void
  /** Whether the members have capacity for a larger store. If not, this member rejects writes that grow it. Defaults to true. */
  readonly hasSpace?: () => boolean
  /** Whether this member's disk is too full to retain extra log for a slow follower. Defaults to false. */
  readonly isDiskSpaceLow?: () => boolean
  /** How much of a checkpoint fits on this member's disk. By default all of it. */
  readonly checkpointCapacity?: (repair?: RepairReason) => CheckpointCapacity
  /** Returns the highest feature level that a member agrees to. If absent, this member never raises the cluster's feature level. */
  readonly agreedLevel?: AgreedLevel
  /** Called once, during an iteration, when this member has applied its own removal. */
  readonly onRemoved?: () => void
  /** Called once, during an iteration, for each member that lost acknowledged entries. That may be this member. */
  readonly onRolledBack?: (id: MemberId) => void
}

/** A received snapshot that is saved on disk beside the live state. `generation` is the number of that saved state. */
export interface StagedSnapshot {
  readonly generation: number
  readonly store: StateMachine
}
