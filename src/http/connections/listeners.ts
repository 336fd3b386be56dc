/**
 * A group of node:http servers that share one request handler and one connection limit, and shut down together.
 *
 * This file configures `node:http`, listens and closes. `parser-fallback.ts` handles input that the parser rejects.
 */

import assert from 'node:assert'
import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import { createServer, type Server, type ServerOptions } from 'node:http'
import { type AddressInfo, Socket } from 'node:net'
import { type Duplex, duplexPair } from 'node:stream'
import type { Log } from '../../platform/logger.ts'
import { declineUpgrade, keepParsingAfterUpgradeOffers } from '../../platform/upgrade-offers.ts'
import type { ClientTable } from '../clients/client-table.ts'
import type { FallbackServer, FastPathHandler } from '../fast-path/connection.ts'
import { FastPathConnections } from '../fast-path/connections.ts'
import { SlowPathConnection } from '../fast-path/slow-path.ts'
import type { HttpLimits } from '../limits.ts'
import { EtcdResponse } from '../response/etcd-response.ts'
import { logFailures } from '../response/internal-errors.ts'
import type { HttpListener } from '../routing/request-listener.ts'
import { ConnectionLimit } from './connection-limit.ts'
import { allowHalfClose, allowsHalfClose, closeAfterLastResponse } from './half-close.ts'
import { connectionEventName, handleParseErrors, reparseConnection } from './parser-fallback.ts'
import { serializeRequests } from './pipelining.ts'
import { RelayedConnection } from './relayed-connection.ts'

/** How long a connection is idle before TCP keep-alive probes begin. */
const KEEP_ALIVE_PROBE_MS = 30_000
/** How often idle connections are closed during shutdown. */
const CLOSE_POLL_INTERVAL_MS = 20
/** The port of a URL that does not specify one. */
const DEFAULT_PORTS: Readonly<Record<string, number>> = { 'http:': 80, 'https:': 443 }

/**
 * Creates the server for an https URL, from the same options as `node:http`. `alsoPlain` is true if the server must also serve unencrypted
 * HTTP on the same address.
 */
export type MakeSecureServer = (options: ServerOptions, listener: HttpListener, alsoPlain: boolean) => Server

export interface ListenersOptions {
  readonly listener: HttpListener
  readonly limits: HttpLimits
  readonly log: Log
  /** Records the clients whose connections were refused. */
  readonly clients?: ClientTable
  /** Without it, https URLs are not supported. */
  readonly makeSecureServer?: MakeSecureServer | undefined
  /** Handles fast-path requests. Without it, all requests go through `node:http`. */
  readonly serveFastPath?: FastPathHandler | undefined
  /**
   * Whether a client that half-closes its connection still gets its responses. If so, every handler that may wait indefinitely must call
   * `closeOnClientEnd`.
   */
  readonly supportsHalfClose?: boolean
}

/** The HTTP servers of one set of URLs, such as the client URLs or the metrics URLs. */
export class Listeners {
  readonly #listener: HttpListener
  readonly #limits: HttpLimits
  readonly #log: Log
  readonly #connections: ConnectionLimit
  readonly #makeSecureServer: MakeSecureServer | undefined
  readonly #fastPath: FastPathConnections | undefined
  readonly #supportsHalfClose: boolean
  /** In the order of the URLs. A server with two URLs appears twice. */
  readonly #listening: { readonly server: Server; readonly protocol: string }[] = []
  /** The servers whose sockets were taken over. They may still have open connections. */
  readonly #formerServers: Server[] = []
  /** The server ends of in-process connections. */
  readonly #inProcess = new Set<Duplex>()
  #isDraining = false

  constructor({
    clients,
    listener,
    limits,
    log,
    makeSecureServer,
    serveFastPath,
    supportsHalfClose = false,
  }: ListenersOptions) {
    this.#supportsHalfClose = supportsHalfClose
    const serialized = serializeRequests(listener, limits.pipelinedMax)
    this.#listener = (request, response) => {
      if (request.socket instanceof SlowPathConnection) request.socket.trackResponse(response)
      if (this.#isDraining) response.shouldKeepAlive = false
      serialized(request, response)
    }
    this.#limits = limits
    this.#log = log
    this.#connections = new ConnectionLimit(limits, log, clients)
    this.#makeSecureServer = makeSecureServer
    this.#fastPath = serveFastPath && new FastPathConnections({ serve: serveFastPath, limits, log })
  }

  /**
   * Listens on all URLs or on none: if one fails, the others are closed and its error is thrown. May be called again to add URLs.
   * @param urls `http:` URLs, or `https:` if `makeSecureServer` was given. Port 0 selects any free port. An http and an https URL with the
   * same address share a socket, and the client's first bytes select the protocol.
   */
  async listen(urls: readonly URL[]): Promise<void> {
    const servers = new Map<URL, Server>()
    try {
      for (const sameAddress of byAddress(urls)) {
        const [url] = sameAddress
        const server = this.#makeServer(new Set(sameAddress.map(({ protocol }) => protocol)))
        for (const one of sameAddress) servers.set(one, server)
        server.listen({ host: url.hostname.replace(/^\[(.*)\]$/, '$1'), port: portOf(url) })
        await once(server, 'listening')
      }
    } catch (error) {
      for (const server of new Set(servers.values())) server.close()
      throw error
    }
    for (const url of urls) this.#listening.push({ server: servers.get(url) as Server, protocol: url.protocol })
  }

  /** Takes over the listening sockets of `other` without a gap. Connections that `other` has already accepted are still served by it. */
  async takeOver(other: Listeners): Promise<void> {
    for (const [from, shared] of Map.groupBy(other.#listening.splice(0), ({ server }) => server)) {
      const server = this.#makeServer(new Set(shared.map(({ protocol }) => protocol)))
      // Both servers now share the socket, and the one that started listening last accepts its connections.
      server.listen(from)
      await once(server, 'listening')
      this.#formerServers.push(from)
      for (const { protocol } of shared) this.#listening.push({ server, protocol })
    }
  }

  /** The number of open connections. */
  get connections(): number {
    return this.#connections.open
  }

  /** Returns the URLs with their actual ports, in the order in which they were given. */
  addresses(): readonly URL[] {
    return this.#listening.map(({ server, protocol }) => {
      const { address, family, port } = server.address() as AddressInfo
      return new URL(`${protocol}//${family === 'IPv6' ? `[${address}]` : address}:${port}`)
    })
  }

  /**
   * Opens an in-process connection. It uses no port and no TLS, but is otherwise like any other.
   * @returns The client's end. It is already closed if the connection limit is reached.
   * @throws Error if the server is not listening.
   */
  connect(): Duplex {
    const [server] = this.#servers()
    if (server?.listening !== true) throw new Error('this server serves nobody')
    const [serverEnd, clientEnd] = duplexPair()
    // node:http needs this socket method, which closes both directions once all data is written.
    Object.assign(serverEnd, { destroySoon: () => serverEnd.end(() => serverEnd.destroy()) })
    this.#inProcess.add(serverEnd)
    serverEnd.on('close', () => {
      this.#inProcess.delete(serverEnd)
      clientEnd.destroy()
    })
    clientEnd.on('close', () => serverEnd.destroy())
    this.#connections.admit(serverEnd)
    if (!serverEnd.destroyed) server.emit(connectionEventName(server), serverEnd)
    return clientEnd
  }

  /**
   * From now on, each response closes its connection and says so. That is the only way to close one without a race against the client's
   * next request.
   */
  drain(): void {
    this.#isDraining = true
    this.#fastPath?.drain()
  }

  get isDraining(): boolean {
    return this.#isDraining
  }

  /** Stops accepting connections, closes each connection when it becomes idle, and closes the rest after `graceMs`. */
  async close(graceMs: number): Promise<void> {
    this.drain()
    const servers = [...this.#servers(), ...this.#formerServers]
    const closed = [...servers, ...this.#inProcess].map((open) => once(open, 'close'))
    for (const server of servers) server.close()
    for (const server of this.#formerServers) server.closeAllConnections()
    const closeIdle = (): void => {
      for (const server of servers) server.closeIdleConnections()
      this.#fastPath?.closeIdle()
    }
    closeIdle()
    const poll = setInterval(closeIdle, CLOSE_POLL_INTERVAL_MS)
    const timer = setTimeout(() => {
      for (const server of servers) server.closeAllConnections()
      this.#fastPath?.closeAll()
    }, graceMs)
    await Promise.all(closed)
    clearInterval(poll)
    clearTimeout(timer)
  }

  #servers(): ReadonlySet<Server> {
    return new Set(this.#listening.map(({ server }) => server))
  }

  #makeServer(protocols: ReadonlySet<string>): Server {
    const limits = this.#limits
    const options: ServerOptions = {
      ServerResponse: EtcdResponse as typeof ServerResponse,
      noDelay: true,
      // Most requests have no body. This saves setting up and ending a stream for them.
      optimizeEmptyRequests: true,
      keepAlive: true,
      keepAliveInitialDelay: KEEP_ALIVE_PROBE_MS,
      // etcd never closes an idle connection, and its clients do not expect it.
      keepAliveTimeout: 0,
      // request/protocol-checks.ts checks the header instead, and responds as etcd does.
      requireHostHeader: false,
      maxHeaderSize: limits.headerBytesMax,
      headersTimeout: limits.headersMsMax,
      requestTimeout: limits.requestMsMax,
      connectionsCheckingInterval: limits.timeoutCheckIntervalMs,
      shouldUpgradeCallback: declineUpgrade,
    }
    const server = protocols.has('https:')
      ? this.#secureServer(options, protocols.has('http:'))
      : createServer(options, this.#listener)
    server.on('connection', (socket: Socket) => {
      if (!(socket instanceof RelayedConnection) && !this.#inProcess.has(socket)) this.#connections.admit(socket)
    })
    // `listen` reports errors that occur before the server is listening. A later error is a failed accept, which would crash the process
    // without this listener.
    server.on('error', (error) => {
      if (server.listening) this.#connections.onAcceptError(error)
    })
    logFailures(server, this.#log)
    handleParseErrors(server)
    if (this.#supportsHalfClose) allowHalfClose(server)
    if (this.#supportsHalfClose || this.#fastPath !== undefined) interceptConnections(server, this.#fastPath)
    else server.on(connectionEventName(server), keepParsingAfterUpgradeOffers)
    return server
  }

  #secureServer(options: ServerOptions, alsoPlain: boolean): Server {
    assert(this.#makeSecureServer !== undefined, 'listening on an https URL requires TLS to be configured')
    return this.#makeSecureServer(options, this.#listener, alsoPlain)
  }
}

/** Groups the URLs by address, in order of first appearance. Each URL with port 0 is a separate address. */
function byAddress(urls: readonly URL[]): Iterable<readonly [URL, ...URL[]]> {
  const groups = Map.groupBy(urls, (url) => (url.port === '0' ? url : `${url.hostname} ${portOf(url)}`))
  return groups.values() as Iterable<[URL, ...URL[]]>
}

function portOf({ port, protocol }: URL): number {
  return Number(port === '' ? DEFAULT_PORTS[protocol] : port)
}

/**
 * Intercepts new connections before `node:http` gets them, after the TLS handshake if there is one. Allows them to be half-closed, and
 * starts them on the fast path if it is enabled.
 */
function interceptConnections(server: Server, fastPath: FastPathConnections | undefined): void {
  const event = connectionEventName(server)
  // On an https server, other listeners inspect each connection first, so the listener of `node:http` is the last one.
  const serve = server.listeners(event).at(event === 'connection' ? 0 : -1) as ((socket: Duplex) => void) | undefined
  assert(serve !== undefined, 'the HTTP server must have a connection listener')
  server.off(event, serve)
  const serveWithNodeHttp = (socket: Duplex): void => {
    serve.call(server, socket)
    keepParsingAfterUpgradeOffers(socket)
    if (allowsHalfClose(server)) closeAfterLastResponse(socket)
  }
  const fallback: FallbackServer = {
    serve: serveWithNodeHttp,
    takeOver: (socket, packet) => {
      // `unshift` does not work on a stream that has ended.
      if (socket.readableEnded) {
        reparseConnection(server, socket, packet)
        return
      }
      socket.unshift(packet)
      serveWithNodeHttp(socket)
      socket.resume()
    },
    timeOut: (socket) => {
      server.emit(
        'clientError',
        Object.assign(new Error('no request came'), { code: 'ERR_HTTP_REQUEST_TIMEOUT' }),
        socket,
      )
    },
  }
  server.on(event, (socket: Duplex) => {
    if (socket.destroyed) return
    // An https server disallows half-open sockets, which is right until the handshake is done.
    socket.allowHalfOpen = true
    if (fastPath !== undefined && socket instanceof Socket) fastPath.add(socket, fallback)
    else serveWithNodeHttp(socket)
  })
}
