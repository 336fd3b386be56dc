/**
 * The outgoing connection to one other member: its stream, its bounded send queue, and redialling with backoff.
 *
 * A *round* tries each URL once, beginning with the one that worked last. Rounds are separated by a backoff. Only the round after the end
 * of a stream that was open for `stableStreamMs` starts immediately.
 */
import { exponentialDelayMs } from '../platform/backoff.ts'
import type { Message, Propose } from '../raft/message.ts'
import type { MemberId } from '../raft/types.ts'
import type { Frame, FrameEncoder } from './codec.ts'
import type { PeerCounters, TrafficCounters } from './counters.ts'
import { type DialResult, dial } from './dial.ts'
import { PeerError, type PeerErrorCode } from './errors.ts'
import type { PeerTransportOptions } from './options.ts'
import { Stream } from './stream.ts'
import type { ThrottledLog } from './throttled-log.ts'

/** The connection status of a peer, for statistics and operators. */
export interface RemoteStatus {
  readonly id: MemberId
  readonly urls: readonly string[]
  /** The monotonic time at which our stream to the peer opened; undefined while there is none. */
  readonly connectedSinceMs: number | undefined
  /** Bytes queued on the socket. */
  readonly queuedBytes: number
  /** Why the last stream ended or the last attempt failed; undefined while connected. */
  readonly lastFailure: { readonly code: PeerErrorCode; readonly message: string } | undefined
  readonly traffic: Readonly<TrafficCounters>
}

/** The members of a cluster never start at the same moment. For this long, one that has not started is no cause for a warning. */
const START_GRACE_MS = 30_000
/** A peer that has not started does not listen, or does not know the other members yet. */
const NOT_STARTED_CODES: ReadonlySet<PeerErrorCode> = new Set(['MUSTER_PEER_REFUSED', 'MUSTER_PEER_UNKNOWN'])

export class RemotePeer {
  readonly id: MemberId
  readonly #options: PeerTransportOptions
  readonly #log: ThrottledLog
  readonly #traffic: TrafficCounters
  readonly #total: TrafficCounters
  readonly #roundTrips: PeerCounters['roundTrips']
  #urls: readonly string[]
  #batch: Message[] = []
  #stream: Stream | undefined
  #connectedSinceMs = 0
  #agreedLevel = 0
  /** The position in `#urls` of the current or next attempt. */
  #urlIndex = 0
  /** Attempts left in this round. */
  #triesLeft = 0
  /** Whether every attempt of this round failed with ECONNREFUSED. */
  #isRoundRefused = false
  /** Rounds that have failed since the last stable stream. */
  #failedRounds = 0
  /** True for a backoff after failed attempts, which `dialNow` may skip. False after a stream that broke too soon. */
  #isBackoffSkippable = false
  /** A stream was open since `onPeerGone` was last called, so its end may mean that the peer's process has exited. */
  #mayHaveExited = false
  /** Until when a refused connection is expected. Over as soon as the peer has been reached. */
  #startGraceEndMs: number
  #cancelDial: (() => void) | undefined
  #timer: NodeJS.Timeout | undefined
  #isClosing = false
  #onClosed: (() => void) | undefined
  #isReportScheduled = false
  /** Proposals that were dropped, and not reported yet. */
  #unsentProposals: Propose[] = []
  #lastFailure: { readonly code: PeerErrorCode; readonly message: string } | undefined
  #loggedFailure: PeerErrorCode | 'notStarted' | undefined

  constructor(
    id: MemberId,
    urls: readonly string[],
    options: PeerTransportOptions,
    log: ThrottledLog,
    counters: PeerCounters,
  ) {
    this.id = id
    this.#urls = urls
    this.#options = options
    this.#startGraceEndMs = options.clock.monotonicMs() + START_GRACE_MS
    this.#log = log
    this.#traffic = counters.forPeer(id)
    this.#total = counters.total
    this.#roundTrips = counters.roundTrips
    this.#startRound()
  }

  /** The URL that worked last, or the one that is being tried. */
  get url(): string {
    return this.#urls[this.#urlIndex] as string
  }

  /** The highest feature level that the peer agreed to in its last handshake. 0 if it has not been reached since this process started. */
  get agreedLevel(): number {
    return this.#agreedLevel
  }

  /** Adds a message to the batch that `flush` sends. Returns true if it is the first. */
  addToBatch(message: Message): boolean {
    return this.#batch.push(message) === 1
  }

  /** Sends the batch, as one frame if it fits. If it cannot be sent, drops it and reports that asynchronously. */
  flush(encoder: FrameEncoder): void {
    const messages = this.#batch
    this.#batch = []
    if (this.#stream === undefined || this.#stream.queuedBytes >= this.#options.limits.sendQueueBytesMax) {
      this.#drop(messages)
      return
    }
    this.#sendOrSplit(messages, encoder)
  }

  /** Replaces the URLs. An open stream is kept. */
  setUrls(urls: readonly string[]): void {
    if (urls.length === this.#urls.length && urls.every((url, i) => url === this.#urls[i])) return
    // Snapshots are sent to the URL of the open stream.
    this.#urlIndex = this.#stream === undefined ? 0 : Math.max(0, urls.indexOf(this.url))
    this.#urls = urls
    this.#isBackoffSkippable = true
    this.dialNow()
  }

  /**
   * Skips the backoff after failed attempts, for example because the peer has dialled us. The backoff after a stream that broke too soon
   * still applies. Otherwise two incompatible members would redial each other without pause.
   */
  dialNow(): void {
    if (this.#timer === undefined || !this.#isBackoffSkippable) return
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#startRound()
  }

  status(): RemoteStatus {
    const stream = this.#stream
    return {
      id: this.id,
      urls: this.#urls,
      connectedSinceMs: stream === undefined ? undefined : this.#connectedSinceMs,
      queuedBytes: stream?.queuedBytes ?? 0,
      lastFailure: this.#lastFailure,
      traffic: this.#traffic,
    }
  }

  /** Flushes queued data for a short time, then closes and calls `done`. No more events are reported. */
  close(done: () => void): void {
    this.#isClosing = true
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#cancelDial?.()
    this.#cancelDial = undefined
    if (this.#stream === undefined) {
      done()
      return
    }
    this.#onClosed = done
    this.#stream.end(new PeerError('MUSTER_PEER_CLOSED', 'we closed the stream'))
  }

  #sendOrSplit(messages: readonly Message[], encoder: FrameEncoder): void {
    const { frameBytesMax } = this.#options.limits
    const frame = encoder.encode(messages, this.#agreedLevel)
    if (frame.bytes <= frameBytesMax) {
      this.#send(frame, messages)
    } else if (messages.length > 1) {
      for (const message of messages) this.#sendOrSplit([message], encoder)
    } else {
      this.#log.warn(
        this.id,
        'frame too long',
        { remote: this.id, kind: messages[0]?.kind, bytes: frame.bytes, bytesMax: frameBytesMax },
        'cannot send a message to another member: it is longer than a frame may be',
      )
      // A retry would be too long as well, so the message is not reported as unsent.
      this.#countDropped(1)
    }
  }

  #send(frame: Frame, messages: readonly Message[]): void {
    const stream = this.#stream
    const fits = stream !== undefined && stream.queuedBytes + frame.bytes <= this.#options.limits.sendQueueBytesMax
    if (!fits || !stream.write(frame.parts)) {
      this.#drop(messages)
      return
    }
    for (const traffic of [this.#traffic, this.#total]) {
      traffic.sentMessages += messages.length
      traffic.sentBytes += frame.bytes
      traffic.sentAppends += frame.appends
    }
  }

  /** Counts messages that were never written to the socket, and keeps the proposals among them for the report. */
  #drop(messages: readonly Message[]): void {
    for (const message of messages) if (message.kind === 'propose') this.#unsentProposals.push(message)
    this.#countDropped(messages.length)
  }

  #countDropped(dropped: number): void {
    this.#traffic.droppedMessages += dropped
    this.#total.droppedMessages += dropped
    this.#reportUnreachable()
  }

  /** Reports in a microtask, so that drops are coalesced and the callback never runs inside a `Transport` method. */
  #reportUnreachable(): void {
    if (this.#isReportScheduled) return
    this.#isReportScheduled = true
    queueMicrotask(() => {
      const unsent = this.#unsentProposals
      this.#isReportScheduled = false
      this.#unsentProposals = []
      if (!this.#isClosing) this.#options.events.onUnreachable(this.id, unsent)
    })
  }

  #startRound(): void {
    this.#triesLeft = this.#urls.length
    this.#isRoundRefused = true
    this.#dial()
  }

  #dial(): void {
    const { identity, limits, tls } = this.#options
    const { url } = this
    this.#cancelDial = dial({ url, to: this.id, identity, timeoutMs: limits.dialTimeoutMs, tls }, (result) => {
      this.#cancelDial = undefined
      if ('socket' in result) this.#onStreamOpened(result, url)
      else this.#onDialFailed(result.error)
    })
  }

  #onStreamOpened({ socket, agreedLevel }: Extract<DialResult, { socket: unknown }>, url: string): void {
    // The URLs may have changed during the attempt.
    this.#urlIndex = Math.max(0, this.#urls.indexOf(url))
    const { clock, limits, log } = this.#options
    const stream = new Stream(socket, 'dialler', limits, clock, {
      onFrame: () => {},
      onRoundTrip: (ms) => this.#roundTrips.observe({ To: this.id }, ms / 1000),
      onClosed: (cause) => this.#onStreamClosed(cause),
    })
    this.#stream = stream
    this.#connectedSinceMs = clock.monotonicMs()
    this.#startGraceEndMs = Number.NEGATIVE_INFINITY
    this.#agreedLevel = agreedLevel
    this.#mayHaveExited = true
    this.#lastFailure = undefined
    this.#loggedFailure = undefined
    log.info({ remote: this.id, url }, 'connected to another member')
    this.#options.onPeerReached?.(this.id, url)
    this.#options.events.onConnected()
  }

  #onStreamClosed(cause: Error): void {
    const { clock, limits } = this.#options
    this.#stream = undefined
    if (this.#isClosing) {
      this.#onClosed?.()
      return
    }
    this.#recordFailure(cause, 'lost the connection to another member')
    this.#reportUnreachable()
    if (clock.monotonicMs() - this.#connectedSinceMs >= limits.stableStreamMs) {
      this.#failedRounds = 0
      this.#startRound()
    } else {
      this.#isBackoffSkippable = false
      this.#scheduleRound()
    }
  }

  #onDialFailed(error: PeerError): void {
    this.#recordFailure(error, 'cannot connect to another member')
    if (error.code !== 'MUSTER_PEER_REFUSED') this.#isRoundRefused = false
    if (error.code === 'MUSTER_PEER_REMOVED') this.#options.onRemoved(this.id)
    if (this.#isClosing) return
    this.#urlIndex = (this.#urlIndex + 1) % this.#urls.length
    this.#triesLeft--
    if (this.#triesLeft > 0) {
      this.#dial()
      return
    }
    if (this.#isRoundRefused && this.#mayHaveExited) {
      this.#mayHaveExited = false
      this.#options.events.onPeerGone(this.id)
    }
    this.#isBackoffSkippable = true
    this.#scheduleRound()
  }

  #scheduleRound(): void {
    const { limits, random } = this.#options
    this.#failedRounds++
    const fullMs = exponentialDelayMs(this.#failedRounds, limits.backoffMsMax, limits.backoffMsMin)
    this.#timer = setTimeout(
      () => {
        this.#timer = undefined
        this.#startRound()
      },
      fullMs * (0.5 + random() / 2),
    )
  }

  #recordFailure(cause: Error, message: string): void {
    const code = cause instanceof PeerError ? cause.code : 'MUSTER_PEER_CLOSED'
    const { clock, log } = this.#options
    this.#lastFailure = { code, message: cause.message }
    const failure = NOT_STARTED_CODES.has(code) && clock.monotonicMs() < this.#startGraceEndMs ? 'notStarted' : code
    if (failure === this.#loggedFailure) return
    this.#loggedFailure = failure
    const fields = { remote: this.id, url: this.url, code }
    if (failure === 'notStarted') log.info(fields, 'waiting for another member to start')
    else this.#log.warn(this.id, code, { ...fields, reason: cause.message }, message)
  }
}
