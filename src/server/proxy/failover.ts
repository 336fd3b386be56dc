/**
 * Moves clients away from a member that hangs or belongs to another cluster.
 *
 * It tracks the requests in flight, and redirects them when `hang-detector.ts` decides to fail over. `client/failover/endpoint-selector.ts` orders the
 * members.
 */
import type { ServerResponse } from 'node:http'
import { ClusterGuard, type ClusterGuardClient } from '../../client/failover/cluster-guard.ts'
import type { EndpointSelector } from '../../client/failover/endpoint-selector.ts'
import { MEMBERS_PATH } from '../../client/failover/fetch-identity.ts'
import type { ClusterIdentity } from '../../platform/cluster-identity.ts'
import { HangDetector } from './hang-detector.ts'
import { type ProbeResult, probe } from './probe.ts'
import type { ProxiedRequest, ProxyContext, ReadPolicy } from './proxied-request.ts'

export interface FailoverOptions extends Pick<ClusterGuardClient, 'isGiven' | 'refresh'> {
  /** The cluster identity saved by an earlier run. */
  readonly identity?: ClusterIdentity | undefined
  readonly endpoints: EndpointSelector
  readonly context: Pick<ProxyContext, 'dispatcherFor' | 'proxyId'>
  /** The timeout of a probe, and the delay between two rounds of probes. */
  readonly probeMs: number
  readonly log: { warn(fields: object, message: string): void }
}

/** Starts probing as soon as it is constructed. */
export class Failover {
  readonly cluster: ClusterGuard
  readonly #options: FailoverOptions
  readonly #hangDetector: HangDetector
  /** At most one for each client connection. */
  readonly #requests = new Set<ProxiedRequest>()
  /** The member that has returned our cluster's id and has responded ever since. Not every response to a client carries that id. */
  #verifiedUrl: string | undefined

  constructor(options: FailoverOptions) {
    const { endpoints, probeMs, isGiven, refresh, log } = options
    this.#options = options
    const ownClusterPort: ClusterGuardClient = {
      urls: () => endpoints.all,
      isGiven,
      refresh,
      probe: (url, path) =>
        this.#probe(url, path).then((response) => (response?.status === 200 ? response : undefined)),
      warn: (fields, message) => log.warn(fields, message),
    }
    this.cluster = new ClusterGuard(ownClusterPort, options.identity)
    this.#hangDetector = new HangDetector({
      intervalMs: probeMs,
      urlsInUse: () => this.#urlsInUse(),
      allUrls: () => endpoints.all,
      isHealthy: (url) => this.#isHealthy(url),
      failOver: (url, healthyUrl) => this.#failOver(url, healthyUrl),
    })
    this.#hangDetector.start()
  }

  /** The members that are currently usable, in order of preference. */
  availableUrls(): readonly string[] {
    const { endpoints } = this.#options
    return endpoints.ordered().filter((url) => !endpoints.isAvoided(url) && !this.cluster.isForeign(url))
  }

  /** Starts a request, and tracks it until its response closes. */
  run(request: ProxiedRequest, response: ServerResponse, policy?: ReadPolicy): void {
    this.#requests.add(request)
    response.once('close', () => this.#requests.delete(request))
    request.start(this.cluster, policy)
  }

  /** Probes the members that are skipped after a failure. One that responds is used again at once, even if it has no leader. */
  async probeSkipped(): Promise<void> {
    const { endpoints } = this.#options
    const skipped = endpoints.all.filter((url) => endpoints.isAvoided(url))
    await Promise.all(
      skipped.map(async (url) => {
        if ((await this.#probe(url, '/version')) !== undefined) endpoints.markHealthy(url)
      }),
    )
  }

  stop(): void {
    this.#hangDetector.stop()
  }

  #probe(url: string, path: string): Promise<ProbeResult | undefined> {
    const { context, probeMs } = this.#options
    return probe(context.dispatcherFor(url), path, context.proxyId, probeMs)
  }

  /**
   * Probes `/health`, which needs confirmation from the leader. A member that is cut off still serves `/version`, but its watches are as
   * dead as those of a frozen member. A client error, such as from `--host-whitelist`, shows that the member works and counts as healthy.
   */
  async #isHealthy(url: string): Promise<boolean> {
    const { cluster } = this
    const response = await this.#probe(url, '/health')
    if (response === undefined && url === this.#verifiedUrl) this.#verifiedUrl = undefined
    if (response === undefined || response.status >= 500) return false
    if (cluster.identity === undefined || (url === this.#verifiedUrl && !cluster.isForeign(url))) return true
    const membersResponse = await this.#probe(url, MEMBERS_PATH)
    if (membersResponse === undefined || !(await cluster.acceptsResponse(url, membersResponse.identity))) return false
    this.#verifiedUrl = url
    return true
  }

  /** The member that gets the next request, and the members on which reads and watches are waiting. */
  #urlsInUse(): ReadonlySet<string> {
    const urls = new Set(this.#options.endpoints.all.slice(0, 1))
    for (const { waitingOnUrl } of this.#requests) if (waitingOnUrl !== undefined) urls.add(waitingOnUrl)
    return urls
  }

  #failOver(url: string, healthyUrl: string): void {
    const { endpoints, log } = this.#options
    log.warn({ url, healthyUrl }, 'a member fails its health checks: requests and watches go to another one')
    endpoints.markHealthy(healthyUrl)
    if (endpoints.all[0] === url) endpoints.use(healthyUrl)
    endpoints.markFailed(url)
    for (const request of this.#requests) if (request.waitingOnUrl === url) request.failOverTo(healthyUrl)
  }
}
