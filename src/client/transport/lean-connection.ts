/**
 * One connection of a lean client (option `lean`: an agent that mostly renews TTLs and keeps few connections): its socket, handshake
 * timeouts and state. `lean-pool.ts` assigns requests to it.
 *
 * undici gets the socket only once it is connected. By itself undici connects for a single request, and closes the connection if that
 * request has timed out meanwhile.
 */

import type { Socket } from 'node:net'
import { Client, type Dispatcher, errors } from 'undici'
import { CONNECT_MS_MAX } from '../options.ts'
import type { Connector } from './connector.ts'

/** An idle connection is closed after this time. */
export const IDLE_MS_MAX = 30_000

/** The connection ended before the request was written. */
export class ClosedEarlyError extends errors.UndiciError {
  override readonly message = 'other side closed'
}

export class LeanConnection {
  /** `streaming` means that the caller is reading a long response at its own pace. */
  state: 'connecting' | 'idle' | 'busy' | 'streaming' | 'closed' = 'connecting'
  hasResponded = false
  readonly #origin: string
  readonly #onChange: (failure?: Error) => void
  #socket: Socket | undefined
  #client: Client | undefined
  #timer: NodeJS.Timeout | undefined

  /** @param onChange Called when the connection is ready or closed, or with an error if connecting failed or timed out. */
  constructor(origin: string, onChange: (failure?: Error) => void) {
    this.#origin = origin
    this.#onChange = onChange
  }

  /** Whether undici has a request that it has not written yet. It delays each by one iteration of the event loop. */
  get hasUnsentRequest(): boolean {
    return (this.#client?.stats.pending ?? 0) > 0
  }

  /** @param handshakeMsMax The longer timeout for TLS, since a server that has accepted the TCP connection may only be busy. */
  open(connector: Connector, handshakeMsMax: number): void {
    const { protocol, host, hostname, port } = new URL(this.#origin)
    const onTimeout = (): void => {
      const error = new errors.ConnectTimeoutError(
        `Connect Timeout Error (attempted address: ${host}, timeout: ${CONNECT_MS_MAX}ms)`,
      )
      if (this.#socket?.connecting === true) this.#end(error)
      else {
        this.#setTimer(Math.max(0, handshakeMsMax - CONNECT_MS_MAX), this.close)
        this.#onChange(error)
      }
    }
    connector(
      { protocol, host, hostname: hostname.replace(/^\[|\]$/g, ''), port },
      (error, socket) => (error === null ? this.#onConnected(socket) : this.#end(error)),
      (socket) => {
        this.#socket = socket
        if (this.state === 'closed') socket.destroy()
        else this.#setTimer(CONNECT_MS_MAX, onTimeout)
      },
    )
  }

  /** @throws ClosedEarlyError, or undici's error. */
  request(options: Dispatcher.RequestOptions): Promise<Dispatcher.ResponseData> {
    this.state = 'busy'
    this.#client ??= this.#createClient(this.#socket as Socket)
    // By default undici closes the connection after a HEAD.
    return this.#client.request({ ...options, reset: false })
  }

  /** Resolves when the whole response has arrived, or the connection has ended. */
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

  #onConnected(socket: Socket): void {
    this.#socket = socket.on('error', () => {})
    if (this.state === 'closed') socket.destroy()
    else {
      // Unsolicited data means that the server is closing the connection.
      socket.once('close', () => this.#end()).on('readable', this.close)
      socket.unref?.()
      this.#setTimer(IDLE_MS_MAX, this.close)
      this.state = 'idle'
      this.#onChange()
    }
  }

  #createClient(socket: Socket): Client {
    clearTimeout(this.#timer)
    socket.off('readable', this.close).ref?.()
    let connects = 0
    return new Client(this.#origin, {
      allowH2: false,
      keepAliveTimeout: IDLE_MS_MAX,
      connect: (_target, done) =>
        queueMicrotask(() =>
          connects++ > 0 || socket.destroyed ? done(new ClosedEarlyError(), null) : done(null, socket),
        ),
    })
  }

  #end(failure?: Error): void {
    if (this.state === 'closed') return
    this.state = 'closed'
    clearTimeout(this.#timer)
    this.#socket?.destroy()
    this.#onChange(failure)
  }

  #setTimer(ms: number, callback: () => void): void {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(callback, ms).unref()
  }
}
