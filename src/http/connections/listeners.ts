/**
 * Listeners for HTTP: node:http servers that share one function, one count of connections and one end.
 *
 * Owns: listening, what `node:http` is told about limits, shutting down. Leaves to others: requests, and bytes that are none
 * (parser-fallback).
 */

import assert from 'node:assert'
import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import { createServer, type Server, type ServerOptions } from 'node:http'
import { type AddressInfo, Socket } from 'node:net'
import { type Duplex, duplexPair } from 'node:stream'
import type { Log } from '../../platform/logger.ts'
import { declineUpgrade, resumeAfterOffers } from '../../platform/upgrade-offers.ts'
import type { ClientTable } from '../clients/client-table.ts'
import type { PlainHandler, Successor } from '../fast-path/connection.ts'
import { PlainConnections } from '../fast-path/connections.ts'
import { Detour } from '../fast-path/detour.ts'
import type { HttpLimits } from '../limits.ts'
import { EtcdResponse } from '../response/etcd-response.ts'
import { logFailures } from '../response/internal-errors.ts'
import type { Listener } from '../routing/request-listener.ts'
import { ConnectionLimit } from './connection-limit.ts'
import { allowHalfClose, allowsHalfClose, answerBeforeEnd } from './half-close.ts'
import { handleParseErrors, httpEvent, readAgain } from './parser-fallback.ts'
import { inOrder } from './pipelining.ts'
import { RelayedConnection } from './relayed-connection.ts'

/** TCP asks a silent client after this long whether it is still there. Milliseconds. */
const KEEP_ALIVE_PROBE_MS = 30_000
/** Looks for the end of connections while closing. Milliseconds. */
const CLOSE_LOOK_MS = 20
/** What a URL leaves out. */
const DEFAULT_PORTS: Readonly<Record<string, number>> = { 'http:': 80, 'https:': 443 }

/** Makes the server behind an https URL, told what `node:http` is told, and whether it serves an http URL of the same address. */
export type MakeSecureServer = (options: ServerOptions, listener: Listener, alsoPlain: boolean) => Server

export interface ListenersOptions {
  readonly listener: Listener
  readonly limits: HttpLimits
  readonly log: Log
  /** Hears whose connections were refused. */
  readonly clients?: ClientTable
  /** Missing: https URLs cannot be listened at. */
  readonly makeSecureServer?: MakeSecureServer | undefined
  /** Serves plain requests. Missing: they are like any other. */
  readonly servePlain?: PlainHandler | undefined
  /** Whether a client that stops sending still gets its answers. Then all that wait without a bound must call `endWithClient`. */
  readonly answersHalfClosed?: boolean
}

/** Any number of listeners for one purpose. */
export class Listeners {
  readonly #listener: Listener
  readonly #limits: HttpLimits
  readonly #log: Log
  readonly #connections: ConnectionLimit
  readonly #makeSecureServer: MakeSecureServer | undefined
  readonly #plain: PlainConnections | undefined
  readonly #answersHalfClosed: boolean
  /** In the order of their URLs; one with two URLs is there twice. */
  readonly #listening: { readonly server: Server; readonly protocol: string }[] = []
  /** Whose addresses were taken over. Connections may be left there. */
  readonly #former: Server[] = []
  /** Our ends of connections from within this process. */
  readonly #inner = new Set<Duplex>()

  constructor({
    clients,
    listener,
    limits,
    log,
    makeSecureServer,
    servePlain,
    answersHalfClosed = false,
  }: ListenersOptions) {
    this.#answersHalfClosed = answersHalfClosed
    const ordered = inOrder(listener, limits.pipelinedMax)
    this.#listener = (request, response) => {
      if (request.socket instanceof Detour) request.socket.attend(response)
      ordered(request, response)
    }
    this.#limits = limits
    this.#log = log
    this.#connections = new ConnectionLimit(limits, log, clients)
    this.#makeSecureServer = makeSecureServer
    this.#plain = servePlain && new PlainConnections({ serve: servePlain, limits, log })
  }

  /**
   * Listens at every URL, or at none: when one fails the others are closed again and its error is thrown. May be called again
   * for more.
   * @param urls `http:`, and `https:` where `makeSecureServer` was given; port 0 takes any free port. An http and an https URL of one
   * address share it: what clients send first tells them apart.
   */
  async listen(urls: readonly URL[]): Promise<void> {
    const servers = new Map<URL, Server>()
    try {
      for (const sharing of byAddress(urls)) {
        const [url] = sharing
        const server = this.#makeServer(new Set(sharing.map(({ protocol }) => protocol)))
        for (const one of sharing) servers.set(one, server)
        server.listen({ host: url.hostname.replace(/^\[(.*)\]$/, '$1'), port: portOf(url) })
        await once(server, 'listening')
      }
    } catch (error) {
      for (const server of new Set(servers.values())) server.close()
      throw error
    }
    for (const url of urls) this.#listening.push({ server: servers.get(url) as Server, protocol: url.protocol })
  }

  /**
   * Listens where `other` did until now, without a moment in which nobody does. Connections that were accepted there get their answer there.
   */
  async takeOver(other: Listeners): Promise<void> {
    for (const [from, shared] of Map.groupBy(other.#listening.splice(0), ({ server }) => server)) {
      const server = this.#makeServer(new Set(shared.map(({ protocol }) => protocol)))
      // Both have the one socket now, and whoever took it last accepts its connections.
      server.listen(from)
      await once(server, 'listening')
      this.#former.push(from)
      for (const { protocol } of shared) this.#listening.push({ server, protocol })
    }
  }

  /** Connections that are open now. */
  get connections(): number {
    return this.#connections.open
  }

  /** Where these listen, with true ports, in the order in which they were told to. */
  addresses(): readonly URL[] {
    return this.#listening.map(({ server, protocol }) => {
      const { address, family, port } = server.address() as AddressInfo
      return new URL(`${protocol}//${family === 'IPv6' ? `[${address}]` : address}:${port}`)
    })
  }

  /**
   * One more connection, from within this process: no port and no TLS between the two, and otherwise like any other.
   * @returns the client's end. It is closed already when there are as many connections as there may be.
   * @throws Error when nothing is listened at.
   */
  connect(): Duplex {
    const [server] = this.#servers()
    if (server?.listening !== true) throw new Error('this server serves nobody')
    const [ours, theirs] = duplexPair()
    // What a socket has and HTTP asks for: an end of both sides once all is written.
    Object.assign(ours, { destroySoon: () => ours.end(() => ours.destroy()) })
    this.#inner.add(ours)
    ours.on('close', () => {
      this.#inner.delete(ours)
      theirs.destroy()
    })
    theirs.on('close', () => ours.destroy())
    this.#connections.take(ours)
    if (!ours.destroyed) server.emit(httpEvent(server), ours)
    return theirs
  }

  /** Stops accepting, closes idle connections as they come to rest, and the others after `graceMs`. */
  async close(graceMs: number): Promise<void> {
    const servers = [...this.#servers(), ...this.#former]
    const closed = [...servers, ...this.#inner].map((open) => once(open, 'close'))
    for (const server of servers) server.close()
    for (const server of this.#former) server.closeAllConnections()
    const closeIdle = (): void => {
      for (const server of servers) server.closeIdleConnections()
      this.#plain?.closeIdle()
    }
    closeIdle()
    const look = setInterval(closeIdle, CLOSE_LOOK_MS)
    const timer = setTimeout(() => {
      for (const server of servers) server.closeAllConnections()
      this.#plain?.closeAll()
    }, graceMs)
    await Promise.all(closed)
    clearInterval(look)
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
      // Requests without a body, most of all, then carry no stream that has to be wound down.
      optimizeEmptyRequests: true,
      keepAlive: true,
      keepAliveInitialDelay: KEEP_ALIVE_PROBE_MS,
      // etcd never closes an idle connection, and its clients do not expect it.
      keepAliveTimeout: 0,
      // Looked at with the other rules, and answered in etcd's words (request/protocol-checks.ts).
      requireHostHeader: false,
      maxHeaderSize: limits.headBytesMax,
      headersTimeout: limits.headMsMax,
      requestTimeout: limits.requestMsMax,
      connectionsCheckingInterval: limits.slowLookMs,
      shouldUpgradeCallback: declineUpgrade,
    }
    const server = protocols.has('https:')
      ? this.#secureServer(options, protocols.has('http:'))
      : createServer(options, this.#listener)
    server.on('connection', (socket: Socket) => {
      if (!(socket instanceof RelayedConnection) && !this.#inner.has(socket)) this.#connections.take(socket)
    })
    // Before it listens, whoever waits for that hears of it. Later it is a connection that could not be accepted, and with nobody to
    // hear of it the process would end.
    server.on('error', (error) => {
      if (server.listening) this.#connections.failed(error)
    })
    logFailures(server, this.#log)
    handleParseErrors(server)
    if (this.#answersHalfClosed) allowHalfClose(server)
    if (this.#answersHalfClosed || this.#plain !== undefined) receiveConnections(server, this.#plain)
    else server.on(httpEvent(server), resumeAfterOffers)
    return server
  }

  #secureServer(options: ServerOptions, alsoPlain: boolean): Server {
    assert(this.#makeSecureServer !== undefined, 'https URLs are listened at only where TLS is configured')
    return this.#makeSecureServer(options, this.#listener, alsoPlain)
  }
}

/** URLs that share an address, in the order of the first of each. Port 0 is another one for each. */
function byAddress(urls: readonly URL[]): Iterable<readonly [URL, ...URL[]]> {
  const groups = Map.groupBy(urls, (url) => (url.port === '0' ? url : `${url.hostname} ${portOf(url)}`))
  return groups.values() as Iterable<[URL, ...URL[]]>
}

function portOf({ port, protocol }: URL): number {
  return Number(port === '' ? DEFAULT_PORTS[protocol] : port)
}

/**
 * Takes connections before `node:http` does, after their handshake if there is one. They may be half-closed, and they begin with `plain`.
 */
function receiveConnections(server: Server, plain: PlainConnections | undefined): void {
  const event = httpEvent(server)
  // Behind https, others have a look at each connection before the library does.
  const serve = server.listeners(event).at(event === 'connection' ? 0 : -1) as ((socket: Duplex) => void) | undefined
  assert(serve !== undefined, 'an HTTP server serves connections')
  server.off(event, serve)
  const serveOrdinary = (socket: Duplex): void => {
    serve.call(server, socket)
    resumeAfterOffers(socket)
    if (allowsHalfClose(server)) answerBeforeEnd(socket)
  }
  const successor: Successor = {
    serve: serveOrdinary,
    takeOver: (socket, packet) => {
      // Nothing can be put back into a stream that has ended.
      if (socket.readableEnded) {
        readAgain(server, socket, packet)
        return
      }
      socket.unshift(packet)
      serveOrdinary(socket)
      socket.resume()
    },
    tooSlow: (socket) => {
      server.emit(
        'clientError',
        Object.assign(new Error('no request came'), { code: 'ERR_HTTP_REQUEST_TIMEOUT' }),
        socket,
      )
    },
  }
  server.on(event, (socket: Duplex) => {
    if (socket.destroyed) return
    // An https server does not allow it, which is right until the handshake is done.
    socket.allowHalfOpen = true
    if (plain !== undefined && socket instanceof Socket) plain.take(socket, successor)
    else serveOrdinary(socket)
  })
}
