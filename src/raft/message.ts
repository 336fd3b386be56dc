/**
 * The types of all Raft messages between members.
 *
 * Some messages may be sent only after the state that they report is synced to disk. `ready.ts` keeps them apart from those that may be
 * sent immediately. A new message needs a variant here, a check in `peer/codec.ts` and a line in `describe.ts`.
 */
import type { Entry, Index, MemberId, Proposal, SnapshotMeta, Term } from './types.ts'

interface Header {
  readonly from: MemberId
  readonly to: MemberId
  /** The sender's term. For `preVote`, the term in which the sender would campaign. */
  readonly term: Term
}

/** Checks whether the receiver would vote for the sender. It changes no state, and needs no sync. */
export interface PreVote extends Header {
  readonly kind: 'preVote'
  readonly lastIndex: Index
  readonly lastTerm: Term
}

/** Needs no sync. `term` is the requested term if granted, and the sender's own term if rejected. */
export interface PreVoteReply extends Header {
  readonly kind: 'preVoteReply'
  readonly granted: boolean
}

/** Requests a vote in `term`. Sent only after the sender's own vote is on disk. */
export interface Vote extends Header {
  readonly kind: 'vote'
  readonly lastIndex: Index
  readonly lastTerm: Term
  /** The election is part of a leadership transfer, so voters ignore the current leader's lease (thesis, 3.10). */
  readonly transfer: boolean
}

/** Sent only after the vote is on disk. */
export interface VoteReply extends Header {
  readonly kind: 'voteReply'
  readonly granted: boolean
}

/** The leader's entries after `prevIndex`. Without entries it is a probe, or carries a new commit index. Needs no sync. */
export interface Append extends Header {
  readonly kind: 'append'
  readonly prevIndex: Index
  readonly prevTerm: Term
  readonly entries: readonly Entry[]
  readonly commitIndex: Index
}

/** Sent only after all entries up to `matchIndex` are on the sender's disk. */
export interface AppendReply extends Header {
  readonly kind: 'appendReply'
  readonly rejected: boolean
  /**
   * If accepted, the last index known to match the leader's log. If rejected, the `prevIndex` that did not match. A rejection at 0, where
   * all logs match, is a commit notice (`log-conflict.ts`): the sender holds committed entries up to `hintIndex` that the receiver seems to
   * lack. Releases without commit notices treat it as a stale reply.
   */
  readonly matchIndex: Index
  /** If rejected, the last index at which the logs may match, as a hint for the next probe. Otherwise 0. */
  readonly hintIndex: Index
  /** If rejected, the term of the entry at `hintIndex`. Otherwise 0. */
  readonly hintTerm: Term
}

/** Shows that the leader is alive. Sent every heartbeat interval, and to confirm reads. Needs no sync. */
export interface Heartbeat extends Header {
  readonly kind: 'heartbeat'
  /** Never beyond what this follower is known to match. */
  readonly commitIndex: Index
  /** Number of the latest read round; 0 when no read waits. */
  readonly readRound: number
  /** The leader's replicated clock (the cluster's time, by which keys expire), in whole milliseconds. */
  readonly stampMs: number
  /** Every member has the log up to here on its disk. 0 if the leader does not know. */
  readonly replicatedIndex: Index
}

/** Confirms only that the sender still follows the leader in this term, so it needs no sync. */
export interface HeartbeatReply extends Header {
  readonly kind: 'heartbeatReply'
  readonly readRound: number
}

/**
 * Offers a snapshot. Its data are sent on a separate stream (`peer/snapshot-send.ts`), and the receiving core gets this message only once
 * they are saved beside the live state. Needs no sync.
 */
export interface InstallSnapshot extends Header {
  readonly kind: 'installSnapshot'
  readonly snapshot: SnapshotMeta
}

/** Proposals that a follower forwards for the leader to append. Needs no sync. */
export interface Propose extends Header {
  readonly kind: 'propose'
  readonly proposals: readonly Proposal[]
}

/** A follower requests the index that it must apply before a read is linearizable. Needs no sync. */
export interface ReadIndex extends Header {
  readonly kind: 'readIndex'
  /** The sender's id for the batch of reads that wait for this request. */
  readonly round: number
}

/** The leader confirmed its leadership after the request arrived. The reads of `round` may be served once `index` is applied. */
export interface ReadIndexReply extends Header {
  readonly kind: 'readIndexReply'
  readonly round: number
  readonly index: Index
}

/** Transfers leadership: the receiver starts an election immediately, without a pre-vote (thesis, 3.10). */
export interface TimeoutNow extends Header {
  readonly kind: 'timeoutNow'
}

export type Message =
  | PreVote
  | PreVoteReply
  | Vote
  | VoteReply
  | Append
  | AppendReply
  | Heartbeat
  | HeartbeatReply
  | InstallSnapshot
  | Propose
  | ReadIndex
  | ReadIndexReply
  | TimeoutNow

/** Whether its sender has voted, for itself or for the receiver. */
export function isVote(message: Message): boolean {
  return message.kind === 'vote' || (message.kind === 'voteReply' && message.granted)
}
