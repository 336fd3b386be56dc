/**
 * Requests of whoever lives for a while, through undici.
 *
 * Owns: connections, TLS, headers. Leaves to others: redirects (carrier), what a failure means and what comes next (http).
 */
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { Agent, buildConnector, type Dispatcher, errors } from 'undici'
import { systemCaContext } from '../platform/system-cas.ts'
import type { Ask } from './carrier.ts'
import { type Carrier, type OpenAnswer, openAnswer } from './carrier.ts'
import { type Endpoints, originOf } from './endpoints.ts'
import { type ClientTls, CONNECT_MS_MAX, type Connect, type Settings } from './options.ts'
import { refusalOf } from './tls-failures.ts'

/** The kernel looks after a silent connection from then on. Milliseconds. */
const KEEP_ALIVE_MS = 10_000

/** Connections to the servers of one cluster. */
export class Wire implements Carrier {
  readonly #agent: Agent
  /** Polls hold a connection for as long as they wait, and must not take those of a heartbeat. */
  readonly #waiting: Agent
  readonly #headers: Readonly<Record<string, string>>
  /** What came while a connection was made, before anything could be sent on it. */
  readonly #neverSent = new WeakSet<object>()

  constructor({ authorization, tls, connect, connectionsMax, watchesMax }: Settings) {
    const options = { pipelining: 1, keepAliveTimeout: 30_000, connect: connectorOf(tls, connect) }
    this.#agent = new Agent({ ...options, connections: connectionsMax })
    this.#waiting = new Agent({ ...options, connections: watchesMax })
    for (const agent of [this.#agent, this.#waiting]) {
      agent.on('connectionError', (_origin, _targets, error) => this.#neverSent.add(error))
    }
    this.#headers = authorization === undefined ? {} : { authorization }
  }

  isNeverSent(thrown: unknown): boolean {
    if (refusalOf(thrown) !== undefined) return true
    return typeof thrown === 'object' && thrown !== null && this.#neverSent.has(thrown)
  }

  send(endpoint: string, ask: Ask, timeoutMs: number, endpoints: Endpoints): Promise<OpenAnswer> {
    return openAnswer(endpoint, ask.target, async (origin, path) => {
      const isTrusted = origin === originOf(endpoint) || endpoints.has(origin)
      const { statusCode: status, headers, body } = await this.#request(origin, path, ask, timeoutMs, isTrusted)
      return { status, headers, body }
    })
  }

  async close(): Promise<void> {
    await Promise.all([this.#agent.destroy(), this.#waiting.destroy()])
  }

  /**
   * The limit is ours and not undici's: that one is late by up to a second, and does not count the time until there is a connection.
   * @param trusted Credentials may be shown to this server.
   */
  async #request(
    origin: string,
    path: string,
    ask: Ask,
    timeoutMs: number,
    trusted: boolean,
  ): Promise<Dispatcher.ResponseData> {
    const { form, signal, contentType = 'application/x-www-form-urlencoded' } = ask
    const own = trusted ? this.#headers : {}
    const limit = new AbortController()
    const timer = setTimeout(() => limit.abort(new errors.HeadersTimeoutError()), timeoutMs)
    try {
      // Not by URL: that would resolve the dots of a key and ask for another path.
      return await (ask.waits === true ? this.#waiting : this.#agent).request({
        origin,
        path,
        method: ask.method,
        headersTimeout: 0,
        bodyTimeout: ask.bodyTimeoutMs ?? timeoutMs,
        headers: form === undefined ? own : { ...own, 'content-type': contentType },
        body: form ?? null,
        signal: signal === undefined ? limit.signal : AbortSignal.any([signal, limit.signal]),
      })
    } finally {
      clearTimeout(timer)
    }
  }
}

/** Makes connections as the client's own way tells, else over TCP. */
function connectorOf(tls: ClientTls, connect: Connect): buildConnector.connector {
  const options = { timeout: CONNECT_MS_MAX, keepAliveInitialDelay: KEEP_ALIVE_MS, ...tls }
  let usual = buildConnector(options)
  let trustsMachine = tls.ca !== undefined
  return (target, done) => {
    let made: Duplex | undefined
    try {
      made = connect(`${target.protocol}//${target.host}`)
      if (made === undefined && target.protocol === 'https:' && !trustsMachine) {
        usual = buildConnector({ ...options, secureContext: systemCaContext(tls) })
        trustsMachine = true
      }
    } catch (error) {
      queueMicrotask(() => done(error as Error, null))
      return
    }
    // Of a socket undici uses what every stream has. It is not ready to be called back at once.
    if (made === undefined) usual(target, (...outcome) => done(...withItsRefusal(outcome)))
    else queueMicrotask(() => done(null, made as Socket))
  }
}

/**
 * Ends a connection with the server's refusal of this side's certificate. It comes after the handshake, and the end of the connection
 * right behind it, which is all that undici would tell.
 */
function withItsRefusal(outcome: Parameters<buildConnector.Callback>): Parameters<buildConnector.Callback> {
  const [, socket] = outcome
  socket?.once('error', (error) => {
    if (refusalOf(error) !== undefined) socket.destroy(error)
  })
  return outcome
}
