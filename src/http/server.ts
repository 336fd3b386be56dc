/**
 * The HTTP server for one member's clients. It assembles the listeners, routes and limits, and shuts them down in order.
 */

import type { Duplex } from 'node:stream'
import type { FastifyInstance } from 'fastify'
import type { Log } from '../platform/logger.ts'
import { type Metrics, RequestMeter } from '../platform/metrics.ts'
import { Audit } from './access/audit.ts'
import { Cors, type CorsOption } from './access/cors.ts'
import { Guard } from './access/guard.ts'
import { restrictsAllClients, withHostCheck } from './access/host-whitelist.ts'
import { metricsOnly } from './access/metrics-only.ts'
import { EventStreams } from './changes/event-streams.ts'
import { ClientTable } from './clients/client-table.ts'
import { SharedLimit } from './clients/shared-limit.ts'
import { Listeners, type MakeSecureServer } from './connections/listeners.ts'
import { BlockedQueries } from './consul/blocked-queries.ts'
import { registerMemberMetrics } from './etcd/metrics.ts'
import { createFastPathHandler } from './fast-path/handler.ts'
import { KeysHandler } from './keys/handler.ts'
import { LargeWriteQueue } from './keys/large-write-queue.ts'
import { TimeSlicer } from './keys/time-slicer.ts'
import { HTTP_LIMITS, type HttpLimits } from './limits.ts'
import type { LoadingServer } from './loading-server.ts'
import type { ConsensusPort, MemberPort } from './ports.ts'
import type { OptionalResources } from './routing/app.ts'
import { buildApp } from './routing/app.ts'
import type { RouteContext } from './routing/context.ts'
import { type HttpListener, requestListener } from './routing/request-listener.ts'

export interface HttpServerOptions extends OptionalResources {
  readonly member: MemberPort & ConsensusPort
  readonly log: Log
  /** Default: `log`. */
  readonly auditLog?: Log
  /** Whether the routes that describe the member require authentication too. */
  readonly requireLogin?: boolean
  /** Authentication cannot be disabled through this member. */
  readonly enforceLogin?: boolean
  /** Overrides for `HTTP_LIMITS`. */
  readonly limits?: Partial<HttpLimits>
  /** The allowed CORS origins: `'*'`, or a list that is compared verbatim. If undefined, no CORS headers are sent, as in etcd 2.3. */
  readonly cors?: CorsOption
  /** The member's metrics. The server counts requests there and registers the member's gauges. */
  readonly metrics?: Metrics
  /** muster's own version, shown at `/muster/v1/status`. */
  readonly version?: string
  /** Creates the server for an https URL, from the same options as `node:http`. Without it, https URLs are not supported. */
  readonly makeSecureServer?: MakeSecureServer
  /** The `Host` values allowed without TLS. `*` allows any. If missing or empty, only unauthenticated browsers are restricted. */
  readonly hostWhitelist?: readonly string[]
  /** The host names that unauthenticated browsers may use, in addition to the machine's name. */
  readonly ownNames?: readonly string[]
  /** Whether the server's certificate covers a host name. Unauthenticated browsers may use such names too. */
  readonly hasCertificateFor?: (name: string) => boolean
  /** Whether client certificates at https URLs are verified, so that a certificate's common name may identify a user. */
  readonly clientCertAuth?: boolean
}

/** Serves the v2 API of one member. One object, any number of listeners. */
export class HttpServer {
  /** Handles a request that another server has accepted. */
  readonly handleRequest: HttpListener
  readonly app: FastifyInstance
  readonly #keys: KeysHandler
  readonly #streams: EventStreams
  readonly #blockedQueries: BlockedQueries
  readonly #listeners: Listeners
  /** The listeners that serve only metrics and health. */
  readonly #metricsListeners: Listeners
  /** Ends long-running requests. */
  readonly #shutdown = new AbortController()
  #closing: Promise<void> | undefined

  constructor(options: HttpServerOptions) {
    const { member, log } = options
    const limits = { ...HTTP_LIMITS, ...options.limits }
    const cors = new Cors(options.cors)
    const clients = new ClientTable(log, this.#shutdown.signal)
    const createLimit = (limit: keyof HttpLimits): SharedLimit => new SharedLimit(limits[limit], limit, clients)
    const bodyBudget = createLimit('bodiesBytesMax')
    const audit = new Audit(options.auditLog ?? log, this.#shutdown.signal)
    const context: RouteContext = {
      audit,
      requireLogin: options.requireLogin ?? false,
      enforceLogin: options.enforceLogin ?? false,
      member,
      log,
      limits,
      bodyBudget,
      clients,
      createLimit,
      guard: new Guard({ member, audit, limits, clients, clientCertAuth: options.clientCertAuth ?? false }),
      meter: options.metrics?.requests ?? new RequestMeter(),
      version: options.version ?? '0.0.0',
      slicer: new TimeSlicer(limits.sliceMsMax),
      inFlight: createLimit('inFlightMax'),
      largeWrites: new LargeWriteQueue(limits, bodyBudget),
      isDraining: () => this.#listeners.isDraining,
      closing: this.#shutdown.signal,
    }
    this.#keys = new KeysHandler(context)
    this.#streams = new EventStreams(context)
    this.#blockedQueries = new BlockedQueries(createLimit('watchersMax'))
    if (options.metrics !== undefined) registerMemberMetrics(options.metrics, member, () => this.watchers)
    this.app = buildApp(context, {
      ...options,
      keys: this.#keys,
      streams: this.#streams,
      blockedQueries: this.#blockedQueries,
    })
    options.metrics?.counter(
      'muster_refused_total',
      'Requests and connections that a limit has refused.',
      () => clients.refusals,
    )
    options.metrics?.counter(
      'muster_failed_logins_total',
      'Requests with a wrong password or token.',
      () => audit.failedLogins,
    )
    const route = requestListener(cors, this.app.routing)
    const recordAndRoute: HttpListener = (request, response) => {
      clients.recordRequest(request.socket)
      route(request, response)
    }
    this.handleRequest = (request, response) => void this.app.ready().then(() => recordAndRoute(request, response))
    const hosts = options.hostWhitelist ?? []
    const listener = withHostCheck(hosts, recordAndRoute, {
      ownNames: options.ownNames,
      hasCertificateFor: options.hasCertificateFor,
      checkLogin: (request, done) => context.guard.identify(request, ({ user }) => done(user !== undefined)),
      cors,
    })
    const sharedOptions = { limits, log, clients, makeSecureServer: options.makeSecureServer, supportsHalfClose: true }
    // The fast path ignores the `Host` and `Origin` headers, which a host whitelist and CORS need.
    const usesFastPath = !restrictsAllClients(hosts) && (options.cors === undefined || options.cors.length === 0)
    const serveFastPath = usesFastPath ? createFastPathHandler(this.#keys, this.#streams, context) : undefined
    this.#listeners = new Listeners({ ...sharedOptions, listener, serveFastPath })
    this.#metricsListeners = new Listeners({
      ...sharedOptions,
      // A separate limit, so that monitoring can connect even when clients have used up their connections.
      limits: { ...limits, connectionsMax: limits.metricsConnectionsMax },
      listener: metricsOnly(listener),
    })
  }

  /**
   * Listens on all URLs or on none: if one fails, the others are closed and its error is thrown. May be called again to add URLs.
   * @param urls `http:` URLs, or `https:` if `makeSecureServer` was given. Port 0 selects any free port.
   */
  async listen(urls: readonly URL[]): Promise<void> {
    await this.app.ready()
    await this.#listeners.listen(urls)
  }

  /** Like `listen`, but serves only `/metrics` and `/health`. */
  async listenForMetrics(urls: readonly URL[]): Promise<void> {
    await this.app.ready()
    await this.#metricsListeners.listen(urls)
  }

  /** Takes over the listening sockets of the loading server. */
  async takeOver(loadingServer: LoadingServer): Promise<void> {
    await this.app.ready()
    await this.#metricsListeners.takeOver(loadingServer.metrics)
    await this.#listeners.takeOver(loadingServer.clients)
  }

  /** Returns the client URLs with their actual ports, in the order in which they were given. */
  addresses(): readonly URL[] {
    return this.#listeners.addresses()
  }

  /** The number of open client connections. */
  get connections(): number {
    return this.#listeners.connections
  }

  /** The number of open watches, event streams and blocking queries. */
  get watchers(): number {
    return this.#keys.watches.count + this.#streams.count + this.#blockedQueries.count
  }

  /**
   * Called when this member becomes stale, so that waiting clients fail over. Event streams are notified, blocking queries return, and v2
   * watches are closed.
   */
  onStale(): void {
    this.#keys.watches.closeAll()
    this.#streams.flushAll()
    this.#blockedQueries.checkAll()
  }

  /** Notifies the event streams that the member list has changed. */
  membersChanged(): void {
    this.#streams.flushAll()
  }

  /**
   * Opens an in-process client connection.
   * @returns The client's end of the connection.
   * @throws Error if the server is not listening.
   */
  connect(): Duplex {
    return this.#listeners.connect()
  }

  /** Keeps serving, but sends clients elsewhere: `/health` fails, and each response closes its connection. */
  drain(): void {
    this.#listeners.drain()
  }

  /**
   * Stops accepting connections, closes idle connections and watches, and lets requests in flight finish. The remaining connections are
   * closed after `graceMs`. Safe to call twice.
   */
  close(graceMs: number): Promise<void> {
    this.#closing ??= this.#close(graceMs)
    return this.#closing
  }

  async #close(graceMs: number): Promise<void> {
    const closed = [this.#listeners.close(graceMs), this.#metricsListeners.close(graceMs)]
    this.#keys.watches.closeAll()
    this.#streams.end()
    this.#blockedQueries.end()
    this.#shutdown.abort()
    await Promise.all(closed)
  }
}
