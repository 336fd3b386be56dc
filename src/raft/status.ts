/** A read-only view of the Raft core's state. */
import type { ProgressState } from './progress.ts'
import { currentTimestampMs, type RaftState } from './state.ts'
import type { Index, MemberId, Membership, Role, Term } from './types.ts'

/** A read-only view for statistics, tests and scripts. */
export interface RaftStatus {
  readonly id: MemberId
  readonly role: Role
  readonly term: Term
  readonly vote: MemberId | undefined
  readonly leader: MemberId | undefined
  readonly commitIndex: Index
  /** The last entry that was returned for applying. */
  readonly appliedIndex: Index
  readonly lastIndex: Index
  /** The first entry that is still kept; one more than `lastIndex` when none is. */
  readonly firstIndex: Index
  /** The replicated clock (the cluster's time, by which keys expire) in whole milliseconds. */
  readonly clockMs: number
  readonly membership: Membership
  /** On a leader, the progress of every other member. Empty in other roles. */
  readonly progress: readonly FollowerStatus[]
}

/** One follower as its leader sees it. */
export interface FollowerStatus {
  readonly id: MemberId
  readonly state: ProgressState
  readonly matchIndex: Index
  readonly nextIndex: Index
  /** Whether the follower replied within the last election timeout. */
  readonly recentActive: boolean
  /** The follower has replied to a heartbeat since the latest one was sent. */
  readonly repliedToHeartbeat: boolean
  /** Whether sending appends to the follower is paused. */
  readonly paused: boolean
}

/** Returns a copy of the publicly visible state. */
export function statusOf(state: RaftState): RaftStatus {
  return {
    id: state.id,
    role: state.role,
    term: state.term,
    vote: state.vote,
    leader: state.leader,
    commitIndex: state.log.commitIndex,
    appliedIndex: state.log.appliedIndex,
    lastIndex: state.log.lastIndex,
    firstIndex: state.log.firstIndex,
    clockMs: currentTimestampMs(state),
    membership: state.membership,
    progress: state.followers.map((follower) => ({
      id: follower.id,
      state: follower.state,
      matchIndex: follower.matchIndex,
      nextIndex: follower.nextIndex,
      recentActive: follower.recentActive,
      repliedToHeartbeat: !follower.awaitsHeartbeatReply,
      paused: follower.isPaused,
    })),
  }
}
