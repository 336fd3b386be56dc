/**
 * The HTTP client for the registry of a discovery token, which is a directory in another server's `/v2/keys`.
 *
 * It follows redirects, enforces limits, and separates retryable errors from permanent ones. `token.ts` interprets the results and retries.
 */
import { Agent, type Dispatcher, ProxyAgent, request } from 'undici'
import { verifyingOptions } from '../../platform/tls-trust.ts'
import { DiscoveryError } from './errors.ts'

/** One member's registration. */
export interface RegistryEntry {
  /** The member's id, which is the name of its key. */
  readonly id: string
  /** `NAME=PEERURL`, with commas between several. */
  readonly value: string
}

/** The registry at one moment. */
export interface RegistryView {
  /** How many members the cluster has. */
  readonly size: number
  /** In order of registration. */
  readonly entries: readonly RegistryEntry[]
  /** The store index at which the registry was read. */
  readonly index: number
}

/** A retryable error: the registry could not be reached, or did not respond. */
export class RegistryUnreachable extends Error {
  override readonly name = 'RegistryUnreachable'
}

export interface RegistryOptions {
  /** `http://HOST:PORT/v2/keys/…/TOKEN`. */
  readonly url: string
  /** URL of an HTTP proxy, or empty. */
  readonly proxy: string
  /** The timeout of a read or write. */
  readonly requestTimeoutMs?: number
  /** The timeout of a watch, after which the registry is read again. */
  readonly watchTimeoutMs?: number
}

const REQUEST_TIMEOUT_MS = 5_000
const WATCH_TIMEOUT_MS = 300_000
/** A larger response cannot come from a registry. */
const RESPONSE_BYTES_MAX = 1024 * 1024
const REDIRECTS_MAX = 10
/** The largest cluster size accepted. A larger one is assumed to be a typo, since Raft would not work with so many members. */
const CLUSTER_SIZE_MAX = 100

interface RegistryResponse {
  readonly status: number
  readonly body: Readonly<Record<string, unknown>>
  readonly index: number
}

interface RegistryNodeJson {
  readonly key?: string
  readonly value?: string
  readonly createdIndex?: number
  readonly nodes?: readonly RegistryNodeJson[]
}

export class DiscoveryRegistry {
  readonly #url: string
  readonly #agent: Dispatcher
  readonly #requestTimeoutMs: number
  readonly #watchTimeoutMs: number

  constructor({
    url,
    proxy,
    requestTimeoutMs = REQUEST_TIMEOUT_MS,
    watchTimeoutMs = WATCH_TIMEOUT_MS,
  }: RegistryOptions) {
    this.#url = url.replace(/\/+$/, '')
    const limits = { allowH2: false, maxResponseSize: RESPONSE_BYTES_MAX, connectTimeout: requestTimeoutMs }
    const isSecure = /^https:/i.test(url) || /^https:/i.test(proxy)
    const tlsOptions = { allowH2: false, ...(isSecure && verifyingOptions()) }
    this.#agent =
      proxy === ''
        ? new Agent({ ...limits, connect: tlsOptions })
        : new ProxyAgent({ ...limits, uri: proxyUrl(proxy), requestTls: tlsOptions, proxyTls: tlsOptions })
    this.#requestTimeoutMs = requestTimeoutMs
    this.#watchTimeoutMs = watchTimeoutMs
  }

  /** Reads size and entries. Throws RegistryUnreachable, or a DiscoveryError MUSTER_DISCOVERY_BAD_TOKEN. */
  async read(): Promise<RegistryView> {
    const sizeResponse = await this.#request('GET', '/_config/size', this.#requestTimeoutMs)
    if (sizeResponse.status !== 200) throw badTokenError(errorText(sizeResponse))
    const text = (sizeResponse.body['node'] as RegistryNodeJson | undefined)?.value ?? ''
    const size = Number(text)
    if (!/^[0-9]+$/.test(text) || size < 1 || size > CLUSTER_SIZE_MAX) throw badTokenError('discovery: size key is bad')

    const listResponse = await this.#request('GET', '', this.#requestTimeoutMs)
    if (listResponse.status !== 200) throw badTokenError(errorText(listResponse))
    const nodes = (listResponse.body['node'] as RegistryNodeJson | undefined)?.nodes ?? []
    const entries = nodes
      .filter(({ key = '' }) => !key.endsWith('/_config'))
      .toSorted((a, b) => (a.createdIndex ?? 0) - (b.createdIndex ?? 0))
      .map(({ key = '', value = '' }) => ({ id: key.slice(key.lastIndexOf('/') + 1), value }))
    return { size, entries, index: listResponse.index }
  }

  /** Creates an entry. Returns false if the id is already registered. Throws like `read`. */
  async create(id: string, value: string): Promise<boolean> {
    const body = new URLSearchParams({ value }).toString()
    const response = await this.#request('PUT', `/${id}?prevExist=false`, this.#requestTimeoutMs, body)
    if (response.status === 201 || response.status === 200) return true
    if (response.body['errorCode'] === 105) return false
    throw badTokenError(errorText(response))
  }

  /** Resolves when something changes after `index`, or when the watch times out. Throws RegistryUnreachable. */
  async waitForChange(index: number): Promise<void> {
    await this.#request(
      'GET',
      `?wait=true&recursive=true&waitIndex=${index + 1}`,
      this.#watchTimeoutMs,
      undefined,
      true,
    )
  }

  async close(): Promise<void> {
    await this.#agent.destroy()
  }

  /** Sends one request and follows its redirects. A 5xx response counts as unreachable. */
  async #request(
    method: 'GET' | 'PUT',
    urlSuffix: string,
    timeoutMs: number,
    body?: string,
    isLongPoll = false,
  ): Promise<RegistryResponse> {
    let url = this.#url + urlSuffix
    const signal = AbortSignal.timeout(timeoutMs)
    try {
      for (let hops = 0; hops <= REDIRECTS_MAX; hops++) {
        const reply = await request(url, {
          method,
          dispatcher: this.#agent,
          headersTimeout: timeoutMs,
          bodyTimeout: timeoutMs,
          signal,
          ...(body === undefined ? {} : { body, headers: { 'content-type': 'application/x-www-form-urlencoded' } }),
        })
        const location = reply.headers['location']
        if (reply.statusCode >= 300 && reply.statusCode < 400 && typeof location === 'string') {
          await reply.body.dump()
          url = new URL(location, url).href
          continue
        }
        const text = await reply.body.text()
        if (reply.statusCode >= 500) throw new RegistryUnreachable(`it answered ${reply.statusCode}`)
        return { status: reply.statusCode, body: parseBody(text), index: Number(reply.headers['x-etcd-index'] ?? 0) }
      }
    } catch (error) {
      if (error instanceof RegistryUnreachable || error instanceof DiscoveryError) throw error
      if (isLongPoll && signal.aborted) return { status: 200, body: {}, index: 0 }
      const reason = signal.aborted ? `it did not answer within ${timeoutMs} ms` : reasonOf(error)
      throw new RegistryUnreachable(reason, { cause: error })
    }
    throw badTokenError(`it redirects more than ${REDIRECTS_MAX} times`)
  }
}

/** `host:port` means http, as in etcd. */
function proxyUrl(text: string): string {
  return text.includes('://') ? text : `http://${text}`
}

/** A watch that ended without an event has no body. */
function parseBody(text: string): Readonly<Record<string, unknown>> {
  if (text.trim() === '') return {}
  try {
    const body: unknown = JSON.parse(text)
    if (typeof body === 'object' && body !== null) return body as Readonly<Record<string, unknown>>
  } catch {
    // Reported below, like JSON that is not an object.
  }
  throw badTokenError('discovery: bad discovery endpoint')
}

/** Formats an error as etcd's client does: `100: Key not found (/a) [7]`. */
function errorText({ status, body, index }: RegistryResponse): string {
  const { errorCode, message, cause } = body
  if (errorCode === undefined) return `it answered ${status}`
  return `${String(errorCode)}: ${String(message)} (${String(cause ?? '')}) [${String(body['index'] ?? index)}]`
}

function badTokenError(reason: string): DiscoveryError {
  return new DiscoveryError('MUSTER_DISCOVERY_BAD_TOKEN', `failed to join discovery cluster (${reason})`)
}

function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message || String((error as { code?: unknown }).code) : String(error)
}
