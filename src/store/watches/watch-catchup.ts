/**
 * Replays past events to a watcher, first from disk and then from memory, until it can join the live watchers.
 *
 * Events are delivered in batches, at the pace of the watcher's sink and within a budget per event loop pass. Joining happens in the same
 * synchronous step as reaching the end of the history, so no event is missed. Nothing is buffered: a slow watcher keeps its cursor, and
 * ends with 'cleared' if its next event leaves the window.
 */
import assert from 'node:assert'
import { StoreError } from '../errors.ts'
import { type Event, eventBytes, matchesPastEvent } from '../events/event.ts'
import type { HistoryReader, LostEvents } from '../ports.ts'
import { TimeSlicedQueue } from './time-sliced-queue.ts'
import type { LiveWatcher, WatchEnd, WatchRequest, WatchSource } from './watcher.ts'

/** Events that a watcher's sink (its callbacks) gets between two calls of `whenReady`. */
const BATCH_EVENTS_MAX = 64

/** Events scanned in one batch. */
const BATCH_SCAN_MAX = 2048

/** The cost of scanning an event, and of delivering one, in nanoseconds. Delivery also costs one per byte. */
const SCAN_COST = 20
const DELIVERY_COST = 2_000

/** Watchers that read the disk at the same time; the others wait for a slot. */
const READERS_MAX = 8

/** The operations of the hub that catching up needs. */
export interface CatchUpHub {
  join(watcher: LiveWatcher): void
  /** Returns false if the sink did not accept the event, so that it has to be delivered again. */
  deliver(watcher: LiveWatcher, event: Event): boolean
  end(watcher: LiveWatcher, reason: WatchEnd): void
}

/** Ordered events by position, with undefined past the end. Both the in-memory history and an array fit this. */
interface EventSequence {
  at(position: number): Event | undefined
}

type WatchedKeys = Pick<WatchRequest, 'path' | 'morePaths' | 'recursive' | 'hiddenNames'>

/** Whether a past event matches the watch request. */
export function matchesRequest({ path, morePaths, recursive, hiddenNames }: WatchedKeys, event: Event): boolean {
  return (
    matchesPastEvent(path, recursive, event, hiddenNames) ||
    morePaths?.some((more) => matchesPastEvent(more, recursive, event, hiddenNames)) === true
  )
}

/** Runs the catch-up of all watchers of one hub. */
export class WatchCatchUp {
  readonly #source: WatchSource
  readonly #reader: HistoryReader | undefined
  readonly #hub: CatchUpHub
  readonly #queue: TimeSlicedQueue
  /** Waiting for a slot; bounded by the number of watchers. */
  readonly #waiting: (() => void)[] = []
  #reading = 0
  /** The cost of the current batch so far. */
  #cost = 0

  /** @param nextPass See `StoreOptions`. */
  constructor(
    source: WatchSource,
    reader: HistoryReader | undefined,
    hub: CatchUpHub,
    nextPass: ((callback: () => void) => void) | undefined,
  ) {
    this.#source = source
    this.#reader = reader
    this.#hub = hub
    this.#queue = new TimeSlicedQueue(nextPass ?? setImmediate)
  }

  /** The newest store index whose event is no longer available. */
  clearedTo(): number {
    const { history } = this.#source
    return this.#reader === undefined ? history.memoryFrom - 1 : history.clearedTo
  }

  /** Starts catching up from `watcher.nextIndex`. Nothing is delivered before this returns. */
  start(watcher: LiveWatcher): void {
    void this.#run(watcher).catch((error: unknown) => {
      // Only disk errors are handled. Anything else is a bug, and ends the process as an unhandled rejection.
      if (!(error instanceof StoreError)) throw error
      this.#hub.end(watcher, 'failed')
    })
  }

  async #run(watcher: LiveWatcher): Promise<void> {
    for (;;) {
      await watcher.request.whenReady?.()
      if (this.#checkEnded(watcher)) return
      if (watcher.nextIndex < this.#source.history.memoryFrom) await this.#deliverFromDisk(watcher)
      else if (await this.#schedule(() => this.#deliverFromMemory(watcher))) return
    }
  }

  /** Ends the watcher if its next event has left the window. Returns whether it has ended. */
  #checkEnded(watcher: LiveWatcher): boolean {
    if (!watcher.ended && watcher.nextIndex <= this.clearedTo()) this.#hub.end(watcher, 'cleared')
    return watcher.ended
  }

  /** Delivers one batch from memory. Returns true if the watcher has joined the live watchers, or has ended. */
  #deliverFromMemory(watcher: LiveWatcher): boolean {
    const { history, storeIndex } = this.#source
    if (this.#checkEnded(watcher)) return true
    // The next event was evicted from memory after this batch was scheduled.
    if (watcher.nextIndex < history.memoryFrom) return false
    const position = this.#deliverBatch(watcher, history, history.positionOf(watcher.nextIndex))
    if (watcher.ended) return true
    if (history.at(position) !== undefined) return false
    watcher.nextIndex = Math.max(watcher.nextIndex, storeIndex + 1)
    this.#hub.join(watcher)
    return true
  }

  /** Delivers the events of one disk read. */
  async #deliverFromDisk(watcher: LiveWatcher): Promise<void> {
    const { history } = this.#source
    const events = await this.#read(watcher.nextIndex)
    if ('lostUpToIndex' in events) return history.clearUpTo(events.lostUpToIndex)
    // During the read, the events may have left the window, or a snapshot may have replaced the history.
    if (this.#checkEnded(watcher) || history !== this.#source.history) return
    const { memoryFrom } = history
    assert(events.length > 0 || watcher.nextIndex >= memoryFrom, 'an event of the window is in memory or on disk')
    for (let position = 0; position < events.length;) {
      position = await this.#schedule(() => (watcher.ended ? position : this.#deliverBatch(watcher, events, position)))
      if (watcher.ended) return
      if (position < events.length) await watcher.request.whenReady?.()
    }
  }

  /**
   * Delivers one batch of events starting at `position`, or fewer if the sink stops accepting them.
   *
   * @returns The position of the next event.
   */
  #deliverBatch(watcher: LiveWatcher, events: EventSequence, position: number): number {
    let delivered = 0
    let next = position
    for (; next < position + BATCH_SCAN_MAX && delivered < BATCH_EVENTS_MAX; next += 1) {
      const event = events.at(next)
      if (event === undefined || watcher.ended) break
      this.#cost += SCAN_COST
      if (event.index < watcher.nextIndex) continue
      if (!matchesRequest(watcher.request, event)) {
        watcher.nextIndex = event.index + 1
        continue
      }
      this.#cost += DELIVERY_COST + eventBytes(event)
      if (!this.#hub.deliver(watcher, event)) {
        // The sink was ready but accepts nothing, so retrying would loop forever.
        if (delivered === 0) this.#hub.end(watcher, 'overflow')
        break
      }
      delivered += 1
    }
    return next
  }

  /** Runs a task in a later event loop pass that has budget for it. */
  #schedule<T>(task: () => T): Promise<T> {
    return new Promise((resolve) => {
      this.#queue.add(() => {
        this.#cost = 0
        resolve(task())
        return this.#cost
      })
    })
  }

  async #read(fromIndex: number): Promise<readonly Event[] | LostEvents> {
    assert(this.#reader !== undefined, 'catching up on events that are not in memory needs a disk reader')
    if (this.#reading === READERS_MAX) await new Promise<void>((resolve) => this.#waiting.push(resolve))
    else this.#reading += 1
    try {
      return await this.#reader.read(fromIndex)
    } finally {
      const next = this.#waiting.shift()
      if (next === undefined) this.#reading -= 1
      else next()
    }
  }
}
