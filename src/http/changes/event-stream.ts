/**
 * The lines of one stream: `{"index":N,"events":[…]}`.
 *
 * Owns: gathering events until the loop has a turn for them, the bound of what waits, signs of life. `index` says that every event up to
 * there has been sent. So a client has all of a transaction once it has read an `index` of its `lastIndex` or more.
 */

import type { Event } from '../../store/events/event.ts'
import type { Watcher, WatchRequest } from '../../store/watches/watcher.ts'
import type { OpenAnswer } from '../keys/reply.ts'
import type { Slices } from '../keys/slices.ts'
import type { HttpLimits } from '../limits.ts'
import type { MemberPort } from '../ports.ts'
import { closeIfUnread } from '../response/send.ts'
import { renderStreamed } from './event-json.ts'
import { Heartbeats } from './heartbeats.ts'

/** The streams that have something to send, and the event that they are being handed. */
export class Flushes {
  readonly heartbeats = new Heartbeats<EventStream>((stream) => this.add(stream))
  readonly #slices: Slices
  readonly #due = new Set<EventStream>()
  #rendered: { readonly event: Event; readonly text: string } | undefined

  constructor(slices: Slices) {
    this.#slices = slices
  }

  /** The store hands an event to one stream after the other, so it is rendered once. */
  render(event: Event): string {
    if (this.#rendered?.event !== event) this.#rendered = { event, text: renderStreamed(event) }
    return this.#rendered.text
  }

  add(stream: EventStream): void {
    if (this.#due.size === 0) this.#slices.add((pause) => this.#flush(pause))
    this.#due.add(stream)
  }

  #flush(pause: () => boolean): boolean {
    this.#rendered = undefined
    for (const stream of this.#due) {
      this.#due.delete(stream)
      stream.flush()
      if (pause()) break
    }
    return this.#due.size === 0
  }
}

export interface EventStreamParts extends Pick<HttpLimits, 'streamBufferBytesMax' | 'stallMsMax'> {
  readonly flushes: Flushes
  readonly member: Pick<MemberPort, 'freshness' | 'membersVersion'>
}

export class EventStream {
  /** These two come with `begin`, before the store delivers anything. */
  #response!: OpenAnswer
  #holds!: () => boolean
  readonly #parts: EventStreamParts
  #membersVersion: number
  #watcher: Watcher | undefined
  #heartbeatMs = 0
  #events: string[] = []
  #chars = 0
  /** Lets a watcher go on that waits for room. */
  #wake: (() => void) | undefined

  readonly sink: Pick<WatchRequest, 'deliver' | 'closed' | 'ready' | 'joined'> = {
    deliver: (event) => {
      if (this.#isFull()) return false
      const text = this.#parts.flushes.render(event)
      this.#events.push(text)
      this.#chars += text.length
      this.#parts.flushes.add(this)
      return true
    },
    closed: () => this.#response.destroy(),
    ready: () => {
      if (!this.#isFull()) return undefined
      return new Promise((wake) => {
        this.#wake = wake
      })
    },
    joined: () => this.#parts.flushes.add(this),
  }

  constructor(parts: EventStreamParts) {
    this.#parts = parts
    this.#membersVersion = parts.member.membersVersion
  }

  /** Sends a first line at once. @param holds See `access/stream-authorizer.ts`. */
  begin(response: OpenAnswer, holds: () => boolean, watcher: Watcher, heartbeatMs: number): void {
    this.#response = response
    this.#holds = holds
    this.#watcher = watcher
    this.#heartbeatMs = heartbeatMs
    this.#response.on('drain', () => this.#parts.flushes.add(this))
    this.#response.on('close', () => {
      this.#parts.flushes.heartbeats.cancel(this)
      watcher.cancel()
      this.#wake?.()
    })
    this.flush()
  }

  flush(): void {
    const response = this.#response
    if (response.destroyed || response.writableEnded || response.writableNeedDrain) return
    if (!this.#holds()) return
    const line = `{"index":${this.#watcher?.position()},"events":[${this.#events.join(',')}]${this.#news()}}\n`
    this.#events = []
    this.#chars = 0
    this.#parts.flushes.heartbeats.postpone(this, this.#heartbeatMs)
    if (!response.write(line)) closeIfUnread(response, this.#parts.stallMsMax)
    this.#wake?.()
    this.#wake = undefined
  }

  /** Without the events that wait. */
  end(): void {
    if (this.#response.writableEnded) return
    this.#watcher?.cancel()
    this.#response.end()
  }

  /** Fields that most lines do without. */
  #news(): string {
    const { freshness, membersVersion } = this.#parts.member
    const changed = membersVersion === this.#membersVersion ? '' : ',"membersChanged":true'
    this.#membersVersion = membersVersion
    return freshness.isStale ? `${changed},"staleMs":${freshness.ageMs}` : changed
  }

  #isFull(): boolean {
    return this.#chars >= this.#parts.streamBufferBytesMax
  }
}
