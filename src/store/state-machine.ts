/**
 * apply(entry, command) → outcome, events. The only thing that changes state.
 *
 * Owns: the order of what applying does, the marks, cuts and images, replacing the whole state by a snapshot's.
 * Leaves to others: what each command means (key-writes, members, auth-table, level), the log, the disk.
 *
 * Deterministic: members that applied the same entries have equal trees, indexes, clocks and counters of writes.
 */

import assert from 'node:assert'
import { ErrorCode, type StoreStatsJson } from '../api.ts'
import { AwaitedIndex, type Reached } from './checksums/awaited-index.ts'
import { digestSteps, digestTree } from './checksums/digest.ts'
import type { Landmarks } from './checksums/landmarks.ts'
import type {
  AccessCommand,
  AdvanceIndexCommand,
  AuthCommand,
  Command,
  PutMemberCommand,
  SkipIndexCommand,
} from './commands/command.ts'
import { isFencedOff, passesFence } from './commands/fence.ts'
import { Level, levelOf, raiseLevel } from './commands/level.ts'
import type { Outcome, Success } from './commands/outcome.ts'
import { type Event, keptBefore, makeEvent } from './events/event.ts'
import { EventWindow, lastIndexOf } from './events/event-blocks.ts'
import { History } from './events/history.ts'
import { type Purge, withoutPurged } from './events/purges.ts'
import { UnsavedEvents } from './events/unsaved-events.ts'
import { HISTORY_LIMITS_DEFAULT, type KeptBounds, keptBoundsOf, type StoreOptions } from './options.ts'
import { type Cut, type Image, takeNodes } from './saving/cut.ts'
import { type Counters, type Marks, zeroMarks } from './saving/rows.ts'
import { AuthTable, putAuth } from './tree/auth-table.ts'
import { gapBefore } from './tree/index-gaps.ts'
import { Keyspace } from './tree/keyspace.ts'
import { MemberList, putMember, removeMember } from './tree/members.ts'
import { type Node, viewNode } from './tree/node.ts'
import { ROOT } from './tree/path.ts'
import { WatchHub } from './watches/watch.ts'
import { statsJson } from './writes/counters.ts'
import { KeyWrites } from './writes/key-writes.ts'
import { renew } from './writes/renew.ts'

/** What applying needs to know of an entry. */
export interface AppliedEntry {
  readonly index: number
  readonly term: number
  /** The replicated clock when it was appended, whole milliseconds. */
  readonly stampMs: number
}

/** Everything that a snapshot replaces. */
export interface State {
  readonly tree: Keyspace
  readonly history: History
  readonly eventWindow: EventWindow
  readonly marks: Marks
}

/** Hears of changes while they are applied, those of hidden keys too. Must be quick, and write nothing. */
export interface StoreObserver {
  /** @param removed The node that the event took away, if that may have been a directory. */
  happened(event: Event, removed: Node | undefined): void
  rightsChanged(): void
  /** A snapshot was installed: anything may differ. */
  replaced(): void
}

/** Orphans swept in one step (keyspace.ts), so that removing a huge directory stalls nothing. */
const SWEPT_MAX = 5000

/** The state of one replica. One object for its whole life. */
export class StateMachine {
  readonly watchers: WatchHub
  readonly members = new MemberList(() => this.#tree)
  /** Users, roles, and whether requests are judged by them. */
  readonly auth: AuthTable
  readonly observers = new Set<StoreObserver>()
  #tree: Keyspace
  #history: History
  #eventWindow: EventWindow
  #appliedIndex: number
  #appliedTerm: number
  #clockMs: number
  #counters: Counters
  #level: number
  readonly #keptBounds: KeptBounds
  #unsaved = new UnsavedEvents()
  #purges: readonly Purge[] = []
  #purgeCount = 0
  readonly #awaited = new AwaitedIndex()

  /** @param state What was read from rows; without it the store is empty. */
  constructor(options: StoreOptions = {}, state?: State) {
    const limits = options.history ?? HISTORY_LIMITS_DEFAULT
    const marks = state?.marks ?? zeroMarks()
    this.#tree = state?.tree ?? new Keyspace()
    this.#history = state?.history ?? new History(limits, marks.clearedTo)
    this.#eventWindow = state?.eventWindow ?? new EventWindow(limits.eventsBytesMax)
    this.#appliedIndex = marks.appliedIndex
    this.#appliedTerm = marks.appliedTerm
    this.#clockMs = marks.stampMs
    this.#counters = marks.counters
    this.#level = levelOf(this.#tree)
    this.#keptBounds = keptBoundsOf(limits)
    this.auth = new AuthTable(() => this.#tree)
    this.watchers = new WatchHub(this, options)
  }

  /** The read side: get, find. Do not write to it. Another object after `install`. */
  get tree(): Keyspace {
    return this.#tree
  }

  /** Recent events. Another object after `install`. */
  get history(): History {
    return this.#history
  }

  /** What clients see as `X-Etcd-Index`. */
  get storeIndex(): number {
    return this.#tree.storeIndex
  }

  /** The replicated clock in milliseconds: the stamp of the last applied entry. */
  get clockMs(): number {
    return this.#clockMs
  }

  /** Which commands may be proposed (`level.ts`). */
  get level(): number {
    return this.#level
  }

  /** Index of the last applied entry. */
  get appliedIndex(): number {
    return this.#appliedIndex
  }

  /** Term of the last applied entry. */
  get appliedTerm(): number {
    return this.#appliedTerm
  }

  /** Those whose events may still be among the unsaved ones, or on the disk. Whoever reads either leaves them out. */
  get purges(): readonly Purge[] {
    return this.#purges
  }

  /** How many this process has applied. */
  get purgeCount(): number {
    return this.#purgeCount
  }

  /** The body of `/v2/stats/store`, in wire order. */
  get stats(): StoreStatsJson {
    return statsJson(this.#counters, this.watchers.count)
  }

  /** Where this state stands. The counters are the live ones. */
  get marks(): Marks {
    return {
      appliedIndex: this.#appliedIndex,
      appliedTerm: this.#appliedTerm,
      stampMs: this.#clockMs,
      storeIndex: this.storeIndex,
      clearedTo: this.#history.clearedTo,
      counters: this.#counters,
    }
  }

  /**
   * Applies an entry. Entries come once each, in order. Never fails: a refusal is an outcome.
   *
   * @param command Undefined for an entry that asks nothing of the store: only the marks move. Its strings must be its
   *   own (as `decodeCommand` makes them), for they are kept.
   * @returns What the client is told; undefined when no client waits for such a command.
   */
  apply(entry: AppliedEntry, command: Command | undefined): Outcome | undefined {
    assert(entry.index > this.#appliedIndex, 'entries are applied once, in order')
    assert(entry.stampMs >= this.#clockMs && entry.term >= this.#appliedTerm, 'neither clock nor term goes back')
    this.#appliedIndex = entry.index
    this.#appliedTerm = entry.term
    this.#clockMs = entry.stampMs
    const outcome = command === undefined ? undefined : this.#carryOut(command, entry.term)
    this.#awaited.applied(this.#appliedIndex)
    return outcome
  }

  /** Calls `reached` once, when the entry at `index` is applied and the next one is not: now, if that is so. @returns Ends the waiting. */
  atIndex(index: number, reached: Reached): () => void {
    return this.#awaited.wait(index, reached, this.#appliedIndex)
  }

  /** Notes the first members of a new cluster, before any entry. Each member begins with the same list. */
  found(members: readonly PutMemberCommand[]): void {
    assert(this.#appliedIndex === 0 && this.storeIndex === 0, 'a cluster is founded once')
    for (const member of members) putMember(this.#tree, member)
    this.members.refresh()
  }

  /**
   * When the next key falls due, on the replicated clock. Undefined: none has a TTL, or so much of removed directories has
   * still to be swept that it is not known yet: ask again next turn, there will be one (`sweeping`).
   *
   * @param untilMs A time after this may be too early. It spares the sorting of keys that will be renewed before.
   */
  nextDeadlineMs(untilMs = Number.POSITIVE_INFINITY): number | undefined {
    const deadlineMs = this.#tree.nextDue(untilMs)?.deadlineMs
    const { earliestMs = 0 } = this.#tree.due
    return deadlineMs ?? (earliestMs > untilMs ? earliestMs : undefined)
  }

  /** The end of the gap, if a forced recovery has skipped this store index. */
  gapAround(index: number): number | undefined {
    return gapBefore(this.#tree, index + 1)
  }

  /** Counts a read for the statistics. */
  countGet(ok: boolean): void {
    if (ok) this.#counters.getsSuccess += 1
    else this.#counters.getsFail += 1
  }

  /** About how much memory came and went since the last cut. The next one frees it. */
  get unsavedBytes(): number {
    return this.#tree.changedBytes
  }

  /** What removed directories held is still being swept. A cut or an image would have to do all of that in one step. */
  get sweeping(): boolean {
    return this.#tree.hasOrphans
  }

  /** Sweeps a piece of it. */
  sweep(): void {
    this.#tree.sweep(SWEPT_MAX)
  }

  /** Takes what was applied since the last cut. @param isWhole With all nodes, for a checkpoint that begins anew. */
  cut(isWhole = false): Cut {
    const history = this.#history
    const unsaved = this.#unsaved
    const purges = this.#purges
    const taken = unsaved.take()
    const added = this.#eventWindow.add(taken, history.clearedTo)
    history.clear(this.#eventWindow.trim(history.clearedTo))
    const { marks, proof } = this.#settled()
    const changed = this.#tree.drainChanged()
    const timed = this.#tree.drainTimed()
    const blocks = added.filter((block) => lastIndexOf(block) > marks.clearedTo)
    return {
      ...{ marks, proof, isWhole, blocks, purges, keptBounds: this.#keptBounds },
      changes: isWhole ? takeNodes(this.#tree) : changed,
      timed: isWhole ? undefined : timed,
      passed: withoutPurged(keptBefore(taken.events, blocks[0]?.events[0]?.index ?? marks.storeIndex + 1), purges),
      saved: () => {
        history.saved(marks.storeIndex)
        unsaved.saved(marks.storeIndex)
        this.#purges = this.#purges.filter((purge) => !purges.includes(purge))
      },
    }
  }

  /** Takes all of this moment that is in memory. */
  image(): Image {
    const history = this.#history
    const lost = (index: number): void => history.clear(index)
    const unsaved = this.#level >= Level.transactions ? this.#unsaved.all() : undefined
    const settled = { ...this.#settled(), nodes: takeNodes(this.#tree), purges: this.purges }
    return { ...settled, recent: history.inMemory(), recentFrom: history.memoryFrom, unsaved, lost }
  }

  /** The events that cannot be read from the disk yet, in order, also those that watchers can no longer look back to. */
  unsavedEvents(): readonly Event[] {
    return this.#unsaved.all()
  }

  /** Of tree, members, store index and clock: equal on members at an equal applied index. Walks the whole tree. */
  digest(): string {
    return digestTree(this.#tree, this.#clockMs)
  }

  /** The same of this moment, in steps that hold nobody up; the last returns it. `landmarks` are filled on the way. */
  digestSteps(landmarks?: Landmarks): Generator<void, string, void> {
    return digestSteps(this.#tree, this.#clockMs, landmarks)
  }

  /**
   * Becomes what `staged` is (a state rebuilt from a snapshot). Watchers stay, and look back for what they missed.
   * What no cut has taken yet is forgotten.
   */
  install(staged: StateMachine): void {
    assert(staged.#appliedIndex >= this.#appliedIndex, 'a snapshot does not lead back')
    const missedFrom = this.storeIndex + 1
    this.#tree = staged.#tree
    this.#history = staged.#history
    this.#eventWindow = staged.#eventWindow
    this.#appliedIndex = staged.#appliedIndex
    this.#appliedTerm = staged.#appliedTerm
    this.#clockMs = staged.#clockMs
    this.#counters = staged.#counters
    this.#level = staged.#level
    this.#unsaved = new UnsavedEvents()
    this.#purges = []
    this.members.refresh()
    this.auth.refresh()
    this.watchers.resume(missedFrom)
    for (const observer of this.observers) observer.replaced()
    this.#awaited.applied(this.#appliedIndex)
  }

  #settled(): Pick<Cut, 'marks' | 'proof'> {
    this.#tree.sweep(Number.POSITIVE_INFINITY)
    return { marks: { ...this.marks, counters: { ...this.#counters } }, proof: this.#tree.proof.data }
  }

  #carryOut(command: Command, term: number): Outcome | undefined {
    if (isFencedOff(this, command)) return this.#tree.fail(ErrorCode.unauthorized, 'Insufficient credentials')
    switch (command.kind) {
      case 'transaction':
        return this.#writes().transact(command)
      case 'renew': {
        const renewed = renew(this.#tree, this.#counters, command, this.#clockMs, (fence) => passesFence(this, fence))
        return { ...this.#quietly(), ...renewed }
      }
      case 'expire':
        if (command.term === term) this.#writes().expire(command.by)
        return undefined
      case 'raiseLevel':
        raiseLevel(this.#tree, command.to)
        this.#level = levelOf(this.#tree)
        return this.#quietly()
      case 'putMember':
        return this.#noted(putMember(this.#tree, command))
      case 'removeMember':
        return this.#noted(removeMember(this.#tree, command))
      case 'auth':
      case 'access':
        return this.#authChanged(command)
      case 'purge':
        // A watcher that looked back over the gap would miss changes, so it is told to read anew.
        this.#history.clear(this.storeIndex)
        this.#purges = [...this.#purges, { path: command.key, index: this.storeIndex }]
        this.#purgeCount += 1
        return this.#quietly()
      case 'advanceIndex':
      case 'skipIndex':
        return this.#advanced(command)
      default:
        return this.#writes().change(command)
    }
  }

  #writes(): KeyWrites {
    return new KeyWrites(this.#tree, this.#counters, this.#clockMs, this.#level, this.#happened)
  }

  /** The member list changed. Whoever asked is answered; no watcher hears of it. */
  #noted(node: Node): Outcome {
    this.members.refresh()
    return this.#quietly(node)
  }

  /** Users, roles or the flag changed, unless somebody else was first. No watcher hears of it. */
  #authChanged(command: AuthCommand | AccessCommand): Outcome {
    if (!putAuth(this.#tree, command)) return this.#tree.fail(ErrorCode.compareFailed, 'auth')
    this.auth.refresh()
    for (const observer of this.observers) observer.rightsChanged()
    return this.#quietly(this.#tree.find('0/auth'))
  }

  /** After `advanceIndex` what happened before is nobody's past. Whoever waits for what comes next goes on waiting. */
  #advanced({ kind, to }: AdvanceIndexCommand | SkipIndexCommand): Outcome {
    const from = this.storeIndex
    this.#tree.advanceTo(Math.max(from, to))
    if (kind === 'advanceIndex') {
      this.#history.clear(this.storeIndex)
      this.watchers.passOver(from)
    }
    return this.#quietly()
  }

  /** The success of a command that makes no event. */
  #quietly(node = this.#tree.find(ROOT)): Success {
    assert(node !== undefined, 'there is always a root')
    return { ok: true, event: makeEvent(this.storeIndex, 'set', viewNode(node, this.#clockMs), undefined, false, true) }
  }

  readonly #happened = (event: Event, removed: Node | undefined): void => {
    this.#history.record(event)
    this.#unsaved.add(event, this.#appliedIndex)
    this.watchers.notify(event, removed)
    for (const observer of this.observers) observer.happened(event, removed)
  }
}
