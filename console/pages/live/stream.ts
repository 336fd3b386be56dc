/**
 * A stream of a directory's events that can be paused and resumed without a gap.
 *
 * It tracks the next index across pauses, and adds events to the log (`log.ts`) once per animation frame.
 */

import { signal } from '@preact/signals'
import type { ClusterTarget } from '../../api/http.ts'
import { followKeys, type HistoryRange, type KeyEvent, readHistoryRange } from '../../api/keys.ts'
import { describeUnreadable } from '../../api/messages.ts'
import { retryUntilReachable } from '../../api/polling.ts'
import { timeOf } from './event-kind.ts'
import { ENTRIES_MAX, EventLog, type LiveEntry } from './log.ts'

/** Why the stream is paused: the user pressed Pause (`manual`), scrolled down (`reading`), or the list is full of past events (`full`). */
export type PauseReason = 'manual' | 'reading' | 'full'

/** The stream starts this many indexes in the past, so that the page does not begin empty. Most of them may be heartbeats. */
const RECENT_INDEXES = 2_000

export class LiveStream {
  readonly log = new EventLog()
  /** Incremented whenever the log changes. */
  readonly version = signal(0)
  readonly pauseReason = signal<PauseReason | undefined>(undefined)
  readonly isConnected = signal(true)
  /** The message to show if the server refused the watch, or an empty string. */
  readonly errorMessage = signal('')
  /** An upper bound on the events that left the server's history during a pause or a lost connection. */
  readonly missedCount = signal(0)
  /** The server's history range when it was last fetched. */
  readonly historyRange = signal<HistoryRange | undefined>(undefined)
  readonly #cluster: ClusterTarget
  readonly #path: string
  #watch: AbortController | undefined
  /** The next index to read. 0 starts at the oldest event, and undefined starts with recent events. */
  #nextIndex: number | undefined
  #nextId = 0
  #pending: LiveEntry[] = []
  #frame = 0
  /** The number of past events that still fit before the list is full. */
  #capacity = Number.POSITIVE_INFINITY

  constructor(cluster: ClusterTarget, path: string) {
    this.#cluster = cluster
    this.#path = path
    this.#start()
  }

  /** The watch stays open until its next event, so that a quiet directory does not fall out of the server's history. */
  pause(reason: PauseReason): void {
    this.#flush()
    this.pauseReason.value = reason
  }

  /** Continues from where the stream was paused. */
  resume(): void {
    if (this.pauseReason.value === 'full') this.#capacity = ENTRIES_MAX
    this.pauseReason.value = undefined
    this.#start()
  }

  /** Restarts at the oldest event in the server's history, and pauses each time the list is full. */
  restartFromOldest(): void {
    this.#restart(0, ENTRIES_MAX)
  }

  /** Skips the unread events and restarts with the recent ones. */
  restartFromNow(): void {
    this.#restart(undefined, Number.POSITIVE_INFINITY)
  }

  close(): void {
    this.#watch?.abort()
    cancelAnimationFrame(this.#frame)
  }

  #restart(nextIndex: number | undefined, capacity: number): void {
    this.#pending = []
    this.log.clear()
    this.missedCount.value = 0
    this.version.value += 1
    this.#nextIndex = nextIndex
    this.#capacity = capacity
    this.pauseReason.value = undefined
    this.#start()
  }

  #start(): void {
    this.#watch?.abort()
    this.#watch = new AbortController()
    const { signal } = this.#watch
    this.#follow(signal).catch((error: unknown) => {
      if (!signal.aborted) this.errorMessage.value = describeUnreadable(this.#path, error)
    })
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const onConnection = (isConnected: boolean): void => {
      this.isConnected.value = isConnected
    }
    const read = () => readHistoryRange(this.#cluster, this.#path, signal)
    const range = await retryUntilReachable(read, signal, () => onConnection(false))
    signal.throwIfAborted()
    const { oldest, index, clusterId } = range
    if (clusterId !== (this.historyRange.value ?? range).clusterId) this.#markReplaced()
    this.historyRange.value = range
    this.errorMessage.value = ''
    this.#nextIndex ??= Math.max(oldest, index + 1 - RECENT_INDEXES)
    if (this.#nextIndex === 0) this.#nextIndex = oldest
    else if (this.#nextIndex < oldest) {
      const missedCount = oldest - this.#nextIndex
      this.missedCount.value += missedCount
      this.#enqueue({ id: this.#nextId++, gap: `Up to ${missedCount.toLocaleString('en')} events are missing here` })
      this.#nextIndex = oldest
    }
    await followKeys(this.#cluster, this.#path, {
      fromIndex: this.#nextIndex,
      readAt: range,
      signal,
      onConnection,
      onEvent: (event, isPast) => this.#handleEvent(event, isPast),
      onProgress: (deliveredIndex) => {
        this.#nextIndex = deliveredIndex + 1
      },
      onGap: (gap) => {
        if (gap === 'replaced') this.#markReplaced()
        // Restarting fetches the history range again, records the gap, and continues after it.
        if (gap !== 'reconnected') this.#start()
      },
    })
  }

  #markReplaced(): void {
    this.#enqueue({ id: this.#nextId++, gap: 'The store was emptied or restored here' })
    this.#nextIndex = undefined
    this.historyRange.value = undefined
  }

  #handleEvent(event: KeyEvent, isPast: boolean): void {
    if (this.pauseReason.value !== undefined) {
      this.#nextIndex = event.node.modifiedIndex
      return this.#watch?.abort()
    }
    this.#nextIndex = event.node.modifiedIndex + 1
    // etcd's events have no time. Their arrival will do, unless they were replayed.
    const timeMs = isPast || event.time !== undefined ? timeOf(event) : Date.now()
    this.#enqueue({ id: this.#nextId++, event, timeMs })
    if (!isPast) this.#capacity = Number.POSITIVE_INFINITY
    else if (--this.#capacity <= 0) this.pause('full')
  }

  #enqueue(entry: LiveEntry): void {
    this.#pending.push(entry)
    if (this.#pending.length >= ENTRIES_MAX) this.#flush()
    else if (this.#pending.length === 1) this.#frame = requestAnimationFrame(() => this.#flush())
  }

  #flush(): void {
    cancelAnimationFrame(this.#frame)
    if (this.#pending.length === 0) return
    this.log.add(this.#pending)
    this.#pending = []
    this.version.value += 1
  }
}
