/**
 * Builds the messages that a leader sends to each follower: appends, probes, heartbeats, snapshot offers and `timeoutNow`.
 *
 * It runs once per batch, so that all proposals of a batch share one append. `leader.ts` handles the replies.
 */

import { entryBytes } from './log.ts'
import { isVoter } from './membership.ts'
import type { Progress } from './progress.ts'
import type { RaftState } from './state.ts'
import { currentTimestampMs, snapshotMetaAt } from './state.ts'
import type { Entry, Index, MemberId } from './types.ts'

const NO_ENTRIES: readonly Entry[] = []

/** The last slice read from the log. Most followers are at the same index, so they can share it. */
interface CachedSlice {
  from: Index
  entries: readonly Entry[]
  bytes: number
}

/** Sends every follower the entries that it lacks, until its in-flight window is full. */
export function sendAppends(state: RaftState): void {
  state.hasUnsentCommit = false
  const slice: CachedSlice = { from: 0, entries: NO_ENTRIES, bytes: 0 }
  const { logConflict } = state
  // Skip a follower that holds committed entries which this log lacks, because they may be the only copy.
  const conflictingMember =
    logConflict?.kind === 'missingEntries' && logConflict.term === state.term ? logConflict.member : undefined
  for (const follower of state.followers) if (follower.id !== conflictingMember) replicate(state, follower, slice)
}

/** Sends a heartbeat to every follower. It also requests confirmation of the current read round. */
export function sendHeartbeats(state: RaftState): void {
  state.heartbeatDue = false
  for (const follower of state.followers) {
    follower.awaitsHeartbeatReply = true
    sendHeartbeat(state, follower)
  }
}

/**
 * Sends heartbeats to the voters only, to confirm the read round that just began.
 *
 * A busy leader begins each round as soon as the last has ended. It then asks only the majority that confirmed that one. Regular heartbeats
 * go to all, so a follower that fails delays one round by at most their interval.
 */
export function sendReadRound(state: RaftState): void {
  const { round, hasRoundJustEnded } = state.reads
  for (const follower of state.followers) {
    const isSkipped = hasRoundJustEnded && follower.readRound < round - 1
    if (!isSkipped && isVoter(state.membership, follower.id)) sendHeartbeat(state, follower)
  }
}

/** Makes `to`, which has the whole log, start an election immediately. */
export function sendTimeoutNow(state: RaftState, to: MemberId): void {
  state.messages.push({ kind: 'timeoutNow', from: state.id, to, term: state.term })
}

/** The index up to which every member, learners included, has the log on its disk. A follower knows it from the last heartbeat. */
export function replicatedIndex(state: RaftState): Index {
  if (state.role !== 'leader') return Math.min(state.announcedReplicatedIndex, state.log.writtenIndex)
  let lowest = state.log.writtenIndex
  for (const follower of state.followers) lowest = Math.min(lowest, follower.matchIndex)
  return lowest
}

function sendHeartbeat(state: RaftState, follower: Progress): void {
  state.messages.push({
    kind: 'heartbeat',
    from: state.id,
    to: follower.id,
    term: state.term,
    // Beyond what is known to match, the follower may hold other entries at these indexes.
    commitIndex: Math.min(follower.matchIndex, state.log.commitIndex),
    readRound: state.reads.round,
    stampMs: currentTimestampMs(state),
    replicatedIndex: replicatedIndex(state),
  })
}

function replicate(state: RaftState, follower: Progress, slice: CachedSlice): void {
  const { log } = state
  while (!follower.isPaused) {
    const prevIndex = follower.nextIndex - 1
    const prevTerm = log.termAt(prevIndex)
    if (prevTerm === undefined) {
      offerSnapshot(state, follower)
      return
    }
    const hasEntries = prevIndex < log.lastIndex
    const lacksCommit = Math.min(log.commitIndex, prevIndex) > follower.sentCommitIndex
    const isDue = follower.appendDue || follower.state === 'probe' || (lacksCommit && follower.commitDue)
    if (!hasEntries && !isDue) {
      if (lacksCommit) state.hasUnsentCommit = true
      follower.commitDue = false
      return
    }
    if (hasEntries && slice.from !== follower.nextIndex) {
      slice.from = follower.nextIndex
      slice.entries = log.slice(follower.nextIndex, state.config.appendBytesMax)
      slice.bytes = 0
      for (const entry of slice.entries) slice.bytes += entryBytes(entry)
    }
    const entries = hasEntries ? slice.entries : NO_ENTRIES
    state.messages.push({
      kind: 'append',
      from: state.id,
      to: follower.id,
      term: state.term,
      prevIndex,
      prevTerm,
      entries,
      commitIndex: log.commitIndex,
    })
    follower.recordAppendSent(prevIndex + entries.length, hasEntries ? slice.bytes : 0, log.commitIndex)
  }
}

/** Offers a snapshot to a follower whose missing entries are compacted. An inactive follower is offered none. */
function offerSnapshot(state: RaftState, follower: Progress): void {
  if (!follower.recentActive) return
  const snapshot = snapshotMetaAt(state, state.log.appliedIndex)
  state.messages.push({ kind: 'installSnapshot', from: state.id, to: follower.id, term: state.term, snapshot })
  follower.becomeSnapshot(snapshot.index)
}
