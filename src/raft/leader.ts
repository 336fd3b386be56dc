/**
 * The leader's side of Raft: proposals, acknowledgements, commit, check-quorum and leadership transfer.
 *
 * `replication.ts` decides what to send, and `reads.ts` handles reads.
 */
import assert from 'node:assert'
import { entryBytes } from './log.ts'
import { clearResolvedConflict, recordMissingEntries } from './log-conflict.ts'
import { applyChange, isMember, isVoter, majority, majorityIndex } from './membership.ts'
import type { AppendReply, HeartbeatReply } from './message.ts'
import type { Progress } from './progress.ts'
import { beginReadRound, finishReadRoundIfConfirmed } from './reads.ts'
import { sendAppends, sendHeartbeats, sendReadRound, sendTimeoutNow } from './replication.ts'
import { appendProposal, becomeFollower, syncFollowers } from './roles.ts'
import type { RaftState } from './state.ts'
import { hasCommittedInTerm } from './state.ts'
import type { Index, MemberId, MembershipChange, Proposal } from './types.ts'
import { EntryKind } from './types.ts'

/**
 * The result of proposing a batch, which is accepted or rejected as a whole.
 * - `accepted`: in the leader's log, or being forwarded to it. Not committed, and it may never be.
 * - `noLeader`: no leader is known, or it is transferring leadership.
 * - `overloaded`: too many bytes are waiting to be committed.
 * - `membershipPending`: a membership change came before the leader's first commit in its term, or while another is unapplied.
 *
 * A rejected batch has no effect.
 */
export type ProposeResult = 'accepted' | 'noLeader' | 'overloaded' | 'membershipPending'

/** Advances the timers of a leader and of its followers' progress, without acting on timeouts. */
export function advanceLeaderTimers(state: RaftState, ticks: number): void {
  state.heartbeatElapsed += ticks
  state.electionElapsed += ticks
  state.transferElapsed += ticks
  for (const follower of state.followers) follower.addSilentTicks(ticks)
}

/** One tick of a leader. */
export function tickLeader(state: RaftState): void {
  const { config } = state
  broadcastCommit(state)
  advanceLeaderTimers(state, 1)
  tickTransfer(state)
  if (state.electionElapsed >= config.electionTicks) {
    state.electionElapsed = 0
    if (!hasQuorum(state)) {
      stepDown(state)
      return
    }
  }
  if (state.heartbeatElapsed >= config.heartbeatTicks) {
    state.heartbeatElapsed = 0
    state.heartbeatDue = true
  }
}

/** Aborts a leadership transfer after an election timeout. A leader that is no longer a voter starts another one. */
function tickTransfer(state: RaftState): void {
  if (state.transferTarget !== undefined && state.transferElapsed < state.config.electionTicks) return
  if (isVoter(state.membership, state.id)) state.transferTarget = undefined
  else transferAfterDemotion(state)
}

/** Makes the next batch send the commit index to every follower. */
export function broadcastCommit(state: RaftState): void {
  for (const follower of state.followers) follower.commitDue = true
}

/** Sends the messages for one batch. It sends one heartbeat, however many intervals passed during a slow write. */
export function sendLeaderMessages(state: RaftState): void {
  const isNewRound = beginReadRound(state)
  if (state.heartbeatDue) {
    sendHeartbeats(state)
    requestTransfer(state)
  } else if (isNewRound) {
    sendReadRound(state)
  }
  state.reads.hasRoundJustEnded = false
  sendAppends(state)
}

/** Becomes a follower without a known leader. */
export function stepDown(state: RaftState): void {
  becomeFollower(state, state.term, undefined)
}

/** Sends `timeoutNow` to the voter with the longest log, and steps down. There must be another voter. */
export function transferAndStepDown(state: RaftState): void {
  sendTimeoutNow(state, pickTransferee(state))
  stepDown(state)
}

/** Appends proposals of this member's clients or a follower's. */
export function appendProposals(state: RaftState, proposals: readonly Proposal[]): ProposeResult {
  if (state.transferTarget !== undefined) return 'noLeader'
  let bytes = 0
  let changes = 0
  for (const proposal of proposals) {
    bytes += entryBytes(proposal)
    if (proposal.kind === EntryKind.membership) changes++
  }
  // A proposal larger than the limit is accepted when nothing else is uncommitted. Otherwise it could never succeed.
  const full = state.uncommittedBytes + bytes > state.config.uncommittedBytesMax
  if (full && state.uncommittedBytes > 0) return 'overloaded'
  if (changes > 0 && (changes > 1 || !mayChangeMembership(state))) return 'membershipPending'
  for (const proposal of proposals) {
    appendProposal(state, proposal)
    if (proposal.kind === EntryKind.membership) state.pendingMembershipIndex = state.log.lastIndex
  }
  return 'accepted'
}

/** Handles a follower's reply to an append or a snapshot. */
export function onAppendReply(state: RaftState, reply: AppendReply): void {
  const { log } = state
  const follower = state.progress.get(reply.from)
  // The sender is no longer a member, so its reply is ignored.
  if (follower === undefined) return
  if (reply.matchIndex > log.lastIndex) {
    // The follower acknowledges its own commit index, which is beyond the end of this log.
    if (!reply.rejected) recordMissingEntries(state, follower.id, reply.matchIndex)
    return
  }
  follower.markActive()
  if (reply.rejected) {
    if (follower.indicatesDataLoss(reply.matchIndex)) {
      // A voter's acknowledgements have counted toward commits and cannot be withdrawn. The probe is repeated after a heartbeat.
      if (isVoter(state.membership, follower.id)) {
        if (follower.confirmDataLoss()) state.voterWithDataLoss = follower.id
        return
      }
      follower.resetMatch()
    }
    follower.backOff(reply.matchIndex, log.findConflictByTerm(reply.hintIndex, reply.hintTerm))
    return
  }
  clearResolvedConflict(state, reply.matchIndex)
  const advanced = follower.acknowledge(reply.matchIndex)
  const isProbeMatched = follower.state === 'probe' && reply.matchIndex === follower.matchIndex
  const caughtUp = follower.state === 'snapshot' && follower.matchIndex >= log.compactIndex
  if (isProbeMatched || caughtUp) follower.becomeReplicate()
  if (!advanced) return
  advanceCommit(state)
  if (follower.id === state.transferTarget) requestTransfer(state)
}

export function onHeartbeatReply(state: RaftState, reply: HeartbeatReply): void {
  const follower = state.progress.get(reply.from)
  if (follower === undefined) return
  follower.onHeartbeatReply(state.log.lastIndex)
  if (reply.readRound <= follower.readRound) return
  follower.readRound = reply.readRound
  finishReadRoundIfConfirmed(state)
}

/** Counts the leader's own log toward the majority, once the last batch is on its disk. */
export function acknowledgeOwnWrite(state: RaftState): void {
  if (state.ownProgress?.acknowledge(state.log.writtenIndex)) advanceCommit(state)
}

/**
 * Commits what a majority's disks hold, if it is of this term: an older entry, even on a majority, may still be
 * overwritten, and is committed only by one of this term after it (Raft paper, 5.4.2 and figure 8).
 */
function advanceCommit(state: RaftState): void {
  const { log, quorumScratch: matchIndexes } = state
  matchIndexes.length = 0
  for (const voter of state.membership.voters) matchIndexes.push(state.progress.get(voter)?.matchIndex ?? 0)
  const index = majorityIndex(matchIndexes)
  const before = log.commitIndex
  if (index <= before || log.termAt(index) !== state.term) return
  log.commitTo(index)
  notifyOriginsOfCommit(state, before, index)
  // A membership change was committed, or entries of an earlier leader that may contain one. Followers get the commit index in the batch
  // that applies the change, because a follower that it removes gets no later messages.
  if (state.pendingMembershipIndex > before && state.pendingMembershipIndex <= index) broadcastCommit(state)
  state.uncommittedBytes -= log.bytesBetween(before, index)
}

/**
 * Starts a leadership transfer: brings `to` up to date, then sends it `timeoutNow` (thesis, 3.10). Proposals are rejected until it leads or
 * an election timeout has passed. Returns false if `to` is this member or not a voter.
 */
export function beginTransfer(state: RaftState, to: MemberId): boolean {
  if (to === state.id || !isVoter(state.membership, to)) return false
  if (to === state.transferTarget) return true
  state.transferTarget = to
  state.transferElapsed = 0
  requestTransfer(state)
  return true
}

/** Applies a membership change, in any role. */
export function changeMembership(state: RaftState, change: MembershipChange): void {
  const before = state.membership
  state.membership = applyChange(before, change)
  if (state.membership === before) return
  const isStillVoter = isVoter(state.membership, state.id)
  if (change.id === state.id) state.isDemoted = change.kind === 'demote'
  if (state.role === 'leader') onMembershipApplied(state)
  else if (state.role !== 'follower' && !isStillVoter) stepDown(state)
}

/** Updates the leader after `state.membership` has changed. */
function onMembershipApplied(state: RaftState): void {
  if (!isMember(state.membership, state.id)) {
    transferAndStepDown(state)
    return
  }
  syncFollowers(state)
  if (!isVoter(state.membership, state.id)) {
    transferAfterDemotion(state)
  } else if (state.transferTarget !== undefined && !isVoter(state.membership, state.transferTarget)) {
    state.transferTarget = undefined
  }
  advanceCommit(state)
  finishReadRoundIfConfirmed(state)
}

/**
 * The lowest index that an active follower has, or is receiving as a snapshot. The entries after it are still needed. A snapshot in
 * progress counts even if its receiver is too busy to reply, because the end of the transfer is always reported. Infinity if there is no
 * such follower.
 */
export function retainAfterIndex(state: RaftState): Index {
  let lowest = Number.POSITIVE_INFINITY
  for (const follower of state.followers) {
    if (!follower.recentActive && follower.state !== 'snapshot') continue
    lowest = Math.min(lowest, Math.max(follower.matchIndex, follower.snapshotIndex))
  }
  return lowest
}

/** Called when a follower's process has exited. The follower counts as inactive until it replies again. */
export function onFollowerGone(state: RaftState, id: MemberId): void {
  const follower = state.progress.get(id)
  if (follower === undefined || id === state.id) return
  follower.markInactive()
  if (follower.state === 'replicate') follower.becomeProbe()
}

/** A message to a follower was dropped, so pipelined appends may be lost. Falls back to probing. */
export function probeFollower(state: RaftState, id: MemberId): void {
  const follower = state.progress.get(id)
  if (follower?.state === 'replicate' && id !== state.id) follower.becomeProbe()
}

/** Called when a snapshot transfer has ended. If `ok`, the follower has saved the snapshot, and an acknowledgement will follow. */
export function onSnapshotReport(state: RaftState, id: MemberId, ok: boolean): void {
  const follower = state.progress.get(id)
  if (follower?.state !== 'snapshot') return
  if (!ok) {
    follower.snapshotFailed()
    return
  }
  follower.becomeProbe()
  // Wait for the acknowledgement. If it is lost, the next heartbeat reply triggers a probe.
  follower.probeSent = true
}

/** Sends the commit index immediately to followers that proposed the newly committed entries, because their clients are waiting. */
function notifyOriginsOfCommit(state: RaftState, after: Index, to: Index): void {
  let lastNotified = state.id
  for (let index = after + 1; index <= to; index++) {
    const origin = state.log.originAt(index)
    if (origin === lastNotified || origin === state.id) continue
    lastNotified = origin
    const follower = state.progress.get(origin)
    if (follower !== undefined) follower.commitDue = true
  }
}

function hasQuorum(state: RaftState): boolean {
  let active = isVoter(state.membership, state.id) ? 1 : 0
  for (const follower of state.followers) {
    if (follower.recentActive && isVoter(state.membership, follower.id)) active++
  }
  return active >= majority(state.membership.voters.length)
}

function mayChangeMembership(state: RaftState): boolean {
  return hasCommittedInTerm(state) && state.pendingMembershipIndex <= state.log.appliedIndex
}

/** Sends `timeoutNow` to the transferee if it has the whole log. Repeated with every heartbeat, because the message may be lost. */
function requestTransfer(state: RaftState): void {
  const target = state.transferTarget
  if (target === undefined) return
  if (state.progress.get(target)?.matchIndex === state.log.lastIndex) sendTimeoutNow(state, target)
}

/**
 * Transfers leadership after the leader was demoted. It keeps leading, without counting itself, until another member leads (thesis, 4.2.2).
 * A member that does not know yet that the change is committed may need this member's vote, and would not get it with a shorter log. So the
 * transferee is sent the log, the commit index, and `timeoutNow` with every heartbeat. After an election timeout, another transferee is
 * chosen.
 */
function transferAfterDemotion(state: RaftState): void {
  state.transferTarget = pickTransferee(state)
  state.transferElapsed = 0
  requestTransfer(state)
}

/** Picks the voter with the longest log. It avoids the current transferee, whose transfer has failed, if there is another voter. */
function pickTransferee(state: RaftState): MemberId {
  let transferee: Progress | undefined
  for (const follower of state.followers) {
    if (!isVoter(state.membership, follower.id)) continue
    if (transferee === undefined || transferee.id === state.transferTarget) transferee = follower
    else if (follower.id !== state.transferTarget && follower.matchIndex > transferee.matchIndex) transferee = follower
  }
  assert(transferee !== undefined, 'the last voter is never removed')
  return transferee.id
}
