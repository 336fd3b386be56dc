/**
 * What the routes need from the member behind them; nothing more.
 *
 * Owns: the port that `server/clients/member-port.ts` fills from the replica and that tests fill with a fake. Answers come by callback,
 * not promise: the write path spends one closure per request.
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

/** The world got in the way; see `replica/ports.ts` for what each code promises. */
export interface Refusal {
  readonly ok: false
  readonly condition:
    | 'MUSTER_NO_LEADER'
    | 'MUSTER_TIMEOUT'
    | 'MUSTER_TIMEOUT_LEADER_LOST'
    | 'MUSTER_TIMEOUT_CONNECTION_LOST'
    | 'MUSTER_OVERLOADED'
    | 'MUSTER_NO_SPACE'
    /** Not applied: the store would outgrow the memory of a member. */
    | 'MUSTER_NO_MEMORY'
    | 'MUSTER_STOPPED'
  /** With `MUSTER_OVERLOADED`: the name of the limit that was reached. */
  readonly limit?: string
}

/** What a write ends in: the store's answer, or a condition of the world. Tell them apart by `'condition' in answer`. */
export type WriteAnswer = Outcome | Refusal

/** The store index of a renewal, and what stands at each of its paths. Those with a TTL were renewed. */
export interface Renewed {
  readonly ok: true
  readonly index: number
  readonly found: readonly (Node | undefined)[]
}

/** What a renewal ends in. The only failure is error 110, from its fence. */
export type RenewAnswer = Renewed | CommandFailure | Refusal

/** The store as routes see it. The objects may be replaced when a snapshot is installed: never keep them. */
export interface StoreView {
  readonly tree: Keyspace
  readonly watchers: WatchHub
  /** Users, roles, and whether requests are judged by them. */
  readonly auth: AuthSource & Pick<AuthTable, 'writtenAt'>
  readonly storeIndex: number
  /** The end of the gap, if a forced recovery has skipped this store index. */
  gapAround(index: number): number | undefined
  countGet(ok: boolean): void
  /**
   * A digest of tree, marks and members at this moment; equal at equal applied index. Each `next` does a millisecond of work
   * or so, the last returns it. Takes references to the whole tree at once: for operators and tests, one at a time.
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
  /** Seconds. */
  readonly latency: {
    readonly current: number
    readonly average: number
    readonly standardDeviation: number
    readonly minimum: number
    readonly maximum: number
  }
  readonly fail: number
  readonly success: number
}

/** This member's part in raft, for `/debug/vars`. */
export interface RaftView {
  /** For whom it voted in this term. */
  readonly vote: string | undefined
  readonly lastIndex: number
  /** On a leader every other member; else empty. */
  readonly progress: readonly {
    readonly id: string
    readonly matchIndex: number
    readonly nextIndex: number
    readonly state: 'probe' | 'replicate' | 'snapshot'
  }[]
}

/** What went between this member and another one since it started. */
export interface PeerTraffic {
  readonly id: string
  /** Whether this member is connected to it. */
  readonly active: boolean
  readonly sentBytes: number
  readonly receivedBytes: number
  /** Messages that were dropped on their way to it. */
  readonly droppedMessages: number
}

/** What came of a change of the members. `failed`: it was not made as far as is known, and `why` tells the client what to do. */
export type MemberChangeAnswer =
  | { readonly ok: true }
  | { readonly ok: false; readonly reason: 'idExists' | 'peerUrlExists' | 'idRemoved' | 'idNotFound' | 'denied' }
  | { readonly ok: false; readonly reason: 'failed'; readonly why: string }

/** Runs a quorum read, and checks the caller's access by its result. `done` gets undefined if the change may be proposed. */
export type Authorize = (done: (refusal: Refusal | 'denied' | undefined) => void) => void

/** Changes of the members. Each `done` is called once: when this member has applied the change, or when it is not made. */
export interface MemberChangesPort {
  /** A new member. `peerUrls` are sorted. */
  add(
    peerUrls: readonly string[],
    done: (
      answer: { readonly ok: true; readonly member: MemberJson } | Extract<MemberChangeAnswer, { readonly ok: false }>,
    ) => void,
    authorize: Authorize,
  ): void
  /** Other peer URLs for a member. `id` is canonical, but it need not be there; `peerUrls` are sorted. */
  update(
    id: string,
    peerUrls: readonly string[],
    done: (answer: MemberChangeAnswer) => void,
    authorize: Authorize,
  ): void
  remove(id: string, done: (answer: MemberChangeAnswer) => void, authorize: Authorize): void
}

/** Something that is wrong with the member; see `replica/health/alarms.ts`. */
export interface AlarmView {
  readonly code: string
  /** The member is healthy all the same. */
  readonly isWarning?: true
  /** One sentence for the operator. */
  readonly text: string
}

/** Everything that a member holds at one index, as a file. */
export interface SavedState {
  /** The store index at which it stands. */
  readonly index: number
  /** The file's bytes. Begin to read them in any case: past events are kept on the disk until they end or are left. */
  readonly bytes: AsyncIterable<Buffer>
}

/** How old the data of a member may be. */
export interface FreshnessView {
  /** It has all that was acknowledged so many milliseconds ago. */
  readonly ageMs: number
  /** That is too long ago: clients should ask another member. */
  readonly isStale: boolean
}

/** Whatever waits for the cluster. Routes reach it only through their permit (`access/permit.ts`), so none can skip the check of access. */
export interface ConsensusPort {
  /**
   * Proposes a command. `done` is called exactly once, maybe before this returns (when refused at once).
   *
   * @param author Who asks for it. Its events then have that, and the time.
   * @param fence If the command does not pass it, the outcome is error 110 and nothing has changed.
   */
  write(command: Command, done: (answer: WriteAnswer) => void, author?: string, fence?: Fence): void
  /** Begins TTLs anew, in an entry that other requests may share. */
  renew(renewal: Renewal, done: (answer: RenewAnswer) => void): void
  /** Calls `done` once the store may be read linearizably (undefined), or with what got in the way. */
  quorumRead(done: (refusal: Refusal | undefined) => void): void
}

/** The member behind the routes. */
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
  /** Writes and quorum reads that wait for their answer. */
  readonly waiting: number
  /** Leader changes that this member has seen. */
  readonly leaderChanges: number
  /** The replicated clock as this member knows it now, for the remaining `ttl` of a node. Milliseconds. */
  clockNowMs(): number
  /** Wall time, for `expiration`. Milliseconds. */
  wallNowMs(): number
  /** The random id of the cluster's founding, if it has one. */
  readonly founding?: string | undefined
  /** Random ids of the members' data directories, by member id. */
  readonly disks?: Readonly<Record<string, string>>
  /** The events below a store index that this member still has, newest first. Read them to the end, or leave the loop. */
  readPast(index: number): AsyncIterable<readonly Event[]>
  readonly freshness: FreshnessView
  members(): readonly MemberJson[]
  /** Another number whenever that list may have changed. */
  readonly membersVersion: number
  /** Ids of those among them that do not vote yet. */
  learners(): readonly string[]
  /** Bytes of the data directory a moment ago; undefined: not known yet. */
  readonly dataBytes: number | undefined
  readonly memberChanges: MemberChangesPort
  /** Id of the leader, or undefined during an election. */
  leader(): string | undefined
  /** Whether a leader is known and reachable; for `/health`. */
  healthy(done: (ok: boolean) => void): void
  /** What is wrong with it. Empty: nothing that is known. */
  alarms(): readonly AlarmView[]
  selfStats(): SelfStats
  /** Per follower, when this member leads; else undefined. */
  leaderStats(): readonly FollowerStats[] | undefined
  storeStats(): StoreStatsJson
  raftView(): RaftView
  peerTraffic(): readonly PeerTraffic[]
  /** All keys were read out to the end, hidden ones too: somebody keeps a copy. */
  exported(): void
  /** When that happened last; 0: not since this member started. Milliseconds since 1970. */
  readonly exportedWallMs: number
  /** Opens what it holds now. Rejects when the disk does not give it, or the member stops. */
  openSavedState(): Promise<SavedState>
  /** Metrics in Prometheus text form. @param mayRead The directories that the asker may read beside those of guests. */
  metricsText(mayRead?: (directory: string) => boolean): Promise<string>
}
