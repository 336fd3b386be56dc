/**
 * Reads the events of a source fast enough not to lose them, and queues each once, in order.
 *
 * etcd keeps 1,000 events, and a long poll returns one. So polls for consecutive indexes run concurrently. Each returns the first event at
 * or after its index, and together they cover the range. At the end of the history, a single poll waits for a second.
 *
 * etcd does not notify a waiting poll of hidden keys, but a poll of the history returns them. So if indexes were skipped while a poll
 * waited, that range is requested again from the history.
 */
import { ApiError } from '../../client/errors.ts'
import type { EventJson } from '../../client/keys/node.ts'
import type { PollOptions, PollResult } from '../../client/watch/poll.ts'
import { pause } from '../../platform/backoff.ts'
import type { EventQueue } from './event-queue.ts'
import type { Retrier } from './retry.ts'

const CONCURRENT_POLLS_MAX = 16
/** A waiting poll is restarted after this time. That is how changes to hidden keys are found on etcd. */
const POLL_MS = 1_000
/** The pause after a server has closed a poll without an event. */
const CLOSED_PAUSE_MS = 100

/** The part of the client that the feed needs. */
export interface EventPoller {
  poll(path: string, options: PollOptions): Promise<PollResult>
}

export interface EventFeedOptions {
  readonly source: EventPoller
  /** Watched recursively. */
  readonly path: string
  /** The first index to read. */
  readonly fromIndex: number
  readonly queue: EventQueue
  readonly retry: Retrier
  /** Called with each event before it is queued. */
  readonly onEvent: (event: EventJson) => void
  /** The duration of a waiting poll, for tests. */
  readonly pollMs?: number
}

/** Reads until the signal aborts or the history is lost. */
export class EventFeed {
  readonly #options: EventFeedOptions
  #nextIndex: number
  #newestKnownIndex: number

  constructor(options: EventFeedOptions) {
    this.#options = options
    this.#nextIndex = options.fromIndex
    this.#newestKnownIndex = options.fromIndex
  }

  /** Every event before this index has been queued. */
  get nextIndex(): number {
    return this.#nextIndex
  }

  /** The number of source indexes that are known to exist, but have not been read. */
  get lag(): number {
    return Math.max(0, this.#newestKnownIndex - this.#nextIndex)
  }

  /** @throws TransferError if the source stays unreachable; ApiError if it denies access. */
  async run(signal: AbortSignal): Promise<void> {
    const { queue } = this.#options
    while (!signal.aborted && queue.lossReason === undefined) {
      try {
        await this.#pollRange(signal)
      } catch (error) {
        if (signal.aborted) return
        if (!(error instanceof ApiError) || error.code !== 401) throw error
        queue.markLost(`the source keeps no history from index ${this.#nextIndex} on: ${error.reason}`)
      }
    }
  }

  /** Polls one range of indexes. */
  async #pollRange(signal: AbortSignal): Promise<void> {
    const { source, path, retry, pollMs = POLL_MS } = this.#options
    const from = this.#nextIndex
    const pollCount = Math.min(Math.max(this.#newestKnownIndex - from + 1, 1), CONCURRENT_POLLS_MAX)
    const roundEnd = new AbortController()
    const combinedSignal = AbortSignal.any([signal, roundEnd.signal])
    const poll = (waitIndex: number): Promise<PollResult> =>
      retry.run(() => source.poll(path, { recursive: true, waitIndex, pollMs, signal: combinedSignal }))
    const polls = Array.from({ length: pollCount }, (_, at) => poll(from + at))
    for (const each of polls) each.catch(() => undefined)
    try {
      for (const [at, each] of polls.entries()) {
        // An earlier poll returned an event at or beyond this index, so this poll would return the same one.
        if (this.#nextIndex > from + at) continue
        if (!(await this.#handlePoll(from + at, await each, signal))) return
      }
    } finally {
      roundEnd.abort()
    }
  }

  /** Returns false if the remaining polls of the range should be dropped. */
  async #handlePoll(waitIndex: number, polled: PollResult, signal: AbortSignal): Promise<boolean> {
    const { queue, onEvent } = this.#options
    const { event } = polled
    if (event === undefined) {
      this.#nextIndex = Math.max(this.#nextIndex, polled.index + 1)
      this.#newestKnownIndex = Math.max(this.#newestKnownIndex, polled.index)
      if (polled.closed) await pause(CLOSED_PAUSE_MS, signal)
      return false
    }
    const index = event.node.modifiedIndex ?? 0
    this.#newestKnownIndex = Math.max(this.#newestKnownIndex, polled.index, index)
    const firstUnreadIndex = Math.max(waitIndex, polled.index + 1)
    if (index > firstUnreadIndex) {
      // The event arrived while the poll waited. The skipped indexes may be changes to hidden keys, so read them from the history.
      this.#nextIndex = firstUnreadIndex
      return false
    }
    if (index >= this.#nextIndex) {
      this.#nextIndex = index + 1
      onEvent(event)
      queue.push(event, index)
    }
    return true
  }
}
