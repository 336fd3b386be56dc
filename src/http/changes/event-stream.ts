/**
 * Writes the lines of one event stream: `{"index":N,"events":[…]}`.
 *
 * Events are batched in a bounded buffer until the next flush, and idle streams send heartbeats. `index` means that every event up to that
 * index has been sent. So a client has a whole transaction once it has read an `index` of at least the transaction's `lastIndex`.
 */

import type { Event } from '../../store/events/event.ts'
import type { Watcher, WatchRequest } from '../../store/watches/watcher.ts'
import type { LongLivedResponse } from '../keys/responses.ts'
import type { TimeSlicer } from '../keys/time-slicer.ts'
import type { HttpLimits } from '../limits.ts'
import type { MemberPort } from '../ports.ts'
import { closeIfUnread } from '../response/send.ts'
import { renderStreamed } from './event-json.ts'
import { Heartbeats } from './heartbeats.ts'

/** The streams that have data to flush, and a cache of the last rendered event. */
export class FlushQueue {
  readonly heartbeats = new Heartbeats<EventStream>((stream) => this.add(stream))
  readonly #slicer: TimeSlicer
  readonly #due = new Set<EventStream>()
  #rendered: { readonly event: Event; readonly text: string } | undefined

  constructor(slicer: TimeSlicer) {
    this.#slicer = slicer
  }

  /** The store delivers an event to all streams in turn, so caching the last one renders each event only once. */
  render(event: Event): string {
    if (this.#rendered?.event !== event) this.#rendered = { event, text: renderStreamed(event) }
    return this.#rendered.text
  }

  add(stream: EventStream): void {
    if (this.#due.size === 0) this.#slicer.add((shouldYield) => this.#flush(shouldYield))
    this.#due.add(stream)
  }

  #flush(shouldYield: () => boolean): boolean {
    this.#rendered = undefined
    for (const stream of this.#due) {
      this.#due.delete(stream)
      stream.flush()
      if (shouldYield()) break
    }
    return this.#due.size === 0
  }
}

export interface EventStreamOptions extends Pick<HttpLimits, 'streamBufferBytesMax' | 'stallMsMax'> {
  readonly flushQueue: FlushQueue
  readonly member: Pick<MemberPort, 'freshness' | 'membersVersion'>
}

export class EventStream {
  /** This field and the next are set by `begin`, before the store delivers any event. */
  #response!: LongLivedResponse
  #checkAccess!: () => boolean
  readonly #options: EventStreamOptions
  #membersVersion: number
  #watcher: Watcher | undefined
  #heartbeatMs = 0
  #events: string[] = []
  #chars = 0
  /** Resumes a watcher that is waiting for buffer space. */
  #wake: (() => void) | undefined

  readonly sink: Pick<WatchRequest, 'deliver' | 'onClosed' | 'whenReady' | 'onCaughtUp'> = {
    deliver: (event) => {
      if (this.#isFull()) return false
      const text = this.#options.flushQueue.render(event)
      this.#events.push(text)
      this.#chars += text.length
      this.#options.flushQueue.add(this)
      return true
    },
    onClosed: () => this.#response.destroy(),
    whenReady: () => {
      if (!this.#isFull()) return undefined
      return new Promise((wake) => {
        this.#wake = wake
      })
    },
    onCaughtUp: () => this.#options.flushQueue.add(this),
  }

  constructor(options: EventStreamOptions) {
    this.#options = options
    this.#membersVersion = options.member.membersVersion
  }

  /**
   * Starts the stream and sends the first line immediately.
   * @param checkAccess See `access/stream-authorizer.ts`.
   */
  begin(response: LongLivedResponse, checkAccess: () => boolean, watcher: Watcher, heartbeatMs: number): void {
    this.#response = response
    this.#checkAccess = checkAccess
    this.#watcher = watcher
    this.#heartbeatMs = heartbeatMs
    this.#response.on('drain', () => this.#options.flushQueue.add(this))
    this.#response.on('close', () => {
      this.#options.flushQueue.heartbeats.cancel(this)
      watcher.cancel()
      this.#wake?.()
    })
    this.flush()
  }

  flush(): void {
    const response = this.#response
    if (response.destroyed || response.writableEnded || response.writableNeedDrain) return
    if (!this.#checkAccess()) return
    const line = `{"index":${this.#watcher?.position()},"events":[${this.#events.join(',')}]${this.#statusFields()}}\n`
    this.#events = []
    this.#chars = 0
    this.#options.flushQueue.heartbeats.reschedule(this, this.#heartbeatMs)
    if (!response.write(line)) closeIfUnread(response, this.#options.stallMsMax)
    this.#wake?.()
    this.#wake = undefined
  }

  /** Ends the stream and discards the buffered events. */
  end(): void {
    if (this.#response.writableEnded) return
    this.#watcher?.cancel()
    this.#response.end()
  }

  /** Returns the optional fields `membersChanged` and `staleMs`. */
  #statusFields(): string {
    const { freshness, membersVersion } = this.#options.member
    const changed = membersVersion === this.#membersVersion ? '' : ',"membersChanged":true'
    this.#membersVersion = membersVersion
    return freshness.isStale ? `${changed},"staleMs":${freshness.ageMs}` : changed
  }

  #isFull(): boolean {
    return this.#chars >= this.#options.streamBufferBytesMax
  }
}
