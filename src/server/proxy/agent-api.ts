/**
 * Serves the routes of `agent-routes.ts`: it identifies the caller, and answers in Consul's formats.
 *
 * A refused registration is also logged and reported to the cluster, because some clients ignore the response and run unlisted.
 */

import type { IncomingMessage, ServerResponse } from 'node:http'
import { unescape as percentDecoded } from 'node:querystring'
import { type Caller, LocalAgent, type LocalAgentOptions } from '../../agents/consul/local-agent.ts'
import { Refusal, type RefusalKind } from '../../agents/consul/refusal.ts'
import { clientOf } from '../../http/clients/client-table.ts'
import { serviceNameIn } from '../../http/consul/refusals.ts'
import { consulTokenOf } from '../../http/consul/service-access.ts'
import { JSON_TYPE, send, TEXT_HEADERS } from '../../http/response/send.ts'
import { HttpError } from '../../http/routing/errors.ts'
import { decodeText, TextError } from '../../platform/decode-text.ts'
import type { Log } from '../../platform/logger.ts'
import { AGENT_PREFIX, type AgentRoute, REGISTER_ROUTE } from './agent-routes.ts'

/** Room for the longest record, and for the checks. */
export const AGENT_BODY_BYTES_MAX = 128 * 1024
/** Further refusals of the same minute are neither logged nor reported. */
const REPORTS_PER_MINUTE_MAX = 60

/** The statuses of Consul 1.7. Spring registers again after the 500 for an unknown check, if it is set to. */
const STATUSES: Readonly<Record<RefusalKind, number>> = {
  invalid: 400,
  denied: 403,
  unknownService: 404,
  unknownCheck: 500,
  unavailable: 503,
}

export interface AgentApiOptions {
  /** Undefined for a read-only proxy. */
  readonly agent: Omit<LocalAgentOptions, 'onLateRefusal'> | undefined
  /** Tells a member that a registration was refused. Never rejects. */
  readonly report: (serviceName: string, callerAddress: string) => Promise<void>
  readonly log: Log
}

export class AgentApi {
  readonly #options: AgentApiOptions
  readonly #agent: LocalAgent | undefined
  readonly #resumed = Promise.withResolvers<void>()
  #reports = { minute: 0, count: 0 }

  constructor(options: AgentApiOptions) {
    this.#options = options
    const onLateRefusal = (name: string, caller: string, reason: string): void =>
      void this.#reportRefusal(name, caller || '127.0.0.1', reason)
    this.#agent = options.agent && new LocalAgent({ ...options.agent, onLateRefusal })
  }

  get registrationCount(): number {
    return this.#agent?.size ?? 0
  }

  /** Requests wait until this has ended, or a heartbeat would not find its saved check. */
  async resume(): Promise<void> {
    await this.#agent?.resume().finally(this.#resumed.resolve)
  }

  async close(): Promise<void> {
    this.#resumed.resolve()
    await this.#agent?.close()
  }

  /** Never rejects. */
  async serve(route: AgentRoute, request: IncomingMessage, response: ServerResponse, bytes: Buffer): Promise<void> {
    if (request.method !== route.method)
      return send(response, 405, ['Allow', route.method, ...TEXT_HEADERS], `use the method ${route.method}\n`)
    const address = clientOf(request.socket)
    let body = ''
    try {
      body = decodeText(bytes)
      const json = await this.#run(route, request, body)
      if (json === undefined) send(response, 200, [], '')
      else send(response, 200, ['Content-Type', JSON_TYPE], `${JSON.stringify(json)}\n`)
    } catch (error) {
      const { status, message } = this.#toHttpError(error)
      send(response, status, TEXT_HEADERS, `${message}.\n`)
      if (route === REGISTER_ROUTE) await this.#reportRefusal(serviceNameIn(body), address, message)
    }
  }

  async #run(route: AgentRoute, request: IncomingMessage, body: string): Promise<unknown> {
    const agent = this.#agent
    // Spring Cloud Consul 5 hides every 4xx, but logs the body of a 5xx.
    if (agent === undefined) throw new HttpError(501, 'This muster proxy is read-only: start it with --proxy on')
    // Otherwise a web page that `--cors` allows could make the proxy send checks to this machine's own ports.
    if (request.headers.origin !== undefined) throw new Refusal('denied', 'Permission denied: not for web pages')
    const { url = '' } = request
    const [path = ''] = url.split('?', 1)
    const params = new URLSearchParams(url.slice(path.length))
    const caller = callerOf(request, params)
    const id = percentDecoded(path.slice(AGENT_PREFIX.length + route.path.length))
    await this.#resumed.promise
    return route.serve({ agent, caller, id, params, body })
  }

  #toHttpError(error: unknown): HttpError {
    if (error instanceof Refusal) return new HttpError(STATUSES[error.kind], error.message)
    if (error instanceof TextError) return new HttpError(400, `cannot read the body: ${error.message}`)
    if (error instanceof HttpError) return error
    this.#options.log.error({ err: error }, "a request to Consul's agent API failed")
    return new HttpError(500, 'the request failed: see the log of the proxy')
  }

  async #reportRefusal(name: string, caller: string, reason: string): Promise<void> {
    const minute = Math.floor(performance.now() / 60_000)
    this.#reports = { minute, count: minute === this.#reports.minute ? this.#reports.count + 1 : 1 }
    if (this.#reports.count > REPORTS_PER_MINUTE_MAX) return
    this.#options.log.warn({ name, caller, reason }, 'refused a registration: its program may be running unlisted')
    await this.#options.report(name, caller)
  }
}

function callerOf({ socket, headers }: IncomingMessage, params: URLSearchParams): Caller {
  const { remoteAddress, localAddress } = socket
  if (remoteAddress === undefined) throw new Refusal('unavailable', 'the connection has closed')
  const address = clientOf(socket)
  const isLocal = remoteAddress === localAddress || address.startsWith('127.')
  const [, basic = ''] = /^basic (.+)$/i.exec(headers.authorization ?? '') ?? []
  const login = consulTokenOf(params.get('token'), headers) ?? Buffer.from(basic, 'base64')
  return { caller: isLocal ? '' : address, login: login.toString() }
}
