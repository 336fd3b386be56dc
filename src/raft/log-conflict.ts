/**
 * Handles members that disagree about which entries are committed.
 *
 * In Raft this happens only if a disk lost or changed durable data. A member that holds committed entries rejects a leader that lacks them,
 * and sends it a *commit notice*: an append rejection at index 0 that names the last committed entry. No member crashes, and no committed
 * entry is discarded. The replica reports the `LogConflict` (`state.ts`) to the operator.
 */
import { isMember } from './membership.ts'
import type { Append, AppendReply } from './message.ts'
import { becomeFollower } from './roles.ts'
import type { RaftState } from './state.ts'
import { hasCommittedInTerm } from './state.ts'
import type { Index, MemberId, Term } from './types.ts'

/** Returns whether the leader's entries conflict with entries committed here. If so, the leader is rejected for the rest of its term. */
export function rejectIfConflicting(state: RaftState, message: Append): boolean {
  if (!state.log.conflictsWithCommitted(message.prevIndex, message.prevTerm, message.entries)) return false
  rejectLeader(state, message.from)
  return true
}

/**
 * Stops following a leader whose log lacks committed entries. This member keeps its data and has no leader from now on, because reads and
 * writes through that leader would mix two histories.
 */
export function rejectLeader(state: RaftState, leader: MemberId): void {
  state.logConflict = { kind: 'rejectedLeader', member: leader, term: state.term, index: state.log.commitIndex }
  becomeFollower(state, state.term, undefined)
  sendCommitNotice(state, leader)
}

/** Whether this member has rejected that leader in this term. If so, it resends the commit notice, which may have been lost. */
export function isRejectedLeader(state: RaftState, leader: MemberId): boolean {
  const { logConflict } = state
  if (logConflict?.kind !== 'rejectedLeader' || logConflict.member !== leader) return false
  if (logConflict.term !== state.term) return false
  sendCommitNotice(state, leader)
  return true
}

/** Two members lead the same term, so a disk must have lost a vote. A leader steps down, and a follower stays with the first leader. */
export function recordSecondLeader(state: RaftState, second: MemberId): void {
  state.logConflict = { kind: 'twoLeaders', member: second, term: state.term, index: state.log.commitIndex }
  if (state.role === 'leader') becomeFollower(state, state.term, undefined)
}

/** Sends a commit notice to a candidate whose log lacks committed entries, so that it abandons the election. */
export function warnOutdatedCandidate(state: RaftState, candidate: MemberId, lastIndex: Index, lastTerm: Term): void {
  const { log } = state
  const term = log.termAt(log.commitIndex) ?? 0
  if (isBefore(lastIndex, lastTerm, log.commitIndex, term)) sendCommitNotice(state, candidate)
}

/** Whether an append reply is a commit notice, which reports the sender's last committed entry (see `AppendReply`). */
export function isCommitNotice(reply: AppendReply): boolean {
  return reply.rejected && reply.matchIndex === 0 && reply.hintIndex > 0
}

/**
 * Handles a member's notice that it holds committed entries up to `hintIndex`. A candidate that lacks them steps down: in a healthy cluster
 * it could not win, and in a damaged one its victory would lose them. A leader that was elected without them also steps down, if it has
 * committed nothing yet. Any other leader continues, since a majority follows it and its commits cannot be undone. It sends that member no
 * more entries.
 */
export function onCommitNotice(state: RaftState, notice: AppendReply): void {
  const { log, role } = state
  const { from, hintIndex, hintTerm } = notice
  if (!isMember(state.membership, from)) return
  if (role === 'follower' || log.termAt(hintIndex) === hintTerm) return
  // Before its first commit a leader takes no membership change, so this is where its log ended when it was elected.
  const lastIndex = role === 'leader' ? state.pendingMembershipIndex : log.lastIndex
  const hasCommittedAsLeader = role === 'leader' && hasCommittedInTerm(state)
  if (!hasCommittedAsLeader && isBefore(lastIndex, log.termAt(lastIndex) ?? 0, hintIndex, hintTerm)) {
    becomeFollower(state, state.term, undefined)
  } else if (role === 'leader') {
    recordMissingEntries(state, from, hintIndex)
  }
}

/** Leader only: records that a follower holds committed entries up to `index` that this log lacks. */
export function recordMissingEntries(state: RaftState, follower: MemberId, index: Index): void {
  state.logConflict = { kind: 'missingEntries', member: follower, term: state.term, index }
  state.progress.get(follower)?.markInactive()
}

/** Clears the recorded conflict once this member and another agree up to its index. */
export function clearResolvedConflict(state: RaftState, index: Index): void {
  if (state.logConflict !== undefined && index >= state.logConflict.index) state.logConflict = undefined
}

/** The notice need not wait for a disk sync, because committed entries are already on the disks of a majority. */
function sendCommitNotice(state: RaftState, to: MemberId): void {
  const { id, term, log } = state
  const hintTerm = log.termAt(log.commitIndex) ?? 0
  const notice = { rejected: true, matchIndex: 0, hintIndex: log.commitIndex, hintTerm }
  state.messages.push({ kind: 'appendReply', from: id, to, term, ...notice })
}

/** Whether the first log position is less up to date than the second (Raft paper, 5.4.1). */
function isBefore(index: Index, term: Term, otherIndex: Index, otherTerm: Term): boolean {
  return term < otherTerm || (term === otherTerm && index < otherIndex)
}
