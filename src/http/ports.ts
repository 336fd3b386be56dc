/**
 * The interfaces through which the routes use the member. `server/clients/member-port.ts` implements them on top of the replica, and tests
 * use a fake.
 *
 * Results are delivered by callback and not by promise, so that a write allocates only one closure.
 */

import type { MemberJson, StoreStatsJson } from '../api.ts'
import type { AuthSource } from '../auth/ports.ts'
import type { Command, Fence, Renewal } from '../store/commands/command.ts'
import type { CommandFailure, Outcome } from '../store/commands/outcome.ts'
import type { Event } from '../store/events/event.ts'
import type { AuthTable } from '../store/tree/auth-table.ts'
import type { Keyspace } from '../store/tree/keyspace.ts'
import type { Node } from '../store/tree/node.ts'
import type { WatchHub } from '../store/watches/watch.ts'

/** A request failed for an operational reason, such as a timeout or overload. `replica/ports.ts` documents the guarantees of each code. */
export interface ClusterRefusal {
  readonly ok: false
  readonly condition:
    | 'MUSTER_NO_LEADER'
    | 'MUSTER_TIMEOUT'
    | 'MUSTER_TIMEOUT_LEADER_LOST'
    | 'MUSTER_TIMEOUT_CONNECTION_LOST'
    | 'MUSTER_OVERLOADED'
    | 'MUSTER_NO_SPACE'
    /** The write was not applied, because the store would exceed a member's memory. */
    | 'MUSTER_NO_MEMORY'
    | 'MUSTER_STOPPED'
  /** With `MUSTER_OVERLOADED`: the name of the limit that was reached. */
  readonly limit?: string
}

/** The result of a write: the store's outcome, or an operational failure. Distinguish them with `'condition' in result`. */
export type ClusterWriteResult = Outcome | ClusterRefusal

/** A committed renewal: its store index, and the node at each of its paths. The nodes that have a TTL were renewed. */
export interface RenewSuccess {
  readonly ok: true
  readonly index: number
  readonly found: readonly (Node | undefined)[]
}

/** The result of a renewal. The only store failure is error 110: the caller's permissions changed before the renewal was applied. */
export type ClusterRenewResult = RenewSuccess | CommandFailure | ClusterRefusal

/** The routes' view of the store. Do not hold on to its objects: they may be replaced when a snapshot is installed. */
export interface StoreView {
  readonly tree: Keyspace
  readonly watchers: WatchHub
  /** Users, roles, and whether authentication is enabled. */
  readonly auth: AuthSource & Pick<AuthTable, 'modifiedIndexOf'>
  readonly storeIndex: number
  /** Returns the end of the skipped range if a forced recovery has skipped this store index, otherwise undefined. */
  indexGapEnd(index: number): number | undefined
  countGet(ok: boolean): void
  /**
   * Computes a digest of the tree, the store's metadata and the members as they are now. It is equal on all members at the same applied
   * index.
   *
   * Each `next` does about a millisecond of work, and the last one returns the digest. It takes references to the whole tree at once, so it
   * is meant for operators and tests, one run at a time.
   */
  digestSteps(): Generator<void, string, void>
}

export interface SelfStats {
  readonly name: string
  readonly id: string
  readonly state: 'StateLeader' | 'StateFollower' | 'StateCandidate' | 'StatePreCandidate'
  readonly startWallMs: number
  /** Empty before the first election. */
  readonly leader: string
  readonly leaderSinceWallMs: number
  readonly recvAppendRequestCnt: number
  readonly sendAppendRequestCnt: number
  readonly recvPkgRate: number
  readonly recvBandwidthRate: number
  readonly sendPkgRate: number
  readonly sendBandwidthRate: number
}

export interface FollowerStats {
  readonly id: string
  /** The latency of the follower's acknowledgements, in seconds. */
  readonly latency: {
    readonly current: number
    readonly average: number
    readonly standardDeviation: number
    readonly minimum: number
    readonly maximum: number
  }
  /** The number of appends that the follower rejected, plus messages to it that were dropped. */
  readonly fail: number
  /** The number of appends that the follower accepted. */
  readonly success: number
}

/** This member's Raft state, for `/debug/vars`. */
export interface RaftView {
  /** The member that it voted for in this term. */
  readonly vote: string | undefined
  readonly lastIndex: number
  /** On the leader, the replication progress of every other member. Empty on other members. */
  readonly progress: readonly {
    readonly id: string
    readonly matchIndex: number
    readonly nextIndex: number
    readonly state: 'probe' | 'replicate' | 'snapshot'
  }[]
}

/** The traffic between this member and one peer since this member started. */
export interface PeerTraffic {
  readonly id: string
  /** Whether this member is connected to the peer. */
  readonly active: boolean
  readonly sentBytes: number
  readonly receivedBytes: number
  /** Outgoing messages to the peer that were dropped. */
  readonly droppedMessages: number
}

/** The result of a membership change. `failed` means that the change was not made, as far as is known, and `why` is advice for the client. */
export type MembershipChangeResult =
  | { readonly ok: true }
  | { readonly ok: false; readonly reason: 'idExists' | 'peerUrlExists' | 'idRemoved' | 'idNotFound' | 'denied' }
  | { readonly ok: false; readonly reason: 'failed'; readonly why: string; readonly code: string }

/** Runs a quorum read, and checks the caller's access by its result. `done` gets undefined if the change may be proposed. */
export type Authorize = (done: (refusal: ClusterRefusal | 'denied' | undefined) => void) => void

/** Membership changes. Each `done` is called once: when this member has applied the change, or when the change has failed. */
export interface MemberChangesPort {
  /** Adds a member. `peerUrls` must be sorted. */
  add(
    peerUrls: readonly string[],
    done: (
      result:
        | { readonly ok: true; readonly member: MemberJson }
        | Extract<MembershipChangeResult, { readonly ok: false }>,
    ) => void,
    authorize: Authorize,
  ): void
  /** Replaces a member's peer URLs. `id` is in canonical form but may be unknown. `peerUrls` must be sorted. */
  update(
    id: string,
    peerUrls: readonly string[],
    done: (result: MembershipChangeResult) => void,
    authorize: Authorize,
  ): void
  remove(id: string, done: (result: MembershipChangeResult) => void, authorize: Authorize): void
}

/** An active alarm of the member. See `replica/health/alarms.ts`. */
export interface AlarmView {
  readonly code: string
  /** Set if the member still counts as healthy. */
  readonly isWarning?: true
  /** One sentence for the operator. */
  readonly text: string
}

/** A backup file of the member's complete state at one index. */
export interface BackupStream {
  /** The store index of the backup. */
  readonly index: number
  /** The file's contents. Always start iterating: past events are pinned on disk until the iteration finishes or is abandoned. */
  readonly bytes: AsyncIterable<Buffer>
}

/** How stale a member's data may be. */
export interface FreshnessView {
  /** The member has every write that was acknowledged this many milliseconds ago. */
  readonly ageMs: number
  /** Whether `ageMs` is so high that clients should use another member. */
  readonly isStale: boolean
}

/**
 * The operations that wait for consensus. Routes reach them only through their permit (`access/permit.ts`), so no route can skip
 * authorization.
 */
export interface ConsensusPort {
  /**
   * Proposes a command. `done` is called exactly once, synchronously if the command is refused immediately.
   *
   * @param author The requester. If given, the command's events record the author and the time.
   * @param fence The auth records that authorized the write. If one has changed since, the outcome is error 110 and nothing is written.
   */
  write(command: Command, done: (result: ClusterWriteResult) => void, author?: string, fence?: Fence): void
  /** Restarts TTLs, in a log entry that other renewals may share. */
  renew(renewal: Renewal, done: (result: ClusterRenewResult) => void): void
  /** Calls `done` with undefined once the store may be read linearizably, or with the reason for the failure. */
  quorumRead(done: (refusal: ClusterRefusal | undefined) => void): void
}

/** The member, as the routes see it. */
export interface MemberPort {
  /** Lower-case hex without leading zeros. */
  readonly clusterId: string
  readonly memberId: string
  readonly store: StoreView
  /** Committed raft index and term, for the `X-Raft-` headers. */
  readonly raftIndex: number
  readonly raftTerm: number
  /** Raft index up to which this member has applied the log. */
  readonly appliedIndex: number
  /** The number of writes and quorum reads in flight. */
  readonly inFlightCount: number
  /** Leader changes that this member has seen. */
  readonly leaderChanges: number
  /** This member's estimate of the replicated clock, used for a node's remaining `ttl`. */
  clockNowMs(): number
  /** Wall time, for `expiration`. Milliseconds. */
  wallNowMs(): number
  /** The random id of this cluster incarnation (one bootstrap of the cluster), if it has one. `founding` is its name on the wire. */
  readonly founding?: string | undefined
  /** Random ids of the members' data directories, by member id. */
  readonly disks?: Readonly<Record<string, string>>
  /** Returns the retained events below a store index, newest first. The caller must iterate to the end or break out of the loop. */
  readHistory(index: number): AsyncIterable<readonly Event[]>
  readonly freshness: FreshnessView
  members(): readonly MemberJson[]
  /** Changes whenever the result of `members()` may have changed. */
  readonly membersVersion: number
  /** Returns the ids of the members that do not vote yet. */
  learners(): readonly string[]
  /** The most recently measured size of the data directory, or undefined before the first measurement. */
  readonly dataBytes: number | undefined
  readonly memberChanges: MemberChangesPort
  /** Id of the leader, or undefined during an election. */
  leader(): string | undefined
  /** Checks whether a leader is known and reachable, and whether this member has caught up with it. */
  checkLeader(done: (ok: boolean) => void): void
  /** Returns the active alarms. */
  alarms(): readonly AlarmView[]
  selfStats(): SelfStats
  /** Returns statistics for each follower, or undefined if this member is not the leader. */
  leaderStats(): readonly FollowerStats[] | undefined
  storeStats(): StoreStatsJson
  raftView(): RaftView
  peerTraffic(): readonly PeerTraffic[]
  /** Records that a client has read a complete copy of all keys, including hidden ones. */
  recordExport(): void
  /** The time of the last `recordExport` in milliseconds since 1970, or 0 if there was none since this member started. */
  readonly lastExportWallMs: number
  /** Opens a backup of the current state. Rejects if the disk cannot be read or the member stops. */
  openBackup(): Promise<BackupStream>
  /**
   * Returns the metrics in Prometheus text format.
   * @param mayRead Whether the caller may read a directory, in addition to those that guests may read.
   */
  metricsText(mayRead?: (directory: string) => boolean): Promise<string>
}
