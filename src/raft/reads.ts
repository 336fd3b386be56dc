/**
 * Linearizable reads without a log entry, using ReadIndex (thesis, 6.4).
 *
 * Reads are batched in rounds. On a leader, one exchange of heartbeats confirms every read that was waiting when it began. On a follower,
 * one request to the leader does. Reads that arrive during a round wait for the next. `roles.ts` drops reads when the leader changes, and
 * the replica waits until the index is applied.
 */
import { isVoter, majority, majorityIndex } from './membership.ts'
import type { ReadIndex, ReadIndexReply } from './message.ts'
import type { RaftState } from './state.ts'
import { hasCommittedInTerm } from './state.ts'
import type { Index, MemberId } from './types.ts'

/** Queues a local read. Drops it immediately if there is no leader, or too many reads are waiting. */
export function addRead(state: RaftState, context: number): void {
  const { reads } = state
  const full = reads.waiting.length + reads.inFlight.length >= state.config.readsMax
  if (full || state.leader === undefined) state.readsDropped.push(context)
  else reads.waiting.push(context)
}

/**
 * Leader, once per batch: starts a round for all waiting reads, unless one is in progress or nothing is committed in this term yet. Returns
 * whether heartbeats must be sent to the voters.
 */
export function beginReadRound(state: RaftState): boolean {
  const { reads } = state
  if (reads.round !== 0 || (reads.waiting.length === 0 && reads.followerRequests.length === 0)) return false
  if (!hasCommittedInTerm(state)) return false
  reads.lastRound += 1
  reads.round = reads.lastRound
  reads.roundIndex = state.log.commitIndex
  reads.inFlight = reads.waiting
  reads.inFlightFollowerRequests = reads.followerRequests
  reads.waiting = []
  reads.followerRequests = []
  finishReadRoundIfConfirmed(state)
  return reads.round !== 0
}

/** Leader: finishes the current round if a majority has confirmed it. A single voter is a majority by itself. */
export function finishReadRoundIfConfirmed(state: RaftState): void {
  const { reads, quorumScratch: confirmedRounds } = state
  if (reads.round === 0) return
  confirmedRounds.length = 0
  for (const voter of state.membership.voters) {
    confirmedRounds.push(voter === state.id ? reads.round : (state.progress.get(voter)?.readRound ?? 0))
  }
  if (majorityIndex(confirmedRounds) >= reads.round) finishReadRound(state)
}

/**
 * Leader: answers a follower's request, or queues it in place of its earlier one. A repeat of a request in the current round is ignored.
 */
export function onReadIndex(state: RaftState, message: ReadIndex): void {
  const { reads } = state
  const { from, round } = message
  if (!state.progress.has(from)) return
  if (confirmsLeadership(state, message)) return reply(state, from, round, state.log.commitIndex)
  if (reads.inFlightFollowerRequests.some((request) => request.from === from && request.round === round)) return
  reads.followerRequests = reads.followerRequests.filter((request) => request.from !== from)
  reads.followerRequests.push({ from, round })
}

/**
 * Follower, once per batch: sends one request for all waiting reads, unless one is outstanding. An outstanding request is repeated at every
 * heartbeat interval, because it or its reply may be lost.
 */
export function requestReadIndex(state: RaftState): void {
  const { reads } = state
  if (reads.round === 0 && reads.waiting.length > 0) {
    reads.lastRound += 1
    reads.round = reads.lastRound
    reads.inFlight = reads.waiting
    reads.waiting = []
    reads.elapsed = state.config.heartbeatTicks
  }
  if (reads.round === 0 || reads.elapsed < state.config.heartbeatTicks || state.leader === undefined) return
  reads.elapsed = 0
  state.messages.push({ kind: 'readIndex', from: state.id, to: state.leader, term: state.term, round: reads.round })
}

/** Follower: advances the timer for repeating the outstanding request. */
export function advanceReadTimer(state: RaftState, ticks: number): void {
  if (state.reads.round !== 0) state.reads.elapsed += ticks
}

/** Follower: handles the leader's reply. A reply for another round is stale, and is ignored. */
export function onReadIndexReply(state: RaftState, message: ReadIndexReply): void {
  if (message.round === state.reads.round) releaseReads(state, message.index)
}

/**
 * A request shows what a reply to a heartbeat would: its sender was still in this term after its reads began. If the sender and the leader
 * are a majority, as in a cluster of three, no round is needed.
 */
function confirmsLeadership(state: RaftState, { from, term }: ReadIndex): boolean {
  const { membership } = state
  const confirming = Number(isVoter(membership, state.id)) + Number(isVoter(membership, from))
  return term === state.term && confirming >= majority(membership.voters.length) && hasCommittedInTerm(state)
}

function reply(state: RaftState, to: MemberId, round: number, index: Index): void {
  // The follower's reads wait until it has applied this index, so it needs the commit index now.
  const follower = state.progress.get(to)
  if (follower !== undefined) follower.commitDue = true
  state.messages.push({ kind: 'readIndexReply', from: state.id, to, term: state.term, round, index })
}

function finishReadRound(state: RaftState): void {
  const { reads } = state
  for (const { from, round } of reads.inFlightFollowerRequests) reply(state, from, round, reads.roundIndex)
  reads.inFlightFollowerRequests = []
  reads.hasRoundJustEnded = true
  releaseReads(state, reads.roundIndex)
}

function releaseReads(state: RaftState, index: Index): void {
  const { reads } = state
  for (const context of reads.inFlight) state.readsReady.push({ context, index })
  reads.inFlight = []
  reads.round = 0
}
