/**
 * One upgraded connection between two members: framing, keep-alives and closing.
 *
 * Each end sends a keep-alive every `keepAliveMs`. The acceptor also replies immediately to each keep-alive of the dialler, which measures
 * the round trip. Silence is counted in timer ticks instead of clock time, so a process that was itself suspended counts only one tick and
 * does not time out the other end.
 */
import type { Duplex } from 'node:stream'
import type { Clock } from '../replica/ports.ts'
import { PeerError } from './errors.ts'
import { FrameDecoder, KEEP_ALIVE_FRAME } from './frame.ts'
import type { PeerLimits } from './options.ts'

/** Frames up to this size are joined into one buffer, because the copy costs less than writing several buffers. */
const JOINED_BYTES_MAX = 16 * 1024

/** The callbacks through which a stream notifies its owner. */
export interface StreamEvents {
  /** Receives the content of a frame that is not a keep-alive. May call `close`. */
  onFrame(content: Buffer): void
  /** Reports the round-trip time of a keep-alive. Called only at the dialler. */
  onRoundTrip?(ms: number): void
  /** Called last, when the socket is closed. `cause` is the reason: `MUSTER_PEER_CLOSED` if the other end closed it. */
  onClosed(cause: Error): void
}

export class Stream {
  readonly #socket: Duplex
  readonly #events: StreamEvents
  readonly #clock: Clock
  readonly #decoder: FrameDecoder
  readonly #repliesToKeepAlive: boolean
  readonly #silentTicksMax: number
  readonly #closeTimeoutMs: number
  readonly #ticker: NodeJS.Timeout
  #silentTicks = 0
  /** Acceptor only: a keep-alive was sent as a reply since the last tick, so the next tick need not send one. */
  #hasReplied = false
  /** When the unacknowledged keep-alive was sent; undefined if none is outstanding. */
  #pingSentMs: number | undefined
  #closeCause: Error | undefined
  #isClosed = false
  #deadline: NodeJS.Timeout | undefined

  /** Takes over a socket whose handshake is done. `role` is our side: the dialler sends keep-alives, and the acceptor replies. */
  constructor(socket: Duplex, role: 'dialler' | 'acceptor', limits: PeerLimits, clock: Clock, events: StreamEvents) {
    this.#socket = socket
    this.#events = events
    this.#clock = clock
    this.#decoder = new FrameDecoder(role === 'acceptor' ? limits.frameBytesMax : 0)
    this.#repliesToKeepAlive = role === 'acceptor'
    this.#silentTicksMax = Math.ceil(limits.keepAliveTimeoutMs / limits.keepAliveMs)
    this.#closeTimeoutMs = limits.closeTimeoutMs
    socket.on('data', (chunk: Buffer) => this.#onData(chunk))
    // A peer that half-closes has sent everything, and no longer reads.
    socket.on('end', () => socket.destroy())
    socket.on('error', (error) => {
      this.#closeCause ??= new PeerError('MUSTER_PEER_CLOSED', `the stream broke: ${error.message}`, error)
    })
    socket.on('close', () => this.#onClose())
    this.#ticker = setInterval(() => this.#onTick(), limits.keepAliveMs)
    if (role === 'dialler') this.#ping()
  }

  /** Bytes that were written but that the kernel has not accepted yet. */
  get queuedBytes(): number {
    return this.#socket.writableLength
  }

  /** Sends a frame, given in parts. Never blocks, so the caller must check `queuedBytes`. Returns false, and sends nothing, once closing. */
  write(parts: readonly Buffer[]): boolean {
    if (!this.#socket.writable) return false
    if (parts.length === 1) {
      this.#socket.write(parts[0] as Buffer)
      return true
    }
    let bytes = 0
    for (const part of parts) bytes += part.length
    if (bytes <= JOINED_BYTES_MAX) {
      this.#socket.write(Buffer.concat(parts, bytes))
      return true
    }
    this.#socket.cork()
    for (const part of parts) this.#socket.write(part)
    this.#socket.uncork()
    return true
  }

  /**
   * Ends the stream once the other end has read the queued data, or after `closeTimeoutMs`. `onClosed` follows with `cause`. The socket is
   * not destroyed right after the flush, because unread keep-alives would cause a TCP reset, which may overtake our last frame.
   */
  end(cause: Error): void {
    this.#closeCause ??= cause
    if (this.#isClosed || this.#deadline !== undefined) return
    this.#deadline = setTimeout(() => this.#socket.destroy(), this.#closeTimeoutMs)
    this.#socket.end()
  }

  /** Closes at once, and discards queued data. `onClosed` follows with `cause`. */
  close(cause: Error): void {
    this.#closeCause ??= cause
    this.#socket.destroy()
  }

  #onData(chunk: Buffer): void {
    if (this.#closeCause !== undefined) return
    this.#silentTicks = 0
    try {
      this.#decoder.push(chunk, this.#onFrame)
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      this.close(error)
    }
  }

  readonly #onFrame = (content: Buffer): boolean => {
    if (content.length > 0) this.#events.onFrame(content)
    else if (!this.#repliesToKeepAlive) this.#onKeepAliveReply()
    else this.#hasReplied = this.#sendKeepAlive()
    return this.#closeCause === undefined
  }

  #onKeepAliveReply(): void {
    if (this.#pingSentMs === undefined) return
    const tripMs = this.#clock.monotonicMs() - this.#pingSentMs
    this.#pingSentMs = undefined
    this.#events.onRoundTrip?.(tripMs)
  }

  #onTick(): void {
    this.#silentTicks++
    if (this.#silentTicks > this.#silentTicksMax) {
      this.close(new PeerError('MUSTER_PEER_SILENT', 'timed out waiting for a keep-alive'))
    } else if (!this.#repliesToKeepAlive) {
      this.#ping()
    } else if (!this.#hasReplied) {
      this.#sendKeepAlive()
    }
    this.#hasReplied = false
  }

  #ping(): void {
    if (this.#sendKeepAlive()) this.#pingSentMs ??= this.#clock.monotonicMs()
  }

  /** Skipped while data are queued: a keep-alive would arrive late, and the queued data already show that we are alive. */
  #sendKeepAlive(): boolean {
    if (!this.#socket.writable || this.#socket.writableLength > 0) return false
    this.#socket.write(KEEP_ALIVE_FRAME)
    return true
  }

  #onClose(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    clearInterval(this.#ticker)
    clearTimeout(this.#deadline)
    this.#closeCause ??= new PeerError('MUSTER_PEER_CLOSED', 'the other end closed the stream')
    this.#events.onClosed(this.#closeCause)
  }
}
