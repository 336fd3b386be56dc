/**
 * The open connections to instances: a pool for HTTP/1.1, and one session for HTTP/2.
 *
 * They belong to an instance's listing. When that ends, each of them closes as soon as it is idle.
 */

import { type ClientHttp2Session, connect, type Http2Session } from 'node:http2'
import type { Socket } from 'node:net'
import { Pool } from 'undici'
import type { Backend } from '../pool.ts'
import { connectTo } from '../relay.ts'

/** As large as a request's or response's headers may be. */
export const HEADER_BYTES_MAX = 64 * 1024
export const SESSION_OPTIONS = {
  // In MiB. With the default of 10, a few hundred streams that wait for a slow reader would make a session refuse all others.
  maxSessionMemory: 1024,
  // The size of the headers is the limit, not their number.
  maxHeaderListPairs: HEADER_BYTES_MAX,
  // Whether a header may be repeated is for the two ends to decide.
  strictSingleValueFields: false,
} as const
/**
 * An idle connection must be closed here first, or a request could cross the instance's close and fail. gunicorn waits only two seconds.
 * An instance that sends `Keep-Alive: timeout` is taken at its word.
 */
const IDLE_MS = 1_000
/** Sockets come from `connectTo`, so this only fills the place of an address. */
const ORIGIN = 'http://instance'

export class InstanceConnections {
  readonly #connectMs: number
  readonly #pools = new WeakMap<AbortSignal, Pool>()
  readonly #sessions = new WeakMap<AbortSignal, Promise<ClientHttp2Session>>()

  constructor(connectMs: number) {
    this.#connectMs = connectMs
  }

  poolOf({ instance, listing: { signal } }: Backend): Pool {
    const known = this.#pools.get(signal)
    if (known !== undefined) return known
    const pool = new Pool(ORIGIN, {
      allowH2: false,
      keepAliveTimeout: IDLE_MS,
      maxHeaderSize: HEADER_BYTES_MAX,
      // Only the consumer knows how long a response may take.
      headersTimeout: 0,
      bodyTimeout: 0,
      connect: (_, done) => {
        connectTo(instance, this.#connectMs).then(
          (socket) => done(null, socket),
          (error: Error) => done(error, null),
        )
      },
    })
    this.#pools.set(signal, pool)
    signal.addEventListener('abort', () => void pool.close())
    return pool
  }

  /** @throws if the instance cannot be reached, or does not speak HTTP/2. */
  async sessionOf(backend: Backend): Promise<ClientHttp2Session> {
    const { signal } = backend.listing
    const known = this.#sessions.get(signal)
    const session = await (known ?? this.#openSession(backend, signal))
    if (known === undefined || !(session.closed || session.destroyed)) return session
    if (this.#sessions.get(signal) === known) this.#sessions.delete(signal)
    return this.sessionOf(backend)
  }

  #openSession(backend: Backend, unlisted: AbortSignal): Promise<ClientHttp2Session> {
    const opening = this.#handshake(backend, unlisted)
    this.#sessions.set(unlisted, opening)
    opening.catch(() => this.#sessions.delete(unlisted))
    return opening
  }

  /** Waits for the instance's settings, so that no request is lost to a server of another protocol. */
  async #handshake({ instance }: Backend, unlisted: AbortSignal): Promise<ClientHttp2Session> {
    const socket = await connectTo(instance, this.#connectMs, unlisted)
    const session = connect(ORIGIN, { ...SESSION_OPTIONS, createConnection: () => socket })
    const close = (): void => session.close()
    unlisted.addEventListener('abort', close)
    session.once('close', () => unlisted.removeEventListener('abort', close))
    failWithSocket(session, socket)
    using _timeout = setTimeout(() => session.destroy(), this.#connectMs)
    await new Promise((done, failed) => {
      const message = 'the consumer uses HTTP/2 without TLS, and the instance did not answer in that protocol'
      session.once('remoteSettings', done).once('close', () => failed(new Error(message)))
    })
    return session
  }
}

/** Makes sure that when the socket ends or breaks, each unfinished stream of its session ends with an error code. */
export function failWithSocket(session: Http2Session, socket: Socket): void {
  // A session does not notice that a half-open socket has ended.
  socket.allowHalfOpen = false
  // After GOAWAY, a session would take a reset for a normal close.
  socket.prependListener('error', (error) => session.destroy(error))
  session.on('error', () => {})
}
