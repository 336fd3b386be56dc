/**
 * Forwards every event of a run to all checkers.
 *
 * Holds the list of checkers, and observes each member's store. Performs no checks itself.
 */
import type { Message } from '../../src/raft/message.ts'
import type { RaftStatus } from '../../src/raft/raft.ts'
import type { Entry } from '../../src/raft/types.ts'
import type { DiskWrite } from '../../src/replica/iteration/disk-write.ts'
import type { Event } from '../../src/store/events/event.ts'
import type { StateMachine } from '../../src/store/state-machine.ts'
import type { Checker, EndState, QuorumRead, TurnView, WatchedMember, Write } from './checker.ts'
import { AcknowledgedChecker } from './checkers/acknowledged.ts'
import { ClockChecker } from './checkers/clock.ts'
import { CommitsChecker } from './checkers/commits.ts'
import { CommittedChecker } from './checkers/committed.ts'
import { ContactChecker } from './checkers/contact.ts'
import { DigestsChecker } from './checkers/digests.ts'
import { EvidenceChecker } from './checkers/evidence.ts'
import { ExpiryChecker } from './checkers/expiry.ts'
import { KeysChecker } from './checkers/keys.ts'
import { LeadersChecker } from './checkers/leaders.ts'
import { LinearizableChecker } from './checkers/linearizable.ts'
import { LogsChecker } from './checkers/logs.ts'
import { MembersChecker } from './checkers/members.ts'
import { PlainReadsChecker } from './checkers/plain-reads.ts'
import { PromisesChecker } from './checkers/promises.ts'
import { RevocationsChecker } from './checkers/revocations.ts'
import { SingleChangesChecker } from './checkers/single-changes.ts'
import { TotalOrderChecker } from './checkers/total-order.ts'
import { TransfersChecker } from './checkers/transfers.ts'
import { WatchesChecker } from './checkers/watches.ts'
import type { WorldSettings } from './settings.ts'

export class Judge {
  readonly acknowledged = new AcknowledgedChecker()
  readonly linearizable = new LinearizableChecker()
  readonly expiry = new ExpiryChecker()
  readonly transfers = new TransfersChecker()
  readonly revocations = new RevocationsChecker()
  readonly watches: WatchesChecker
  readonly #checkers: readonly Checker[]
  /** Who cares for what happens most often: asking all each time slows every run. */
  readonly #watching: Readonly<Record<'turned' | 'polled' | 'sent' | 'received', readonly Checker[]>>
  /** The founding of the cluster counts as entry 1. */
  #firstUnapplied = 2

  constructor(settings: WorldSettings, digestEvery: number) {
    this.watches = new WatchesChecker(settings.history)
    this.#checkers = [
      new LeadersChecker(),
      new LogsChecker(),
      new CommittedChecker(),
      this.acknowledged,
      new TotalOrderChecker(),
      new KeysChecker(),
      this.transfers,
      this.revocations,
      this.linearizable,
      new PlainReadsChecker(),
      this.expiry,
      new ClockChecker(),
      this.watches,
      new DigestsChecker(digestEvery),
      new MembersChecker(),
      new PromisesChecker(),
      new CommitsChecker(),
      new EvidenceChecker(),
      new SingleChangesChecker(),
      new ContactChecker(settings),
    ]
    const of = (moment: keyof Checker) => this.#checkers.filter((checker) => moment in checker)
    this.#watching = { turned: of('turned'), polled: of('polled'), sent: of('sent'), received: of('received') }
  }

  /** A process began: its store is observed from now on. */
  started(member: WatchedMember, store: StateMachine, entries: readonly Entry[], nowMs: () => number): void {
    // A cluster that was made of one member's data has applied what never stood in a log.
    this.#firstUnapplied = Math.max(this.#firstUnapplied, store.appliedIndex + 1)
    for (const checker of this.#checkers) checker.started?.(member, store, entries)
    this.#observe(member, store, nowMs)
  }

  crashed(member: WatchedMember): void {
    for (const checker of this.#checkers) checker.crashed?.(member)
  }

  turned(member: WatchedMember, write: DiskWrite, { role, term, commitIndex }: RaftStatus, nowMs: number): void {
    const view: TurnView = { leads: role === 'leader', term, commitIndex, nowMs, entries: write.entries }
    for (const checker of this.#watching.turned) checker.turned?.(member, write, view)
  }

  overlapped(member: WatchedMember, afterIndex: number, status: RaftStatus, nowMs: number): void {
    for (const checker of this.#checkers) checker.overlapped?.(afterIndex, status, nowMs)
    this.polled(member, status, nowMs)
  }

  polled(member: WatchedMember, status: RaftStatus, nowMs: number): void {
    for (const checker of this.#watching.polled) checker.polled?.(member, status, nowMs)
  }

  sent(member: WatchedMember, message: Message, nowMs: number): void {
    for (const checker of this.#watching.sent) checker.sent?.(member, message, nowMs)
  }

  received(member: WatchedMember, message: Message, nowMs: number): void {
    for (const checker of this.#watching.received) checker.received?.(member, message, nowMs)
  }

  asked(write: Write): void {
    for (const checker of this.#checkers) checker.asked?.(write)
  }

  answered(write: Write): void {
    for (const checker of this.#checkers) checker.answered?.(write)
  }

  read(read: QuorumRead): void {
    for (const checker of this.#checkers) checker.read?.(read)
  }

  readPlain(member: WatchedMember, store: StateMachine): void {
    for (const checker of this.#checkers) checker.readPlain?.(member, store)
  }

  ended(members: readonly EndState[]): void {
    for (const checker of this.#checkers) checker.ended?.(members)
  }

  /** Sees what goes through `apply`, `notify` and `install`, which are the only ways in which a store changes. */
  #observe(member: WatchedMember, store: StateMachine, nowMs: () => number): void {
    const apply = store.apply.bind(store)
    const install = store.install.bind(store)
    const notify = store.watchers.notify.bind(store.watchers)
    let events: Event[] = []
    store.watchers.notify = (event, removed) => {
      events.push(event)
      notify(event, removed)
    }
    store.apply = (entry, command) => {
      events = []
      const outcome = apply(entry, command)
      const first = entry.index === this.#firstUnapplied
      if (first) this.#firstUnapplied++
      const applied = { member, entry: entry as Entry, command, outcome, events, store, atMs: nowMs(), first }
      for (const checker of this.#checkers) checker.applied?.(applied)
      return outcome
    }
    store.install = (staged) => {
      install(staged)
      for (const checker of this.#checkers) checker.installed?.(member, store)
    }
  }
}
