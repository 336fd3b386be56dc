/**
 * The replicated state machine. Only its `apply` changes the store, and produces outcomes and events. It also captures the state for
 * checkpoints and snapshots, and installs snapshots.
 *
 * It is deterministic: members that applied the same entries have equal trees, indexes, clocks and write counters.
 */

import assert from 'node:assert'
import { ErrorCode, type StoreStatsJson } from '../api.ts'
import { AwaitedIndex, type OnIndexReached } from './checksums/awaited-index.ts'
import type { ChecksumSamples } from './checksums/checksum-samples.ts'
import { digestSteps, digestTree } from './checksums/digest.ts'
import type {
  AccessCommand,
  AdvanceIndexCommand,
  AuthCommand,
  Command,
  PutMemberCommand,
  SkipIndexCommand,
} from './commands/command.ts'
import { FeatureLevel, levelOf, raiseLevel } from './commands/feature-level.ts'
import { isRejectedByFence, passesFence } from './commands/fence.ts'
import type { Outcome, Success } from './commands/outcome.ts'
import { type Event, makeEvent, retainedBefore } from './events/event.ts'
import { EventWindow, lastIndexOf } from './events/event-blocks.ts'
import { EventHistory } from './events/history.ts'
import { type Purge, withoutPurged } from './events/purges.ts'
import { UnsavedEvents } from './events/unsaved-events.ts'
import { HISTORY_LIMITS_DEFAULT, type RetentionBounds, retentionBoundsOf, type StoreOptions } from './options.ts'
import type { AppliedEntry, StoreObserver } from './ports.ts'
import { type Counters, emptyStateMetadata, type StateMetadata } from './saving/rows.ts'
import { type CheckpointData, captureNodes, type StateImage } from './saving/state-capture.ts'
import { AuthTable, putAuth } from './tree/auth-table.ts'
import { gapEndBefore } from './tree/index-gaps.ts'
import { Keyspace } from './tree/keyspace.ts'
import { putMember, removeMember, StoredMemberList } from './tree/members.ts'
import { type Node, viewNode } from './tree/node.ts'
import { ROOT } from './tree/path.ts'
import { WatchHub } from './watches/watch.ts'
import { statsJson } from './writes/counters.ts'
import { KeyWrites } from './writes/key-writes.ts'
import { renew } from './writes/renew.ts'

/** Everything that a snapshot replaces. */
export interface RebuiltState {
  readonly tree: Keyspace
  readonly history: EventHistory
  readonly eventWindow: EventWindow
  readonly stateMeta: StateMetadata
}

/** Descendants of removed directories that are swept (cleaned up) in one step, so that removing a huge directory does not block. */
const SWEEP_BATCH_MAX = 5000

/** The state of one replica. The replica keeps the same object, even when it installs a snapshot. */
export class StateMachine {
  readonly watchers: WatchHub
  readonly members = new StoredMemberList(() => this.#tree)
  /** Users, roles, and whether authentication is enabled. */
  readonly auth: AuthTable
  readonly observers = new Set<StoreObserver>()
  #tree: Keyspace
  #history: EventHistory
  #eventWindow: EventWindow
  #appliedIndex: number
  #appliedTerm: number
  #clockMs: number
  #counters: Counters
  #level: number
  readonly #retentionBounds: RetentionBounds
  #unsaved = new UnsavedEvents()
  #purges: readonly Purge[] = []
  #purgeCount = 0
  readonly #awaited = new AwaitedIndex()

  /** @param state A state that was rebuilt from a checkpoint or a snapshot. Without it the store is empty. */
  constructor(options: StoreOptions = {}, state?: RebuiltState) {
    const limits = options.history ?? HISTORY_LIMITS_DEFAULT
    const stateMeta = state?.stateMeta ?? emptyStateMetadata()
    this.#tree = state?.tree ?? new Keyspace()
    this.#history = state?.history ?? new EventHistory(limits, stateMeta.clearedTo)
    this.#eventWindow = state?.eventWindow ?? new EventWindow(limits.eventsBytesMax)
    this.#appliedIndex = stateMeta.appliedIndex
    this.#appliedTerm = stateMeta.appliedTerm
    this.#clockMs = stateMeta.stampMs
    this.#counters = stateMeta.counters
    this.#level = levelOf(this.#tree)
    this.#retentionBounds = retentionBoundsOf(limits)
    this.auth = new AuthTable(() => this.#tree)
    this.watchers = new WatchHub(this, options)
  }

  /** The tree, for reading only. `install` replaces the object. */
  get tree(): Keyspace {
    return this.#tree
  }

  /** The recent events. `install` replaces the object. */
  get history(): EventHistory {
    return this.#history
  }

  /** The index that clients see as `X-Etcd-Index`. */
  get storeIndex(): number {
    return this.#tree.storeIndex
  }

  /** The replicated clock in milliseconds: the timestamp of the last applied entry. */
  get clockMs(): number {
    return this.#clockMs
  }

  /** The feature level, which determines the commands that may be proposed (`feature-level.ts`). */
  get level(): number {
    return this.#level
  }

  get appliedIndex(): number {
    return this.#appliedIndex
  }

  get appliedTerm(): number {
    return this.#appliedTerm
  }

  /** Removals of a key's history whose events may still be unsaved or on disk. Readers of those events must filter them out. */
  get purges(): readonly Purge[] {
    return this.#purges
  }

  /** How many purges this process has applied. */
  get purgeCount(): number {
    return this.#purgeCount
  }

  /** The body of `/v2/stats/store`, in wire order. */
  get stats(): StoreStatsJson {
    return statsJson(this.#counters, this.watchers.count)
  }

  /** The state's indexes, clock and counters. The counters are not copied. */
  get stateMeta(): StateMetadata {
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
   * Applies an entry. Each entry comes once, in order. It never throws: a rejected command is an outcome.
   *
   * @param command Undefined for an entry without a command, which only advances the index, term and clock. Its strings are retained, so
   * they must not be slices of larger ones (`decodeCommand` makes copies).
   * @returns The outcome for the client, or undefined if no client waits for such a command.
   */
  apply(entry: AppliedEntry, command: Command | undefined): Outcome | undefined {
    assert(entry.index > this.#appliedIndex, 'entries are applied once, in order')
    assert(
      entry.stampMs >= this.#clockMs && entry.term >= this.#appliedTerm,
      'the timestamp and term of applied entries must not decrease',
    )
    this.#appliedIndex = entry.index
    this.#appliedTerm = entry.term
    this.#clockMs = entry.stampMs
    const outcome = command === undefined ? undefined : this.#execute(command, entry.term)
    this.#awaited.onApplied(this.#appliedIndex)
    return outcome
  }

  /**
   * Calls `onReached` once, when exactly the entries up to `index` are applied, which may be now. @returns A function that cancels the
   * wait.
   */
  waitForIndex(index: number, onReached: OnIndexReached): () => void {
    return this.#awaited.wait(index, onReached, this.#appliedIndex)
  }

  /** Records the initial members of a new cluster, before any entry. Each member begins with the same list. */
  addInitialMembers(members: readonly PutMemberCommand[]): void {
    assert(this.#appliedIndex === 0 && this.storeIndex === 0, 'initial members can be added only to an empty store')
    for (const member of members) putMember(this.#tree, member)
    this.members.refresh()
  }

  /**
   * When the next key expires, on the replicated clock. Undefined if no key has a TTL, or if unswept descendants of removed directories
   * hide the deadline. In that case `isSweeping` causes another iteration, in which the caller can retry.
   *
   * @param untilMs A result after this time is only a lower bound. That avoids sorting keys that will be renewed before then.
   */
  nextDeadlineMs(untilMs = Number.POSITIVE_INFINITY): number | undefined {
    const deadlineMs = this.#tree.nextToExpire(untilMs)?.deadlineMs
    const { earliestMs = 0 } = this.#tree.expiryHeap
    return deadlineMs ?? (earliestMs > untilMs ? earliestMs : undefined)
  }

  /** If a forced recovery has skipped this store index, returns the last index that it skipped. */
  indexGapEnd(index: number): number | undefined {
    return gapEndBefore(this.#tree, index + 1)
  }

  /** Counts a read for the statistics. */
  countGet(ok: boolean): void {
    if (ok) this.#counters.getsSuccess += 1
    else this.#counters.getsFail += 1
  }

  /** The approximate memory of the nodes added and removed since the last checkpoint. The next checkpoint frees it. */
  get unsavedBytes(): number {
    return this.#tree.changedBytes
  }

  /** Whether descendants of removed directories are still being swept. Capturing the state would have to finish that in one step. */
  get isSweeping(): boolean {
    return this.#tree.hasOrphans
  }

  /** Sweeps one batch of the descendants of removed directories. */
  sweep(): void {
    this.#tree.sweep(SWEEP_BATCH_MAX)
  }

  /** Captures the changes since the last checkpoint. @param isFull Includes all nodes, for a checkpoint that is written from scratch. */
  captureCheckpoint(isFull = false): CheckpointData {
    const history = this.#history
    const unsaved = this.#unsaved
    const purges = this.#purges
    const taken = unsaved.take()
    const added = this.#eventWindow.add(taken, history.clearedTo)
    history.clearUpTo(this.#eventWindow.trim(history.clearedTo))
    const { stateMeta, checksum } = this.#sweepAndSummarize()
    const changed = this.#tree.drainChanged()
    const ttlNodes = this.#tree.drainTtlNodes()
    const blocks = added.filter((block) => lastIndexOf(block) > stateMeta.clearedTo)
    return {
      stateMeta,
      checksum,
      isFull,
      blocks,
      purges,
      retentionBounds: this.#retentionBounds,
      changes: isFull ? captureNodes(this.#tree) : changed,
      ttlNodes: isFull ? undefined : ttlNodes,
      retainedEvents: withoutPurged(
        retainedBefore(taken.events, blocks[0]?.events[0]?.index ?? stateMeta.storeIndex + 1),
        purges,
      ),
      markSaved: () => {
        history.markSaved(stateMeta.storeIndex)
        unsaved.markSaved(stateMeta.storeIndex)
        this.#purges = this.#purges.filter((purge) => !purges.includes(purge))
      },
    }
  }

  /** Captures the whole current in-memory state, for a snapshot. */
  captureImage(): StateImage {
    const history = this.#history
    const reportLost = (index: number): void => history.clearUpTo(index)
    const unsaved = this.#level >= FeatureLevel.transactions ? this.#unsaved.all() : undefined
    const captured = { ...this.#sweepAndSummarize(), nodes: captureNodes(this.#tree), purges: this.purges }
    return {
      ...captured,
      recentEvents: history.inMemory(),
      recentFrom: history.memoryFrom,
      unsavedEvents: unsaved,
      reportLost,
    }
  }

  /** The events that are not readable from disk yet, in order, including those that have left the watch window. */
  unsavedEvents(): readonly Event[] {
    return this.#unsaved.all()
  }

  /** Hashes the tree, members, store index and clock. Members at the same applied index get the same digest. Walks the whole tree. */
  digest(): string {
    return digestTree(this.#tree, this.#clockMs)
  }

  /** Computes the digest of the current state in short steps, of which the last returns it. It also fills `samples`. */
  digestSteps(samples?: ChecksumSamples): Generator<void, string, void> {
    return digestSteps(this.#tree, this.#clockMs, samples)
  }

  /**
   * Replaces this state with `staged`, which was rebuilt from a snapshot. Watchers stay, and catch up on the events that they missed.
   * Changes that no checkpoint has captured are discarded.
   */
  install(staged: StateMachine): void {
    assert(staged.#appliedIndex >= this.#appliedIndex, 'an installed snapshot must not be older than the applied index')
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
    this.watchers.catchUpFrom(missedFrom)
    for (const observer of this.observers) observer.onSnapshotInstalled()
    this.#awaited.onApplied(this.#appliedIndex)
  }

  #sweepAndSummarize(): Pick<CheckpointData, 'stateMeta' | 'checksum'> {
    this.#tree.sweep(Number.POSITIVE_INFINITY)
    return { stateMeta: { ...this.stateMeta, counters: { ...this.#counters } }, checksum: this.#tree.checksum.data }
  }

  #execute(command: Command, term: number): Outcome | undefined {
    if (isRejectedByFence(this, command)) return this.#tree.fail(ErrorCode.unauthorized, 'Insufficient credentials')
    switch (command.kind) {
      case 'transaction':
        return this.#writes().applyTransaction(command)
      case 'renew': {
        const renewed = renew(this.#tree, this.#counters, command, this.#clockMs, (fence) => passesFence(this, fence))
        return { ...this.#eventlessSuccess(), ...renewed }
      }
      case 'expire':
        if (command.term === term) this.#writes().expire(command.by)
        return undefined
      case 'raiseLevel':
        raiseLevel(this.#tree, command.to)
        this.#level = levelOf(this.#tree)
        return this.#eventlessSuccess()
      case 'putMember':
        return this.#onMembersChanged(putMember(this.#tree, command))
      case 'removeMember':
        return this.#onMembersChanged(removeMember(this.#tree, command))
      case 'auth':
      case 'access':
        return this.#applyAuth(command)
      case 'purge':
        // A watcher that read across the purged events would miss changes, so the history is cleared and it has to re-read.
        this.#history.clearUpTo(this.storeIndex)
        this.#purges = [...this.#purges, { path: command.key, index: this.storeIndex }]
        this.#purgeCount += 1
        return this.#eventlessSuccess()
      case 'advanceIndex':
      case 'skipIndex':
        return this.#advanceIndex(command)
      default:
        return this.#writes().applyWrite(command)
    }
  }

  #writes(): KeyWrites {
    return new KeyWrites(this.#tree, this.#counters, this.#clockMs, this.#level, this.#emitEvent)
  }

  /** Refreshes the member list, and returns a success that watchers are not notified of. */
  #onMembersChanged(node: Node): Outcome {
    this.members.refresh()
    return this.#eventlessSuccess(node)
  }

  /** Changes users, roles or the auth flag, unless a concurrent change came first. Watchers are not notified. */
  #applyAuth(command: AuthCommand | AccessCommand): Outcome {
    if (!putAuth(this.#tree, command)) return this.#tree.fail(ErrorCode.compareFailed, 'auth')
    this.auth.refresh()
    for (const observer of this.observers) observer.onAuthChanged()
    return this.#eventlessSuccess(this.#tree.find('0/auth'))
  }

  /** `advanceIndex` also clears the history. Watchers that wait for the next change keep waiting. */
  #advanceIndex({ kind, to }: AdvanceIndexCommand | SkipIndexCommand): Outcome {
    const from = this.storeIndex
    this.#tree.advanceIndexTo(Math.max(from, to))
    if (kind === 'advanceIndex') {
      this.#history.clearUpTo(this.storeIndex)
      this.watchers.onIndexSkipped(from)
    }
    return this.#eventlessSuccess()
  }

  /** The success of a command that makes no event. */
  #eventlessSuccess(node = this.#tree.find(ROOT)): Success {
    assert(node !== undefined, 'the root node must exist')
    return { ok: true, event: makeEvent(this.storeIndex, 'set', viewNode(node, this.#clockMs), undefined, false, true) }
  }

  readonly #emitEvent = (event: Event, removed: Node | undefined): void => {
    this.#history.record(event)
    this.#unsaved.add(event, this.#appliedIndex)
    this.watchers.notify(event, removed)
    for (const observer of this.observers) observer.onEvent(event, removed)
  }
}
