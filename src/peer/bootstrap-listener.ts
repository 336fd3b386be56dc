/**
 * Listens on the peer port while a member has no cluster yet and waits for the others. The request handlers are in `bootstrap-status.ts`
 * and `etcd-takeover.ts`.
 */

import assert from 'node:assert'
import { once } from 'node:events'
import { createServer, type RequestListener, type Server } from 'node:http'
import type { PeerTls } from './options.ts'
import { listenersFor } from './shared-port.ts'

/** Requests have no body, so a short timeout is enough. */
const REQUEST_MS_MAX = 5_000
/** Further connections are closed immediately. */
const CONNECTIONS_MAX = 256

export class BootstrapListener {
  readonly #handler: RequestListener
  readonly #tls: PeerTls | undefined
  readonly #servers: Server[] = []

  constructor(handler: RequestListener, tls: PeerTls | undefined) {
    this.#handler = handler
    this.#tls = tls
  }

  async listen(...urls: readonly URL[]): Promise<void> {
    for (const { url, alsoAcceptsHttp } of listenersFor(urls)) await this.#listenAt(url, alsoAcceptsHttp)
  }

  async #listenAt({ protocol, hostname, port }: URL, alsoAcceptsHttp: boolean): Promise<void> {
    const options = { requestTimeout: REQUEST_MS_MAX }
    const isSecure = protocol === 'https:'
    assert(!isSecure || this.#tls !== undefined, 'listening on an https URL requires TLS to be configured')
    const server = isSecure
      ? (this.#tls as PeerTls).createServer(options, this.#handler, alsoAcceptsHttp)
      : createServer(options, this.#handler)
    server.maxConnections = CONNECTIONS_MAX
    const listening = once(server, 'listening')
    server.listen({ host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || (isSecure ? 443 : 80)) })
    await listening
    // An accept error affects only the client that was connecting, so it is ignored.
    server.on('error', () => {})
    this.#servers.push(server)
  }

  async close(): Promise<void> {
    const closing = this.#servers.map((server) => new Promise((closed) => server.close(closed)))
    for (const server of this.#servers) server.closeAllConnections()
    await Promise.all(closing)
  }
}
