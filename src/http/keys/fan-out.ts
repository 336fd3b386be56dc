/**
 * Delivers events to the sockets of v2 watchers, with batching and backpressure.
 *
 * Each event is rendered once, with its chunk framing, into a log that all streams share. A stream tracks its own range of that log, so
 * streams that saw the same events write the same bytes.
 *
 * A round writes to every stream that had pending events when it began, in time slices. A socket write costs nearly the same for one event
 * as for ten. So while events keep coming, each slice is followed by a pause of the same length: other requests can run, and more events
 * share a write.
 */
import type { ServerResponse } from 'node:http'
import type { Event } from '../../store/events/event.ts'
import { renderEvent } from './json.ts'
import type { LongLivedResponse } from './responses.ts'

/** The length of a slice, enough for about a hundred streams. A shorter slice is not followed by a pause. */
const SLICE_MS = 2
/** The longest pause, however slow the slice was. */
const PAUSE_MS_MAX = 10
/** A pause ends when one stream has this much pending. More would save little, and would count against the stream's buffer. */
const PAUSE_BYTES_MAX = 16 * 1024
/** If a stream has this much pending and gets more, writers are outrunning the rounds. The round then runs to its end without yielding. */
const SLICED_BYTES_MAX = 128 * 1024

/** One stream whose headers have been sent. */
export class StreamSink {
  readonly response: ServerResponse
  /** Whether the response uses chunked encoding, which HTTP/1.0 lacks. */
  readonly isChunked: boolean
  /** The pending range of the log: from `from` up to but excluding `to`. Managed by `FanOut`. */
  from = 0
  to = 0
  /** Pending bytes from earlier ranges that are not contiguous with the current one. Managed by `FanOut`. */
  earlier: Buffer[] = []
  /** The total pending bytes in the range and in `earlier`. Managed by `FanOut`. */
  bytes = 0

  constructor(response: ServerResponse) {
    this.response = response
    this.isChunked = response.req.httpVersionMinor === 1
  }
}

/** All streams of one server. */
export class FanOut {
  readonly #bufferBytesMax: number
  readonly #stallMsMax: number
  #log: Buffer[] = []
  #events: Event[] = []
  /** The position of the oldest event in the log. Positions only ever increase. */
  #logFrom = 0
  /** The remaining streams of the current round, in reverse order. */
  #round: StreamSink[] = []
  /** The end position of the log when the current round began. */
  #roundFrom = 0
  /** The streams for the next round. */
  #dirty: StreamSink[] = []
  #finishedPolls: { readonly response: LongLivedResponse; readonly event: Event }[] = []
  #isFallingBehind = false
  #scheduled = false
  #pauseTimer: NodeJS.Timeout | undefined

  /** See `HttpLimits`: `streamBufferBytesMax`, `stallMsMax`. */
  constructor(bufferBytesMax: number, stallMsMax: number) {
    this.#bufferBytesMax = bufferBytesMax
    this.#stallMsMax = stallMsMax
  }

  /** Queues an event for a stream. Returns false if the stream's buffer is full. A stream that is ready accepts any event, however large. */
  enqueue(sink: StreamSink, event: Event): boolean {
    const { response } = sink
    const { socket } = response
    if (socket === null || !sink.isChunked) return this.#write(response, event)
    const pendingBytes = sink.bytes + socket.writableLength
    if (pendingBytes > this.#bufferBytesMax) return false
    const position = this.#append(event)
    const size = (this.#log[position - this.#logFrom] as Buffer).length
    if (pendingBytes + size > this.#bufferBytesMax && pendingBytes > socket.writableHighWaterMark) return false
    if (sink.bytes === 0) {
      this.#dirty.push(sink)
      sink.from = position
    } else if (sink.to !== position) {
      sink.earlier.push(this.#bytesInRange(sink.from, sink.to))
      sink.from = position
    }
    if (sink.bytes > SLICED_BYTES_MAX) this.#isFallingBehind = true
    sink.to = position + 1
    sink.bytes += size
    if (sink.bytes > PAUSE_BYTES_MAX) this.#schedule()
    return true
  }

  /**
   * Returns undefined if the stream can accept an event now, otherwise a promise that resolves when it can. A client that does not drain
   * its buffer within `stallMsMax` is disconnected.
   */
  ready(sink: StreamSink): Promise<void> | undefined {
    if (sink.bytes === 0) return untilDrained(sink, this.#stallMsMax)
    // Flush the pending bytes in this iteration, ahead of the round. Only then is it known whether the client is reading.
    return new Promise((resolve) => {
      setImmediate(() => {
        if (sink.bytes > 0) flushSink(sink, this.#bytesInRange(sink.from, sink.to))
        resolve(untilDrained(sink, this.#stallMsMax))
      })
    })
  }

  /** Ends a long poll with its event. */
  endPoll(response: LongLivedResponse, event: Event): void {
    this.#finishedPolls.push({ response, event })
    this.#schedule()
  }

  /** Writes an event through the response object, which adds its own framing. Returns false if the buffer is full. */
  #write(response: ServerResponse, event: Event): boolean {
    const pendingBytes = response.writableLength
    const text = renderEvent(event)
    if (pendingBytes + text.length > this.#bufferBytesMax && pendingBytes > response.writableHighWaterMark) return false
    response.write(text)
    return true
  }

  get #logTo(): number {
    return this.#logFrom + this.#log.length
  }

  /**
   * Adds the event to the log if needed, and returns its position. The position is never before the start of the round, because earlier
   * entries are dropped when the round ends.
   */
  #append(event: Event): number {
    if (this.#events.at(-1) === event && this.#logTo > this.#roundFrom) return this.#logTo - 1
    const buffer = (event.rendered as Buffer | undefined) ?? frame(event)
    event.rendered = buffer
    this.#events.push(event)
    this.#log.push(buffer)
    if (this.#pauseTimer === undefined) this.#schedule()
    return this.#logTo - 1
  }

  #schedule(): void {
    if (this.#scheduled) return
    this.#scheduled = true
    setImmediate(() => {
      this.#scheduled = false
      this.#slice()
    })
  }

  #slice(): void {
    clearTimeout(this.#pauseTimer)
    this.#pauseTimer = undefined
    this.#endPolls(performance.now() + SLICE_MS)
    const beganMs = performance.now()
    this.#writeStreams(this.#isFallingBehind ? Number.POSITIVE_INFINITY : beganMs + SLICE_MS)
    this.#isFallingBehind = false
    const tookMs = performance.now() - beganMs
    // If no further event has arrived during this round, a pause would batch nothing.
    const isSingleEvent = this.#round.length > 0 && this.#logTo === this.#roundFrom
    if (tookMs >= SLICE_MS && !isSingleEvent && this.#finishedPolls.length === 0) {
      this.#pauseTimer = setTimeout(() => this.#slice(), Math.min(tookMs, PAUSE_MS_MAX))
    } else if (this.#round.length + this.#log.length + this.#finishedPolls.length > 0) {
      this.#schedule()
    }
  }

  #writeStreams(untilMs: number): void {
    if (this.#round.length === 0) {
      this.#round = this.#dirty.reverse()
      this.#dirty = []
      this.#roundFrom = this.#logTo
    }
    let from = -1
    let to = -1
    let bytes: Buffer | undefined
    for (let sink = this.#round.pop(); sink !== undefined; sink = this.#round.pop()) {
      if (sink.bytes === 0) continue
      if (bytes === undefined || sink.from !== from || sink.to !== to) {
        from = sink.from
        to = sink.to
        bytes = this.#bytesInRange(from, to)
      }
      flushSink(sink, bytes)
      if (performance.now() >= untilMs) break
    }
    if (this.#round.length === 0) this.#trimLog(this.#roundFrom)
  }

  #trimLog(position: number): void {
    const count = position - this.#logFrom
    // The history keeps events for a long time, but their rendered bytes are hardly ever needed again.
    for (const event of this.#events.splice(0, count)) event.rendered = undefined
    this.#log.splice(0, count)
    this.#logFrom = position
  }

  #endPolls(untilMs: number): void {
    let text = ''
    let rendered: Event | undefined
    let count = 0
    for (const { response, event } of this.#finishedPolls) {
      if (event !== rendered) {
        text = renderEvent(event)
        rendered = event
      }
      response.end(text)
      count += 1
      if (performance.now() >= untilMs) break
    }
    this.#finishedPolls.splice(0, count)
  }

  #bytesInRange(from: number, to: number): Buffer {
    const first = from - this.#logFrom
    return to - from === 1 ? (this.#log[first] as Buffer) : Buffer.concat(this.#log.slice(first, first + to - from))
  }
}

/** Writes all of a stream's pending data to its socket. `bytes` holds its current range of the log. */
function flushSink(sink: StreamSink, bytes: Buffer): void {
  const { socket } = sink.response
  if (socket !== null && !socket.destroyed) {
    for (const earlier of sink.earlier) socket.write(earlier)
    socket.write(bytes)
  }
  if (sink.earlier.length > 0) sink.earlier = []
  sink.bytes = 0
}

function frame(event: Event): Buffer {
  const text = renderEvent(event)
  return Buffer.from(`${Buffer.byteLength(text).toString(16)}\r\n${text}\r\n`)
}

/** Returns undefined if the write buffer has capacity, otherwise a promise that resolves when it has drained or the connection has closed. */
function untilDrained({ response, isChunked }: StreamSink, stallMsMax: number): Promise<void> | undefined {
  const { socket } = response
  const channel = isChunked && socket !== null ? socket : response
  if (!channel.writableNeedDrain) return undefined
  return new Promise((resolve) => {
    const timer = setTimeout(() => response.destroy(), stallMsMax)
    const onSettled = (): void => {
      clearTimeout(timer)
      channel.off('drain', onSettled)
      response.off('close', onSettled)
      resolve()
    }
    channel.on('drain', onSettled)
    response.on('close', onSettled)
  })
}
