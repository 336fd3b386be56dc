/**
 * The peer port of a member that has no cluster yet, and waits for the others.
 *
 * Owns: the listeners and their limits. Leaves to others: the answers (`applicant.ts`, `founding.ts`).
 */

import assert from 'node:assert'
import { once } from 'node:events'
import { createServer, type RequestListener, type Server } from 'node:http'
import type { PeerTls } from './options.ts'
import { listenersFor } from './shared-port.ts'

/** A request has no body, so it is over soon. Milliseconds. */
const REQUEST_MS_MAX = 5_000
/** Further ones are closed at once. */
const CONNECTIONS_MAX = 256

export class WaitingPort {
  readonly #answer: RequestListener
  readonly #tls: PeerTls | undefined
  readonly #servers: Server[] = []

  constructor(answer: RequestListener, tls: PeerTls | undefined) {
    this.#answer = answer
    this.#tls = tls
  }

  async listen(...urls: readonly URL[]): Promise<void> {
    for (const { url, alsoPlain } of listenersFor(urls)) await this.#listenAt(url, alsoPlain)
  }

  async #listenAt({ protocol, hostname, port }: URL, alsoPlain: boolean): Promise<void> {
    const options = { requestTimeout: REQUEST_MS_MAX }
    const isSecure = protocol === 'https:'
    assert(!isSecure || this.#tls !== undefined, 'https URLs are listened at only where TLS is configured')
    const server = isSecure
      ? (this.#tls as PeerTls).createServer(options, this.#answer, alsoPlain)
      : createServer(options, this.#answer)
    server.maxConnections = CONNECTIONS_MAX
    const listening = once(server, 'listening')
    server.listen({ host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || (isSecure ? 443 : 80)) })
    await listening
    // A connection that cannot be accepted is the loss of whoever dialled.
    server.on('error', () => {})
    this.#servers.push(server)
  }

  async close(): Promise<void> {
    const closing = this.#servers.map((server) => new Promise((closed) => server.close(closed)))
    for (const server of this.#servers) server.closeAllConnections()
    await Promise.all(closing)
  }
}
