/**
 * One connection of a lean client, from its handshake to its end.
 *
 * Owns: the socket, and the limits of its handshake. Leaves to others: which request comes next (lean-pool).
 *
 * undici gets the socket only when it is ready. It would connect for one request, and close the connection if that one has given up meanwhile.
 */

import type { Socket } from 'node:net'
import { Client, type Dispatcher, errors } from 'undici'
import { CONNECT_MS_MAX } from '../options.ts'
import type { Connector } from './connector.ts'

/** A connection without a request is closed after so long. Milliseconds. */
export const IDLE_MS_MAX = 30_000

/** The connection ended before the request was written. */
export class ClosedEarly extends errors.UndiciError {
  override readonly message = 'other side closed'
}

export class LeanConnection {
  /** `streaming`: the caller reads a long answer at its own pace. */
  state: 'connecting' | 'idle' | 'busy' | 'streaming' | 'closed' = 'connecting'
  hasAnswered = false
  readonly #origin: string
  readonly #changed: (failure?: Error) => void
  #socket: Socket | undefined
  #client: Client | undefined
  #timer: NodeJS.Timeout | undefined

  /** @param changed It is ready or closed. With a failure: it could not be made, or not in time. */
  constructor(origin: string, changed: (failure?: Error) => void) {
    this.#origin = origin
    this.#changed = changed
  }

  /** undici holds a request back for a turn of the event loop. */
  get hasUnsent(): boolean {
    return (this.#client?.stats.pending ?? 0) > 0
  }

  /** @param handshakeMsMax A server that has taken the TCP connection may be only busy, and gets so long for TLS. */
  open(connector: Connector, handshakeMsMax: number): void {
    const { protocol, host, hostname, port } = new URL(this.#origin)
    const overdue = (): void => {
      const error = new errors.ConnectTimeoutError(
        `Connect Timeout Error (attempted address: ${host}, timeout: ${CONNECT_MS_MAX}ms)`,
      )
      if (this.#socket?.connecting === true) this.#end(error)
      else {
        this.#after(Math.max(0, handshakeMsMax - CONNECT_MS_MAX), this.close)
        this.#changed(error)
      }
    }
    connector(
      { protocol, host, hostname: hostname.replace(/^\[|\]$/g, ''), port },
      (error, socket) => (error === null ? this.#ready(socket) : this.#end(error)),
      (socket) => {
        this.#socket = socket
        if (this.state === 'closed') socket.destroy()
        else this.#after(CONNECT_MS_MAX, overdue)
      },
    )
  }

  /** @throws ClosedEarly; what undici throws. */
  request(options: Dispatcher.RequestOptions): Promise<Dispatcher.ResponseData> {
    this.state = 'busy'
    this.#client ??= this.#handOver(this.#socket as Socket)
    // By default undici closes the connection after a HEAD.
    return this.#client.request({ ...options, reset: false })
  }

  /** Resolves when all of the answer has arrived, or the connection has ended. */
  async drained(): Promise<void> {
    const client = this.#client
    if (client === undefined || client.stats.size === 0) return
    const { promise, resolve } = Promise.withResolvers<unknown>()
    client.on('drain', resolve).on('disconnect', resolve)
    await promise
    client.off('drain', resolve).off('disconnect', resolve)
  }

  readonly close = (): void => {
    void this.#client?.destroy()
    this.#end()
  }

  #ready(socket: Socket): void {
    this.#socket = socket.on('error', () => {})
    if (this.state === 'closed') socket.destroy()
    else {
      // What a server says unasked is its goodbye.
      socket.once('close', () => this.#end()).on('readable', this.close)
      socket.unref?.()
      this.#after(IDLE_MS_MAX, this.close)
      this.state = 'idle'
      this.#changed()
    }
  }

  #handOver(socket: Socket): Client {
    clearTimeout(this.#timer)
    socket.off('readable', this.close).ref?.()
    let asked = 0
    return new Client(this.#origin, {
      allowH2: false,
      keepAliveTimeout: IDLE_MS_MAX,
      connect: (_target, done) =>
        queueMicrotask(() => (asked++ > 0 || socket.destroyed ? done(new ClosedEarly(), null) : done(null, socket))),
    })
  }

  #end(failure?: Error): void {
    if (this.state === 'closed') return
    this.state = 'closed'
    clearTimeout(this.#timer)
    this.#socket?.destroy()
    this.#changed(failure)
  }

  #after(ms: number, act: () => void): void {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(act, ms).unref()
  }
}
