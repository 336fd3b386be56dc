/**
 * The follower's side of Raft: appends, heartbeats, snapshots, the election timer and forwarding proposals (Raft paper, figure 2,
 * AppendEntries and InstallSnapshot).
 */

import { entryBytes } from './log.ts'
import {
  clearResolvedConflict,
  isRejectedLeader,
  recordSecondLeader,
  rejectIfConflicting,
  rejectLeader,
} from './log-conflict.ts'
import { isValidMembership } from './membership.ts'
import type { Append, Heartbeat, InstallSnapshot } from './message.ts'
import { advanceReadTimer } from './reads.ts'
import { becomeFollower } from './roles.ts'
import type { RaftState } from './state.ts'
import { adoptLeaderClock, isPromotable, randomTicks } from './state.ts'
import type { Entry, Index, MemberId, Proposal, Term } from './types.ts'
import { EntryKind } from './types.ts'

/** Advances the timers of a member that is not the leader, without acting on timeouts. */
export function advanceFollowerTimers(state: RaftState, ticks: number): void {
  state.electionElapsed += ticks
  state.leaderGoneTicksLeft = Math.max(0, state.leaderGoneTicksLeft - ticks)
  advanceReadTimer(state, ticks)
}

/** One tick of a member that is not the leader. Returns whether it should start an election. */
export function tickFollower(state: RaftState): boolean {
  advanceFollowerTimers(state, 1)
  if (state.electionElapsed < state.electionTimeout) return false
  if (isPromotable(state)) return true
  // A learner never campaigns, but it must stop forwarding its clients' writes to a leader that is gone.
  becomeFollower(state, state.term, undefined)
  return false
}

/** Records a message from the leader of this term. Returns whether this member follows that leader. */
export function onLeaderContact(state: RaftState, leader: MemberId): boolean {
  if (state.leader !== undefined && state.leader !== leader) {
    recordSecondLeader(state, leader)
    return false
  }
  if (isRejectedLeader(state, leader)) return false
  state.electionElapsed = 0
  if (state.role !== 'follower' || state.leader !== leader) becomeFollower(state, state.term, leader)
  return true
}

/**
 * Called when the leader's process has exited. Ends its lease and shortens the election timeout, unless this member was demoted to a
 * learner.
 */
export function onLeaderGone(state: RaftState): void {
  state.leaderGoneTicksLeft = state.config.electionTicks
  becomeFollower(state, state.term, undefined)
  if (!state.isDemoted) state.electionTimeout = randomTicks(state.config, state.config.leaderGoneTicksMax)
}

/** Appends the leader's entries, or rejects them with a hint at where the logs may match. */
export function onAppend(state: RaftState, message: Append): void {
  const { log } = state
  const { entries, prevIndex, prevTerm } = message
  const commitBefore = log.commitIndex
  const lastNewIndex = prevIndex + entries.length
  if (rejectIfConflicting(state, message)) return
  if (!log.matches(prevIndex, prevTerm)) {
    reject(state, message)
    return
  }
  if (lastNewIndex > log.commitIndex) {
    log.merge(prevIndex, entries)
    if (entries.length > 0) adoptLeaderClock(state, (entries[entries.length - 1] as Entry).stampMs)
    log.commitTo(Math.min(message.commitIndex, lastNewIndex))
  }
  clearResolvedConflict(state, lastNewIndex)
  // An append that only raises the commit index over acknowledged entries needs no reply, which saves one message per commit. If the leader
  // repeats it because a reply was lost, it raises nothing, and gets a reply.
  const onlyRaisesCommit =
    entries.length === 0 && prevIndex <= state.acknowledgedIndex && log.commitIndex > commitBefore
  if (!onlyRaisesCommit) acknowledge(state, message.from, Math.max(lastNewIndex, log.commitIndex))
}

/** Updates the commit index and the replicated clock (the leader's time, by which keys expire), and replies without waiting for the disk. */
export function onHeartbeat(state: RaftState, message: Heartbeat): void {
  adoptLeaderClock(state, message.stampMs)
  state.announcedReplicatedIndex = message.replicatedIndex
  // Capped at our last index. The leader's commit index can be higher only if this member's disk lost entries that it had acknowledged.
  state.log.commitTo(Math.min(message.commitIndex, state.log.lastIndex))
  state.messages.push({
    kind: 'heartbeatReply',
    from: state.id,
    to: message.from,
    term: state.term,
    readRound: message.readRound,
  })
}

/** Handles a snapshot whose data are already staged (saved beside the live state). Installs it only if it contains something new. */
export function onInstallSnapshot(state: RaftState, message: InstallSnapshot): void {
  const { log } = state
  const { snapshot } = message
  if (!isValidMembership(snapshot.membership)) return
  if (snapshot.index > log.commitIndex) {
    // After a log conflict, the snapshot may lack the entries in dispute, and installing it would destroy their only copy.
    if (state.logConflict?.kind === 'rejectedLeader') {
      rejectLeader(state, message.from)
      return
    }
    if (log.termAt(snapshot.index) === snapshot.term) {
      log.commitTo(snapshot.index)
    } else {
      log.restore(snapshot)
      state.snapshot = snapshot
      state.membership = snapshot.membership
      adoptLeaderClock(state, snapshot.stampMs)
    }
  }
  acknowledge(state, message.from, log.commitIndex)
}

/** Queues proposals to be forwarded to the leader with the next batch. Returns false if the queue is full. */
export function queueForwardedProposals(state: RaftState, proposals: readonly Proposal[]): boolean {
  let bytes = state.bytesToForward
  for (const proposal of proposals) bytes += entryBytes(proposal)
  if (bytes > state.config.uncommittedBytesMax && state.proposalsToForward.length > 0) return false
  for (const proposal of proposals) state.proposalsToForward.push(proposal)
  state.bytesToForward = bytes
  return true
}

/** Forwards the queued proposals in messages of bounded size. A membership change gets its own message, because the leader may reject it. */
export function sendForwardedProposals(state: RaftState): void {
  const { proposalsToForward, leader } = state
  if (proposalsToForward.length === 0 || leader === undefined) return
  state.proposalsToForward = []
  state.bytesToForward = 0
  let from = 0
  while (from < proposalsToForward.length) {
    const end = chunkEnd(proposalsToForward, from, state.config.proposeBytesMax)
    const proposals = proposalsToForward.slice(from, end)
    state.messages.push({ kind: 'propose', from: state.id, to: leader, term: state.term, proposals })
    from = end
  }
}

function chunkEnd(proposalsToForward: readonly Proposal[], from: number, bytesMax: number): number {
  let end = from
  let bytes = 0
  while (end < proposalsToForward.length) {
    const proposal = proposalsToForward[end] as Proposal
    bytes += entryBytes(proposal)
    if (end > from && (bytes > bytesMax || proposal.kind === EntryKind.membership)) break
    end++
    if (proposal.kind === EntryKind.membership) break
  }
  return end
}

function reject(state: RaftState, message: Append): void {
  const { log } = state
  // Committed entries match the log of every later leader, so the hint need not be below the commit index.
  const hintIndex = Math.max(log.findConflictByTerm(message.prevIndex, message.prevTerm), log.commitIndex)
  const hintTerm = log.termAt(hintIndex)
  replyToAppend(state, message.from, true, message.prevIndex, hintIndex, hintTerm ?? 0)
}

/** Acknowledges the log up to `matchIndex`, once it is on disk. One reply covers all appends of a batch. */
function acknowledge(state: RaftState, to: MemberId, matchIndex: Index): void {
  state.acknowledgedIndex = Math.max(state.acknowledgedIndex, matchIndex)
  const last = state.messagesAfterSync[state.messagesAfterSync.length - 1]
  if (last?.kind === 'appendReply' && !last.rejected && last.to === to && last.term === state.term) {
    state.messagesAfterSync.pop()
    replyToAppend(state, to, false, Math.max(matchIndex, last.matchIndex), 0, 0)
  } else {
    replyToAppend(state, to, false, matchIndex, 0, 0)
  }
}

/** Replies to an append. The term in the reply also informs a leader of an earlier term that it is deposed. */
export function replyToAppend(
  state: RaftState,
  to: MemberId,
  rejected: boolean,
  matchIndex: Index,
  hintIndex: Index,
  hintTerm: Term,
): void {
  state.messagesAfterSync.push({
    kind: 'appendReply',
    from: state.id,
    to,
    term: state.term,
    rejected,
    matchIndex,
    hintIndex,
    hintTerm,
  })
}
