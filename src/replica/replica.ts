/**
 * One member of the cluster, alive: inputs in, writes out.
 *
 * Owns: the order of a turn. Synchronous and free of I/O; `driver.ts` is the loop around it. A turn is `poll`,
 * `answer` (while the disk works), `written`; inputs may come at any time between these calls.
 */

import assert from 'node:assert'
import type { Log } from '../platform/logger.ts'
import type { InstallSnapshot, Message, Propose } from '../raft/message.ts'
import { isVote } from '../raft/message.ts'
import { Raft, type RaftStatus } from '../raft/raft.ts'
import type { Ready, RoleView } from '../raft/ready.ts'
import { EntryKind, type Index, type MemberId, type SnapshotMeta, type Term } from '../raft/types.ts'
import type { Command } from '../store/commands/command.ts'
import type { StateMachine } from '../store/state-machine.ts'
import { Alarms } from './health/alarms.ts'
import { Contradictions } from './health/contradictions.ts'
import { ReplicaStats } from './health/stats.ts'
import { Expirer } from './leader/expirer.ts'
import { LeaderDuties } from './leader/leader-duties.ts'
import { LeaderView } from './leader/leader-view.ts'
import { LearnerPromotion } from './leader/learner-promotion.ts'
import { successorOf } from './leader/successor.ts'
import { type MemberAnswer, MemberChanges } from './membership/member-changes.ts'
import type { MemberRequest } from './membership/member-entry.ts'
import { Members } from './membership/members.ts'
import type { ReplicaParts, Staged } from './parts.ts'
import type { Clock, Condition, PeerEvents } from './ports.ts'
import { Proposer } from './requests/proposer.ts'
import { Requests } from './requests/requests.ts'
import { Waiters, type WriteAnswer } from './requests/waiters.ts'
import { Checkpoints } from './saving/checkpoints.ts'
import { Flusher } from './saving/flusher.ts'
import { IndexSteps } from './saving/index-steps.ts'
import { LogRetention } from './saving/log-retention.ts'
import { Applier } from './turn/applier.ts'
import { Inbox } from './turn/inbox.ts'
import { Outbox } from './turn/outbox.ts'
import { mayOverlap, type OverlapParts, overlap } from './turn/overlap.ts'
import { type DiskWrite, TurnWriter } from './turn/turn.ts'
import { TurnTime } from './turn/turn-time.ts'

export class Replica implements PeerEvents {
  readonly id: MemberId
  readonly alarms: Alarms
  readonly stats = new ReplicaStats()
  readonly #outbox: Outbox
  readonly #clock: Clock
  readonly #log: Log
  readonly #wake: () => void
  readonly #later: (commitIndex: Index) => void
  readonly #raft: Raft
  readonly #waiters: Waiters
  readonly #changes = new MemberChanges()
  readonly #requests: Requests
  /** Who is in the cluster; to be read. */
  readonly members: Members
  readonly #promotion: LearnerPromotion
  readonly #duties: LeaderDuties
  readonly #contradictions: Contradictions
  readonly #keeper: LogRetention
  readonly #applier: Applier
  readonly #writer: TurnWriter
  readonly #leader: LeaderView
  readonly #time: TurnTime
  readonly #flusher = new Flusher()
  readonly #checkpoints: Checkpoints
  readonly #inbox: Inbox
  readonly #proposer: Proposer
  readonly #overlap: OverlapParts
  readonly #store: StateMachine
  #promises: readonly Message[] = []
  #turnOpen = false
  /** The open turn holds a batch of the core. */
  #raftTurnOpen = false

  constructor(parts: ReplicaParts) {
    const { settings, restored, store, clock, log } = parts
    const { membership, hardState, entries } = restored
    const { appliedIndex, appliedTerm } = store
    const id = restored.identity.memberId
    this.id = id
    this.#outbox = new Outbox(parts.transport, this.stats)
    this.#clock = clock
    this.#log = log
    this.alarms = new Alarms(log)
    this.#contradictions = new Contradictions(this.alarms, store.members)
    this.#wake = parts.wake
    this.#later = parts.later ?? (() => {})
    this.#store = store
    const snapshot = { ...restored.logStart, membership }
    const isLeaving = store.members.isRemoved(id)
    this.#raft = new Raft(settings.raft, { hardState, snapshot, entries, appliedIndex, isLeaving })
    const waiters = new Waiters(settings.requestsMax, settings.requestBytesMax)
    const keeper = new LogRetention(settings.log)
    for (const entry of entries) if (entry.index <= appliedIndex) keeper.applied(entry)
    this.#waiters = waiters
    const changes = this.#changes
    this.#requests = new Requests({ ...parts, id, waiters, changes, waitMsMax: settings.requestMsMax })
    this.#promotion = new LearnerPromotion({ roundMs: settings.awayMsMax, farewellMs: settings.farewellMs })
    const members = new Members({ ...parts, id, raft: this.#raft, stats: this.stats })
    this.members = members
    this.#keeper = keeper
    this.#checkpoints = new Checkpoints(settings.checkpoint, snapshot.index, parts.roomForCheckpoint)
    this.#inbox = new Inbox(settings.inboxMax)
    this.#proposer = new Proposer(this.#raft, waiters, settings.large)
    const expirer = new Expirer()
    const steps = new IndexSteps()
    this.#duties = new LeaderDuties({ ...parts, raft: this.#raft, requests: this.#requests, expirer })
    this.#applier = new Applier({ id, waiters, expirer, keeper, members, changes, steps, appliedTerm })
    const saving = { raft: this.#raft, store, flusher: this.#flusher, checkpoints: this.#checkpoints }
    this.#writer = new TurnWriter({ ...saving, members, keeper, steps, isDiskShort: parts.isDiskShort }, snapshot.index)
    const { term } = hardState
    this.#leader = new LeaderView({ id, clock, log, clockAheadMsMax: settings.awayMsMax, term, stats: this.stats })
    this.#time = new TurnTime({
      ...{ clock, log, raft: this.#raft, leader: this.#leader },
      ...{
        awayMsMax: settings.awayMsMax,
        electionTicks: settings.raft.electionTicks,
        diskMsMax: settings.requestMsMax,
      },
    })
    this.#overlap = {
      ...{ ...saving, time: this.#time, inbox: this.#inbox, outbox: this.#outbox },
      ...{ proposer: this.#proposer, applier: this.#applier, leader: this.#leader, log },
    }
    if (members.isAlone) this.#raft.campaign()
  }

  // Inputs from clients

  /** Proposes `command`. `done` is called once: now when it is refused, else in `answer`. See `Requests.write`. */
  write(command: Command, done: (answer: WriteAnswer) => void, hasRoom = false): void {
    if (this.#requests.write(command, done, hasRoom)) this.#wakeUp()
  }

  /** Calls `done(undefined)` once the tree may be read linearizably; see `write` for when. */
  quorumRead(done: (refused: Condition | undefined) => void, waitMsMax?: number): void {
    if (this.#requests.read(done, waitMsMax)) this.#wakeUp()
  }

  /** Asks for a change of the membership. `done` hears of it when this member has applied it; see `write` for when. */
  changeMembers(request: MemberRequest, done: (answer: MemberAnswer) => void): void {
    if (this.#requests.change(request, done)) this.#wakeUp()
  }

  // Inputs from peers

  receive(messages: readonly Message[]): void {
    const nowMs = this.#clock.monotonicMs()
    this.#leader.heard(nowMs)
    this.stats.received(messages, nowMs)
    this.stats.messagesDropped += this.#inbox.add(this.members.trusted(messages))
    this.#wakeUp()
  }

  unreachable(id: MemberId, unsent: readonly Propose[] = []): void {
    this.stats.failed(id)
    this.#raft.reportUnreachable(id)
    this.#waiters.unsent(unsent)
  }

  connected(): void {
    this.#raft.reportConnected()
    this.#wakeUp()
  }

  gone(id: MemberId): void {
    if (this.#leader.role.leader === id)
      this.#log.warn({ member: id }, 'the leader is gone: its port refuses connections')
    this.#raft.reportGone(id)
    this.#wakeUp()
  }

  snapshotSent(id: MemberId, ok: boolean): void {
    this.#raft.reportSnapshot(id, ok)
    this.#wakeUp()
  }

  /**
   * Offers a received snapshot to the core.
   *
   * @param done hears whether the core took it; when not, the staged generation is the caller's to clear.
   */
  installStaged(message: InstallSnapshot, staged: Staged, done: (accepted: boolean) => void): void {
    if (this.#requests.isStopped || !this.#inbox.addOffer({ message, staged, done })) done(false)
    else this.#wakeUp()
  }

  /** What `later` asked for: followers hear of the commit index, though there is nothing else to tell them. */
  tellCommit(): void {
    this.#raft.broadcastCommit()
    this.#wakeUp()
  }

  /** One unit of logical time. It also passes while the disk does not answer. */
  tick(): void {
    const nowMs = this.#clock.monotonicMs()
    this.#inbox.tick(this.#time.ticksUntil(nowMs))
    this.#time.resignIfAway(nowMs, this.#turnOpen)
    this.#waiters.expire(nowMs, (waiter) => this.#leader.explain(waiter.startedMs))
    this.#changes.expire(nowMs)
    this.answer()
    this.#wakeUp()
  }

  // A turn

  /**
   * Drains the inbox into the core, applies what is committed and builds the write of this turn.
   *
   * @returns what to write, or undefined when there is nothing to do. `answer` is due in both cases, `written` only after a
   * write (also an empty one).
   */
  poll(): DiskWrite | undefined {
    assert(!this.#turnOpen, 'one turn at a time')
    this.#time.begin(this.members.isAlone)
    // Behind a slow write wait both ticks and the messages that came meanwhile. That time counts, but whoever spoke in it was not
    // silent: the messages are read before the last tick decides.
    const ticks = this.#inbox.takeTicks()
    if (ticks > 1) this.#raft.wait(ticks - 1)
    this.#drainInbox()
    if (ticks > 0) this.#tickRaft()
    this.#propose()
    if (this.#leader.role.leader !== undefined) this.#proposer.askReads()
    const ready = this.#raft.ready()
    if (this.#raft.hasUnsentCommit) this.#later(this.#raft.commitIndex)
    if (ready === undefined) {
      this.#inbox.settleOffer(false)
      const write = this.#writer.build(undefined)
      this.#turnOpen = write !== undefined
      return write
    }

    this.#turnOpen = true
    this.#raftTurnOpen = true
    this.#outbox.send(ready.messages, this.#time.beganMs)
    if (ready.roleView !== undefined && this.#leader.change(ready.roleView, this.#time.beganMs)) this.stats.reset()
    const generation = ready.snapshot === undefined ? undefined : this.#switchTo(ready.snapshot)
    this.#inbox.settleOffer(false)
    this.#apply(ready)
    this.#promises = ready.messagesAfterSync
    return this.#writer.build(ready, generation)
  }

  /** Goes on while the disk writes (`overlap.ts`). Returns whether it did; `answer` is due then. */
  overlap(): boolean {
    return this.#turnOpen && overlap(this.#overlap)
  }

  /** Tells waiting clients what was decided. */
  answer(): void {
    this.#waiters.flush()
    this.#changes.flush()
  }

  /** The write of the last `poll` is on disk. */
  written(): void {
    assert(this.#turnOpen, 'written() ends a turn that poll() began')
    this.#turnOpen = false
    if (this.#leader.role.role === 'candidate') this.#time.resume()
    if (this.#time.isSlow && this.#promises.some(isVote)) this.#raft.extendElectionTimeout(this.#inbox.ticks)
    if (this.#raftTurnOpen) this.#raft.written()
    this.#raftTurnOpen = false
    const promises = this.#promises
    this.#promises = []
    this.#outbox.send(promises, this.#time.beganMs)
    this.#flusher.written()
  }

  // The end

  /** Gives leadership to the follower that is closest behind. Returns whether a hand-over is under way. */
  handOver(): boolean {
    const successor = successorOf(this.#raft.status())
    if (successor === undefined || !this.#raft.transferLeadership(successor)) return false
    this.#log.info({ to: successor }, 'handing leadership over')
    this.#wakeUp()
    return true
  }

  /** Calls `done` when the log on disk has the roster and the commit index of this moment. */
  requestFlush(done: () => void): void {
    this.#flusher.request(done)
    this.#wakeUp()
  }

  /** Calls `done` when a checkpoint holds all that was applied so far. @param isWhole It is written anew, and the log before it goes. */
  requestCheckpoint(done: () => void, isWhole = false): void {
    this.#checkpoints.request(done, isWhole)
    this.#wakeUp()
  }

  /** Everybody who waits is told that this member stops; nobody may wait any more. */
  stop(): void {
    this.#inbox.settleOffer(false)
    this.#requests.stop()
    this.answer()
  }

  get store(): StateMachine {
    return this.#store
  }

  get roleView(): RoleView {
    return this.#leader.role
  }

  get leaderSinceWallMs(): number {
    return this.#leader.sinceWallMs
  }

  get waiting(): number {
    return this.#waiters.size
  }

  get commitIndex(): Index {
    return this.#raft.commitIndex
  }

  /** Number of the latest request, of a client or of this member's own. */
  get lastSeq(): number {
    return this.#requests.lastSeq
  }

  get term(): Term {
    return this.#raft.term
  }

  status(): RaftStatus {
    return this.#raft.status()
  }

  /** The replicated clock as this member can know it now. Stands still while there is no leader. */
  clockNowMs(): number {
    return this.#leader.clockNowMs()
  }

  #wakeUp(): void {
    if (!this.#turnOpen || mayOverlap(this.#overlap)) this.#wake()
  }

  #tickRaft(): void {
    this.#raft.tick()
    this.members.noteLost(this.#raft.lostVoter)
    this.#contradictions.note(this.#raft.logConflict)
    if (this.members.membership.learners.length > 0) {
      this.#promotion.tend(this.#raft, this.#store.members, this.#time.beganMs, this.#requests.changeProposer.number)
    }
  }

  #drainInbox(): void {
    const leads = this.#leader.role.role === 'leader'
    for (const message of this.#inbox.take()) this.#proposer.step(message, leads)
    const { offer } = this.#inbox
    if (offer !== undefined) this.#raft.step(offer.message)
    this.#leader.noteClock(this.#raft.clockMs, this.#time.beganMs)
  }

  #propose(): void {
    const leads = this.#leader.role.role === 'leader'
    if (leads) this.#duties.propose(this.members.membership)
    this.#changes.propose(this.#raft, this.#time.beganMs, this.#requests.changeProposer)
    this.#proposer.propose(leads, this.#time.beganMs, this.#store.appliedIndex)
  }

  #apply(ready: Ready): void {
    this.#applier.take(ready, this.#store)
    if (!this.members.tellTransport()) return
    // Otherwise a member has only published its name and client URLs. A flush stops heartbeats, which on slow disks costs an election.
    const hasChange = ready.snapshot !== undefined || ready.committed.some(({ kind }) => kind === EntryKind.membership)
    // Majorities are counted by it from now on, and a member may be gone for good: nobody may forget that it was committed.
    if (hasChange || this.members.roster.isUnsaved) this.#flusher.request(() => {})
    // A start judges by the checkpoint whether this member was removed, and whom to dial first.
    this.#checkpoints.request(() => {}, false)
  }

  /** The core took the staged snapshot. Returns its generation, which this turn's write makes the one that counts. */
  #switchTo(snapshot: SnapshotMeta): number {
    const staged = this.#inbox.offer?.staged
    assert(staged !== undefined && staged.store.appliedIndex === snapshot.index, 'only a staged snapshot is installed')
    this.#store.install(staged.store)
    this.members.installed(snapshot.membership)
    this.#keeper.reset()
    this.#applier.jumped(snapshot)
    this.#log.info({ index: snapshot.index, term: snapshot.term }, 'installed a snapshot')
    this.#inbox.settleOffer(true)
    return staged.generation
  }
}
