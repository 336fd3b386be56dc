/**
 * Connects to an instance and pipes the connection of a consumer (a client of the service) to it in both directions, with backpressure.
 *
 * Half-closes and resets are passed on unchanged.
 */

import { connect, type Socket } from 'node:net'
import type { ServiceInstance } from '../../catalog/record.ts'
import { dnsCache } from '../../platform/dns-cache.ts'

/** The TCP keep-alive delay, which detects peers that vanish without closing the connection. */
const KEEP_ALIVE_MS = 30_000

/** Connects to an instance. @throws the connection error, an Error on timeout, or the signal's reason. */
export function connectTo({ host, port }: ServiceInstance, timeoutMs: number, signal?: AbortSignal): Promise<Socket> {
  return new Promise((done, failed) => {
    const socket = connect({ host, port, lookup: dnsCache.lookupInstance, allowHalfOpen: true, noDelay: true })
    const end = (): void => {
      clearTimeout(timer)
      socket.off('error', fail)
      signal?.removeEventListener('abort', abort)
    }
    const fail = (error: Error): void => {
      end()
      socket.on('error', () => {})
      socket.destroy()
      failed(error)
    }
    const abort = (): void => fail(signal?.reason as Error)
    const timer = setTimeout(() => fail(new Error(`no connection to ${host}:${port} in ${timeoutMs} ms`)), timeoutMs)
    signal?.addEventListener('abort', abort, { once: true })
    socket.once('error', fail)
    socket.once('connect', () => {
      end()
      socket.setKeepAlive(true, KEEP_ALIVE_MS)
      done(socket)
    })
    if (signal?.aborted) abort()
  })
}

/** Resets a connection, so that the peer does not mistake truncated data for complete data. */
export function resetSocket(socket: Socket): void {
  // During a socket shutdown the OS refuses a reset, and Node.js then never closes the socket. All data has been written by then.
  const isShuttingDown = socket.writableEnded && socket.writableLength === 0 && !socket.writableFinished
  if (isShuttingDown) socket.destroy()
  else socket.resetAndDestroy()
}

/** How a relay ended. */
export type RelayEnd =
  /** The instance broke the connection before any byte was sent either way. The consumer's connection is still usable. */
  | { readonly kind: 'untouched'; readonly error: Error }
  /** Both sides are closed. */
  | { readonly kind: 'closed' }

/** Bytes from the consumer to the instance (`up`), and back (`down`). */
export interface ByteCounts {
  readonly up: number
  readonly down: number
}

export class Relay {
  /** Never rejects. */
  readonly ended: Promise<RelayEnd>
  readonly #consumer: Socket
  readonly #instance: Socket
  readonly #resolveEnded: (end: RelayEnd) => void
  readonly #listeners: readonly [Socket, string, (error: Error) => void][]
  #openSockets = 2

  /** @param consumer A paused socket. The caller must keep an error listener on it at all times. */
  constructor(consumer: Socket, instance: Socket) {
    this.#consumer = consumer
    this.#instance = instance
    const { promise, resolve } = Promise.withResolvers<RelayEnd>()
    this.ended = promise
    this.#resolveEnded = resolve
    const closed = (): void => this.#onClose()
    this.#listeners = [
      [instance, 'error', (error) => this.#onInstanceError(error)],
      [consumer, 'error', () => resetSocket(instance)],
      [instance, 'close', closed],
      [consumer, 'close', closed],
    ]
    for (const [socket, name, listener] of this.#listeners) socket.on(name, listener)
    if (consumer.destroyed) {
      instance.destroy()
      this.#openSockets -= 1
      return
    }
    consumer.pipe(instance)
    instance.pipe(consumer)
  }

  get byteCounts(): ByteCounts {
    return { up: this.#instance.bytesWritten, down: this.#instance.bytesRead }
  }

  /** Resets both connections. */
  reset(): void {
    resetSocket(this.#instance)
    resetSocket(this.#consumer)
  }

  #onInstanceError(error: Error): void {
    const { up, down } = this.byteCounts
    const untouched = up === 0 && down === 0 && !this.#consumer.destroyed
    if (!untouched) {
      // With a normal close, a truncated response would look complete.
      resetSocket(this.#consumer)
      return
    }
    for (const [socket, name, listener] of this.#listeners) socket.off(name, listener)
    this.#instance.on('error', () => {})
    this.#consumer.unpipe(this.#instance)
    this.#instance.unpipe(this.#consumer)
    this.#consumer.pause()
    this.#instance.destroy()
    this.#resolveEnded({ kind: 'untouched', error })
  }

  #onClose(): void {
    this.#openSockets -= 1
    if (this.#openSockets === 0) this.#resolveEnded({ kind: 'closed' })
    // One side is gone. If the other side has not been sent a FIN, reset it.
    else if (this.#instance.destroyed && !this.#consumer.writableEnded) resetSocket(this.#consumer)
    else if (this.#consumer.destroyed && !this.#instance.writableEnded) resetSocket(this.#instance)
  }
}
