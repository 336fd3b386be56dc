/**
 * The work that a member does while its own disk is still writing the open iteration.
 *
 * A leader proposes small writes, sends them, counts acknowledgements and applies committed entries. Once the write is slow, heartbeats
 * continue too, and a follower replies to them, forwards requests and applies entries. None of this depends on the member's own disk.
 *
 * Disk writes, expiry, large proposals, membership changes and messages of other terms wait for the next iteration.
 */

import type { Log } from '../../platform/logger.ts'
import type { Message } from '../../raft/message.ts'
import type { Raft } from '../../raft/raft.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import type { CommitAnnouncer } from '../leader/commit-announcer.ts'
import type { LeaderView } from '../leader/leader-view.ts'
import type { Proposer } from '../requests/proposer.ts'
import type { Checkpoints } from '../saving/checkpoints.ts'
import type { Flusher } from '../saving/flusher.ts'
import type { Applier } from './applier.ts'
import type { ReplicaInbox } from './inbox.ts'
import type { IterationClock } from './iteration-clock.ts'
import type { Outbox } from './outbox.ts'

export interface OverlapParts {
  readonly raft: Raft
  readonly store: StateMachine
  readonly iterationClock: IterationClock
  readonly leader: LeaderView
  readonly commits: CommitAnnouncer
  readonly log: Log
  readonly inbox: ReplicaInbox
  readonly outbox: Outbox
  readonly proposer: Proposer
  readonly applier: Applier
  readonly flusher: Flusher
  readonly checkpoints: Checkpoints
}

/** Whether the member may work while the open iteration is being written. */
export function mayWorkDuringWrite({ raft, leader, iterationClock }: OverlapParts): boolean {
  return (leader.roleView.role === 'leader' || iterationClock.isWriteSlow) && raft.hasEarlyReady
}

/** Call this while an iteration is open. Returns whether the member did any work. */
export function workDuringWrite(parts: OverlapParts): boolean {
  const { raft, store, iterationClock, leader, inbox, outbox, proposer, applier, flusher, checkpoints } = parts
  // A requested flush may hold a membership change, which must be on disk before majorities are counted by it.
  if (!mayWorkDuringWrite(parts) || flusher.isInProgress || inbox.hasTermAfter(raft.term)) return false
  const nowMs =
    iterationClock.isWriteSlow && checkpoints.isOverdue(store) ? undefined : iterationClock.advanceDuringWrite()
  if (nowMs === undefined) return false
  const isLeader = leader.roleView.role === 'leader'
  processInbox(parts, isLeader)
  leader.recordClock(raft.clockMs, nowMs)
  proposer.proposeSmall(isLeader)
  proposer.submitReads()
  parts.commits.announceIfDue(nowMs)
  const early = raft.earlyReady()
  if (early === undefined) return true
  outbox.send(early.messages, nowMs)
  applier.processBatch(early, store)
  checkpoints.countApplied(early.committed)
  if (isLeader && iterationClock.isSlowerThanQuorum(nowMs)) yieldLeadership(parts, nowMs)
  return true
}

function processInbox({ raft, iterationClock, inbox, proposer }: OverlapParts, isLeader: boolean): void {
  // One tick is left for the next iteration, which also runs the replica's per-tick tasks.
  const ticks = iterationClock.isWriteSlow ? inbox.takeTicks(1) : 0
  if (ticks > 0) raft.advanceTimers(isLeader ? ticks - 1 : ticks)
  const needsNoDisk = ({ term, kind }: Message): boolean =>
    term === raft.term && (isLeader || kind === 'heartbeat' || kind === 'readIndexReply')
  for (const message of inbox.takeMatching(needsNoDisk)) proposer.step(message, isLeader)
  if (ticks > 0 && isLeader) raft.tick()
}

function yieldLeadership({ raft, outbox, leader, log }: OverlapParts, nowMs: number): void {
  log.warn(
    {},
    'the disk of this leader has not answered for longer than an election timeout: a faster member takes over',
  )
  outbox.send(raft.transferAndStepDown(), nowMs)
  leader.update({ role: 'follower', term: raft.term, leader: undefined }, nowMs)
}
