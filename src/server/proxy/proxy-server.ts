/**
 * A process that keeps no data and passes requests on to the members of a cluster.
 *
 * Owns: what the proxy answers itself, its bounds, and putting its parts together. Leaves to others: one request
 * (`exchange.ts`), who the members are (`membership.ts`), leaving one that hangs (`failover.ts`), listening (`http/connections/listeners.ts`).
 */

import { randomUUID } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { EndpointSelector, shuffled } from '../../client/failover/endpoint-selector.ts'
import { IDENTIFY_HEADER } from '../../client/failover/fetch-identity.ts'
import { Cors, type CorsOption } from '../../http/access/cors.ts'
import { withHostCheck } from '../../http/access/host-whitelist.ts'
import { SharedLimit } from '../../http/clients/shared-limit.ts'
import { Listeners, type MakeSecureServer } from '../../http/connections/listeners.ts'
import { HTTP_LIMITS, type HttpLimits } from '../../http/limits.ts'
import { send, sendEarly, sendMessage, TEXT_PAIRS, TEXT_TYPE } from '../../http/response/send.ts'
import { type ClusterIdentity, identityHeaders } from '../../platform/cluster-identity.ts'
import type { Log } from '../../platform/logger.ts'
import { Metrics } from '../../platform/metrics.ts'
import { collectBody } from './body.ts'
import { Exchange, type ExchangePort, isWatchRequest } from './exchange.ts'
import { Failover } from './failover.ts'
import { PASSED_HEADER } from './headers.ts'
import { type MemberList, Membership } from './membership.ts'
import { Upstreams, type UpstreamTls } from './upstreams.ts'

export interface ProxyServerOptions {
  /** Lets nothing but GET through. */
  readonly isReadonly: boolean
  /** Where the members are asked who they are, to begin with. */
  readonly peerUrls: readonly string[]
  /** See `MembershipOptions`. Missing: `peerUrls`. */
  readonly givenUrls?: readonly string[]
  readonly findPeers?: (() => Promise<readonly string[]>) | undefined
  /** Of the cluster that an earlier run has served. */
  readonly identity?: ClusterIdentity | undefined
  readonly failureWaitMs: number
  readonly refreshMs: number
  readonly dialMsMax: number
  readonly writeMsMax: number
  readonly readMsMax: number
  /** How long a member may take to begin its answer to anything but a watch. Milliseconds. */
  readonly answerMsMax: number
  /** See `FailoverOptions`. */
  readonly probeMs: number
  /** Asks at one peer URL who is in the cluster. */
  readonly list: (peerUrl: string) => Promise<MemberList>
  /** Remembers where the members are, and whose. */
  readonly remember: (peerUrls: readonly string[], identity: ClusterIdentity | undefined) => void
  readonly log: Log
  readonly limits?: Partial<HttpLimits>
  readonly cors?: CorsOption
  /** Names under which clients may ask without TLS. Missing, empty or with `*`: any. */
  readonly hostWhitelist?: readonly string[]
  /** Without such a list: names under which browsers may ask, beside the machine's. */
  readonly ownNames?: readonly string[]
  readonly hasCertificateFor?: (name: string) => boolean
  readonly makeSecureServer?: MakeSecureServer | undefined
  /** TLS towards the members. */
  readonly tls?: UpstreamTls | undefined
  /** `Authorization` for requests that have none. */
  readonly login?: () => string | undefined
  /** Uniform in [0, 1), for the order in which members are asked. Missing: `Math.random`. */
  readonly random?: () => number
}

type Fate = Parameters<ExchangePort['ended']>[1]

const SELF = '/v2/config/local/proxy'

/** One proxy, with any number of listeners. It looks for the members from the moment it is made. */
export class ProxyServer {
  readonly #options: ProxyServerOptions
  readonly #limits: HttpLimits
  readonly #endpoints: EndpointSelector
  readonly #upstreams: Upstreams
  readonly #membership: Membership
  readonly #failover: Failover
  readonly #listeners: Listeners
  readonly #cors: Cors
  readonly #held: SharedLimit
  readonly #metrics = new Metrics()
  readonly #requests = new Map<string, number>()
  readonly #dropped = new Map<string, number>()
  readonly #port: ExchangePort
  /** Watches that wait or stream. */
  readonly #watches = new Set<ServerResponse>()
  /** URLs that members publish and that lead here. */
  readonly #ownUrls = new Set<string>()
  /** Resolves when a member is known whom clients' requests can go to. */
  readonly known: Promise<void>
  #inFlight = 0
  #isClosing = false

  constructor(options: ProxyServerOptions) {
    const { log } = options
    this.#options = options
    this.#limits = { ...HTTP_LIMITS, ...options.limits }
    this.#cors = new Cors(options.cors)
    this.#held = new SharedLimit(this.#limits.bodiesBytesMax)
    this.#endpoints = new EndpointSelector([], () => options.failureWaitMs)
    const { dialMsMax, writeMsMax, readMsMax, tls, probeMs, identity } = options
    let isKnown = (): void => {}
    this.known = new Promise((done) => {
      isKnown = done
    })
    this.#port = {
      proxyId: randomUUID(),
      login: options.login,
      answerMsMax: readMsMax > 0 ? Math.min(readMsMax, options.answerMsMax) : options.answerMsMax,
      to: (url) => this.#upstreams.to(url),
      worked: (url) => this.#endpoints.markHealthy(url),
      failed: (url, error) => {
        // It is we who break off then.
        if (this.#isClosing || !this.#endpoints.markFailed(url)) return
        log.warn({ url, reason: error.message }, 'a member could not be reached, and is skipped for a while')
        this.#membership.hurry()
      },
      cors: (request) => this.#cors.pairs(request),
      ended: (_method, fate) => this.#ended(fate),
    }
    this.#failover = new Failover({
      endpoints: this.#endpoints,
      port: this.#port,
      isGiven: (url) => this.#membership.isGiven(url),
      refresh: () => this.#membership.refresh(),
      identity,
      probeMs,
      log,
    })
    this.#upstreams = new Upstreams({ dialMsMax, writeMsMax, readMsMax, tls, guard: this.#failover.cluster })
    this.#membership = new Membership({
      peerUrls: options.peerUrls,
      givenUrls: options.givenUrls ?? options.peerUrls,
      refreshMs: options.refreshMs,
      findPeers: options.findPeers,
      list: options.list,
      cluster: this.#failover.cluster,
      learned: (clientUrls, peerUrls) => {
        this.#endpoints.set(shuffled(clientUrls, options.random))
        // They may have failed because they belonged to another cluster, which is now ours.
        for (const url of clientUrls) this.#endpoints.markHealthy(url)
        this.#upstreams.keep(clientUrls)
        if (clientUrls.length > 0) isKnown()
        if (peerUrls.length > 0) options.remember(peerUrls, this.#failover.cluster.identity)
      },
      log,
    })
    const forBrowsers = { ownNames: options.ownNames, hasCertificateFor: options.hasCertificateFor, cors: this.#cors }
    const listener = withHostCheck(options.hostWhitelist ?? [], this.#serve.bind(this), forBrowsers)
    this.#listeners = new Listeners({ listener, limits: this.#limits, log, makeSecureServer: options.makeSecureServer })
    this.#register()
    void this.#membership.refresh()
  }

  /** Listens at every URL, or at none; may be called again for more. */
  listen(urls: readonly URL[]): Promise<void> {
    return this.#listeners.listen(urls)
  }

  /** Where clients are served, with true ports. */
  addresses(): readonly URL[] {
    return this.#listeners.addresses()
  }

  /** Stops accepting, ends watches, lets what else is in flight end, and cuts the rest after `graceMs`. */
  async close(graceMs: number): Promise<void> {
    this.#isClosing = true
    // As a member does it: clients take that for "ask again".
    for (const response of this.#watches) response.destroy()
    this.#membership.stop()
    this.#failover.stop()
    await this.#listeners.close(graceMs)
    this.#failover.cluster.close()
    await this.#upstreams.close()
  }

  #serve(request: IncomingMessage, response: ServerResponse): void {
    if (this.#isClosing) response.shouldKeepAlive = false
    const method = request.method ?? 'GET'
    const [path] = (request.url ?? '').split('?', 1)
    if (path === SELF) {
      request.resume()
      const body = `${JSON.stringify({ endpoints: this.#failover.available() })}\n`
      if (method === 'GET') send(response, 200, ['Content-Type', TEXT_TYPE], body)
      else send(response, 405, ['Allow', 'GET', ...TEXT_PAIRS], 'Method Not Allowed\n')
    } else if (path === '/metrics') {
      request.resume()
      void this.#metrics.text().then((text) => {
        send(response, 200, ['Content-Type', 'text/plain; version=0.0.4; charset=utf-8'], text)
      })
    } else if (request.headers[IDENTIFY_HEADER] !== undefined) {
      request.resume()
      const { identity } = this.#failover.cluster
      if (identity === undefined) sendMessage(response, 503, [], 'httpproxy: no member has answered yet')
      else send(response, 200, identityHeaders(identity), '')
    } else if (this.#options.isReadonly && method !== 'GET') {
      request.resume()
      send(response, 501, [], '')
    } else this.#pass(method, request, response)
  }

  #pass(method: string, request: IncomingMessage, response: ServerResponse): void {
    if (String(request.headers[PASSED_HEADER]).includes(this.#port.proxyId)) {
      this.#cameBack(request)
      response.destroy()
      return
    }
    const isWatch = isWatchRequest(request)
    if (isWatch) {
      if (this.#isClosing) {
        response.destroy()
        return
      }
      this.#watches.add(response)
      response.once('close', () => this.#watches.delete(response))
    }
    this.#requests.set(method, (this.#requests.get(method) ?? 0) + 1)
    this.#inFlight += 1
    let bytes = 0
    response.once('close', () => {
      this.#inFlight -= 1
      this.#held.release(request.socket, bytes)
    })
    collectBody(request, this.#limits.bodyBytesMax, this.#held, (answer) => {
      if ('fault' in answer) {
        const [status, text] = answer.fault === 'too large' ? [413, 'body too large'] : [503, 'too many bodies']
        const type = ['Content-Type', 'application/json']
        sendEarly(response, status as number, type, `{"message":"httpproxy: failed to read request body: ${text}"}`)
        return
      }
      bytes = answer.body?.length ?? 0
      if (response.destroyed) {
        this.#held.release(request.socket, bytes)
        bytes = 0
        return
      }
      // The answer to a GET does not depend on its body, and not every member would read it.
      const body = method === 'GET' || method === 'HEAD' ? undefined : answer.body
      const exchange = new Exchange(this.#port, request, response, body, this.#failover.available(), isWatch)
      this.#failover.run(exchange, response)
    })
  }

  /** Whoever sent it hears that nobody answers, which is this proxy too. */
  #cameBack({ headers }: IncomingMessage): void {
    const url = headers.host ?? ''
    if (this.#ownUrls.has(url)) return
    this.#ownUrls.add(url)
    this.#options.log.error(
      { url },
      'a member publishes this URL as its own, and it leads to this proxy: set --advertise-client-urls of that member to where it can be reached from here',
    )
  }

  #ended(fate: Fate): void {
    if (fate === undefined) return
    this.#dropped.set(fate, (this.#dropped.get(fate) ?? 0) + 1)
    if (fate === 'no_endpoint') this.#membership.hurry()
  }

  #register(): void {
    const metrics = this.#metrics
    metrics.labelledCounter('etcd_proxy_requests_total', 'Requests that clients sent.', 'method', () => this.#requests)
    const dropped = 'Requests that got no complete answer from a member, by reason.'
    metrics.labelledCounter('etcd_proxy_dropped_total', dropped, 'proxying_error', () => this.#dropped)
    metrics.gauge('muster_proxy_requests_in_flight', 'Requests that wait or stream.', () => this.#inFlight)
    metrics.gauge('muster_proxy_endpoints', 'Client URLs of members.', () => this.#endpoints.all.length)
    const available = 'Client URLs that are asked now.'
    metrics.gauge('muster_proxy_endpoints_available', available, () => this.#failover.available().length)
  }
}
