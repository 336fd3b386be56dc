/**
 * A standalone server for the web console, for an etcd that has no console or for several clusters at once.
 *
 * It checks the host and origin of each request, and leaves authorization to the clusters. `http/muster/console.ts` serves the pages, and
 * `upstream-cluster.ts` forwards API requests.
 */

import type { IncomingMessage, ServerResponse } from 'node:http'
import { hostname, networkInterfaces } from 'node:os'
import { consoleHostOf } from '../../http/access/csrf.ts'
import { withHostCheck } from '../../http/access/host-whitelist.ts'
import { SharedLimit } from '../../http/clients/shared-limit.ts'
import { Listeners } from '../../http/connections/listeners.ts'
import { HTTP_LIMITS } from '../../http/limits.ts'
import { consoleRoutes } from '../../http/muster/console.ts'
import { send, sendAndClose, sendNotFound, TEXT_HEADERS } from '../../http/response/send.ts'
import { baseApp } from '../../http/routing/base-app.ts'
import type { Log } from '../../platform/logger.ts'
import { collectBody } from '../proxy/body.ts'
import { UpstreamCluster, type UpstreamTlsPem } from './upstream-cluster.ts'

/** The clients are browsers, and each tab holds a few watches. */
const LIMITS = { ...HTTP_LIMITS, connectionsMax: 1_000 }
const CLUSTERS_PATH = '/clusters/'
const LOOPBACK = ['localhost', '127.0.0.1', '::1']

export interface ConsoleCluster {
  /** A unique name, which is displayed and used in URLs. */
  readonly name: string
  /** Client URLs, which are tried in this order. */
  readonly endpoints: readonly string[]
}

export interface ConsoleServerOptions {
  readonly clusters: readonly ConsoleCluster[]
  /** Where `npm run build` puts the pages. */
  readonly folder: string
  readonly tls: UpstreamTlsPem
  readonly log: Log
}

/** Serves the console, and proxies its API requests to each cluster below `/clusters/NAME/`. */
export class ConsoleServer {
  readonly #clusters: ReadonlyMap<string, UpstreamCluster>
  readonly #bodyBudget = new SharedLimit(LIMITS.bodiesBytesMax)
  readonly #log: Log
  readonly #app = baseApp()
  #listeners: Listeners | undefined

  constructor({ clusters, folder, tls, log }: ConsoleServerOptions) {
    this.#log = log
    this.#clusters = new Map(
      clusters.map(({ name, endpoints }) => [encodeURIComponent(name), new UpstreamCluster(endpoints, tls, log)]),
    )
    this.#app.register(consoleRoutes, {
      mode: 'on',
      folder,
      // Relative to `/muster/console/`, so that it also works behind a proxy that adds a path prefix.
      clusters: clusters.map(({ name }) => ({ name, base: `../..${CLUSTERS_PATH}${encodeURIComponent(name)}/` })),
    })
  }

  /**
   * Listens on one address.
   * @param names the host names to accept, in addition to this machine's own. `*` accepts any.
   * @returns the URL, with the port that was bound. @throws the system's error if the address cannot be bound.
   */
  async listen(host: string, port: number, names: readonly string[] = []): Promise<URL> {
    await this.#app.ready()
    const hosts = [...ownHostNames(host), ...names]
    const listener = withHostCheck(hosts, (request, response) => this.#serve(request, response, hosts))
    this.#listeners = new Listeners({ listener, limits: LIMITS, log: this.#log })
    await this.#listeners.listen([new URL(`http://${host.includes(':') ? `[${host}]` : host}:${port}`)])
    return this.#listeners.addresses()[0] as URL
  }

  /** Closes all connections at once. Open pages report that the server is unreachable, and resume when it is back. */
  async close(): Promise<void> {
    await this.#listeners?.close(0)
    await Promise.all([...this.#clusters.values()].map((cluster) => cluster.close()))
    await this.#app.close()
  }

  #serve(request: IncomingMessage, response: ServerResponse, hosts: readonly string[]): void {
    const [, name, rest] = /^\/clusters\/([^/?]+)(\/.*)$/s.exec(request.url ?? '') ?? []
    if (name === undefined || rest === undefined) {
      this.#app.routing(request, response)
      return
    }
    if (!isAllowedOrigin(request, hosts)) {
      sendAndClose(response, 403, TEXT_HEADERS, 'only pages of this console may ask for this\n')
      return
    }
    const cluster = this.#clusters.get(name)
    if (cluster === undefined) {
      request.resume()
      sendNotFound(response)
      return
    }
    request.url = rest
    this.#forward(cluster, request, response)
  }

  #forward(cluster: UpstreamCluster, request: IncomingMessage, response: ServerResponse): void {
    collectBody(response, LIMITS.bodyBytesMax, this.#bodyBudget, (result) => {
      if ('rejection' in result) {
        const [status, why] =
          result.rejection === 'too large'
            ? [413, `the body of this request is too large: at most ${LIMITS.bodyBytesMax} bytes are allowed`]
            : [503, 'too many request bodies at a time (bodiesBytesMax reached): try again shortly']
        send(response, status, TEXT_HEADERS, `${why}\n`)
        return
      }
      cluster.forward(request, response, result.body)
    })
  }
}

/**
 * Whether the request comes from one of this server's pages, or from a client that is not a browser. Other sites may not even read:
 * members' responses may be open to every site (`--cors`), and this server may reach members that those sites cannot.
 */
function isAllowedOrigin({ headers }: IncomingMessage, hosts: readonly string[]): boolean {
  // This is a browser navigation. A member's response must not be rendered as a page here, since it could read the logins of all clusters.
  if (headers.accept?.includes('text/html')) return false
  const site = headers['sec-fetch-site']
  if (site !== undefined && site !== 'same-origin' && site !== 'none') return false
  // Browsers send `Sec-Fetch-Site` only to loopback and over TLS, so check `Origin` too.
  if (headers.origin === undefined || headers.origin.replace(/^https?:\/\//, '') === headers.host) return true
  // A proxy has replaced Host, so the check against DNS rebinding has not seen the name that the browser used.
  const name = consoleHostOf(headers)?.replace(/^\[(.*)\]$/, '$1')
  return name !== undefined && (hosts.includes(name) || hosts.includes('*'))
}

/** The host names that always refer to this server. A page cannot get past this list by pointing its own DNS name here. */
function ownHostNames(host: string): readonly string[] {
  if (LOOPBACK.includes(host)) return LOOPBACK
  const addresses = Object.values(networkInterfaces()).flatMap((each) => each?.map(({ address }) => address) ?? [])
  return [...LOOPBACK, host.toLowerCase(), hostname().toLowerCase(), ...addresses]
}
