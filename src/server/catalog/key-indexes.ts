/**
 * Tracks the last-change index of each key and prefix that is queried through Consul's key-value API, and wakes blocking queries.
 *
 * `last-change.ts` computes the initial index of a range. No keys or values are stored here. Responses are read from the tree.
 */
import type { KeyRange } from '../../http/consul/key-range.ts'
import type { KeyIndexesPort } from '../../http/consul/ports.ts'
import type { Event } from '../../store/events/event.ts'
import type { StoreObserver } from '../../store/ports.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import { copyString } from '../../store/tree/path.ts'
import { affectedDirectoryOf, isChange, lastChangeOf } from './last-change.ts'
import { RangeTable } from './range-table.ts'

/**
 * The memory limit for ranges without listeners. Above it, the least recently queried range is evicted. `--max-watchers` bounds the ranges
 * with listeners.
 */
const IDLE_BYTES_MAX = 4 * 1024 * 1024
/** The approximate size of a range, excluding its path. */
const RANGE_BYTES = 300

interface TrackedRange extends KeyRange {
  /** Undefined until it has been computed. */
  index: number | undefined
  readonly listeners: Set<() => void>
}

export class KeyIndexes implements KeyIndexesPort {
  readonly #store: StateMachine
  readonly #idleBytesMax: number
  readonly #table = new RangeTable<TrackedRange>()
  /** The ranges without a listener, oldest first. */
  readonly #idleRanges = new Set<TrackedRange>()
  #idleBytes = 0
  readonly #listeners = new Set<() => void>()
  /** Listeners are called in a later event loop iteration, so that a write never waits for them. */
  readonly #listenersToWake = new Set<ReadonlySet<() => void>>()
  /**
   * The last index of each directory that changed in this event loop iteration. One log entry can remove the same directory thousands of
   * times.
   */
  readonly #changedDirectories = new Map<string, number>()

  readonly #observer: StoreObserver = {
    onEvent: (event) => this.#onEvent(event),
    onAuthChanged: () => this.#wakeSoon(this.#listeners),
    onSnapshotInstalled: () => {
      this.#changedDirectories.clear()
      for (const range of this.#table.values()) range.index = undefined
      this.#wakeSoon(this.#listeners)
    },
  }

  constructor(store: StateMachine, idleBytesMax = IDLE_BYTES_MAX) {
    this.#store = store
    this.#idleBytesMax = idleBytesMax
  }

  indexOf(range: KeyRange): number {
    this.#store.observers.add(this.#observer)
    const tracked = this.#acquire(range)
    tracked.index ??= lastChangeOf(this.#store, range)
    this.#release(tracked)
    return tracked.index
  }

  listen(ranges: readonly KeyRange[], listener: () => void): () => void {
    this.#store.observers.add(this.#observer)
    this.#listeners.add(listener)
    const acquired = ranges.map((range) => this.#acquire(range))
    for (const { listeners } of acquired) listeners.add(listener)
    return () => {
      this.#listeners.delete(listener)
      for (const tracked of acquired) if (tracked.listeners.delete(listener)) this.#release(tracked)
    }
  }

  /** Finds or creates a range, and protects it from eviction until it is released. */
  #acquire(range: KeyRange): TrackedRange {
    this.#applyDirectoryChanges()
    let tracked = this.#table.find(range)
    if (tracked === undefined) {
      tracked = { path: copyString(range.path), isPrefix: range.isPrefix, index: undefined, listeners: new Set() }
      this.#table.add(tracked)
    }
    if (this.#idleRanges.delete(tracked)) this.#idleBytes -= bytesOf(tracked)
    return tracked
  }

  #release(tracked: TrackedRange): void {
    if (tracked.listeners.size > 0) return
    this.#idleRanges.add(tracked)
    this.#idleBytes += bytesOf(tracked)
    for (const oldest of this.#idleRanges) {
      if (this.#idleBytes <= this.#idleBytesMax) return
      this.#table.delete(this.#acquire(oldest))
    }
  }

  #onEvent(event: Event): void {
    if (!isChange(event)) return
    for (const range of this.#table.covering(event.node.key)) this.#markChanged(range, event.index)
    const directory = affectedDirectoryOf(event)
    if (directory === undefined) return
    if (this.#changedDirectories.size === 0) queueMicrotask(() => this.#applyDirectoryChanges())
    this.#changedDirectories.set(directory, event.index)
  }

  #applyDirectoryChanges(): void {
    for (const [key, index] of this.#changedDirectories)
      for (const range of [...this.#table.covering(key), ...this.#table.below(key)]) this.#markChanged(range, index)
    this.#changedDirectories.clear()
  }

  #markChanged(range: TrackedRange, index: number): void {
    range.index = Math.max(range.index ?? 0, index)
    this.#wakeSoon(range.listeners)
  }

  #wakeSoon(listeners: ReadonlySet<() => void>): void {
    if (listeners.size === 0) return
    if (this.#listenersToWake.size === 0) setImmediate(() => this.#wake())
    this.#listenersToWake.add(listeners)
  }

  #wake(): void {
    // A listener on several ranges is called only once.
    const listeners = new Set([...this.#listenersToWake].flatMap((each) => [...each]))
    this.#listenersToWake.clear()
    for (const listener of listeners) listener()
  }
}

function bytesOf({ path }: KeyRange): number {
  return RANGE_BYTES + 2 * path.length
}
