/**
 * Pre-vote and vote: starting an election, granting votes and counting them (Raft paper, 5.2 and 5.4.1; thesis, 4.2.3 and 9.6).
 *
 * The election timer is in `follower.ts`, and the handling of terms in `terms.ts`.
 */

import { warnOutdatedCandidate } from './log-conflict.ts'
import { tallyVotes } from './membership.ts'
import type { PreVote, PreVoteReply, Vote, VoteReply } from './message.ts'
import { isVote } from './message.ts'
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from './roles.ts'
import type { RaftState } from './state.ts'
import { holdsLease, isPromotable, randomTicks } from './state.ts'
import type { MemberId } from './types.ts'

/** A write that took more election timeouts than this was a hang, and does not indicate how slow other disks are. */
const SLOW_WRITE_TIMEOUTS_MAX = 3

/**
 * Starts a pre-vote. Does nothing on a leader, a non-member, or a learner that was never a voter. It also does nothing while a committed
 * membership change is unapplied, because a membership that is two changes old could produce two disjoint majorities.
 */
export function campaign(state: RaftState): void {
  if (!mayCampaign(state)) return
  becomePreCandidate(state)
  state.preVotes.set(state.id, true)
  for (const voter of state.membership.voters) {
    if (voter === state.id) continue
    state.messages.push({
      kind: 'preVote',
      from: state.id,
      to: voter,
      term: state.term + 1,
      lastIndex: state.log.lastIndex,
      lastTerm: state.log.lastTerm,
    })
  }
  countPreVotes(state)
}

/** The leader is transferring leadership to this member. Starts an election without a pre-vote, as soon as that is allowed (thesis, 3.10). */
export function onTimeoutNow(state: RaftState): void {
  if (state.role !== 'follower' || !isPromotable(state)) return
  if (mayCampaign(state)) startElection(state, true)
  else state.campaignWhenApplied = true
}

/** Called every tick. Resumes a leadership transfer that had to wait for a membership change to be applied. */
export function retryTimeoutNow(state: RaftState): void {
  if (state.campaignWhenApplied && mayCampaign(state)) startElection(state, true)
}

/** Handles a pre-vote request. Sends no reply while the leader is known to be alive. */
export function onPreVote(state: RaftState, message: PreVote): void {
  if (message.term > state.term && holdsLease(state)) return
  // The reply would overtake our own pending vote, and end that election before the vote is counted.
  if (message.term > state.term && (state.isElectionExtended || state.messagesAfterSync.some(isVote))) return
  const granted = message.term > state.term && state.log.isUpToDate(message.lastIndex, message.lastTerm)
  state.messages.push({
    kind: 'preVoteReply',
    from: state.id,
    to: message.from,
    term: granted ? message.term : state.term,
    granted,
  })
  if (!granted) warnOutdatedCandidate(state, message.from, message.lastIndex, message.lastTerm)
}

/** Handles a vote request. `terms.ts` has already raised our term to the candidate's, or rejected the request. */
export function onVote(state: RaftState, message: Vote): void {
  const canVote = state.vote === message.from || (state.vote === undefined && state.leader === undefined)
  const granted = canVote && state.log.isUpToDate(message.lastIndex, message.lastTerm)
  if (granted) {
    // A member that votes for another one stops its own campaign.
    if (state.role === 'preCandidate') becomeFollower(state, state.term, undefined)
    state.vote = message.from
    state.electionElapsed = 0
  }
  replyToVote(state, message.from, granted)
  if (!granted) warnOutdatedCandidate(state, message.from, message.lastIndex, message.lastTerm)
}

/** Replies to a candidate. The reply is sent only after the vote and the term are on disk. */
export function replyToVote(state: RaftState, to: MemberId, granted: boolean): void {
  state.messagesAfterSync.push({ kind: 'voteReply', from: state.id, to, term: state.term, granted })
}

/** Counts a pre-vote reply. Replies to an earlier pre-vote have a different term, and are ignored. */
export function onPreVoteReply(state: RaftState, message: PreVoteReply): void {
  if (state.role !== 'preCandidate' || message.term !== state.term + (message.granted ? 1 : 0)) return
  if (!state.preVotes.has(message.from)) state.preVotes.set(message.from, message.granted)
  countPreVotes(state)
}

/** Counts a vote. Only a member's first reply counts, because messages may be duplicated. */
export function onVoteReply(state: RaftState, message: VoteReply): void {
  if (state.role !== 'candidate' && !state.votes.has(state.id)) return
  if (!state.votes.has(message.from)) state.votes.set(message.from, message.granted)
  countVotes(state)
}

/**
 * Counts a candidate's own vote once it is on disk. Counting it earlier would let a single voter become leader, and send entries to its
 * learners, in a term that a crash could still erase from its disk.
 */
export function countOwnVote(state: RaftState): void {
  const { prevHardState: written } = state
  if (state.role !== 'candidate' || written.term !== state.term || state.votes.has(state.id)) return
  state.votes.set(state.id, true)
  countVotes(state)
}

/**
 * Extends the election timeout after saving a vote took `ticks`. No member could reply in that time, and other disks may be as slow: they
 * have to finish their current write, and then save their own votes. A new election before that would only split the vote.
 */
export function extendElectionTimeout(state: RaftState, ticks: number): void {
  const graceTicks = Math.min(ticks, SLOW_WRITE_TIMEOUTS_MAX * state.config.electionTicks)
  state.isElectionExtended = true
  state.electionTimeout += ticks + 2 * graceTicks + randomTicks(state.config, 2 * graceTicks)
}

function mayCampaign(state: RaftState): boolean {
  return state.role !== 'leader' && isPromotable(state) && !state.log.hasUnappliedMembership()
}

function startElection(state: RaftState, transfer: boolean): void {
  becomeCandidate(state)
  for (const voter of state.membership.voters) {
    if (voter === state.id) continue
    state.messagesAfterSync.push({
      kind: 'vote',
      from: state.id,
      to: voter,
      term: state.term,
      lastIndex: state.log.lastIndex,
      lastTerm: state.log.lastTerm,
      transfer,
    })
  }
}

function countPreVotes(state: RaftState): void {
  const result = tallyVotes(state.membership, state.preVotes)
  if (result === 'won') startElection(state, false)
  if (result === 'lost') becomeFollower(state, state.term, undefined)
}

function countVotes(state: RaftState): void {
  const result = tallyVotes(state.membership, state.votes)
  if (result === 'won') becomeLeader(state)
  if (result === 'lost') becomeFollower(state, state.term, undefined)
}
