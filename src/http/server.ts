/**
 * The server of one member's clients.
 *
 * Owns: putting its parts together, and in which order they end. Leaves to others: listening (listeners), requests (routing/).
 */

import type { Duplex } from 'node:stream'
import type { FastifyInstance } from 'fastify'
import type { Log } from '../platform/logger.ts'
import { type Metrics, RequestMeter } from '../platform/metrics.ts'
import { Audit } from './access/audit.ts'
import { Cors, type CorsOption } from './access/cors.ts'
import { Guard } from './access/guard.ts'
import { bindsEveryClient, onlyHosts } from './access/host-whitelist.ts'
import { metricsOnly } from './access/metrics-only.ts'
import { EventStreams } from './changes/event-streams.ts'
import { ClientTable } from './clients/client-table.ts'
import { SharedLimit } from './clients/shared-limit.ts'
import { Listeners, type MakeSecureServer } from './connections/listeners.ts'
import { Waiters } from './consul/waiters.ts'
import { registerMemberMetrics } from './etcd/metrics.ts'
import { plainHandler } from './fast-path/handler.ts'
import { KeysHandler } from './keys/handler.ts'
import { LargeWork } from './keys/large-work.ts'
import { Slices } from './keys/slices.ts'
import { HTTP_LIMITS, type HttpLimits } from './limits.ts'
import type { LoadingServer } from './loading-server.ts'
import type { ConsensusPort, MemberPort } from './ports.ts'
import type { OptionalResources } from './routing/app.ts'
import { buildApp } from './routing/app.ts'
import type { RouteContext } from './routing/context.ts'
import { type Listener, requestListener } from './routing/request-listener.ts'

export interface HttpServerOptions extends OptionalResources {
  readonly member: MemberPort & ConsensusPort
  readonly log: Log
  /** Default: `log`. */
  readonly auditLog?: Log
  /** Whether routes that tell of the member need a login too. */
  readonly requireLogin?: boolean
  /** Authentication cannot be disabled through this member. */
  readonly enforceLogin?: boolean
  /** Those not given are `HTTP_LIMITS`. */
  readonly limits?: Partial<HttpLimits>
  /** Origins that browsers may come from: `'*'`, or a list compared as it stands. Undefined: no CORS headers (as etcd 2.3). */
  readonly cors?: CorsOption
  /** The member's metrics: requests are counted there, and what the port tells is registered. */
  readonly metrics?: Metrics
  /** muster's own version, shown at `/muster/v1/status`. */
  readonly version?: string
  /** Makes the server behind an https URL, told what `node:http` is told. Missing: https URLs cannot be listened at. */
  readonly makeSecureServer?: MakeSecureServer
  /** Names under which clients may ask without TLS. With `*`: any. Missing or empty: any, except for browsers without a login. */
  readonly hostWhitelist?: readonly string[]
  /** Names under which those browsers may ask, beside the machine's. */
  readonly ownNames?: readonly string[]
  readonly hasCertificateFor?: (name: string) => boolean
  /** Whether clients at https URLs show certificates that were checked, so that the common name in one may name a user. */
  readonly clientCertAuth?: boolean
}

/** Serves the v2 API of one member. One object, any number of listeners. */
export class HttpServer {
  /** Answers a request that came in at another server's port. */
  readonly answer: Listener
  readonly app: FastifyInstance
  readonly #keys: KeysHandler
  readonly #streams: EventStreams
  readonly #waiters: Waiters
  readonly #listeners: Listeners
  /** Where only metrics and health are served. */
  readonly #metricsListeners: Listeners
  /** Ends requests that may wait for long. */
  readonly #end = new AbortController()
  #closing: Promise<void> | undefined

  constructor(options: HttpServerOptions) {
    const { member, log } = options
    const limits = { ...HTTP_LIMITS, ...options.limits }
    const cors = new Cors(options.cors)
    const clients = new ClientTable(log, this.#end.signal)
    const share = (limit: keyof HttpLimits): SharedLimit => new SharedLimit(limits[limit], limit, clients)
    const budget = share('bodiesBytesMax')
    const audit = new Audit(options.auditLog ?? log, this.#end.signal)
    const context: RouteContext = {
      audit,
      requireLogin: options.requireLogin ?? false,
      enforceLogin: options.enforceLogin ?? false,
      member,
      log,
      limits,
      budget,
      clients,
      share,
      guard: new Guard({ member, audit, limits, clients, clientCertAuth: options.clientCertAuth ?? false }),
      meter: options.metrics?.requests ?? new RequestMeter(),
      version: options.version ?? '0.0.0',
      slices: new Slices(limits.sliceMsMax),
      inFlight: share('inFlightMax'),
      large: new LargeWork(limits, budget),
      closing: this.#end.signal,
    }
    this.#keys = new KeysHandler(context)
    this.#streams = new EventStreams(context)
    this.#waiters = new Waiters(share('watchersMax'))
    if (options.metrics !== undefined) registerMemberMetrics(options.metrics, member, () => this.watchers)
    this.app = buildApp(context, { ...options, keys: this.#keys, streams: this.#streams, waiters: this.#waiters })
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
    const route = requestListener(cors, this.app.routing, () => this.#closing !== undefined)
    const front: Listener = (request, response) => {
      clients.asked(request.socket)
      route(request, response)
    }
    this.answer = (request, response) => void this.app.ready().then(() => front(request, response))
    const hosts = options.hostWhitelist ?? []
    const listener = onlyHosts(hosts, front, {
      ownNames: options.ownNames,
      hasCertificateFor: options.hasCertificateFor,
      checkLogin: (request, done) => context.guard.identify(request, ({ user }) => done(user !== undefined)),
      cors,
    })
    const parts = { limits, log, clients, makeSecureServer: options.makeSecureServer, answersHalfClosed: true }
    // Others are told apart by headers that a plain request has no use for.
    const isPlain = !bindsEveryClient(hosts) && (options.cors === undefined || options.cors.length === 0)
    const servePlain = isPlain ? plainHandler(this.#keys, this.#streams, context) : undefined
    this.#listeners = new Listeners({ ...parts, listener, servePlain })
    this.#metricsListeners = new Listeners({
      ...parts,
      // Apart: whoever watches a member gets in also when clients have all of their connections.
      limits: { ...limits, connectionsMax: limits.metricsConnectionsMax },
      listener: metricsOnly(listener),
    })
  }

  /**
   * Listens at every URL, or at none: when one fails the others are closed again and its error is thrown. May be called again
   * for more.
   * @param urls `http:`, and `https:` where `makeSecureServer` was given; port 0 takes any free port.
   */
  async listen(urls: readonly URL[]): Promise<void> {
    await this.app.ready()
    await this.#listeners.listen(urls)
  }

  /** Listens like `listen`, for nothing but `/metrics` and `/health`. */
  async listenForMetrics(urls: readonly URL[]): Promise<void> {
    await this.app.ready()
    await this.#metricsListeners.listen(urls)
  }

  /** Goes on at the addresses where `early` has served so far. */
  async takeOver(early: LoadingServer): Promise<void> {
    await this.app.ready()
    await this.#metricsListeners.takeOver(early.metrics)
    await this.#listeners.takeOver(early.clients)
  }

  /** Where this server listens for clients, with true ports, in the order in which it was told to. */
  addresses(): readonly URL[] {
    return this.#listeners.addresses()
  }

  /** Connections of clients that are open. */
  get connections(): number {
    return this.#listeners.connections
  }

  /** Watches that wait or stream. */
  get watchers(): number {
    return this.#keys.watches.count + this.#streams.count + this.#waiters.count
  }

  /** This member is stale, and whoever waits for a change should go to another. Streams are told; plain watches can only be closed. */
  sendWaitersAway(): void {
    this.#keys.watches.closeAll()
    this.#streams.flushAll()
    this.#waiters.lookAgain()
  }

  /** Streams hear that the list of members has changed. */
  membersChanged(): void {
    this.#streams.flushAll()
  }

  /** One more connection for clients, from within this process. @returns the client's end. @throws Error when nobody is served. */
  connect(): Duplex {
    return this.#listeners.connect()
  }

  /**
   * Stops accepting, closes idle connections and those of watches, answers what is in flight, and closes the rest after
   * `graceMs`. Safe to call twice.
   */
  close(graceMs: number): Promise<void> {
    this.#closing ??= this.#close(graceMs)
    return this.#closing
  }

  async #close(graceMs: number): Promise<void> {
    const closed = [this.#listeners.close(graceMs), this.#metricsListeners.close(graceMs)]
    this.#keys.watches.closeAll()
    this.#streams.end()
    this.#waiters.end()
    this.#end.abort()
    await Promise.all(closed)
  }
}
