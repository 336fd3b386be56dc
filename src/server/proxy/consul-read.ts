/**
 * Keeps an outage from looking like an empty store to Consul's clients: a read never gets a server error from the proxy.
 *
 * While no member answers, a read gets its last response, marked as stale. If there is none that it may get, it waits for the cluster. An
 * error would do harm: Spring Cloud Consul takes it for an empty configuration, and Traefik backs off and misses later changes.
 */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http'
import { closeOnClientEnd } from '../../http/connections/half-close.ts'
import { parseQueryTiming, type QueryTiming } from '../../http/consul/query.ts'
import { HTTP_LIMITS } from '../../http/limits.ts'
import { closeIfUnread, JSON_TYPE } from '../../http/response/send.ts'
import { HttpError } from '../../http/routing/errors.ts'
import { consulIndexOf, type LastResponse, type LastResponses, responseKey } from './last-responses.ts'
import { type BodyRecorder, isUnconfirmed, type ProxiedRequest, type ReadPolicy } from './proxied-request.ts'
import type { WaitingReads } from './waiting-reads.ts'

export const OUTAGE_LIMITS = {
  /** The memory for last responses. The oldest is dropped first. */
  lastResponsesBytesMax: 64 * 1024 * 1024,
  /** A further read ends as if its time were up. */
  waitingMax: 10_000,
  /** How long a read waits if the proxy has no response for it. This is Consul's longest `wait`. */
  waitMsMax: 10 * 60_000,
  retryIntervalMs: 500,
}

export type OutageLimits = Readonly<typeof OUTAGE_LIMITS>

/** The parts of the proxy that Consul's reads share. */
export interface ConsulReadContext {
  readonly lastResponses: LastResponses
  readonly waitingReads: WaitingReads
  readonly waitMsMax: number
  availableUrls(): readonly string[]
  corsHeaders(request: IncomingMessage): readonly string[]
  /** Called whenever a read has failed at every member. */
  onOutage(): void
  onStaleResponse(): void
}

interface ParsedRead extends QueryTiming {
  readonly path: string
  readonly params: URLSearchParams
}

const READ_PATH = /^\/v1\/(?:kv\/|catalog\/|health\/|status\/|agent\/self$)/
/** Clients ask this path whether the cluster works, so a remembered leader would mislead them. */
const LEADER_PATH = '/v1/status/leader'
const NO_LEADER = { status: 200, headers: ['Content-Type', JSON_TYPE], body: Buffer.from('""\n'), index: 0 }

/** Returns undefined for any other request, and for a malformed read, which a member will refuse. */
export function parseConsulRead({ method, url = '' }: IncomingMessage): ParsedRead | undefined {
  if (method !== 'GET' || !url.startsWith('/v1/')) return undefined
  const [path = ''] = url.split('?', 1)
  if (!READ_PATH.test(path)) return undefined
  const params = new URLSearchParams(url.slice(path.length))
  try {
    return { path, params, ...parseQueryTiming(params) }
  } catch (error) {
    if (error instanceof HttpError) return undefined
    throw error
  }
}

export class ConsulRead implements ReadPolicy {
  readonly #context: ConsulReadContext
  readonly #read: ParsedRead
  readonly #proxied: ProxiedRequest
  readonly #response: ServerResponse
  readonly #key: string
  /** The end of a blocking query's `wait`. Any other read is due at once. */
  readonly #dueMs: number
  #isRetry = false
  /** When the read first failed at every member. */
  #outageStartMs: number | undefined

  constructor(context: ConsulReadContext, read: ParsedRead, proxied: ProxiedRequest, response: ServerResponse) {
    this.#context = context
    this.#read = read
    this.#proxied = proxied
    this.#response = response
    this.#key = responseKey(read.path, read.params, [proxied.authorization, response.req.headers['x-consul-token']])
    this.#dueMs = performance.now() + (read.index > 0 ? read.waitMs : 0)
  }

  /** A retry asks only for the rest of `wait`, because the client's own timeout is barely longer than that. */
  nextTarget(): string {
    const { path, params, index } = this.#read
    const isUnchanged = index === 0 || !this.#isRetry
    this.#isRetry = true
    if (isUnchanged) return this.#response.req.url ?? path
    params.set('wait', `${Math.max(1, Math.ceil(this.#dueMs - performance.now()))}ms`)
    return `${path}?${params}`
  }

  accepts(status: number, headers: IncomingHttpHeaders): boolean {
    // 501 says that muster lacks the endpoint, which waiting does not change.
    if (status >= 500) return status === 501
    // Another member may know of a newer permission. Once all have been asked, this response is the best that there is.
    if (isUnconfirmed(headers) && this.#outageStartMs === undefined) return false
    // A member without a leader may be behind the one that answered before. With a leader, a lower index comes from a restore.
    const lastIndex = Math.max(this.#read.index, this.#context.lastResponses.find(this.#key)?.index ?? 0)
    return headers['x-consul-knownleader'] !== 'false' || consulIndexOf(headers) >= lastIndex
  }

  onResponse(status: number, headers: IncomingHttpHeaders): BodyRecorder | undefined {
    const { lastResponses } = this.#context
    if (status === 200 || status === 404) return lastResponses.record(this.#key, status, headers)
    // 429 says nothing about the data or the login.
    if (status !== 429) lastResponses.forget(this.#key)
    return undefined
  }

  onUnanswered(): void {
    const { waitingReads, waitMsMax, availableUrls, onOutage } = this.#context
    const nowMs = performance.now()
    if (this.#outageStartMs === undefined) closeOnClientEnd(this.#response)
    this.#outageStartMs ??= nowMs
    this.#isRetry = true
    onOutage()
    const last = this.#usableLastResponse(nowMs)
    if (last !== undefined && last.index > this.#read.index) return this.#sendStale(last)
    const remainingMs = (last === undefined ? this.#outageStartMs + waitMsMax : this.#dueMs) - nowMs
    const retry = (): void => this.#proxied.retry(availableUrls())
    if (remainingMs > 0 && waitingReads.add(this.#response, remainingMs, retry)) return
    if (last !== undefined) return this.#sendStale(last)
    this.#proxied.giveUp()
    this.#response.destroy()
  }

  #usableLastResponse(nowMs: number): LastResponse | undefined {
    const { path, index, consistency, ageMsMax } = this.#read
    if (path === LEADER_PATH) return { ...NO_LEADER, confirmedAtMs: nowMs }
    const last = this.#context.lastResponses.find(this.#key)
    if (last === undefined || consistency === 'consistent') return undefined
    // A client with a higher index has seen newer data elsewhere.
    return last.index >= index && nowMs - last.confirmedAtMs <= ageMsMax ? last : undefined
  }

  #sendStale({ status, headers, body, confirmedAtMs }: LastResponse): void {
    const response = this.#response
    this.#proxied.giveUp()
    this.#context.onStaleResponse()
    response.writeHead(status, [
      ...this.#context.corsHeaders(response.req),
      ...headers,
      ...['X-Consul-Effective-Consistency', 'stale'],
      ...['X-Consul-Knownleader', 'false'],
      ...['X-Consul-Lastcontact', `${Math.ceil(performance.now() - confirmedAtMs)}`],
      ...['Content-Length', `${body.length}`],
    ])
    response.end(body)
    closeIfUnread(response, HTTP_LIMITS.stallMsMax)
  }
}
