/**
 * Transitions between the follower, pre-candidate, candidate and leader roles, and the state that each one resets.
 */
import assert from 'node:assert'
import { entryBytes } from './log.ts'
import { Progress } from './progress.ts'
import type { RaftState } from './state.ts'
import { currentTimestampMs, randomElectionTicks } from './state.ts'
import type { MemberId, Proposal, Term } from './types.ts'
import { EntryKind } from './types.ts'

const NO_DATA = new Uint8Array(0)

/** Becomes a follower in `term`. `leader` is undefined if none is known yet. A new term clears the vote. */
export function becomeFollower(state: RaftState, term: Term, leader: MemberId | undefined): void {
  assert(term >= state.term, 'a member never goes back to an earlier term')
  assert(leader !== state.id, 'a follower cannot be its own leader')
  if (leader !== undefined) state.leaderGoneTicksLeft = 0
  if (leader !== state.leader || term !== state.term) dropReads(state)
  resetRoleState(state)
  if (term > state.term) {
    state.term = term
    state.vote = undefined
  }
  state.role = 'follower'
  state.leader = leader
  resetElectionTimer(state)
}

/** Enters the pre-vote phase (thesis, 9.6). Neither the term nor the vote changes. */
export function becomePreCandidate(state: RaftState): void {
  assert(state.role !== 'leader', 'a leader cannot start an election')
  dropReads(state)
  const votes = new Map(state.votes)
  resetRoleState(state)
  state.votes = votes
  state.role = 'preCandidate'
  state.leader = undefined
  resetElectionTimer(state)
}

/** Becomes a candidate in the next term, and votes for itself. That vote counts once it is on disk (`election.ts`). */
export function becomeCandidate(state: RaftState): void {
  assert(state.role !== 'leader', 'a leader cannot start an election')
  dropReads(state)
  resetRoleState(state)
  state.term += 1
  state.vote = state.id
  state.role = 'candidate'
  state.leader = undefined
  resetElectionTimer(state)
}

/** Becomes the leader of the current term, and appends a noop entry. Committing it also commits all earlier entries (5.4.2). */
export function becomeLeader(state: RaftState): void {
  assert(state.role !== 'leader' && state.vote === state.id, 'only a candidate of the current term can become leader')
  resetRoleState(state)
  state.role = 'leader'
  state.leader = state.id
  state.leaderGoneTicksLeft = 0
  state.clockMs = Math.max(state.clockMs, state.log.lastStampMs)
  state.clockTerm = state.term
  // Entries of earlier terms may include a membership change, which must be applied before the next one is proposed.
  state.pendingMembershipIndex = state.log.lastIndex
  state.uncommittedBytes = state.log.bytesBetween(state.log.commitIndex, state.log.lastIndex)
  syncFollowers(state)
  appendProposal(state, { kind: EntryKind.noop, origin: state.id, seq: 0, data: NO_DATA, checksum: 0 })
}

/** Appends a proposal to the leader's log, with a timestamp from the replicated clock. */
export function appendProposal(state: RaftState, proposal: Proposal): void {
  assert(state.role === 'leader', 'only a leader appends')
  state.log.append({
    index: state.log.lastIndex + 1,
    term: state.term,
    stampMs: currentTimestampMs(state),
    kind: proposal.kind,
    origin: proposal.origin,
    seq: proposal.seq,
    data: proposal.data,
    checksum: proposal.checksum,
  })
  state.uncommittedBytes += entryBytes(proposal)
}

/** Updates the leader's progress map to match the membership. New members start in the probe state at the end of the log. */
export function syncFollowers(state: RaftState): void {
  assert(state.role === 'leader', 'only a leader has followers')
  const { config, log, membership } = state
  const before = state.progress
  const window = { countMax: config.inflightCountMax, bytesMax: config.inflightBytesMax }
  state.progress = new Map()
  state.followers = []
  for (const id of [...membership.voters, ...membership.learners]) {
    const progress = before.get(id) ?? new Progress(id, log.lastIndex + 1, window, config.electionTicks)
    // A new member has had no chance to reply, and must not make the leader fail its quorum check.
    if (before.size > 0 && !before.has(id)) progress.markActive()
    state.progress.set(id, progress)
    if (id === state.id) state.ownProgress = progress
    else state.followers.push(progress)
  }
  state.ownProgress?.acknowledge(log.writtenIndex)
}

/** Restarts the election timer with a random timeout. The range is short while the leader's process is known to have exited. */
function resetElectionTimer(state: RaftState): void {
  const ticks = state.leaderGoneTicksLeft > 0 ? state.config.leaderGoneTicksMax : state.config.electionTicks
  state.electionElapsed = 0
  state.electionTimeout = randomElectionTicks(state.config, ticks, state.isDemoted)
}

/** Drops all waiting reads, because the leader that could confirm them has changed. */
function dropReads(state: RaftState): void {
  const { reads } = state
  for (const context of reads.inFlight) state.readsDropped.push(context)
  for (const context of reads.waiting) state.readsDropped.push(context)
  reads.inFlight = []
  reads.waiting = []
  reads.followerRequests = []
  reads.inFlightFollowerRequests = []
  reads.round = 0
  reads.elapsed = 0
}

function resetRoleState(state: RaftState): void {
  state.votes.clear()
  state.preVotes.clear()
  state.isElectionExtended = false
  state.campaignWhenApplied = false
  state.electionElapsed = 0
  state.heartbeatElapsed = 0
  state.heartbeatDue = false
  if (state.progress.size > 0) state.progress = new Map()
  state.ownProgress = undefined
  state.followers = []
  state.transferTarget = undefined
  state.transferElapsed = 0
  state.pendingMembershipIndex = 0
  state.voterWithDataLoss = undefined
  state.hasUnsentCommit = false
  state.uncommittedBytes = 0
  state.acknowledgedIndex = 0
  // These requests time out without a reply, as they would if the forwarded message were lost.
  state.proposalsToForward = []
  state.bytesToForward = 0
}
