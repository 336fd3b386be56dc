/**
 * Applies the key changes of one entry: a write, a transaction or an expiry.
 *
 * After each change it updates the counters, records the index in the directory, attaches the event metadata and emits the event, in that
 * order.
 */
import assert from 'node:assert'
import type { Authorship, KeyCommand, TransactionCommand } from '../commands/command.ts'
import { FeatureLevel } from '../commands/feature-level.ts'
import type { Outcome } from '../commands/outcome.ts'
import { changesPermanentKey, type Event, isRemoval } from '../events/event.ts'
import { type EventMetadata, RemovedContents } from '../events/event-metadata.ts'
import type { Counters } from '../saving/rows.ts'
import type { Keyspace } from '../tree/keyspace.ts'
import type { Node } from '../tree/node.ts'
import { parentPath } from '../tree/path.ts'
import { countOutcome } from './counters.ts'
import { expire } from './removals.ts'
import { applyKeyCommand, dryRunTransaction } from './transaction.ts'

/** @param removed The node that the event removed, if it may have been a directory. */
type EventListener = (event: Event, removed: Node | undefined) => void

type WithAuthorship<Command> = Command & { readonly by?: Authorship | undefined }

export class KeyWrites {
  readonly #tree: Keyspace
  readonly #counters: Counters
  readonly #clockMs: number
  readonly #level: number
  readonly #onEvent: EventListener
  #removedContents: RemovedContents | undefined

  constructor(tree: Keyspace, counters: Counters, clockMs: number, level: number, onEvent: EventListener) {
    this.#tree = tree
    this.#counters = counters
    this.#clockMs = clockMs
    this.#level = level
    this.#onEvent = onEvent
  }

  applyWrite(command: WithAuthorship<KeyCommand>): Outcome {
    const removed = this.#removedBy(command)
    const outcome = this.#applyChange(command)
    if (outcome.ok) this.#emit(outcome.event, removed, command.by)
    return outcome
  }

  applyTransaction(command: WithAuthorship<TransactionCommand>): Outcome {
    const failure = dryRunTransaction(this.#tree, command, this.#clockMs)
    if (failure !== undefined) return failure
    const { changes, note, by: authorship = { timeMs: 0, author: '' } } = command
    const firstIndex = this.#tree.storeIndex + 1
    const removed: (Node | undefined)[] = []
    const events = changes.map((change) => {
      removed.push(this.#removedBy(change))
      const outcome = this.#applyChange(change)
      assert(outcome.ok, 'what was rehearsed can be made')
      return outcome.event
    })
    const visible = events.filter(({ refresh }) => !refresh)
    const counts = { firstIndex, lastIndex: this.#tree.storeIndex, eventCount: visible.length }
    const metadata = {
      ...authorship,
      transaction: { ...counts, changesPermanentKey: visible.some(changesPermanentKey), note },
    }
    for (const [at, event] of events.entries()) this.#emit(event, removed[at], metadata)
    return { ok: true, event: events.at(-1) as Event, events }
  }

  expire(authorship: Authorship | undefined): void {
    expire(this.#tree, this.#clockMs, (event, node) => {
      this.#counters.expireCount += 1
      this.#touchDirectory(event)
      this.#emit(event, node, authorship)
    })
  }

  #removedBy(command: KeyCommand): Node | undefined {
    return command.kind === 'delete' ? this.#tree.find(command.path) : undefined
  }

  #applyChange(command: KeyCommand): Outcome {
    const outcome = applyKeyCommand(this.#tree, command, this.#clockMs)
    countOutcome(this.#counters, command.kind, outcome)
    if (outcome.ok) this.#touchDirectory(outcome.event)
    return outcome
  }

  #touchDirectory(event: Event): void {
    // Replaying entries from below this feature level must produce the same tree as when they were first applied.
    if (this.#level < FeatureLevel.transactions) return
    if (isRemoval(event)) this.#tree.touch(parentPath(event.node.key), event.index)
    else if (event.node.dir && event.action === 'update') this.#tree.touch(event.node.key, event.index)
  }

  #emit(event: Event, removed: Node | undefined, metadata: EventMetadata | undefined): void {
    if (event.refresh) return
    event.metadata = metadata !== undefined && removed?.dir === true ? this.#withContents(metadata, removed) : metadata
    this.#onEvent(event, removed)
  }

  #withContents(metadata: EventMetadata, directory: Node): EventMetadata {
    if (directory.deadlineMs !== 0) return metadata
    this.#removedContents ??= new RemovedContents()
    const removed = this.#removedContents.collect(directory)
    return removed === undefined ? metadata : { ...metadata, removed }
  }
}
