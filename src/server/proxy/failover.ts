/**
 * Moving clients away from a member that hangs.
 *
 * Owns: which members clients depend on, and what becomes of their requests when one is left. Leaves to others: the decision
 * (`hang-detector.ts`), the order of members (`client/failover/choice.ts`).
 */
import type { ServerResponse } from 'node:http'
import type { Choice } from '../../client/failover/choice.ts'
import type { Exchange, ExchangePort } from './exchange.ts'
import { HangDetector } from './hang-detector.ts'
import { isHealthy } from './probe.ts'

export interface FailoverOptions {
  readonly endpoints: Choice
  readonly port: Pick<ExchangePort, 'to' | 'proxyId'>
  /** How long a member may take to answer a probe, and the rest between two rounds of them. Milliseconds. */
  readonly probeMs: number
  readonly log: { warn(fields: object, message: string): void }
}

/** Probes from the moment it is made. */
export class Failover {
  readonly #options: FailoverOptions
  readonly #hangDetector: HangDetector
  /** At most one for each connection of a client. */
  readonly #exchanges = new Set<Exchange>()

  constructor(options: FailoverOptions) {
    const { endpoints, port, probeMs } = options
    this.#options = options
    this.#hangDetector = new HangDetector({
      restMs: probeMs,
      inUse: () => this.#inUse(),
      all: () => endpoints.all,
      isHealthy: (url) => isHealthy(port.to(url), port.proxyId, probeMs),
      leave: (url, healthyUrl) => this.#leave(url, healthyUrl),
    })
    this.#hangDetector.start()
  }

  /** The members worth asking now, the best first. */
  available(): readonly string[] {
    const { endpoints } = this.#options
    return endpoints.ordered().filter((url) => !endpoints.isAvoided(url))
  }

  /** Starts an exchange, and looks after it until its client is answered or gone. */
  run(exchange: Exchange, response: ServerResponse): void {
    this.#exchanges.add(exchange)
    response.once('close', () => this.#exchanges.delete(exchange))
    exchange.start()
  }

  stop(): void {
    this.#hangDetector.stop()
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
    endpoints.worked(healthyUrl)
    if (endpoints.all[0] === url) endpoints.use(healthyUrl)
    endpoints.failed(url)
    for (const exchange of this.#exchanges) if (exchange.waitsAt === url) exchange.leave(healthyUrl)
  }
}
