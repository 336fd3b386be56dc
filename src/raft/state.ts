/**
 * All mutable state of the Raft core, including its outbox, in one record, and the function that checks its invariants.
 */
import assert from 'node:assert'
import type { RaftConfig } from './config.ts'
import { RaftLog } from './log.ts'
import { isMember, isVoter } from './membership.ts'
import type { Message } from './message.ts'
import type { Progress } from './progress.ts'
import type { ReadReady, RoleView } from './ready.ts'
import type { Entry, HardState, Index, MemberId, Membership, Proposal, Role, SnapshotMeta, Term } from './types.ts'

/** The state on disk that the core starts from. */
export interface PersistedRaftState {
  /** Term 0, no vote and commit index 0 for a new member. */
  readonly hardState: HardState
  /**
   * The compaction point. Its `membership` is the one as of `appliedIndex`, because the core cannot decode the membership entries in
   * between. For a new cluster it is the initial membership, with index 0 and term 0.
   */
  readonly snapshot: SnapshotMeta
  /** The log after `snapshot.index`, contiguous. */
  readonly entries: readonly Entry[]
  /** The last entry that the replica has applied. */
  readonly appliedIndex: Index
  /** Whether the applied entries show that this member was demoted, unlike a learner that awaits promotion. Default false. */
  readonly isDemoted?: boolean
}

/** A follower's pending ReadIndex request. */
export interface ReadIndexRequest {
  readonly from: MemberId
  readonly round: number
}

/**
 * Reads that wait for leadership to be confirmed. On a leader a round is one exchange of heartbeats, and on a follower one request to the
 * leader.
 */
export interface PendingReads {
  /** Contexts of local reads that join the next round. */
  waiting: number[]
  /** Contexts of local reads in the current round. */
  inFlight: number[]
  /** Leader: requests that join the next round, at most one per follower. */
  followerRequests: ReadIndexRequest[]
  /** Leader: followers' requests in the current round. */
  inFlightFollowerRequests: ReadIndexRequest[]
  /** The current round; 0 if there is none. */
  round: number
  /** Leader: the commit index when the round began. */
  roundIndex: Index
  /** Leader: whether a round has ended since the last batch. */
  hasRoundJustEnded: boolean
  /** The last round number used. It starts at random, so that a reply from before a restart cannot match a new request. */
  lastRound: number
  /** Follower: ticks since the request was last sent. */
  elapsed: number
}

/**
 * A disagreement with another member about committed entries, which means that a disk lost or changed durable data.
 * - `rejectedLeader`: this member holds committed entries up to `index`, and the other member leads `term` without them.
 * - `missingEntries`: the other member holds them, and this member led `term` without them.
 * - `twoLeaders`: the other member is a second leader of `term`.
 */
export interface LogConflict {
  readonly kind: 'rejectedLeader' | 'missingEntries' | 'twoLeaders'
  readonly member: MemberId
  readonly term: Term
  readonly index: Index
}

export interface RaftState {
  readonly config: RaftConfig
  readonly id: MemberId
  readonly log: RaftLog
  /** Raft paper, figure 2. Never decreases. */
  term: Term
  /** The member that this one voted for in `term`. It is set at most once per term. */
  vote: MemberId | undefined
  role: Role
  leader: MemberId | undefined
  /** The current membership. A change takes effect when its entry is applied, not when it is appended. */
  membership: Membership
  /** This member was demoted from voter to learner, as the first step of its removal. See `isPromotable`. */
  isDemoted: boolean
  /** The latest conflict. It is cleared once this member's log matches its leader's, or a follower's, past the conflict. */
  logConflict: LogConflict | undefined

  /** On a leader, ticks since the last quorum check. Otherwise, ticks since the last message from a leader or the last granted vote. */
  electionElapsed: number
  /** A follower or candidate starts an election when `electionElapsed` reaches this. */
  electionTimeout: number
  /** Remaining ticks during which election timeouts are short, because the leader's process is known to have exited. */
  leaderGoneTicksLeft: number
  /** Leader: ticks since the last heartbeat. */
  heartbeatElapsed: number
  /** Leader: a heartbeat interval has passed, so the next batch includes heartbeats. */
  heartbeatDue: boolean
  /** The replies to this member's vote requests in this term. They are kept during the next pre-vote, because slow disks vote late. */
  votes: Map<MemberId, boolean>
  /** The replies to the latest pre-vote. */
  preVotes: Map<MemberId, boolean>
  /** Saving this member's vote was slow. It grants no pre-vote until the extended election timeout has passed. */
  isElectionExtended: boolean
  /** This member received `timeoutNow`, but has to apply a membership change first. */
  campaignWhenApplied: boolean

  /** Leader: the progress of all members, itself included. Empty in other roles. */
  progress: Map<MemberId, Progress>
  /** Leader: its own entry in `progress`. */
  ownProgress: Progress | undefined
  /** Leader: the progress of all other members, in the order of the membership. */
  followers: Progress[]
  /** Leader: a reusable array with one number for each voter, for computing what a majority has reached. */
  quorumScratch: Index[]
  /** Leader: the target of the current leadership transfer. */
  transferTarget: MemberId | undefined
  /** Leader: ticks since the current leadership transfer began. */
  transferElapsed: number
  /** Leader: no membership change is accepted until this index is applied. */
  pendingMembershipIndex: Index
  /** Leader: a voter that no longer has entries that it acknowledged to this leader. */
  voterWithDataLoss: MemberId | undefined
  /** Leader: some follower was not sent the commit index in this batch, and should get it soon. */
  hasUnsentCommit: boolean
  /** Leader: bytes of entries beyond the commit index. */
  uncommittedBytes: number
  /** Follower: the highest index acknowledged to the current leader. 0 after a change of leader. */
  acknowledgedIndex: Index
  /** Follower: the `replicatedIndex` of the last heartbeat. */
  announcedReplicatedIndex: Index
  /** Follower: proposals to forward to the leader with the next batch. */
  proposalsToForward: Proposal[]
  bytesToForward: number
  reads: PendingReads
  /**
   * The replicated clock, by which keys expire, in milliseconds: the last value received from a leader, or on a leader its own, with
   * fractions. It never decreases within a term, but a new leader's clock is adopted even if it is behind.
   */
  clockMs: number
  /** The term of the leader that `clockMs` came from. */
  clockTerm: Term

  /** The outbox, which becomes the next batch. */
  messages: Message[]
  messagesAfterSync: Message[]
  readsReady: ReadReady[]
  readsDropped: number[]
  /** An accepted snapshot that has not been returned in a batch yet. */
  snapshot: SnapshotMeta | undefined

  /** The values that were last returned in a batch. */
  prevHardState: HardState
  prevRoleView: RoleView
  /** The values at the last invariant check, to verify that they never go back. */
  checkedTerm: Term
  checkedVote: MemberId | undefined
  checkedCommitIndex: Index
}

/** Creates the state of a follower without a leader from the persisted state. */
export function createState(config: RaftConfig, restored: PersistedRaftState): RaftState {
  const { hardState, snapshot, isDemoted = false } = restored
  const log = new RaftLog({
    snapshot,
    entries: restored.entries,
    commitIndex: hardState.commitIndex,
    appliedIndex: restored.appliedIndex,
  })
  assert(hardState.term >= log.lastTerm, 'the stored term must be at least the term of the last stored entry')
  return {
    config,
    id: config.id,
    log,
    term: hardState.term,
    vote: hardState.vote,
    role: 'follower',
    leader: undefined,
    membership: snapshot.membership,
    isDemoted,
    logConflict: undefined,
    electionElapsed: 0,
    electionTimeout: randomElectionTicks(config, config.electionTicks, isDemoted),
    leaderGoneTicksLeft: 0,
    heartbeatElapsed: 0,
    heartbeatDue: false,
    votes: new Map(),
    preVotes: new Map(),
    isElectionExtended: false,
    campaignWhenApplied: false,
    progress: new Map(),
    ownProgress: undefined,
    followers: [],
    quorumScratch: [],
    transferTarget: undefined,
    transferElapsed: 0,
    pendingMembershipIndex: 0,
    voterWithDataLoss: undefined,
    hasUnsentCommit: false,
    uncommittedBytes: 0,
    acknowledgedIndex: 0,
    announcedReplicatedIndex: 0,
    proposalsToForward: [],
    bytesToForward: 0,
    reads: {
      waiting: [],
      inFlight: [],
      followerRequests: [],
      inFlightFollowerRequests: [],
      round: 0,
      roundIndex: 0,
      hasRoundJustEnded: false,
      lastRound: randomTicks(config, 2 ** 48),
      elapsed: 0,
    },
    clockMs: log.lastStampMs,
    clockTerm: log.lastTerm,
    messages: [],
    messagesAfterSync: [],
    readsReady: [],
    readsDropped: [],
    snapshot: undefined,
    prevHardState: hardState,
    prevRoleView: { role: 'follower', term: hardState.term, leader: undefined },
    checkedTerm: hardState.term,
    checkedVote: hardState.vote,
    checkedCommitIndex: log.commitIndex,
  }
}

/** A whole number in [0, n), from the one source of randomness. */
export function randomTicks(config: RaftConfig, n: number): number {
  return Math.floor(config.random() * n)
}

/**
 * Returns a random election timeout in [ticks, 2 · ticks) (Raft paper, 5.2). A demoted member waits two more election timeouts, so that
 * voters campaign first.
 */
export function randomElectionTicks(config: RaftConfig, ticks: number, isDemoted: boolean): number {
  return ticks + randomTicks(config, ticks) + (isDemoted ? 2 * config.electionTicks : 0)
}

/** The replicated clock as entries and heartbeats carry it. Never behind the log. */
export function currentTimestampMs(state: RaftState): number {
  return Math.floor(Math.max(state.clockMs, state.log.lastStampMs))
}

/**
 * Updates a follower's replicated clock from its leader's timestamp. The first timestamp of a term is adopted even if it is behind, because
 * the new leader may have missed the old leader's last updates. The next leader must continue from the clock that stamped the latest
 * entries. A clock that ran ahead of it would expire recent keys early.
 */
export function adoptLeaderClock(state: RaftState, stampMs: number): void {
  if (stampMs > state.clockMs || state.clockTerm < state.term) state.clockMs = stampMs
  state.clockTerm = state.term
}

/**
 * Whether this member may campaign: it knows the membership, and is a voter or was demoted. A demoted member does not count its own vote.
 * But others may not know yet that the demotion is committed, and may need its vote, which it denies to shorter logs. It then has to lead
 * once more to inform them (thesis, 4.2.2). A learner that is still joining never campaigns.
 */
export function isPromotable(state: RaftState): boolean {
  const { membership, id, snapshot, isDemoted } = state
  return snapshot === undefined && (isVoter(membership, id) || (isDemoted && isMember(membership, id)))
}

/** Whether a leader is known to have been alive within the election timeout (thesis, 4.2.3 and 9.6). */
export function holdsLease(state: RaftState): boolean {
  return state.leader !== undefined && state.electionElapsed < state.config.electionTicks
}

/** Whether a leader has committed an entry of its own term, so that its commit index is the cluster's (thesis, 6.4). */
export function hasCommittedInTerm(state: RaftState): boolean {
  return state.log.termAt(state.log.commitIndex) === state.term
}

/** The snapshot metadata at `index`, which must be between the compaction point and the applied index. The membership is the applied one. */
export function snapshotMetaAt(state: RaftState, index: Index): SnapshotMeta {
  const { log, membership } = state
  const term = log.termAt(index)
  assert(
    term !== undefined && index <= log.appliedIndex,
    'the index must be applied, and must not be below the compaction point',
  )
  return { index, term, stampMs: log.stampAt(index), membership }
}

/** The hard state, if it changed since the last batch. */
export function changedHardState(state: RaftState): HardState | undefined {
  const { term, vote, log, prevHardState: previous } = state
  const { commitIndex } = log
  if (term === previous.term && vote === previous.vote && commitIndex === previous.commitIndex) return undefined
  return { term, vote, commitIndex }
}

/** The role, term and leader, if any of them changed since the last batch. */
export function changedRoleView(state: RaftState): RoleView | undefined {
  const { role, term, leader, prevRoleView: previous } = state
  if (role === previous.role && term === previous.term && leader === previous.leader) return undefined
  return { role, term, leader }
}

/** Asserts the invariants that hold between steps. Its cost depends only on the number of members. */
export function checkInvariants(state: RaftState): void {
  const { log } = state
  log.checkInvariants()
  assert(state.term >= log.lastTerm, 'the term of the last entry must not exceed the current term')
  assert(state.term >= state.checkedTerm, 'the term never decreases')
  assert(log.commitIndex >= state.checkedCommitIndex, 'the commit index never decreases')
  assert(
    state.term > state.checkedTerm || state.checkedVote === undefined || state.vote === state.checkedVote,
    'a vote is given once in a term',
  )
  assert(
    (state.role === 'leader') === (state.leader === state.id),
    'state.leader equals state.id if and only if the role is leader',
  )
  assert(state.role !== 'candidate' || state.vote === state.id, 'a candidate votes for itself')
  assert(
    state.role === 'follower' || state.role === 'leader' || state.leader === undefined,
    'a candidate or pre-candidate has no leader',
  )
  if (state.role === 'leader') checkLeader(state)
  else {
    assert(state.progress.size === 0 && state.ownProgress === undefined, 'only a leader has followers')
    assert(state.transferTarget === undefined, 'only a leader has a transfer target')
  }
  state.checkedTerm = state.term
  state.checkedVote = state.vote
  state.checkedCommitIndex = log.commitIndex
}

function checkLeader(state: RaftState): void {
  const { log, membership, ownProgress } = state
  assert(log.lastTerm === state.term, 'a leader has an entry of its own term')
  assert(state.clockMs >= log.lastStampMs, "a leader's clock is never behind its log")
  assert(
    ownProgress !== undefined && ownProgress.matchIndex <= log.writtenIndex,
    'the matchIndex of the leader itself must not exceed its written index',
  )
  assert(
    state.progress.size === membership.voters.length + membership.learners.length,
    'a leader tracks the progress of every member',
  )
  assert(state.followers.length === state.progress.size - 1, 'the follower list holds every member except the leader')
  assert(state.uncommittedBytes >= 0, 'uncommittedBytes must not be negative')
  for (const follower of state.followers) follower.checkInvariants(log.lastIndex)
}
