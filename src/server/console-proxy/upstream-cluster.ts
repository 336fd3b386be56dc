/**
 * A cluster behind the console. Requests go to the first member that responds, with only the headers that the API reads.
 *
 * `proxy/proxied-request.ts` tries the members in order.
 */

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { ConnectionOptions } from 'node:tls'
import type { Dispatcher } from 'undici'
import { EndpointSelector } from '../../client/failover/endpoint-selector.ts'
import type { Log } from '../../platform/logger.ts'
import { verifyingOptions } from '../../platform/tls-trust.ts'
import { Failover } from '../proxy/failover.ts'
import { isWatchRequest, ProxiedRequest, type ProxyContext } from '../proxy/proxied-request.ts'
import { Upstreams } from '../proxy/upstreams.ts'

/** In PEM: the CA that verifies the members, and this server's client certificate and key. */
export interface UpstreamTlsPem {
  readonly ca?: string
  readonly cert?: string
  readonly key?: string
}

/** The connect timeout, the timeout for response headers (except for watches), and how long a failed member is skipped. */
const CONNECT_TIMEOUT_MS = 3_000
const RESPONSE_TIMEOUT_MS = 15_000
const FAILURE_WAIT_MS = 5_000
/** The timeout of a health probe, and the interval between probes. The members may be far away. */
const PROBE_MS = 3_000
/** Excludes cookies, which a browser sends to every port of a host, and headers that reveal the user's location. */
const FORWARDED_HEADERS = new Set(['accept', 'authorization', 'content-type', 'content-length'])

export class UpstreamCluster {
  readonly #endpoints: EndpointSelector
  readonly #upstreams: Upstreams
  readonly #context: ProxyContext
  readonly #failover: Failover

  constructor(urls: readonly string[], tls: UpstreamTlsPem, log: Log) {
    this.#endpoints = new EndpointSelector(urls, () => FAILURE_WAIT_MS)
    let tlsOptions: ConnectionOptions | undefined
    this.#upstreams = new Upstreams({
      dialTimeoutMs: CONNECT_TIMEOUT_MS,
      writeTimeoutMs: 0,
      readTimeoutMs: 0,
      tls: {
        connectOptions: () => {
          tlsOptions ??= verifyingOptions(tls)
          return tlsOptions
        },
      },
    })
    this.#context = {
      proxyId: 'console',
      responseTimeoutMs: RESPONSE_TIMEOUT_MS,
      dispatcherFor: (url) => this.#upstreams.dispatcherFor(url).compose(withApiHeaders),
      onMemberSuccess: (url) => this.#endpoints.markHealthy(url),
      onMemberFailure: (url, error) => {
        if (this.#endpoints.markFailed(url)) log.warn({ url, reason: error.message }, 'a member could not be reached')
      },
      corsHeaders: () => [],
      onFinished: () => {},
    }
    this.#failover = new Failover({
      endpoints: this.#endpoints,
      context: this.#context,
      isGiven: () => true,
      probeMs: PROBE_MS,
      log,
    })
  }

  /** Forwards a request, and streams the response back. */
  forward(request: IncomingMessage, response: ServerResponse, body: Buffer | undefined): void {
    const available = this.#failover.availableUrls()
    // A user is waiting, so if all members have failed, try them all again instead of failing at once.
    const urls = available.length === 0 ? this.#endpoints.all : available
    this.#failover.run(
      new ProxiedRequest(this.#context, request, response, body, urls, isWatchRequest(request)),
      response,
    )
  }

  close(): Promise<void> {
    this.#failover.stop()
    return this.#upstreams.close()
  }
}

/** Removes the headers that the API does not read, including those that proxies use to recognize each other. */
function withApiHeaders(dispatch: Dispatcher['dispatch']): Dispatcher['dispatch'] {
  return (options, handler) => {
    const pairs = options.headers as readonly string[]
    const headers = pairs.filter((_, at) => FORWARDED_HEADERS.has((pairs[at - (at % 2)] as string).toLowerCase()))
    return dispatch({ ...options, headers }, handler)
  }
}
