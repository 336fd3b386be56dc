/**
 * Rebuilds a state machine from key-value rows, and drops orphans: rows below a directory that was removed. The rows come from
 * `disk/checkpoint/` or from snapshot.ts.
 */
import assert from 'node:assert'
import type { Event } from '../events/event.ts'
import { EventWindow } from '../events/event-blocks.ts'
import { decodeEventRuns, decodeEvents, type EventRun, indexOfEventKey } from '../events/event-rows.ts'
import { EventHistory } from '../events/history.ts'
import { HISTORY_LIMITS_DEFAULT, type HistoryLimits, type StoreOptions } from '../options.ts'
import { StateMachine } from '../state-machine.ts'
import { Keyspace, type ParentDirectory } from '../tree/keyspace.ts'
import type { Node } from '../tree/node.ts'
import type { Packer } from './packer.ts'
import type { RowBlock } from './row-block.ts'
import {
  addRowToChecksum,
  decodeNode,
  decodeStateMetadata,
  emptyStateMetadata,
  pathOfKey,
  Section,
  type StateMetadata,
} from './rows.ts'

/** Builds one state. Parents have to come before their children, and events in order. */
export class Rebuilder {
  readonly #options: StoreOptions
  readonly #packer: Packer | undefined
  readonly #limits: HistoryLimits
  readonly #tree: Keyspace
  readonly #eventWindow: EventWindow
  readonly #eventRuns: EventRun[] = []
  /** The newest event rows, as far as they may fit into memory. */
  readonly #recentEventRows: { readonly value: Buffer; readonly count: number }[] = []
  #recentBytes = 0
  #recentEvents = 0
  #stateMeta: StateMetadata | undefined
  #lastParent: ParentDirectory | undefined

  /** @param packer Leaves some rows packed (undecoded) until they are accessed. Without it every row is decoded at once. */
  constructor(options: StoreOptions, packer?: Packer) {
    this.#packer = packer
    this.#options = options
    this.#limits = options.history ?? HISTORY_LIMITS_DEFAULT
    this.#tree = new Keyspace(0, packer?.directories, packer?.memory)
    this.#eventWindow = new EventWindow(this.#limits.eventsBytesMax)
  }

  /** The memory used by the nodes added so far. */
  get bytes(): number {
    return this.#tree.bytes
  }

  /**
   * Takes a row, and keeps nothing of its bytes.
   *
   * @returns false for an orphan: data and snapshots of format 2 may still have the rows of a removed directory.
   * @throws StoreError MUSTER_DATA_DAMAGED or MUSTER_DATA_FORMAT_NEWER.
   */
  add(key: Buffer, value: Buffer): boolean {
    if (key[0] === Section.nodes) return this.addNode(decodeNode(pathOfKey(key), value))
    if (key[0] === Section.events) this.#addEvents(key, value)
    else if (key[0] === Section.stateMeta) this.#stateMeta = decodeStateMetadata(value)
    else assert.fail('a saved row must hold events, a node or the state metadata')
    return true
  }

  /** Adds a decoded node. Returns false for an orphan, like `add`. */
  addNode(node: Node): boolean {
    this.#lastParent = this.#tree.restore(node, this.#lastParent)
    return this.#lastParent !== undefined
  }

  /** Announces how many nodes will be added. */
  setExpectedNodes(nodes: number): void {
    this.#packer?.setExpectedRows(nodes)
  }

  /** Adds the next rows for as long as they can stay packed. They may be of any section. @returns The first row that was not packed. */
  pack(rows: RowBlock, from: number, to: number): number {
    if (this.#packer === undefined || this.#lastParent === undefined) return from
    const packedTo = this.#packer.pack(rows, from, to, this.#lastParent)
    for (let at = from; at < packedTo; at += 1)
      addRowToChecksum(this.#tree.checksum, rows.values, rows.valueFrom[at] as number)
    return packedTo
  }

  /** Records a block of events that stays on disk. */
  addStoredEvents(runs: readonly EventRun[], bytes: number): void {
    for (const run of runs) this.#eventRuns.push(run)
    this.#eventWindow.addExisting((runs[0] as EventRun)[0], (runs.at(-1) as EventRun)[1], bytes)
  }

  /**
   * Builds the state machine, which is empty if there were no rows. A caller that did not add metadata and events as rows passes them here.
   */
  finish(
    stateMeta = this.#stateMeta,
    recent = this.#recentEventRows.flatMap(({ value }) => decodeEvents(value)),
  ): StateMachine {
    assert(
      stateMeta !== undefined || this.#tree.checksum.count + this.#eventRuns.length === 0,
      'a saved state with nodes or events must have a metadata row',
    )
    const state = { tree: this.#tree, eventWindow: this.#eventWindow, stateMeta: stateMeta ?? emptyStateMetadata() }
    this.#tree.advanceIndexTo(state.stateMeta.storeIndex)
    return new StateMachine(this.#options, { ...state, history: this.#makeHistory(state.stateMeta, recent) })
  }

  #addEvents(key: Buffer, value: Buffer): void {
    const runs = decodeEventRuns(value)
    assert(runs[0]?.[0] === indexOfEventKey(key), 'the key of an event row must hold the index of its first event')
    // These events are too old for watchers, and are kept only for the change history that users browse.
    if ((runs.at(-1) as EventRun)[1] <= (this.#stateMeta?.clearedTo ?? 0)) return
    this.addStoredEvents(runs, value.length)
    const count = runs.reduce((sum, [first, last]) => sum + last - first + 1, 0)
    this.#recentEventRows.push({ value: Buffer.from(value), count })
    this.#recentBytes += value.length
    this.#recentEvents += count
    for (let oldest = this.#recentEventRows[0]; oldest !== undefined; oldest = this.#recentEventRows[0]) {
      const enough = this.#recentEvents - oldest.count >= this.#limits.memoryEventsMax
      const full = this.#recentBytes > this.#limits.memoryBytesMax && this.#recentEventRows.length > 1
      if (!enough && !full) return
      this.#recentEventRows.shift()
      this.#recentBytes -= oldest.value.length
      this.#recentEvents -= oldest.count
    }
  }

  #makeHistory(stateMeta: StateMetadata, recent: readonly Event[]): EventHistory {
    const history = new EventHistory(this.#limits, stateMeta.clearedTo)
    for (const [first, last] of this.#eventRuns) history.addIndexes(first, last)
    history.markSaved(stateMeta.storeIndex)
    const last = this.#eventRuns.at(-1)?.[1]
    const from = recent[0]?.index ?? (last === undefined ? undefined : last + 1)
    if (from !== undefined && from !== this.#eventRuns[0]?.[0] && from > history.clearedTo) history.beginMemoryAt(from)
    for (const event of recent) history.cacheEvent(event)
    return history
  }
}
