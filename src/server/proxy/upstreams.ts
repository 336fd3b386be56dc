/**
 * The proxy's connections to the members, with one undici pool for each client URL. It also closes sockets whose writes have stalled.
 */

import type { Socket } from 'node:net'
import type { ConnectionOptions } from 'node:tls'
import { buildConnector, type Dispatcher, Pool } from 'undici'
import type { ConnectionGuard } from '../../client/failover/cluster-guard.ts'
import { CONNECT_MS_MAX } from '../../client/options.ts'
import { withClusterCheck } from '../../client/transport/connector.ts'
import { dnsCache } from '../../platform/dns-cache.ts'
import { verifyingOptions } from '../../platform/tls-trust.ts'

/** TLS options for connections to members. They are fetched for each connection, since certificates change. */
export interface UpstreamTls {
  connectOptions(): Pick<ConnectionOptions, 'secureContext' | 'rejectUnauthorized' | 'checkServerIdentity'>
}

export interface UpstreamOptions {
  /** The connect timeout. 0 leaves it to the system. */
  readonly dialTimeoutMs: number
  /** How long a member may go without reading any bytes of a request. 0 means no limit. */
  readonly writeTimeoutMs: number
  /** How long a member may go without sending any bytes of a response. 0 means no limit. */
  readonly readTimeoutMs: number
  readonly tls?: UpstreamTls | undefined
  /** Verifies the cluster behind each new connection. Omitted if the user gave all URLs. */
  readonly guard?: ConnectionGuard
}

/** The limit for response headers. A redirect repeats the request's URL, which may be as long as the request headers. */
const HEADER_BYTES_MAX = 256 * 1024

/** The keep-alive timeout. With undici's default of 4 s, each renewal by an agent would cost a handshake. */
const KEEP_ALIVE_MS = 30_000

/**
 * undici takes the TLS server name from the `Host` header, which here is the client's name for the proxy, and reconnects whenever it
 * changes. So all requests get the same placeholder name. The connector drops it, and verifies the host of the member's URL.
 */
class MemberPool extends Pool {
  override dispatch(options: Dispatcher.DispatchOptions, handler: Dispatcher.DispatchHandler): boolean {
    const named = { ...options, servername: 'member' }
    return super.dispatch(named, handler)
  }
}

interface SocketProgress {
  readonly queuedBytes: number
  readonly writtenBytes: number
}

export class Upstreams {
  readonly #options: UpstreamOptions
  readonly #pools = new Map<string, Pool>()
  /** The pools of removed members that still have requests in flight. */
  readonly #drainingPools = new Set<Pool>()
  /** The write progress of each open socket at the last check. */
  readonly #sockets = new Map<Socket, SocketProgress>()
  readonly #stallTimer: NodeJS.Timeout | undefined

  constructor(options: UpstreamOptions) {
    this.#options = options
    if (options.writeTimeoutMs > 0) this.#stallTimer = setInterval(() => this.#destroyStalled(), options.writeTimeoutMs)
  }

  /** Returns the connection pool for one client URL. */
  dispatcherFor(url: string): Dispatcher {
    let pool = this.#pools.get(url)
    if (pool === undefined) {
      const { readTimeoutMs } = this.#options
      pool = new MemberPool(url, {
        allowH2: false,
        pipelining: 1,
        keepAliveTimeout: KEEP_ALIVE_MS,
        headersTimeout: readTimeoutMs,
        bodyTimeout: readTimeoutMs,
        maxHeaderSize: HEADER_BYTES_MAX,
        connect: this.#connect,
      })
      this.#pools.set(url, pool)
    }
    return pool
  }

  /** Closes the pools of members that are not in the list. Requests in flight may finish. */
  retainOnly(urls: readonly string[]): void {
    for (const [url, pool] of this.#pools) {
      if (urls.includes(url)) continue
      this.#pools.delete(url)
      this.#drainingPools.add(pool)
      void pool.close().finally(() => this.#drainingPools.delete(pool))
    }
  }

  /** Aborts all requests and closes all connections. */
  async close(): Promise<void> {
    clearInterval(this.#stallTimer)
    const pools = [...this.#pools.values(), ...this.#drainingPools]
    this.#pools.clear()
    await Promise.all(pools.map((pool) => pool.destroy().catch(() => {})))
  }

  readonly #connect: buildConnector.connector = ({ servername: _, ...target }, done) => {
    const { dialTimeoutMs, tls, guard } = this.#options
    const origin = `${target.protocol}//${target.host}`
    const secure = target.protocol === 'https:' ? verifyingOptions(tls?.connectOptions()) : undefined
    const connect = buildConnector({ ...secure, lookup: dnsCache.lookup, timeout: dialTimeoutMs, allowH2: false })
    const connected: buildConnector.Callback = (...result) => {
      const [error, socket] = result
      if (error === null) {
        this.#sockets.set(socket, { queuedBytes: 0, writtenBytes: 0 })
        socket.once('close', () => this.#sockets.delete(socket))
      }
      done(...result)
    }
    dnsCache
      .preResolve(origin, dialTimeoutMs || undefined)
      .then(() => connect(target, guard ? withClusterCheck(guard, origin, CONNECT_MS_MAX, connected) : connected))
      .catch((error: Error) => done(error, null))
  }

  /** Destroys each socket that has bytes to write but has written none since the last check. */
  #destroyStalled(): void {
    for (const [socket, before] of this.#sockets) {
      const now = { queuedBytes: socket.writableLength, writtenBytes: socket.bytesWritten }
      this.#sockets.set(socket, now)
      if (now.queuedBytes > 0 && now.queuedBytes === before.queuedBytes && now.writtenBytes === before.writtenBytes) {
        socket.destroy(new Error(`the member took no bytes for ${this.#options.writeTimeoutMs} ms`))
      }
    }
  }
}
