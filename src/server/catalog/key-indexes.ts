/**
 * An index for each key and prefix that clients of Consul's key-value API ask for.
 *
 * Owns: following the store, waking those who listen, and how many ranges are remembered. Leaves to others: the first index of a range
 * (`last-change.ts`). It holds no keys or values: answers are read from the tree.
 */
import type { KeyRange } from '../../http/consul/key-range.ts'
import type { KeyIndexesPort } from '../../http/consul/ports.ts'
import type { Event } from '../../store/events/event.ts'
import type { StateMachine, StoreObserver } from '../../store/state-machine.ts'
import { ownString } from '../../store/tree/path.ts'
import { isChange, lastChangeOf } from './last-change.ts'
import { RangeTable } from './range-table.ts'

/** For ranges that nobody waits for. Beyond it, the one that was asked for longest ago is forgotten. `--max-watchers` bounds the others. */
const IDLE_BYTES_MAX = 4 * 1024 * 1024
/** What a range takes beside its path, roughly. */
const RANGE_BYTES = 300

interface Followed extends KeyRange {
  /** Undefined: it has to be looked up. */
  index: number | undefined
  readonly listeners: Set<() => void>
}

export class KeyIndexes implements KeyIndexesPort {
  readonly #store: StateMachine
  readonly #idleBytesMax: number
  readonly #table = new RangeTable<Followed>()
  /** Those without a listener, oldest first. */
  readonly #idle = new Set<Followed>()
  #idleBytes = 0
  readonly #listeners = new Set<() => void>()
  /** Listeners are called in a later turn of the loop, so that a write never waits for them. */
  readonly #toWake = new Set<ReadonlySet<() => void>>()
  /** The last index of each directory that has changed in this turn. One entry can remove the same directory thousands of times. */
  readonly #changedDirectories = new Map<string, number>()

  readonly #observer: StoreObserver = {
    onEvent: (event) => this.#happened(event),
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
    const followed = this.#take(range)
    followed.index ??= lastChangeOf(this.#store, range)
    this.#release(followed)
    return followed.index
  }

  listen(ranges: readonly KeyRange[], listener: () => void): () => void {
    this.#store.observers.add(this.#observer)
    this.#listeners.add(listener)
    const taken = ranges.map((range) => this.#take(range))
    for (const { listeners } of taken) listeners.add(listener)
    return () => {
      this.#listeners.delete(listener)
      for (const followed of taken) if (followed.listeners.delete(listener)) this.#release(followed)
    }
  }

  /** It is not forgotten until it is released. */
  #take(range: KeyRange): Followed {
    this.#followDirectories()
    let followed = this.#table.find(range)
    if (followed === undefined) {
      followed = { path: ownString(range.path), isPrefix: range.isPrefix, index: undefined, listeners: new Set() }
      this.#table.add(followed)
    }
    if (this.#idle.delete(followed)) this.#idleBytes -= bytesOf(followed)
    return followed
  }

  #release(followed: Followed): void {
    if (followed.listeners.size > 0) return
    this.#idle.add(followed)
    this.#idleBytes += bytesOf(followed)
    for (const oldest of this.#idle) {
      if (this.#idleBytes <= this.#idleBytesMax) return
      this.#table.delete(this.#take(oldest))
    }
  }

  #happened(event: Event): void {
    if (!isChange(event)) return
    const { key, dir } = event.node
    for (const range of this.#table.covering(key)) this.#changed(range, event.index)
    if (!dir) return
    if (this.#changedDirectories.size === 0) queueMicrotask(() => this.#followDirectories())
    this.#changedDirectories.set(key, event.index)
  }

  #followDirectories(): void {
    for (const [key, index] of this.#changedDirectories)
      for (const range of this.#table.below(key)) this.#changed(range, index)
    this.#changedDirectories.clear()
  }

  #changed(range: Followed, index: number): void {
    range.index = Math.max(range.index ?? 0, index)
    this.#wakeSoon(range.listeners)
  }

  #wakeSoon(listeners: ReadonlySet<() => void>): void {
    if (listeners.size === 0) return
    if (this.#toWake.size === 0) setImmediate(() => this.#wake())
    this.#toWake.add(listeners)
  }

  #wake(): void {
    // One that listens to many ranges is called once.
    const listeners = new Set([...this.#toWake].flatMap((each) => [...each]))
    this.#toWake.clear()
    for (const listener of listeners) listener()
  }
}

function bytesOf({ path }: KeyRange): number {
  return RANGE_BYTES + 2 * path.length
}
