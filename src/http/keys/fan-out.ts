/**
 * Events on their way to the sockets of watchers.
 *
 * Owns: rendering an event once with its chunk framing, gathering what comes for each stream into one write, spreading those writes over
 * passes of the loop, when a stream has room, closing those that do not drain. Leaves to others: who watches what (store), requests (watch).
 *
 * All streams share one log. A stream notes which stretch of it is its own; streams that saw the same events write the same bytes.
 *
 * A round writes to every stream that waited when it began, in slices. A write to a socket costs nearly the same for one event as for ten. So
 * while events keep coming, the streams rest after a slice for as long as it took: other requests get the loop, and more events share a write.
 */
import type { ServerResponse } from 'node:http'
import type { Event } from '../../store/events/event.ts'
import { renderEvent } from './json.ts'
import type { OpenAnswer } from './reply.ts'

/** After so long a slice ends. A shorter one is followed by no rest. About a hundred streams take so long. */
const SLICE_MS = 2
/** The longest rest, however slow a write was. */
const REST_MS_MAX = 10
/** So much for one stream ends a rest: more would save little, and count against the stream's buffer. */
const REST_BYTES_MAX = 16 * 1024
/** If a stream has gathered so much and gets more, writers are outrunning the rounds. They then wait until the round is over. */
const SLICED_BYTES_MAX = 128 * 1024

/** One stream whose headers have been sent. */
export class StreamSink {
  readonly response: ServerResponse
  /** Whether the answer is chunked: HTTP/1.0 has none of that. */
  readonly framed: boolean
  /** The stretch of the log that is to be written, `from` to before `to`; none when equal. Owned by `FanOut`. */
  from = 0
  to = 0
  /** What came before that stretch and does not touch it. Owned by `FanOut`. */
  earlier: Buffer[] = []
  /** Bytes of both. Owned by `FanOut`. */
  bytes = 0

  constructor(response: ServerResponse) {
    this.response = response
    this.framed = response.req.httpVersionMinor === 1
  }
}

/** All streams of one server. */
export class FanOut {
  readonly #bufferBytesMax: number
  readonly #stallMsMax: number
  #log: Buffer[] = []
  #events: Event[] = []
  /** The place of the first event that the log still holds. Places count on for ever. */
  #logFrom = 0
  /** The streams of the present round, the next one last. */
  #round: StreamSink[] = []
  /** Where the log ended when that round began. */
  #roundFrom = 0
  /** Those of the next round. */
  #dirty: StreamSink[] = []
  #ended: { readonly response: OpenAnswer; readonly event: Event }[] = []
  #isOutrun = false
  #scheduled = false
  #rest: NodeJS.Timeout | undefined

  /** See `HttpLimits`: `streamBufferBytesMax`, `stallMsMax`. */
  constructor(bufferBytesMax: number, stallMsMax: number) {
    this.#bufferBytesMax = bufferBytesMax
    this.#stallMsMax = stallMsMax
  }

  /**
   * Takes an event for a stream. False: too much waits for that client already. A stream that is ready takes any event,
   * however large.
   */
  stream(sink: StreamSink, event: Event): boolean {
    const { response } = sink
    const { socket } = response
    if (socket === null || !sink.framed) return this.#write(response, event)
    const waiting = sink.bytes + socket.writableLength
    if (waiting > this.#bufferBytesMax) return false
    const position = this.#note(event)
    const size = (this.#log[position - this.#logFrom] as Buffer).length
    if (waiting + size > this.#bufferBytesMax && waiting > socket.writableHighWaterMark) return false
    if (sink.bytes === 0) {
      this.#dirty.push(sink)
      sink.from = position
    } else if (sink.to !== position) {
      sink.earlier.push(this.#stretch(sink.from, sink.to))
      sink.from = position
    }
    if (sink.bytes > SLICED_BYTES_MAX) this.#isOutrun = true
    sink.to = position + 1
    sink.bytes += size
    if (sink.bytes > REST_BYTES_MAX) this.#schedule()
    return true
  }

  /**
   * Undefined when a stream can take an event, else a promise for that moment. A client that reads too little for that to
   * come within the time it has loses its connection.
   */
  ready(sink: StreamSink): Promise<void> | undefined {
    if (sink.bytes === 0) return untilDrained(sink, this.#stallMsMax)
    // What was gathered goes to the socket in this pass, ahead of its turn; only then is it known whether the client reads.
    return new Promise((resolve) => {
      setImmediate(() => {
        if (sink.bytes > 0) writeOut(sink, this.#stretch(sink.from, sink.to))
        resolve(untilDrained(sink, this.#stallMsMax))
      })
    })
  }

  /** Ends a long poll with its event. */
  finish(response: OpenAnswer, event: Event): void {
    this.#ended.push({ response, event })
    this.#schedule()
  }

  /** Takes an event for a stream that writes through its response, in the framing of that. False: as above. */
  #write(response: ServerResponse, event: Event): boolean {
    const waiting = response.writableLength
    const text = renderEvent(event)
    if (waiting + text.length > this.#bufferBytesMax && waiting > response.writableHighWaterMark) return false
    response.write(text)
    return true
  }

  get #logTo(): number {
    return this.#logFrom + this.#log.length
  }

  /** Place of the event in the log. It lies behind the start of the round, because what lies before goes when the round ends. */
  #note(event: Event): number {
    if (this.#events.at(-1) === event && this.#logTo > this.#roundFrom) return this.#logTo - 1
    const buffer = (event.rendered as Buffer | undefined) ?? frame(event)
    event.rendered = buffer
    this.#events.push(event)
    this.#log.push(buffer)
    if (this.#rest === undefined) this.#schedule()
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
    clearTimeout(this.#rest)
    this.#rest = undefined
    this.#endPolls(performance.now() + SLICE_MS)
    const beganMs = performance.now()
    this.#writeStreams(this.#isOutrun ? Number.POSITIVE_INFINITY : beganMs + SLICE_MS)
    this.#isOutrun = false
    const tookMs = performance.now() - beganMs
    // A lone event gains nothing by a rest within its round.
    const isLone = this.#round.length > 0 && this.#logTo === this.#roundFrom
    if (tookMs >= SLICE_MS && !isLone && this.#ended.length === 0) {
      this.#rest = setTimeout(() => this.#slice(), Math.min(tookMs, REST_MS_MAX))
    } else if (this.#round.length + this.#log.length + this.#ended.length > 0) {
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
        bytes = this.#stretch(from, to)
      }
      writeOut(sink, bytes)
      if (performance.now() >= untilMs) break
    }
    if (this.#round.length === 0) this.#forgetUpTo(this.#roundFrom)
  }

  #forgetUpTo(place: number): void {
    const count = place - this.#logFrom
    // The history keeps events for a long time; their bytes are wanted now and hardly ever again.
    for (const event of this.#events.splice(0, count)) event.rendered = undefined
    this.#log.splice(0, count)
    this.#logFrom = place
  }

  #endPolls(untilMs: number): void {
    let text = ''
    let shown: Event | undefined
    let count = 0
    for (const { response, event } of this.#ended) {
      if (event !== shown) {
        text = renderEvent(event)
        shown = event
      }
      response.end(text)
      count += 1
      if (performance.now() >= untilMs) break
    }
    this.#ended.splice(0, count)
  }

  #stretch(from: number, to: number): Buffer {
    const first = from - this.#logFrom
    return to - from === 1 ? (this.#log[first] as Buffer) : Buffer.concat(this.#log.slice(first, first + to - from))
  }
}

/** Hands all that a stream has gathered to its socket. `bytes` are those of its stretch. */
function writeOut(sink: StreamSink, bytes: Buffer): void {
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

/** Undefined when next to nothing waits for the client, else a promise for when nothing does, or its connection closed. */
function untilDrained({ response, framed }: StreamSink, stallMsMax: number): Promise<void> | undefined {
  const { socket } = response
  const channel = framed && socket !== null ? socket : response
  if (!channel.writableNeedDrain) return undefined
  return new Promise((resolve) => {
    const timer = setTimeout(() => response.destroy(), stallMsMax)
    const settle = (): void => {
      clearTimeout(timer)
      channel.off('drain', settle)
      response.off('close', settle)
      resolve()
    }
    channel.on('drain', settle)
    response.on('close', settle)
  })
}
