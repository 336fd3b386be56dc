/**
 * The server on the peer port. It accepts message streams, snapshots and peer calls, serves `/members` and `/version`, and rejects
 * everything else.
 */

import assert from 'node:assert'
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { type FastifyInstance, type FastifyReply, fastify } from 'fastify'
import type { MemberId } from '../raft/types.ts'
import type { JoinRequest, JoinResponse } from '../replica/admission/types.ts'
import { decodeFrame } from './codec.ts'
import type { ComparisonHandlers } from './comparison.ts'
import { serveComparisons } from './comparison.ts'
import { PeerError } from './errors.ts'
import { APPLIED_HEADER, TAKEOVER_PATH } from './etcd-takeover.ts'
import type { HandshakeMembership } from './handshake.ts'
import {
  type AcceptedHandshake,
  checkHandshakeRequest,
  handshakeResponseHeaders,
  type PeerRejection,
  rejectionBody,
  SNAPSHOT_MESSAGE_HEADER,
  SNAPSHOT_PATH,
  SNAPSHOT_TYPE,
  STREAM_PATH,
  STREAM_PROTOCOL,
} from './handshake.ts'
import { serveJoinRequests } from './join.ts'
import { CLUSTER_HEADER, listingBody } from './listing.ts'
import type { PeerListedMember, PeerOptions, SnapshotSink } from './options.ts'
import { type ReportHandlers, serveReports } from './report.ts'
import { BINDINGS_HEADER } from './schemas.ts'
import { listenersFor } from './shared-port.ts'
import { SnapshotReceiver } from './snapshot-receive.ts'
import { Stream } from './stream.ts'
import { ThrottledLog } from './throttled-log.ts'
import type { PeerTransport } from './transport.ts'
import { serveVitals, type VitalsHandlers } from './vitals.ts'

/** Members exchange their vitals every 5 s. With the default of Node.js, each exchange would need a new TLS handshake. */
const IDLE_CONNECTION_MS_MAX = 15_000

export interface PeerServerOptions extends PeerOptions, HandshakeMembership {
  /** Holds the traffic counters, and dials back members that dialled us. */
  readonly transport: PeerTransport
  readonly snapshotSink: SnapshotSink
  /** Without it, this member does not take part in data comparisons. */
  readonly comparisons?: ComparisonHandlers
  members(): readonly PeerListedMember[]
  /** How far this member has applied the log. */
  appliedIndex(): number
  /** Handles the join request of a data directory that has no member id yet. Never rejects. */
  handleJoin?(request: JoinRequest): Promise<JoinResponse>
  /** Body of GET `/version`, JSON text. */
  version(): string
}

/** The port of a URL that names none. */
const DEFAULT_PORTS: Readonly<Record<string, number>> = { 'http:': 80, 'https:': 443 }

const NOT_FOUND = '404 page not found\n'

const TOO_MANY_UNKNOWN_PEERS: PeerRejection = {
  status: 403,
  code: 'MUSTER_PEER_UNKNOWN',
  message: 'there are too many members here already of which nothing is known',
}

const NOT_A_MEMBER: PeerRejection = {
  status: 403,
  code: 'MUSTER_PEER_UNKNOWN',
  message: 'this is for members only, and the caller is not known here yet',
}

/**
 * A member that runs 1.3.0 requests reports, vitals (free capacity and wall clock) and digests only from peers whose `/version` response
 * has these headers.
 */
const CAPABILITIES = { 'muster-report': '1', 'muster-comparison': '1' }

export interface FullPeerServerOptions extends PeerServerOptions {
  /** Without it, this member serves no status reports. */
  readonly reports?: ReportHandlers
  /** Exchanges vitals (free capacity and wall time) with other members. */
  readonly vitals?: VitalsHandlers
}

interface PeerListener {
  readonly app: FastifyInstance
  /** `http:` or `https:`. */
  readonly protocol: string
}

export class PeerServer {
  readonly #options: FullPeerServerOptions
  readonly #log: ThrottledLog
  readonly #snapshots: SnapshotReceiver
  readonly #listeners: PeerListener[] = []
  /** The stream of each member that dialled us, at most one. */
  readonly #streams = new Map<MemberId, Stream>()
  #isClosed = false

  constructor(options: FullPeerServerOptions) {
    this.#options = options
    this.#log = new ThrottledLog(options.log, options.clock)
    const { identity, limits, snapshotSink, transport } = options
    this.#snapshots = new SnapshotReceiver(snapshotSink, identity.memberId, limits.snapshotIdleMs)
    transport.onRemotesChanged(() => this.#closeNonMemberStreams())
  }

  /**
   * Adds a listener for each URL (`http://host:port`, or https with TLS). Port 0 picks a free port. If one fails (`EADDRINUSE`, …), the
   * other listeners of this call are closed and the error is thrown.
   */
  async listen(urls: readonly URL[]): Promise<void> {
    const listeners: PeerListener[] = []
    try {
      for (const { url, alsoAcceptsHttp } of listenersFor(urls)) {
        const { hostname, port, protocol } = url
        const app = this.#createApp(protocol === 'https:', alsoAcceptsHttp)
        listeners.push({ app, protocol })
        await app.listen({
          host: hostname.replace(/^\[|\]$/g, ''),
          port: Number(port === '' ? DEFAULT_PORTS[protocol] : port),
        })
      }
    } catch (error) {
      await Promise.all(listeners.map(({ app }) => app.close()))
      throw error
    }
    this.#listeners.push(...listeners)
  }

  /** The addresses being listened on, with the actual ports, in the order given. */
  addresses(): readonly URL[] {
    return this.#listeners.map(({ app, protocol }) => {
      const { address, family, port } = app.server.address() as AddressInfo
      return new URL(`${protocol}//${family === 'IPv6' ? `[${address}]` : address}:${port}`)
    })
  }

  /** The members that have an open stream to us. */
  connectedMembers(): readonly MemberId[] {
    return [...this.#streams.keys()]
  }

  /** Closes every connection, and waits at most `closeTimeoutMs` for the sink to release incoming snapshots. */
  async close(): Promise<void> {
    this.#isClosed = true
    for (const stream of this.#streams.values()) stream.close(new PeerError('MUSTER_PEER_CLOSED', 'we are closing'))
    await Promise.all(this.#listeners.map(({ app }) => app.close()))
    let timer: NodeJS.Timeout | undefined
    const timeout = new Promise<void>((resolve) => {
      timer = setTimeout(resolve, this.#options.limits.closeTimeoutMs)
    })
    await Promise.race([this.#snapshots.waitForTransfers(), timeout])
    clearTimeout(timer)
  }

  #createApp(isSecure: boolean, alsoAcceptsHttp: boolean): FastifyInstance {
    const { limits, tls, identity } = this.#options
    const http = {
      headersTimeout: limits.headersTimeoutMs,
      connectionsCheckingInterval: limits.headersTimeoutMs,
      keepAliveTimeout: IDLE_CONNECTION_MS_MAX,
      // A snapshot may take long. `snapshotIdleMs` limits it instead.
      requestTimeout: 0,
    }
    const app = fastify({
      serverFactory: (handler) => {
        if (!isSecure) return createServer(http, handler)
        assert(tls !== undefined, 'listening on an https URL requires TLS to be configured')
        return tls.createServer(http, handler, alsoAcceptsHttp)
      },
      logger: false,
      bodyLimit: 1,
      forceCloseConnections: true,
      exposeHeadRoutes: false,
      frameworkErrors: (_error, request, reply) => void this.#notFound(request.raw, reply as FastifyReply),
      clientErrorHandler: (error, socket) => this.#onClientError(error, socket),
    }) as FastifyInstance
    app.server.maxConnections = limits.connectionsMax
    app.server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
      this.#onUpgrade(request, socket as Socket, head)
    })
    // Errors during startup reject `listen`. Without this handler, a later error would crash the process.
    app.server.on('error', (error) => {
      if (app.server.listening)
        this.#log.warn('', 'accept', { err: error }, 'cannot accept a connection at the peer port')
    })
    app.server.on('drop', (data?: { remoteAddress?: string }) => {
      const address = data?.remoteAddress ?? 'unknown'
      const fields = { address, connectionsMax: limits.connectionsMax }
      this.#log.warn('', 'too many connections', fields, 'refused a connection at the peer port: there are too many')
    })

    // A web page can reach this port by DNS rebinding. Browsers send Origin with every request that could change something, members never.
    app.addHook('onRequest', (request, reply, next) => {
      if (request.headers.origin === undefined) next()
      else this.#notFound(request.raw, reply)
    })

    // Bodies are sent as bytes, because fastify would add a charset to the content type of a string, and etcd sends none.
    app.removeAllContentTypeParsers()
    app.addContentTypeParser(SNAPSHOT_TYPE, (_request, payload, done) => done(null, payload))
    app.get('/members', (_request, reply) => {
      reply.header(CLUSTER_HEADER, identity.clusterId).header(BINDINGS_HEADER, JSON.stringify(identity.bindings))
      reply.header('content-type', 'application/json')
      return reply.send(listingBody(this.#options.members()))
    })
    // Members that are still taking over from etcd use this route to join the running ones.
    app.get(TAKEOVER_PATH, (_request, reply) => {
      reply.header(CLUSTER_HEADER, identity.clusterId).header(APPLIED_HEADER, this.#options.appliedIndex())
      return reply.header('content-type', 'application/json').send(listingBody(this.#options.members()))
    })
    app.get('/version', (_request, reply) => {
      reply.header('content-type', 'application/json').headers(CAPABILITIES)
      return reply.send(Buffer.from(this.#options.version()))
    })
    app.post(SNAPSHOT_PATH, async (request, reply) => {
      const rejection = await this.#onSnapshot(request.raw)
      reply.header('content-type', 'application/json')
      if (rejection === undefined) return reply.send('{"staged":true}')
      this.#logRejection(request.raw, rejection)
      // The rest of the body is not read, so the connection closes after the response.
      return reply.header('connection', 'close').code(rejection.status).send(rejectionBody(rejection))
    })
    const { comparisons, reports, vitals, handleJoin } = this.#options
    if (handleJoin !== undefined) serveJoinRequests(app, handleJoin, identity)
    app.register(async (routes) => {
      routes.addHook('onRequest', async (request, reply) => {
        const handshake = checkHandshakeRequest(request.headers, identity, this.#options)
        const rejection = 'from' in handshake ? handshake.unknownPeerUrls && NOT_A_MEMBER : handshake
        reply.header('content-type', 'application/json')
        if (rejection !== undefined) return reply.code(rejection.status).send(rejectionBody(rejection))
      })
      // Usually the caller has disconnected. Otherwise it treats this member as unresponsive.
      routes.setErrorHandler((_error, _request, reply) => reply.code(400).send('{}'))
      if (comparisons !== undefined) serveComparisons(routes, comparisons)
      if (reports !== undefined) serveReports(routes, reports)
      if (vitals !== undefined) serveVitals(routes, vitals)
    })
    app.setNotFoundHandler((request, reply) => this.#notFound(request.raw, reply))
    app.setErrorHandler((_error, request, reply) => this.#notFound(request.raw, reply))
    return app
  }

  #notFound(request: IncomingMessage, reply: FastifyReply): FastifyReply {
    const fields = { address: addressOf(request.socket), method: request.method, url: request.url?.slice(0, 200) }
    this.#log.warn(fields.address, 'not found', fields, 'refused a request that does not belong at the peer port')
    return reply
      .header('content-type', 'text/plain; charset=utf-8')
      .header('connection', 'close')
      .code(404)
      .send(NOT_FOUND)
  }

  /** Handles data that are not HTTP, and requests whose headers never end. */
  #onClientError(error: NodeJS.ErrnoException, socket: Socket): void {
    const address = addressOf(socket)
    const code = error.code ?? 'unknown'
    // Connections that are reset before they send a request are port scans and health checks.
    if (code !== 'ECONNRESET') {
      this.#log.warn(address, code, { address, code }, 'refused a connection at the peer port: it does not speak HTTP')
    }
    if (socket.writable) socket.end('HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n')
    socket.destroySoon()
  }

  async #onSnapshot(request: IncomingMessage): Promise<PeerRejection | undefined> {
    const handshake = checkHandshakeRequest(request.headers, this.#options.identity, this.#options)
    if (!('from' in handshake)) return handshake
    const header = request.headers[SNAPSHOT_MESSAGE_HEADER]
    return this.#snapshots.receive(handshake.from, typeof header === 'string' ? header : undefined, request)
  }

  #onUpgrade(request: IncomingMessage, socket: Socket, head: Buffer): void {
    socket.on('error', () => {})
    if (request.url !== STREAM_PATH || request.method !== 'GET' || request.headers.upgrade !== STREAM_PROTOCOL) {
      const rejection = { status: 404, code: 'MUSTER_PEER_BAD_HANDSHAKE', message: 'no such upgrade here' } as const
      this.#rejectUpgrade(request, socket, rejection)
      return
    }
    const handshake = checkHandshakeRequest(request.headers, this.#options.identity, this.#options)
    if (this.#isClosed) socket.destroy()
    else if (!('from' in handshake)) this.#rejectUpgrade(request, socket, handshake)
    else if (
      handshake.unknownPeerUrls === undefined ||
      this.#options.transport.addUnknownPeer(handshake.from, handshake.unknownPeerUrls)
    )
      this.#accept(handshake, socket, head)
    else this.#rejectUpgrade(request, socket, TOO_MANY_UNKNOWN_PEERS)
  }

  #rejectUpgrade(request: IncomingMessage, socket: Socket, rejection: PeerRejection): void {
    this.#logRejection(request, rejection)
    const body = rejectionBody(rejection)
    socket.end(
      `HTTP/1.1 ${rejection.status} Refused\r\nConnection: close\r\nContent-Type: application/json\r\n` +
        `Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`,
    )
    socket.destroySoon()
  }

  #accept(handshake: AcceptedHandshake, socket: Socket, head: Buffer): void {
    const { from } = handshake
    const { identity, events, limits, clock, log, transport } = this.#options
    const headerLines = Object.entries(handshakeResponseHeaders(identity, handshake)).map(
      ([name, value]) => `${name}: ${value}\r\n`,
    )
    socket.setTimeout(0)
    socket.setNoDelay(true)
    socket.write(
      `HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ${STREAM_PROTOCOL}\r\n${headerLines.join('')}\r\n`,
    )
    if (head.length > 0) socket.unshift(head)
    const previous = this.#streams.get(from)
    // Removed first, so that closing the old stream does not count as a disconnect of the member.
    this.#streams.delete(from)
    previous?.close(new PeerError('MUSTER_PEER_CLOSED', 'the member opened a new stream'))

    const traffic = transport.counters.forPeer(from)
    const { total } = transport.counters
    const stream = new Stream(socket, 'acceptor', limits, clock, {
      onFrame: (content) => {
        const messages = decodeFrame(content, from, identity.memberId)
        let appends = 0
        for (const message of messages) if (message.kind === 'append') appends++
        for (const counters of [traffic, total]) {
          counters.receivedMessages += messages.length
          counters.receivedBytes += content.length
          counters.receivedAppends += appends
        }
        events.receive(messages)
      },
      onClosed: (cause) => {
        if (this.#streams.get(from) === stream) {
          this.#streams.delete(from)
          transport.onPeerDisconnected(from)
        }
        const code = cause instanceof PeerError ? cause.code : 'MUSTER_PEER_CLOSED'
        if (this.#isClosed) return
        if (code === 'MUSTER_PEER_CLOSED') log.debug({ remote: from }, 'another member closed its stream to us')
        else this.#log.warn(from, code, { remote: from, code, reason: cause.message }, 'closed the stream of a member')
      },
    })
    this.#streams.set(from, stream)
    transport.onPeerConnected(from)
  }

  #closeNonMemberStreams(): void {
    for (const [id, stream] of this.#streams) {
      const { isMember, isRemoved, transport } = this.#options
      const isAllowed = isMember(id) || (transport.isUnknownPeer(id) && !isRemoved(id))
      if (!isAllowed) stream.close(new PeerError('MUSTER_PEER_UNKNOWN', `${id} is no longer a member`))
    }
  }

  #logRejection(request: IncomingMessage, rejection: PeerRejection): void {
    const address = addressOf(request.socket)
    const { code, message: reason } = rejection
    this.#log.warn(address, code, { address, code, reason }, 'refused a connection at the peer port')
  }
}

function addressOf(socket: Duplex): string {
  return (socket as Socket).remoteAddress ?? 'unknown'
}
