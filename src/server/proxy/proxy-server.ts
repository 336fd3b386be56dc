/**
 * A server that stores no keys and forwards requests to the members of a cluster.
 *
 * It serves a few endpoints itself, enforces the limits, and wires together `proxied-request.ts`, `consul-read.ts`,
 * `agent-api.ts`, `member-list-refresher.ts` and `failover.ts`.
 */

import { randomUUID } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { LocalAgentOptions } from '../../agents/consul/local-agent.ts'
import { EndpointSelector, shuffled } from '../../client/failover/endpoint-selector.ts'
import { IDENTIFY_HEADER } from '../../client/failover/fetch-identity.ts'
import { Cors, type CorsOption } from '../../http/access/cors.ts'
import { withHostCheck } from '../../http/access/host-whitelist.ts'
import { SharedLimit } from '../../http/clients/shared-limit.ts'
import { Listeners, type MakeSecureServer } from '../../http/connections/listeners.ts'
import { HTTP_LIMITS, type HttpLimits } from '../../http/limits.ts'
import { send, sendAndClose, sendMessage, TEXT_HEADERS, TEXT_TYPE } from '../../http/response/send.ts'
import { type ClusterIdentity, identityHeaders } from '../../platform/cluster-identity.ts'
import { resultWithin } from '../../platform/dns-cache.ts'
import type { Log } from '../../platform/logger.ts'
import { Metrics } from '../../platform/metrics.ts'
import { AGENT_BODY_BYTES_MAX, AgentApi } from './agent-api.ts'
import { agentRouteOf } from './agent-routes.ts'
import { collectBody } from './body.ts'
import { ConsulRead, type ConsulReadContext, OUTAGE_LIMITS, type OutageLimits, parseConsulRead } from './consul-read.ts'
import { Failover } from './failover.ts'
import { PROXY_CHAIN_HEADER } from './headers.ts'
import { LastResponses } from './last-responses.ts'
import { MemberListRefresher, type ProxyMemberList } from './member-list-refresher.ts'
import { isOwnRequest, isWatchRequest, ProxiedRequest, type ProxyContext } from './proxied-request.ts'
import { reportRefusal } from './report-refusal.ts'
import { Upstreams, type UpstreamTls } from './upstreams.ts'
import { WaitingReads } from './waiting-reads.ts'

export interface ProxyServerOptions {
  /** Forwards only GET requests. */
  readonly isReadonly: boolean
  /** How to take Consul's registrations. Without it, or if the proxy is read-only, they are refused. */
  readonly agent?: Omit<LocalAgentOptions, 'connect' | 'onLateRefusal' | 'log'>
  /** The initial URLs from which the member list is fetched. */
  readonly peerUrls: readonly string[]
  /** The URLs from the configuration, which alone may switch the proxy to another cluster. Defaults to `peerUrls`. */
  readonly configuredUrls?: readonly string[]
  /** Resolves the configured URLs again. Called when none of the known members responds. */
  readonly findPeers?: (() => Promise<readonly string[]>) | undefined
  /** The identity of the cluster that an earlier run served. */
  readonly identity?: ClusterIdentity | undefined
  /** How long the proxy skips a member that it could not reach. */
  readonly failureWaitMs: number
  readonly refreshIntervalMs: number
  readonly dialTimeoutMs: number
  readonly writeTimeoutMs: number
  readonly readTimeoutMs: number
  /** The timeout for a member's response headers, except for watches. */
  readonly responseTimeoutMs: number
  /** The timeout of a health probe, and the delay between two rounds of probes. */
  readonly probeMs: number
  /** Fetches the member list from one peer URL. */
  readonly fetchMemberList: (peerUrl: string) => Promise<ProxyMemberList>
  /** Persists the members' peer URLs and their cluster's identity. */
  readonly saveCluster: (peerUrls: readonly string[], identity: ClusterIdentity | undefined) => void
  readonly log: Log
  readonly limits?: Partial<HttpLimits>
  readonly outageLimits?: Partial<OutageLimits>
  readonly cors?: CorsOption
  /** The host names that clients may use without TLS. Any name is allowed if the list is missing, empty or contains `*`. */
  readonly hostWhitelist?: readonly string[]
  /** Without a whitelist: the host names that browsers may use, in addition to the machine's own. */
  readonly ownNames?: readonly string[]
  readonly hasCertificateFor?: (name: string) => boolean
  readonly makeSecureServer?: MakeSecureServer | undefined
  /** TLS for connections to members. */
  readonly tls?: UpstreamTls | undefined
  /** `Authorization` for requests that have none. */
  readonly defaultAuthorization?: () => string | undefined
  /** Uniform in [0, 1), for shuffling the members. Defaults to `Math.random`. */
  readonly random?: () => number
}

type DropReason = Parameters<ProxyContext['onFinished']>[1]

const PROXY_CONFIG_PATH = '/v2/config/local/proxy'
const OUTAGE_WARNING_INTERVAL_MS = 60_000
/** How long saved registrations wait for the first list of members, so that a normal start logs no outage. */
const RESUME_DELAY_MS_MAX = 1_000

/** One proxy, with any number of listeners. It starts fetching the member list as soon as it is constructed. */
export class ProxyServer {
  readonly #options: ProxyServerOptions
  readonly #limits: HttpLimits
  readonly #endpoints: EndpointSelector
  readonly #upstreams: Upstreams
  readonly #memberList: MemberListRefresher
  readonly #failover: Failover
  readonly #listeners: Listeners
  readonly #cors: Cors
  readonly #bodyBudget: SharedLimit
  readonly #metrics = new Metrics()
  readonly #requestCounts = new Map<string, number>()
  readonly #dropCounts = new Map<string, number>()
  readonly #context: ProxyContext
  readonly #consulContext: ConsulReadContext
  readonly #agentApi: AgentApi
  /** The open watch responses. */
  readonly #watches = new Set<ServerResponse>()
  /** Advertised member URLs that loop back to this proxy, and have been logged. */
  readonly #loopingUrls = new Set<string>()
  /** Resolves once a member's client URL is known. */
  readonly hasMembers: Promise<void>
  #inFlight = 0
  #staleResponseCount = 0
  #nextOutageWarningMs = 0
  #isClosing = false

  constructor(options: ProxyServerOptions) {
    const { log } = options
    this.#options = options
    this.#limits = { ...HTTP_LIMITS, ...options.limits }
    this.#cors = new Cors(options.cors)
    this.#bodyBudget = new SharedLimit(this.#limits.bodiesBytesMax)
    this.#endpoints = new EndpointSelector([], () => options.failureWaitMs)
    const { dialTimeoutMs, writeTimeoutMs, readTimeoutMs, tls, probeMs, identity } = options
    let resolveHasMembers = (): void => {}
    this.hasMembers = new Promise((done) => {
      resolveHasMembers = done
    })
    this.#context = {
      proxyId: randomUUID(),
      login: options.defaultAuthorization,
      responseTimeoutMs:
        readTimeoutMs > 0 ? Math.min(readTimeoutMs, options.responseTimeoutMs) : options.responseTimeoutMs,
      dispatcherFor: (url) => this.#upstreams.dispatcherFor(url),
      onMemberSuccess: (url) => this.#endpoints.markHealthy(url),
      onMemberFailure: (url, error) => {
        // While closing, the proxy itself aborts the requests.
        if (this.#isClosing || !this.#endpoints.markFailed(url)) return
        log.warn({ url, reason: error.message }, 'a member could not be reached, and is skipped for a while')
        this.#memberList.refreshSoon()
      },
      corsHeaders: (request) => this.#cors.headersFor(request),
      onFinished: (_method, dropReason) => this.#onFinished(dropReason),
    }
    this.#failover = new Failover({
      endpoints: this.#endpoints,
      context: this.#context,
      isGiven: (url) => this.#memberList.isConfiguredUrl(url),
      refresh: () => this.#memberList.refresh(),
      identity,
      probeMs,
      log,
    })
    this.#upstreams = new Upstreams({
      dialTimeoutMs,
      writeTimeoutMs,
      readTimeoutMs,
      tls,
      guard: this.#failover.cluster,
    })
    this.#memberList = new MemberListRefresher({
      peerUrls: options.peerUrls,
      configuredUrls: options.configuredUrls ?? options.peerUrls,
      refreshIntervalMs: options.refreshIntervalMs,
      findPeers: options.findPeers,
      fetchMemberList: options.fetchMemberList,
      cluster: this.#failover.cluster,
      onChange: (clientUrls, peerUrls) => {
        this.#endpoints.set(shuffled(clientUrls, options.random))
        // These URLs may have been marked as failed because they belonged to another cluster, which the proxy has now adopted.
        for (const url of clientUrls) this.#endpoints.markHealthy(url)
        this.#upstreams.retainOnly(clientUrls)
        if (clientUrls.length > 0) resolveHasMembers()
        if (peerUrls.length > 0) options.saveCluster(peerUrls, this.#failover.cluster.identity)
      },
      log,
    })
    this.#consulContext = this.#createConsulContext({ ...OUTAGE_LIMITS, ...options.outageLimits })
    const browserOptions = {
      ownNames: options.ownNames,
      hasCertificateFor: options.hasCertificateFor,
      cors: this.#cors,
    }
    const checked = withHostCheck(options.hostWhitelist ?? [], this.#serve.bind(this), browserOptions)
    const listener: typeof checked = (request, response) =>
      isOwnRequest(request) ? this.#serve(request, response) : checked(request, response)
    this.#listeners = new Listeners({ listener, limits: this.#limits, log, makeSecureServer: options.makeSecureServer })
    const agent = options.isReadonly ? undefined : options.agent
    this.#agentApi = new AgentApi({
      agent: agent && { ...agent, connect: () => this.#listeners.connect(), log },
      report: (name, caller) => reportRefusal(this.#context, this.#failover.availableUrls(), name, caller),
      log,
    })
    this.#registerMetrics()
    void this.#memberList.refresh()
  }

  /** Listens on all the URLs, or on none if one fails. May be called again to add more. */
  listen(urls: readonly URL[]): Promise<void> {
    return this.#listeners.listen(urls)
  }

  /** Takes up the saved registrations. Call it once, after `listen`. */
  async resumeRegistrations(): Promise<void> {
    await resultWithin(RESUME_DELAY_MS_MAX, this.hasMembers)
    await this.#agentApi.resume()
  }

  /** The client URLs, with the ports that were actually bound. */
  addresses(): readonly URL[] {
    return this.#listeners.addresses()
  }

  drain(): void {
    this.#listeners.drain()
  }

  /** Stops accepting connections and closes watches. Other requests may finish, and are aborted after `graceMs`. */
  async close(graceMs: number): Promise<void> {
    await this.#agentApi.close()
    this.#isClosing = true
    // As on a member: clients reconnect when a watch is closed.
    for (const response of this.#watches) response.destroy()
    this.#consulContext.waitingReads.stop()
    this.#memberList.stop()
    this.#failover.stop()
    await this.#listeners.close(graceMs)
    this.#failover.cluster.close()
    await this.#upstreams.close()
  }

  #serve(request: IncomingMessage, response: ServerResponse): void {
    if (this.#isClosing) response.shouldKeepAlive = false
    const method = request.method ?? 'GET'
    const [path] = (request.url ?? '').split('?', 1)
    const agentRoute = agentRouteOf(request)
    if (agentRoute !== undefined) {
      this.#withBody(response, AGENT_BODY_BYTES_MAX, (body = Buffer.alloc(0)) => {
        void this.#agentApi.serve(agentRoute, request, response, body)
      })
    } else if (path === PROXY_CONFIG_PATH) {
      request.resume()
      const body = `${JSON.stringify({ endpoints: this.#failover.availableUrls() })}\n`
      if (method === 'GET') send(response, 200, ['Content-Type', TEXT_TYPE], body)
      else send(response, 405, ['Allow', 'GET', ...TEXT_HEADERS], 'Method Not Allowed\n')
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
      // The v2 API gets the empty body of etcd's proxy.
      if (path?.startsWith('/v1/')) send(response, 501, TEXT_HEADERS, 'This muster proxy is read-only.\n')
      else send(response, 501, [], '')
    } else this.#forward(method, request, response)
  }

  #forward(method: string, request: IncomingMessage, response: ServerResponse): void {
    if (String(request.headers[PROXY_CHAIN_HEADER]).includes(this.#context.proxyId)) {
      this.#logLoop(request)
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
    this.#requestCounts.set(method, (this.#requestCounts.get(method) ?? 0) + 1)
    this.#inFlight += 1
    response.once('close', () => {
      this.#inFlight -= 1
    })
    this.#withBody(response, this.#limits.bodyBytesMax, (received) => {
      // The response to a GET does not depend on its body, and not every member would read it.
      const body = method === 'GET' || method === 'HEAD' ? undefined : received
      const proxied = new ProxiedRequest(
        this.#context,
        request,
        response,
        body,
        this.#failover.availableUrls(),
        isWatch,
      )
      const read = parseConsulRead(request)
      this.#failover.run(proxied, response, read && new ConsulRead(this.#consulContext, read, proxied, response))
    })
  }

  #withBody(response: ServerResponse, bytesMax: number, serve: (body: Buffer | undefined) => void): void {
    collectBody(response, bytesMax, this.#bodyBudget, (result) => {
      if ('body' in result) return serve(result.body)
      const [status, text] = result.rejection === 'too large' ? [413, 'body too large'] : [503, 'too many bodies']
      const type = ['Content-Type', 'application/json']
      sendAndClose(response, status as number, type, `{"message":"httpproxy: failed to read request body: ${text}"}`)
    })
  }

  #createConsulContext(limits: OutageLimits): ConsulReadContext {
    return {
      lastResponses: new LastResponses(limits.lastResponsesBytesMax),
      waitingReads: new WaitingReads({ ...limits, probeMembers: () => this.#failover.probeSkipped() }),
      waitMsMax: limits.waitMsMax,
      availableUrls: () => (this.#isClosing ? [] : this.#failover.availableUrls()),
      corsHeaders: this.#context.corsHeaders,
      onOutage: () => this.#onOutage(),
      onStaleResponse: () => {
        this.#staleResponseCount += 1
      },
    }
  }

  #onOutage(): void {
    // Also if no read waits: stale responses should end as soon as a member is back.
    this.#consulContext.waitingReads.scheduleRound()
    this.#memberList.refreshSoon()
    if (this.#isClosing || performance.now() < this.#nextOutageWarningMs) return
    this.#nextOutageWarningMs = performance.now() + OUTAGE_WARNING_INTERVAL_MS
    this.#options.log.warn(
      { urls: this.#endpoints.all },
      "no member answers a read of Consul's API, so it gets its last answer or waits: check the cluster with muster status",
    )
  }

  /** Logs a request that has looped back to this proxy, once for each URL. Its sender, which is also this proxy, sees a failed connection. */
  #logLoop({ headers }: IncomingMessage): void {
    const url = headers.host ?? ''
    if (this.#loopingUrls.has(url)) return
    this.#loopingUrls.add(url)
    this.#options.log.error(
      { url },
      'a member publishes this URL as its own, and it leads to this proxy: set --advertise-client-urls of that member to where it can be reached from here',
    )
  }

  #onFinished(dropReason: DropReason): void {
    if (dropReason === undefined) return
    this.#dropCounts.set(dropReason, (this.#dropCounts.get(dropReason) ?? 0) + 1)
    if (dropReason === 'no_endpoint') this.#memberList.refreshSoon()
  }

  #registerMetrics(): void {
    const metrics = this.#metrics
    metrics.labelledCounter(
      'etcd_proxy_requests_total',
      'Requests that clients sent.',
      'method',
      () => this.#requestCounts,
    )
    const dropped = 'Requests that got no complete answer from a member, by reason.'
    metrics.labelledCounter('etcd_proxy_dropped_total', dropped, 'proxying_error', () => this.#dropCounts)
    metrics.gauge('muster_proxy_requests_in_flight', 'Requests that wait or stream.', () => this.#inFlight)
    const stale = "Reads of Consul's API that the proxy answered itself, because no member did."
    metrics.counter('muster_proxy_stale_responses_total', stale, () => this.#staleResponseCount)
    const waiting = "Reads of Consul's API that wait for a member to come back."
    metrics.gauge('muster_proxy_reads_waiting', waiting, () => this.#consulContext.waitingReads.count)
    const registered = "Instances that are registered at this proxy through Consul's API."
    metrics.gauge('muster_proxy_registrations', registered, () => this.#agentApi.registrationCount)
    metrics.gauge('muster_proxy_endpoints', 'Client URLs of members.', () => this.#endpoints.all.length)
    const available = 'Client URLs that are asked now.'
    metrics.gauge('muster_proxy_endpoints_available', available, () => this.#failover.availableUrls().length)
  }
}
