/**
 * A cluster behind the console: requests go to the first of its members that answers.
 *
 * Owns: what a request carries there, which is what the API reads and nothing more. Leaves to others: trying members one after the other
 * (`proxy/exchange.ts`).
 */

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { ConnectionOptions } from 'node:tls'
import type { Dispatcher } from 'undici'
import { EndpointSelector } from '../../client/failover/endpoint-selector.ts'
import type { Log } from '../../platform/logger.ts'
import { verifyingOptions } from '../../platform/tls-trust.ts'
import { Exchange, type ExchangePort, isWatchRequest } from '../proxy/exchange.ts'
import { Failover } from '../proxy/failover.ts'
import { Upstreams } from '../proxy/upstreams.ts'

/** PEM texts: who vouches for the members, and what this side shows of itself. */
export interface UpstreamTlsTexts {
  readonly ca?: string
  readonly cert?: string
  readonly key?: string
}

/** For a connection to be accepted; for an answer to begin, watches aside; for which a member that failed is passed over. */
const DIAL_MS_MAX = 3_000
const ANSWER_MS_MAX = 15_000
const FAILURE_WAIT_MS = 5_000
/** For the answer to a health check, and between two. The members may be far away. */
const PROBE_MS = 3_000
/** No cookies, which a browser sends to every port of a host, and nothing of where the user is. */
const SENT = new Set(['accept', 'authorization', 'content-type', 'content-length'])

export class UpstreamCluster {
  readonly #endpoints: EndpointSelector
  readonly #upstreams: Upstreams
  readonly #port: ExchangePort
  readonly #failover: Failover

  constructor(urls: readonly string[], tls: UpstreamTlsTexts, log: Log) {
    this.#endpoints = new EndpointSelector(urls, () => FAILURE_WAIT_MS)
    let trust: ConnectionOptions | undefined
    this.#upstreams = new Upstreams({
      dialMsMax: DIAL_MS_MAX,
      writeMsMax: 0,
      readMsMax: 0,
      tls: {
        connectOptions: () => {
          trust ??= verifyingOptions(tls)
          return trust
        },
      },
    })
    this.#port = {
      proxyId: 'console',
      answerMsMax: ANSWER_MS_MAX,
      to: (url) => this.#upstreams.to(url).compose(withApiHeaders),
      worked: (url) => this.#endpoints.markHealthy(url),
      failed: (url, error) => {
        if (this.#endpoints.markFailed(url)) log.warn({ url, reason: error.message }, 'a member could not be reached')
      },
      cors: () => [],
      ended: () => {},
    }
    this.#failover = new Failover({
      endpoints: this.#endpoints,
      port: this.#port,
      isGiven: () => true,
      probeMs: PROBE_MS,
      log,
    })
  }

  /** Hands a request on as it is, and its answer back as it comes. */
  pass(request: IncomingMessage, response: ServerResponse, body: Buffer | undefined): void {
    const available = this.#failover.available()
    // Somebody looks at the page: better to try once more than to say that nobody is there.
    const urls = available.length === 0 ? this.#endpoints.all : available
    this.#failover.run(new Exchange(this.#port, request, response, body, urls, isWatchRequest(request)), response)
  }

  close(): Promise<void> {
    this.#failover.stop()
    return this.#upstreams.close()
  }
}

/** Leaves out the headers that are not for the API, and those by which proxies know each other. */
function withApiHeaders(dispatch: Dispatcher['dispatch']): Dispatcher['dispatch'] {
  return (options, handler) => {
    const pairs = options.headers as readonly string[]
    const headers = pairs.filter((_, at) => SENT.has((pairs[at - (at % 2)] as string).toLowerCase()))
    return dispatch({ ...options, headers }, handler)
  }
}
