/**
 * What one entry does to the keys: a write, a transaction or an expiry.
 *
 * Owns: what follows each change, in this order: its counter, the note in its directory, its annex, and telling of it. Leaves to others:
 * the changes themselves (writes.ts, comparisons.ts, removals.ts), whether a transaction can be made (transaction.ts).
 */
import assert from 'node:assert'
import type { Byline, KeyCommand, TransactionCommand } from '../commands/command.ts'
import { Level } from '../commands/level.ts'
import type { Outcome } from '../commands/outcome.ts'
import { type Annex, RemovedContents } from '../events/annex.ts'
import { type Event, isLasting, isRemoval } from '../events/event.ts'
import type { Counters } from '../saving/rows.ts'
import type { Keyspace } from '../tree/keyspace.ts'
import type { Node } from '../tree/node.ts'
import { parentPath } from '../tree/path.ts'
import { countOutcome } from './counters.ts'
import { expire } from './removals.ts'
import { changeKey, obstacleTo } from './transaction.ts'

/** @param removed The node that the event took away, if that may have been a directory. */
type Happened = (event: Event, removed: Node | undefined) => void

type Signed<Command> = Command & { readonly by?: Byline | undefined }

export class KeyWrites {
  readonly #tree: Keyspace
  readonly #counters: Counters
  readonly #clockMs: number
  readonly #level: number
  readonly #happened: Happened
  #contents: RemovedContents | undefined

  constructor(tree: Keyspace, counters: Counters, clockMs: number, level: number, happened: Happened) {
    this.#tree = tree
    this.#counters = counters
    this.#clockMs = clockMs
    this.#level = level
    this.#happened = happened
  }

  change(command: Signed<KeyCommand>): Outcome {
    const removed = this.#removedBy(command)
    const outcome = this.#make(command)
    if (outcome.ok) this.#tell(outcome.event, removed, command.by)
    return outcome
  }

  transact(command: Signed<TransactionCommand>): Outcome {
    const obstacle = obstacleTo(this.#tree, command, this.#clockMs)
    if (obstacle !== undefined) return obstacle
    const { changes, note, by = { timeMs: 0, author: '' } } = command
    const firstIndex = this.#tree.storeIndex + 1
    const removed: (Node | undefined)[] = []
    const events = changes.map((change) => {
      removed.push(this.#removedBy(change))
      const outcome = this.#make(change)
      assert(outcome.ok, 'what was rehearsed can be made')
      return outcome.event
    })
    const told = events.filter(({ refresh }) => !refresh)
    const counts = { firstIndex, lastIndex: this.#tree.storeIndex, eventCount: told.length }
    const annex = { ...by, transaction: { ...counts, isLasting: told.some(isLasting), note } }
    for (const [at, event] of events.entries()) this.#tell(event, removed[at], annex)
    return { ok: true, event: events.at(-1) as Event, events }
  }

  expire(by: Byline | undefined): void {
    expire(this.#tree, this.#clockMs, (event, node) => {
      this.#counters.expireCount += 1
      this.#touch(event)
      this.#tell(event, node, by)
    })
  }

  #removedBy(command: KeyCommand): Node | undefined {
    return command.kind === 'delete' ? this.#tree.find(command.path) : undefined
  }

  #make(command: KeyCommand): Outcome {
    const outcome = changeKey(this.#tree, command, this.#clockMs)
    countOutcome(this.#counters, command.kind, outcome)
    if (outcome.ok) this.#touch(outcome.event)
    return outcome
  }

  #touch(event: Event): void {
    // Entries below this level have to give the tree that they gave when they were first applied.
    if (this.#level < Level.transactions) return
    if (isRemoval(event)) this.#tree.touch(parentPath(event.node.key), event.index)
    else if (event.node.dir && event.action === 'update') this.#tree.touch(event.node.key, event.index)
  }

  #tell(event: Event, removed: Node | undefined, annex: Annex | undefined): void {
    if (event.refresh) return
    event.annex = annex !== undefined && removed?.dir === true ? this.#withContents(annex, removed) : annex
    this.#happened(event, removed)
  }

  #withContents(annex: Annex, directory: Node): Annex {
    if (directory.deadlineMs !== 0) return annex
    this.#contents ??= new RemovedContents()
    const removed = this.#contents.of(directory)
    return removed === undefined ? annex : { ...annex, removed }
  }
}
