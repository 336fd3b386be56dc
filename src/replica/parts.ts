/**
 * What a replica is made of: its settings, and the parts that it is handed.
 *
 * Owns: the shapes and what each number is for. Leaves to `server/cluster/replication.ts` where they come from.
 */
import type { Log } from '../platform/logger.ts'
import type { RaftConfig } from '../raft/config.ts'
import type { MemberId } from '../raft/types.ts'
import type { StateMachine } from '../store/state-machine.ts'
import type { RaftState } from './disk.ts'
import type { AgreedLevel } from './leader/level-raiser.ts'
import type { RosterData } from './membership/roster.ts'
import type { Clock, Transport } from './ports.ts'
import type { LargeBounds } from './requests/large-proposals.ts'
import type { CheckpointBounds, CheckpointRoom } from './saving/checkpoints.ts'
import type { LogBounds } from './saving/log-retention.ts'

export interface ReplicaSettings {
  readonly raft: RaftConfig
  readonly log: LogBounds
  readonly checkpoint: CheckpointBounds
  /** Writes and quorum reads of this member's clients that may wait at once. */
  readonly requestsMax: number
  /** Bytes of the commands of those writes: what an election may cost in memory. */
  readonly requestBytesMax: number
  /** What is large among them, and how a leader spaces it out. */
  readonly large: LargeBounds
  /** How long one of them may wait, milliseconds. */
  readonly requestMsMax: number
  /** A leader that was away this long steps down before it does anything else: the election timeout, milliseconds. */
  readonly awayMsMax: number
  /** How long a removed member still gets the log; see `PromotionSettings`. Milliseconds. */
  readonly farewellMs: number
  /** Messages from peers that may wait for the next turn. More are dropped: raft sends again, but for proposals, whose origin waits. */
  readonly inboxMax: number
}

export interface ReplicaParts {
  readonly settings: ReplicaSettings
  readonly restored: RaftState
  /** As it is on the disk. */
  readonly roster: RosterData
  readonly store: StateMachine
  readonly transport: Transport
  readonly clock: Clock
  readonly log: Log
  /** First request number of this process; far from those of earlier ones. */
  readonly firstSeq: number
  /** Called when there is something to do and no turn is under way, or the replica may `overlap` it. */
  readonly wake: () => void
  /** Called when something is owed to followers that may wait a moment: `broadcastCommit` pays it. Without it the next tick does. */
  readonly later?: (commitIndex: number) => void
  /** Whether members have room for a larger store. Where not, clients of this member cannot make it grow. Missing: always. */
  readonly hasSpace?: () => boolean
  /** Whether this member's disk has too little room to keep more log for a slow follower. Missing: never. */
  readonly isDiskShort?: () => boolean
  /** What this member's disk has room for. Missing: every checkpoint. */
  readonly roomForCheckpoint?: () => CheckpointRoom
  /** Missing: this member never raises the level of the cluster. */
  readonly agreedLevel?: AgreedLevel
  /** Called once, inside a turn, when this member has applied its own removal. */
  readonly removed?: () => void
  /** Called once, inside a turn, for each member that was rolled back. That may be this one. */
  readonly rolledBack?: (id: MemberId) => void
}

/** A snapshot that is saved on disk under a generation of its own. */
export interface Staged {
  readonly generation: number
  readonly store: StateMachine
}
