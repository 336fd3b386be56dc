/**
 * What a leader does while its own disk is still writing the open turn.
 *
 * Owns: when it may go on, and with what: it proposes small writes, sends them, counts acknowledgements, and applies what is committed. None of
 * that promises anything about its own disk, because its own copy counts only from `written()`. Leaves to the next turn: all writing, ticks,
 * expiry, large writes, changes of members, and messages of other terms.
 */
import type { Raft } from '../../raft/raft.ts'
import type { StateMachine } from '../../store/state-machine.ts'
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
  readonly inbox: Inbox
  readonly outbox: Outbox
  readonly proposer: Proposer
  readonly applier: Applier
  readonly flusher: Flusher
  readonly checkpoints: Checkpoints
}

/** To be called while a turn is open. Returns whether the leader went on. */
export function overlap(parts: OverlapParts): boolean {
  const { raft, store, time, inbox, outbox, proposer, applier, flusher, checkpoints } = parts
  // A flush that somebody waits for may hold a change of members. No majority is counted by it before the disk has it.
  if (!raft.mayGoAhead || flusher.isUnderWay || !inbox.isAllOf(raft.term)) return false
  const nowMs = time.goOn()
  if (nowMs === undefined) return false
  for (const message of inbox.take()) proposer.step(message, true)
  proposer.proposeSmall(true)
  proposer.askReads()
  const ahead = raft.ahead()
  if (ahead === undefined) return true
  outbox.send(ahead.messages, nowMs)
  applier.take(ahead, store)
  checkpoints.count(ahead.committed)
  return true
}
