/**
 * Requests of whoever lives for a while, through undici.
 *
 * Owns: connections, TLS, headers. Leaves to others: redirects (carrier), what a failure means and what comes next (http).
 */

import { addAbortListener } from 'node:events'
import type { Socket } from 'node:net'
import { Agent, buildConnector, type Dispatcher, errors } from 'undici'
import { hostNames } from '../../platform/host-names.ts'
import { systemCaContext } from '../../platform/system-cas.ts'
import { ENDPOINTS_MAX, type Endpoints, originOf } from '../failover/endpoints.ts'
import { CONNECT_MS_MAX, type Connect, type Settings } from '../options.ts'
import type { Ask } from './carrier.ts'
import { type Carrier, type OpenAnswer, openAnswer } from './carrier.ts'
import type { ClientTls, Credentials } from './credentials.ts'
import { refusalOf } from './tls-failures.ts'

/** The kernel looks after a silent connection from then on. Milliseconds. */
const KEEP_ALIVE_MS = 10_000

interface Pool {
  readonly agent: Agent
  /** Connections. */
  readonly open: number
  /** Requests that wait for their answers. */
  pending: number
}

/** Connections to the servers of one cluster. */
export class Wire implements Carrier {
  /** By origin, so that they can be closed one by one. Beyond `ENDPOINTS_MAX` the oldest is. */
  readonly #short = new Map<string, Pool>()
  /** Those that were shed, until their last answers have come. */
  readonly #closing = new Set<Agent>()
  readonly #makeShort: () => Pool
  /** Polls hold a connection for as long as they wait, and must not take those of a heartbeat. */
  readonly #waiting: Pool
  readonly #credentials: Credentials
  /** What came while a connection was made, before anything could be sent on it. */
  readonly #neverSent = new WeakSet<object>()
  /** Then a request may wait behind one that hangs, and has to give up without undici. */
  readonly #hasOneConnection: boolean
  #isClosed = false

  constructor({ credentials, connect, connectionsMax, watchesMax, lean }: Settings) {
    this.#hasOneConnection = lean && connectionsMax === 1
    const options = { pipelining: 1, keepAliveTimeout: 30_000, connect: connectorOf(credentials, connect) }
    const poolOf = (connections: number): Pool => {
      const pool = { agent: new Agent({ ...options, connections }), open: 0, pending: 0 }
      pool.agent.on('connectionError', (_origin, _targets, error) => this.#neverSent.add(error))
      pool.agent.on('connect', () => (pool.open += 1)).on('disconnect', () => (pool.open -= 1))
      return pool
    }
    this.#makeShort = () => poolOf(connectionsMax)
    this.#waiting = poolOf(watchesMax)
    this.#credentials = credentials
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

  /**
   * undici cannot close single connections of a pool, so one with several goes whole. A busy one stays: the rest of its burst would make
   * every connection again, and such handshakes can keep a slow server from ever catching up.
   */
  shed(endpoint: string): void {
    for (const [origin, { open, pending }] of this.#short) {
      if (origin !== originOf(endpoint) || (open > 1 && pending === 0)) this.#drop(origin)
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true
    const agents = [...this.#short.values(), this.#waiting].map(({ agent }) => agent)
    await Promise.all([...agents, ...this.#closing].map((agent) => agent.destroy()))
  }

  #poolFor(origin: string, { waits }: Ask): Pool {
    // A pool that was destroyed refuses.
    if (waits === true || this.#isClosed) return this.#waiting
    const pool = this.#short.get(origin) ?? this.#makeShort()
    this.#short.set(origin, pool)
    if (this.#short.size > ENDPOINTS_MAX) this.#drop(this.#short.keys().next().value as string)
    return pool
  }

  #drop(origin: string): void {
    const { agent } = this.#short.get(origin) as Pool
    this.#short.delete(origin)
    this.#closing.add(agent)
    agent.close(() => this.#closing.delete(agent))
  }

  /**
   * The limit is ours and not undici's: that one is late by up to a second, and does not count the time until there is a connection.
   * Even ours takes effect only once the connection is made or has failed, since undici looks at the signal no sooner.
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
    const { authorization, explain } = this.#credentials
    const own =
      trusted && ask.isAnonymous !== true && authorization !== undefined ? { authorization, ...explain } : explain
    const limit = new AbortController()
    const timer = setTimeout(() => limit.abort(new errors.HeadersTimeoutError()), timeoutMs)
    const over = signal === undefined ? limit.signal : AbortSignal.any([signal, limit.signal])
    const pool = this.#poolFor(origin, ask)
    pool.pending += 1
    try {
      // Not by URL: that would resolve the dots of a key and ask for another path.
      const answer = pool.agent.request({
        origin,
        path,
        method: ask.method,
        headersTimeout: 0,
        bodyTimeout: ask.bodyTimeoutMs ?? timeoutMs,
        headers: form === undefined ? own : { ...own, 'content-type': contentType },
        body: form ?? null,
        signal: over,
      })
      return await (this.#hasOneConnection ? unlessAborted(answer, over) : answer)
    } finally {
      pool.pending -= 1
      clearTimeout(timer)
    }
  }
}

async function unlessAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  const aborted = Promise.withResolvers<never>()
  using _listener = addAbortListener(signal, () => aborted.reject(signal.reason))
  return await Promise.race([work, aborted.promise])
}

/** Makes connections as the client's own way tells, else over TCP. */
function connectorOf(credentials: Credentials, connect: Connect): buildConnector.connector {
  const options = { timeout: CONNECT_MS_MAX, keepAliveInitialDelay: KEEP_ALIVE_MS, lookup: hostNames.lookup }
  const plain = buildConnector(options)
  let secure: { readonly tls: ClientTls; readonly connector: buildConnector.connector } | undefined
  // A new connector has no TLS sessions, which would go on under the old certificate.
  const secureConnector = (): buildConnector.connector => {
    const tls = credentials.tls()
    if (secure?.tls !== tls) {
      const trust = tls.ca === undefined ? { secureContext: systemCaContext(tls) } : {}
      secure = { tls, connector: buildConnector({ ...options, ...tls, ...trust }) }
    }
    return secure.connector
  }
  const open = async (target: buildConnector.Options, done: buildConnector.Callback): Promise<void> => {
    const origin = `${target.protocol}//${target.host}`
    const made = connect(origin)
    // Of a socket undici uses what every stream has. It is not ready to be called back at once.
    if (made !== undefined) return queueMicrotask(() => done(null, made as Socket))
    await hostNames.prepare(origin, CONNECT_MS_MAX)
    const connector = target.protocol === 'https:' ? secureConnector() : plain
    connector(target, (...outcome) => done(...withItsRefusal(outcome)))
  }
  return (target, done) => void open(target, done).catch((error: Error) => done(error, null))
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
