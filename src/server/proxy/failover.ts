/**
 * Moving clients away from a member that hangs, or belongs to another cluster.
 *
 * Owns: which members clients depend on, and what becomes of their requests when one is left. Leaves to others: the decision
 * (`hang-detector.ts`), the order of members (`client/failover/endpoint-selector.ts`).
 */
import type { ServerResponse } from 'node:http'
import type { EndpointSelector } from '../../client/failover/endpoint-selector.ts'
import { MEMBERS_PATH } from '../../client/failover/fetch-identity.ts'
import { OwnCluster, type OwnClusterPort } from '../../client/failover/own-cluster.ts'
import type { ClusterIdentity } from '../../platform/cluster-identity.ts'
import type { Exchange, ExchangePort } from './exchange.ts'
import { HangDetector } from './hang-detector.ts'
import { type Probed, probe } from './probe.ts'

export interface FailoverOptions extends Pick<OwnClusterPort, 'isGiven' | 'refresh'> {
  /** As it was saved by an earlier run. */
  readonly identity?: ClusterIdentity | undefined
  readonly endpoints: EndpointSelector
  readonly port: Pick<ExchangePort, 'to' | 'proxyId'>
  /** How long a member may take to answer a probe, and the rest between two rounds of them. Milliseconds. */
  readonly probeMs: number
  readonly log: { warn(fields: object, message: string): void }
}

/** Probes from the moment it is made. */
export class Failover {
  readonly cluster: OwnCluster
  readonly #options: FailoverOptions
  readonly #hangDetector: HangDetector
  /** At most one for each connection of a client. */
  readonly #exchanges = new Set<Exchange>()
  /** It has shown the id of our cluster, and answered ever since. Not all answers to clients have that id. */
  #ownUrl: string | undefined

  constructor(options: FailoverOptions) {
    const { endpoints, probeMs, isGiven, refresh, log } = options
    this.#options = options
    const port: OwnClusterPort = {
      urls: () => endpoints.all,
      isGiven,
      refresh,
      probe: (url, path) => this.#probe(url, path).then((answer) => (answer?.status === 200 ? answer : undefined)),
      warn: (fields, message) => log.warn(fields, message),
    }
    this.cluster = new OwnCluster(port, options.identity)
    this.#hangDetector = new HangDetector({
      restMs: probeMs,
      inUse: () => this.#inUse(),
      all: () => endpoints.all,
      isHealthy: (url) => this.#isHealthy(url),
      leave: (url, healthyUrl) => this.#leave(url, healthyUrl),
    })
    this.#hangDetector.start()
  }

  /** The members worth asking now, the best first. */
  available(): readonly string[] {
    const { endpoints } = this.#options
    return endpoints.ordered().filter((url) => !endpoints.isAvoided(url) && !this.cluster.isForeign(url))
  }

  /** Starts an exchange, and looks after it until its client is answered or gone. */
  run(exchange: Exchange, response: ServerResponse): void {
    this.#exchanges.add(exchange)
    response.once('close', () => this.#exchanges.delete(exchange))
    exchange.start(this.cluster)
  }

  stop(): void {
    this.#hangDetector.stop()
  }

  #probe(url: string, path: string): Promise<Probed | undefined> {
    const { port, probeMs } = this.#options
    return probe(port.to(url), path, port.proxyId, probeMs)
  }

  /**
   * `/health` needs the leader's word: a member that is cut off from the others still answers `/version`, but its watches are as dead as
   * those of a frozen one. A refusal such as that of `--host-whitelist` shows a member that works, and counts as yes.
   */
  async #isHealthy(url: string): Promise<boolean> {
    const { cluster } = this
    const answer = await this.#probe(url, '/health')
    if (answer === undefined && url === this.#ownUrl) this.#ownUrl = undefined
    if (answer === undefined || answer.status >= 500) return false
    if (cluster.identity === undefined || (url === this.#ownUrl && !cluster.isForeign(url))) return true
    const listed = await this.#probe(url, MEMBERS_PATH)
    if (listed === undefined || !(await cluster.accepts(url, listed.identity))) return false
    this.#ownUrl = url
    return true
  }

  /** The member that gets the next request, and those at which reads and watches wait. */
  #inUse(): ReadonlySet<string> {
    const urls = new Set(this.#options.endpoints.all.slice(0, 1))
    for (const { waitsAt } of this.#exchanges) if (waitsAt !== undefined) urls.add(waitsAt)
    return urls
  }

  #leave(url: string, healthyUrl: string): void {
    const { endpoints, log } = this.#options
    log.warn({ url, healthyUrl }, 'a member fails its health checks: requests and watches go to another one')
    endpoints.markHealthy(healthyUrl)
    if (endpoints.all[0] === url) endpoints.use(healthyUrl)
    endpoints.markFailed(url)
    for (const exchange of this.#exchanges) if (exchange.waitsAt === url) exchange.leave(healthyUrl)
  }
}
