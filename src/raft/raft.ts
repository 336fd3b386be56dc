/**
 * The core's surface.
 *
 * Owns: what callers see, and the taking of a batch. Leaves to others: every decision that depends on a role. Synchronous
 * and deterministic: see DESIGN.md.
 */

import assert from 'node:assert'
import type { RaftConfig } from './config.ts'
import { checkRaftConfig } from './config.ts'
import { handOn, sendDue } from './dispatch.ts'
import { allowForDisks, campaign, countOwnVote, retryTimeoutNow } from './election.ts'
import { addForwards, loseLeader, tickFollower, waitAsFollower } from './follower.ts'
import type { ProposeAnswer } from './leader.ts'
import {
  abdicate,
  acknowledgeOwn,
  appendProposals,
  beginTransfer,
  changeMembership,
  heldIndex,
  loseFollower,
  onSnapshotReport,
  probeFollower,
  stepDown,
  tellCommit,
  tickLeader,
  waitAsLeader,
} from './leader.ts'
import { isMember } from './membership.ts'
import type { Message } from './message.ts'
import { addRead } from './reads.ts'
import type { Ahead, Ready } from './ready.ts'
import type { Contradiction, RaftState, Restored } from './state.ts'
import { changedHardState, changedRoleView, checkInvariants, createState, metaAt, stampNow } from './state.ts'
import type { RaftStatus } from './status.ts'
import { statusOf } from './status.ts'
import { admitEarlierTerm, admitLaterTerm } from './terms.ts'
import type { Entry, Index, MemberId, Membership, MembershipChange, Proposal, SnapshotMeta, Term } from './types.ts'

export type { ProposeAnswer } from './leader.ts'
export type { Contradiction, Restored } from './state.ts'
export type { FollowerStatus, RaftStatus } from './status.ts'

const NO_ENTRIES: readonly Entry[] = []

/**
 * One member's part in deciding what the log is.
 *
 * One batch at a time: between `ready()` and `written()` inputs may come in, but `ready()` may not be called again.
 * `ahead()` may be called meanwhile.
 */
export class Raft {
  readonly #state: RaftState
  #writing = false
  /** The last batch holds a snapshot. */
  #isInstalling = false

  /** Starts as a follower from what the disk holds. Fails when that contradicts itself. */
  constructor(config: RaftConfig, restored: Restored) {
    checkRaftConfig(config)
    this.#state = createState(config, restored)
    checkInvariants(this.#state)
  }

  /** The replicated clock in whole milliseconds. */
  get clockMs(): number {
    return stampNow(this.#state)
  }

  /** The present term. */
  get term(): Term {
    return this.#state.term
  }

  /** Up to here the log is committed, as far as this member knows. */
  get commitIndex(): Index {
    return this.#state.log.commitIndex
  }

  get lastIndex(): Index {
    return this.#state.log.lastIndex
  }

  /** Leader: what comes after this index some follower that is being heard will still ask for. Else infinite. */
  get heldIndex(): Index {
    return heldIndex(this.#state)
  }

  /** Leader: a voter whose disk has lost what it had acknowledged; undefined where none is known. */
  get lostVoter(): MemberId | undefined {
    return this.#state.lostVoter
  }

  /** A member that contradicts this one about what is committed; undefined where none is known, or it is no member any more. */
  get contradiction(): Contradiction | undefined {
    const { contradiction, membership } = this.#state
    return contradiction !== undefined && isMember(membership, contradiction.member) ? contradiction : undefined
  }

  /** Whether a follower still has to hear of the commit index. It will at the next tick, or when `tellCommit` is called before. */
  get owesCommit(): boolean {
    return this.#state.owesCommit
  }

  /** Has the followers told of the commit index in the next batch. */
  tellCommit(): void {
    tellCommit(this.#state)
  }

  /**
   * Time that passed while this member could not read its messages. It counts, and nothing is decided on it before the next `tick`:
   * give the messages that came meanwhile to `step` first, for nobody is silent who merely was not listened to.
   */
  wait(ticks: number): void {
    if (this.#state.role === 'leader') waitAsLeader(this.#state, ticks)
    else waitAsFollower(this.#state, ticks)
  }

  /** One unit of logical time. Decides who was silent for too long. */
  tick(): void {
    const state = this.#state
    if (state.role === 'leader') {
      tickLeader(state)
    } else {
      if (tickFollower(state)) campaign(state)
      else retryTimeoutNow(state)
    }
    checkInvariants(state)
  }

  /**
   * Monotonic milliseconds, 0 or more, since the last call. Only a leader's clock moves by it.
   *
   * @param aheadMsMax How far it may get ahead of an entry that waits for its commit. Nobody can renew a key in that time.
   */
  advanceClock(elapsedMs: number, aheadMsMax = Number.POSITIVE_INFINITY): void {
    assert(Number.isFinite(elapsedMs) && elapsedMs >= 0, 'monotonic time never goes back')
    const { role, log, clockMs } = this.#state
    if (role !== 'leader') return
    const leftMs = log.commitIndex < log.lastIndex ? log.stampAt(log.commitIndex + 1) + aheadMsMax - clockMs : elapsedMs
    this.#state.clockMs += Math.max(0, Math.min(elapsedMs, leftMs))
  }

  /** A message from a peer, decoded and checked. One for somebody else is ignored. */
  step(message: Message): void {
    const state = this.#state
    if (message.to !== state.id || message.from === state.id) return
    if (message.term > state.term && !admitLaterTerm(state, message)) return
    if (message.term < state.term && !admitEarlierTerm(state, message)) return
    handOn(state, message)
    checkInvariants(state)
  }

  /**
   * Asks for proposals to be appended, all or none. On a follower `accepted` means that they are sent to the leader, which
   * drops what it cannot take: then the waiter hears nothing.
   */
  propose(proposals: readonly Proposal[]): ProposeAnswer {
    const state = this.#state
    if (state.role === 'leader') return appendProposals(state, proposals)
    if (state.leader === undefined) return 'noLeader'
    return addForwards(state, proposals) ? 'accepted' : 'overloaded'
  }

  /** Asks for a linearizable read; `context` comes back in `Ready.reads` or `Ready.readsDropped`. */
  read(context: number): void {
    addRead(this.#state, context)
  }

  /** Stands now, with a pre-vote. Does nothing on a leader or where this member may not stand. */
  campaign(): void {
    campaign(this.#state)
    checkInvariants(this.#state)
  }

  /**
   * Hands leadership to `to`; until it leads, or for an election timeout, proposals are refused as `noLeader`. Returns false
   * when this member does not lead, or `to` is itself or no voter.
   */
  transferLeadership(to: MemberId): boolean {
    return this.#state.role === 'leader' && beginTransfer(this.#state, to)
  }

  /** The leader found that it was away for too long. Does nothing on others. */
  stepDown(): void {
    if (this.#state.role === 'leader') stepDown(this.#state)
    checkInvariants(this.#state)
  }

  /** A leader whose disk holds it up makes way for another voter. Returns the messages for that, which may leave at once. */
  abdicate(): readonly Message[] {
    abdicate(this.#state)
    return this.#state.messages.splice(0)
  }

  /** Saving a vote took so many ticks: the election gets more time. */
  allowForDisks(ticks: number): void {
    allowForDisks(this.#state, ticks)
  }

  /** A connection to a member was opened. A leader sends heartbeats now, because one that starts serves nobody before it hears them. */
  reportConnected(): void {
    if (this.#state.role === 'leader') this.#state.heartbeatDue = true
  }

  /** The member's process is gone: its connection closed, and a redial was refused. */
  reportGone(id: MemberId): void {
    const state = this.#state
    if (state.role === 'leader') loseFollower(state, id)
    else if (state.leader === id) loseLeader(state)
    checkInvariants(state)
  }

  /** A message to the member was dropped: pipelining stops, probing starts. */
  reportUnreachable(id: MemberId): void {
    if (this.#state.role === 'leader') probeFollower(this.#state, id)
  }

  /** The transfer of the snapshot that was offered to the member has ended: its rows are staged there, or it failed. */
  reportSnapshot(id: MemberId, ok: boolean): void {
    if (this.#state.role === 'leader') onSnapshotReport(this.#state, id, ok)
  }

  /**
   * To be called, in every replica, for each membership entry when it is applied. Returns the membership from now on: the
   * same object when the change changes nothing.
   */
  applyMembership(change: MembershipChange): Membership {
    const state = this.#state
    changeMembership(state, change)
    checkInvariants(state)
    return state.membership
  }

  /** What a snapshot brought says that this member was demoted. */
  leave(): void {
    this.#state.isLeaving = true
  }

  /** Forgets entries up to `index`, which was applied; no effect when they are forgotten already. Returns where the log starts now. */
  compact(index: Index): SnapshotMeta {
    this.#state.log.compact(index)
    return metaAt(this.#state, this.#state.log.compactIndex)
  }

  /** The batch of this turn, or undefined when there is nothing to do. */
  ready(): Ready | undefined {
    assert(!this.#writing, 'the batch before must be written first')
    const state = this.#state
    sendDue(state)
    const hardState = changedHardState(state)
    const roleView = changedRoleView(state)
    const { log, messages, promises, readsReady, readsDropped, snapshot } = state
    if (
      hardState === undefined &&
      roleView === undefined &&
      snapshot === undefined &&
      !log.hasUnwritten() &&
      !log.hasCommitted() &&
      messages.length + promises.length + readsReady.length + readsDropped.length === 0
    ) {
      return undefined
    }
    const before = state.handedHardState
    const entries = log.takeUnwritten()
    const mustSync =
      entries.length > 0 ||
      snapshot !== undefined ||
      (hardState !== undefined && (hardState.term !== before.term || hardState.vote !== before.vote))
    // The rows of a snapshot become the state first; what comes after it is applied in the next turn.
    const { appliedBytesMax, appliedCountMax } = state.config
    const committed = snapshot === undefined ? log.takeCommitted(appliedBytesMax, appliedCountMax) : NO_ENTRIES
    state.messages = []
    state.promises = []
    state.readsReady = []
    state.readsDropped = []
    state.snapshot = undefined
    if (hardState !== undefined) state.handedHardState = hardState
    if (roleView !== undefined) state.handedRoleView = roleView
    this.#writing = true
    this.#isInstalling = snapshot !== undefined
    return {
      hardState,
      entries,
      snapshot,
      messages,
      promises,
      committed,
      reads: readsReady,
      readsDropped,
      roleView,
      mustSync,
    }
  }

  /** Whether `ahead` would hand out something: the caller knows who leads, and that is not changing. */
  get mayGoAhead(): boolean {
    const state = this.#state
    return state.leader !== undefined && changedRoleView(state) === undefined && state.transferTarget === undefined
  }

  /**
   * What may be sent and applied while the last batch is still being written (thesis, 10.2.1). New entries and the commit index go to the
   * disk with the next batch.
   */
  ahead(): Ahead | undefined {
    if (!this.mayGoAhead) return undefined
    const state = this.#state
    sendDue(state)
    const { log, config } = state
    const waitsForTurn = this.#isInstalling || log.hasUnappliedMembership()
    return {
      messages: state.messages.splice(0),
      committed: waitsForTurn ? NO_ENTRIES : log.takeCommitted(config.appliedBytesMax, config.appliedCountMax),
      reads: state.readsReady.splice(0),
      readsDropped: state.readsDropped.splice(0),
    }
  }

  /** The last batch is on disk. Its promises may leave. */
  written(): void {
    assert(this.#writing, 'only a batch that was handed out can be written')
    this.#writing = false
    const state = this.#state
    state.log.markWritten()
    if (state.role === 'leader') acknowledgeOwn(state)
    else countOwnVote(state)
    checkInvariants(state)
  }

  /** A copy of the state, for statistics, tests and scripts. */
  status(): RaftStatus {
    return statusOf(this.#state)
  }
}
