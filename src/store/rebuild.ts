/**
 * From rows back to a state machine, row by row.
 *
 * Owns: the order in which rows come, what is built from them, orphans that a crash left (keyspace.ts). Synchronous, so
 * that the simulator restarts its members with it too. Leaves to others: reading rows (disk/load-store.ts), receiving them
 * (snapshot.ts).
 */
import assert from 'node:assert'
import { decodeEventRuns, decodeEvents, EventRowWindow, type EventRun, indexOfEventKey } from './event-rows.ts'
import { History } from './history.ts'
import { Keyspace, type Siblings } from './keyspace.ts'
import { HISTORY_LIMITS_DEFAULT, type HistoryLimits, type StoreOptions } from './options.ts'
import type { Packer } from './packer.ts'
import type { RowBlock } from './row-block.ts'
import { type LazyValue, RowSpan } from './row-span.ts'
import { decodeMarks, decodeNode, type Marks, pathOfKey, Section, zeroMarks } from './rows.ts'
import { StateMachine } from './state-machine.ts'

interface RecentRow {
  readonly value: LazyValue
  /** Of its events. */
  readonly count: number
}

/** Builds one state from its rows, which must come in key order: events, marks, nodes. */
export class Rebuilder {
  readonly #options: StoreOptions
  readonly #generation: number
  readonly #packer: Packer | undefined
  readonly #limits: HistoryLimits
  readonly #eventRows: EventRowWindow
  readonly #runs: EventRun[] = []
  /** The newest event rows, as far as they may fit into memory. */
  readonly #recent: RecentRow[] = []
  #recentBytes = 0
  #recentEvents = 0
  #marks: Marks | undefined
  #tree: Keyspace | undefined
  #siblings: Siblings | undefined
  #orphans: Buffer[] = []
  #rows = 0

  /** @param packer Without it every row becomes a node at once. */
  constructor(options: StoreOptions, generation: number, packer?: Packer) {
    this.#packer = packer
    this.#options = options
    this.#generation = generation
    this.#limits = options.history ?? HISTORY_LIMITS_DEFAULT
    this.#eventRows = new EventRowWindow(this.#limits.eventsBytesMax)
  }

  /** Rows so far. */
  get rows(): number {
    return this.#rows
  }

  /** The memory that the nodes so far take. */
  get bytes(): number {
    return this.#tree?.bytes ?? 0
  }

  /**
   * Keys of node rows that belong to no node: a removed directory held them, and they were still to be swept when the
   * process ended. They may be deleted.
   */
  get orphans(): readonly Buffer[] {
    return this.#orphans
  }

  /**
   * Takes a row of this generation, and keeps nothing of its bytes. Throws StoreError MUSTER_DATA_DAMAGED or MUSTER_DATA_FORMAT_NEWER.
   */
  add(key: Buffer, value: Buffer): void {
    this.addSpan(new RowSpan(key, value))
  }

  /** As `add`. */
  addSpan(row: RowSpan): void {
    this.#rows += 1
    switch (row.section) {
      case Section.events:
        this.#addEvents(row)
        return
      case Section.marks:
        this.#marks = decodeMarks(row.value())
        return
      case Section.nodes:
        this.#addNode(row)
        return
      default:
        assert.fail('a row of a state is an event, node or marks row')
    }
  }

  /** Takes the next rows as far as they can stay packed. They may be of any section or generation. @returns the first that is left. */
  pack(rows: RowBlock, from: number, to: number): number {
    if (this.#packer === undefined || this.#siblings === undefined) return from
    const left = this.#packer.pack(rows, from, to, this.#siblings)
    this.#rows += left - from
    return left
  }

  /** Ends the rows. Of no rows at all an empty store is made. */
  finish(): StateMachine {
    const marks = this.#marks ?? zeroMarks()
    assert(this.#marks !== undefined || this.#rows === 0, 'a state that has rows has marks')
    return new StateMachine(this.#options, {
      tree: this.#tree ?? new Keyspace(marks.storeIndex),
      history: this.#makeHistory(marks),
      eventRows: this.#eventRows,
      marks,
      generation: this.#generation,
    })
  }

  #addNode(row: RowSpan): void {
    const node = decodeNode(pathOfKey(row.keyBytes, row.keyFrom, row.keyTo), row.bytes, row.from, row.to)
    this.#tree ??= new Keyspace(this.#marks?.storeIndex ?? 0, this.#packer?.directories, this.#packer?.tally)
    this.#siblings = this.#tree.restore(node, this.#siblings)
    if (this.#siblings === undefined) this.#orphans.push(Buffer.from(row.key()))
  }

  #addEvents(row: RowSpan): void {
    const runs = decodeEventRuns(row.head())
    const first = indexOfEventKey(row.key())
    assert(runs[0]?.[0] === first, 'an event row is filed under its first event')
    const value = row.keep()
    let count = 0
    for (const run of runs) {
      this.#runs.push(run)
      count += run[1] - run[0] + 1
    }
    this.#eventRows.note(first, (runs.at(-1) as EventRun)[1], value.length)
    this.#recent.push({ value, count })
    this.#recentBytes += value.length
    this.#recentEvents += count
    for (;;) {
      const oldest = this.#recent[0] as RecentRow
      const enough = this.#recentEvents - oldest.count >= this.#limits.memoryEventsMax
      const full = this.#recentBytes > this.#limits.memoryBytesMax && this.#recent.length > 1
      if (!enough && !full) return
      this.#recent.shift()
      this.#recentBytes -= oldest.value.length
      this.#recentEvents -= oldest.count
    }
  }

  #makeHistory(marks: Marks): History {
    const history = new History(this.#limits, marks.clearedTo)
    for (const [first, last] of this.#runs) history.noteIndexes(first, last)
    history.drawn(marks.storeIndex)
    const recent = this.#recent.flatMap(({ value }) => decodeEvents(value.read()))
    const first = recent[0]
    if (first !== undefined && first.index !== this.#runs[0]?.[0] && first.index > history.clearedTo) {
      history.beginMemoryAt(first.index)
    }
    for (const event of recent) history.remember(event)
    return history
  }
}
