/**
 * What a member does while its own disk is still writing the open turn.
 *
 * Owns: when it may go on, and with what. A leader proposes small writes, sends them, counts acknowledgements, and applies what is committed.
 * Once the turn is slow, heartbeats go on too, and a follower answers them, forwards requests and applies. None of that promises anything
 * about its own disk. Leaves to the next turn: all writing, expiry, large writes, changes of members, and messages of other terms.
 */

import type { Log } from '../../platform/logger.ts'
import type { Message } from '../../raft/message.ts'
import type { Raft } from '../../raft/raft.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import type { LeaderView } from '../leader/leader-view.ts'
import type { Proposer } from '../requests/proposer.ts'
import type { Checkpoints } from '../saving/checkpoints.ts'
import type { Flusher } from '../saving/flusher.ts'
import type { Applier } from './applier.ts'
import type { Inbox } from './inbox.ts'
import type { Outbox } from './outbox.ts'
import type { TurnTime } from './turn-time.ts'

export interface OverlapParts {
  readonly raft: Raft
  readonly store: StateMachine
  readonly time: TurnTime
  readonly leader: LeaderView
  readonly log: Log
  readonly inbox: Inbox
  readonly outbox: Outbox
  readonly proposer: Proposer
  readonly applier: Applier
  readonly flusher: Flusher
  readonly checkpoints: Checkpoints
}

/** Whether an open turn has anything to do beside its write. */
export function mayOverlap({ raft, leader, time }: OverlapParts): boolean {
  return (leader.role.role === 'leader' || time.isSlow) && raft.hasEarlyReady
}

/** To be called while a turn is open. Returns whether the member went on. */
export function overlap(parts: OverlapParts): boolean {
  const { raft, store, time, leader, inbox, outbox, proposer, applier, flusher, checkpoints } = parts
  // A flush that somebody waits for may hold a change of members. No majority is counted by it before the disk has it.
  if (!mayOverlap(parts) || flusher.isUnderWay || inbox.hasLaterThan(raft.term)) return false
  const nowMs = time.isSlow && checkpoints.isOverdue(store) ? undefined : time.goOn()
  if (nowMs === undefined) return false
  const leads = leader.role.role === 'leader'
  listen(parts, leads)
  leader.noteClock(raft.clockMs, nowMs)
  proposer.proposeSmall(leads)
  proposer.askReads()
  const ahead = raft.earlyReady()
  if (ahead === undefined) return true
  outbox.send(ahead.messages, nowMs)
  applier.take(ahead, store)
  checkpoints.count(ahead.committed)
  if (leads && time.isOutrun(nowMs)) makeWay(parts, nowMs)
  return true
}

function listen({ raft, time, inbox, proposer }: OverlapParts, leads: boolean): void {
  // One tick is left for the next turn, which does more with it.
  const ticks = time.isSlow ? inbox.takeTicks(1) : 0
  if (ticks > 0) raft.wait(leads ? ticks - 1 : ticks)
  const needsNoDisk = ({ term, kind }: Message): boolean =>
    term === raft.term && (leads || kind === 'heartbeat' || kind === 'readIndexReply')
  for (const message of inbox.takeSome(needsNoDisk)) proposer.step(message, leads)
  if (ticks > 0 && leads) raft.tick()
}

function makeWay({ raft, outbox, leader, log }: OverlapParts, nowMs: number): void {
  log.warn(
    {},
    'the disk of this leader has not answered for longer than an election timeout: a faster member takes over',
  )
  outbox.send(raft.transferAndStepDown(), nowMs)
  leader.change({ role: 'follower', term: raft.term, leader: undefined }, nowMs)
}
