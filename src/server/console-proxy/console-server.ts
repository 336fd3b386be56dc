/**
 * The web console on its own: for an etcd that has none, or for several clusters at once.
 *
 * Owns: which requests it takes, and from whom. Leaves to others: the pages (`http/muster/console.ts`), one request on its way to a member
 * (`upstream-cluster.ts`), who may do what: that is for the clusters to say.
 */

import type { IncomingMessage, ServerResponse } from 'node:http'
import { hostname, networkInterfaces } from 'node:os'
import { consoleHostOf } from '../../http/access/csrf.ts'
import { withHostCheck } from '../../http/access/host-whitelist.ts'
import { SharedLimit } from '../../http/clients/shared-limit.ts'
import { Listeners } from '../../http/connections/listeners.ts'
import { HTTP_LIMITS } from '../../http/limits.ts'
import { consoleRoutes } from '../../http/muster/console.ts'
import { send, sendEarly, sendNotFound, TEXT_PAIRS } from '../../http/response/send.ts'
import { baseApp } from '../../http/routing/base-app.ts'
import type { Log } from '../../platform/logger.ts'
import { collectBody } from '../proxy/body.ts'
import { UpstreamCluster, type UpstreamTlsTexts } from './upstream-cluster.ts'

/** People look at it, and each tab has a few watches. */
const LIMITS = { ...HTTP_LIMITS, connectionsMax: 1_000 }
const CLUSTERS = '/clusters/'
const LOOPBACK = ['localhost', '127.0.0.1', '::1']

export interface ConsoleCluster {
  /** Shown, and a part of addresses. Unlike any other's. */
  readonly name: string
  /** Client URLs, which are asked in this order. */
  readonly endpoints: readonly string[]
}

export interface ConsoleServerOptions {
  readonly clusters: readonly ConsoleCluster[]
  /** Where `npm run build` puts the pages. */
  readonly folder: string
  readonly tls: UpstreamTlsTexts
  readonly log: Log
}

/** Serves the console and, below `/clusters/NAME/`, what its pages ask of each cluster. */
export class ConsoleServer {
  readonly #clusters: ReadonlyMap<string, UpstreamCluster>
  readonly #held = new SharedLimit(LIMITS.bodiesBytesMax)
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
      // As the pages see it from `/muster/console/`, also behind a proxy that puts a path in front.
      clusters: clusters.map(({ name }) => ({ name, base: `../..${CLUSTERS}${encodeURIComponent(name)}/` })),
    })
  }

  /**
   * Listens at one address.
   * @param names under which it may be asked for, beside those of this machine. With `*`: any.
   * @returns where it is, with the true port. @throws Error of the system, when the address cannot be had.
   */
  async listen(host: string, port: number, names: readonly string[] = []): Promise<URL> {
    await this.#app.ready()
    const hosts = [...ownNames(host), ...names]
    const listener = withHostCheck(hosts, (request, response) => this.#serve(request, response, hosts))
    this.#listeners = new Listeners({ listener, limits: LIMITS, log: this.#log })
    await this.#listeners.listen([new URL(`http://${host.includes(':') ? `[${host}]` : host}:${port}`)])
    return this.#listeners.addresses()[0] as URL
  }

  /** Ends everything at once: whoever looks is told that the server does not answer, and goes on when it is there again. */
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
    if (!isOfOurPages(request, hosts)) {
      sendEarly(response, 403, TEXT_PAIRS, 'only pages of this console may ask for this\n')
      return
    }
    const cluster = this.#clusters.get(name)
    if (cluster === undefined) {
      request.resume()
      sendNotFound(response)
      return
    }
    request.url = rest
    this.#pass(cluster, request, response)
  }

  #pass(cluster: UpstreamCluster, request: IncomingMessage, response: ServerResponse): void {
    collectBody(request, LIMITS.bodyBytesMax, this.#held, (answer) => {
      if ('fault' in answer) {
        const [status, why] =
          answer.fault === 'too large'
            ? [413, `the body of this request is too large: at most ${LIMITS.bodyBytesMax} bytes are allowed`]
            : [503, 'too many request bodies at a time (bodiesBytesMax reached): try again shortly']
        send(response, status, TEXT_PAIRS, `${why}\n`)
        return
      }
      const { body } = answer
      const giveBack = (): void => this.#held.release(request.socket, body?.length ?? 0)
      if (response.destroyed) giveBack()
      else {
        response.once('close', giveBack)
        cluster.pass(request, response, body)
      }
    })
  }
}

/**
 * Whether a page of this server asks, or a program that is no browser. What members answer may be readable for every site
 * (`--cors`), and this server may reach members that those sites cannot: so reading is refused to them as well.
 */
function isOfOurPages({ headers }: IncomingMessage, hosts: readonly string[]): boolean {
  // Somebody goes there, as by a link. What a member answers must not become a page here: it could read the logins of all clusters.
  if (headers.accept?.includes('text/html')) return false
  const site = headers['sec-fetch-site']
  if (site !== undefined && site !== 'same-origin' && site !== 'none') return false
  // Browsers say the former at loopback and over TLS only.
  if (headers.origin === undefined || headers.origin.replace(/^https?:\/\//, '') === headers.host) return true
  // A proxy has replaced Host, so the check against DNS rebinding has not seen the name that the browser used.
  const name = consoleHostOf(headers)?.replace(/^\[(.*)\]$/, '$1')
  return name !== undefined && (hosts.includes(name) || hosts.includes('*'))
}

/** Names that lead here whoever made them: a page cannot have its own name point at this server and be let in by it. */
function ownNames(host: string): readonly string[] {
  if (LOOPBACK.includes(host)) return LOOPBACK
  const addresses = Object.values(networkInterfaces()).flatMap((each) => each?.map(({ address }) => address) ?? [])
  return [...LOOPBACK, host.toLowerCase(), hostname().toLowerCase(), ...addresses]
}
