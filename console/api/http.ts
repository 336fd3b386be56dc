/**
 * Sends HTTP requests to a member. The console uses the same public API as any other client.
 *
 * This module stores the login, waits for one when a request needs it, and converts error responses. The login dialog is in
 * `parts/login.tsx`.
 */

import { ApiReader } from '../../src/attention/api-reader.ts'
import type { Position } from '../../src/client/watch/history.ts'
import { INCARNATION_HEADER } from '../../src/platform/cluster-identity.ts'

/** A cluster that the console shows. */
export interface ClusterTarget {
  readonly name: string
  /** The prefix of all API paths, ending with a slash. It is `/` for the member that serves the console. */
  readonly base: string
}

/** The `USER:PASSWORD` login for a cluster, or undefined for a guest. It is kept in session storage and lost when the tab closes. */
export function loginOf(cluster: ClusterTarget): string | undefined {
  return sessionStorage.getItem(`muster login ${cluster.base}`) ?? undefined
}

export function setLogin(cluster: ClusterTarget, login: string | undefined): void {
  const item = `muster login ${cluster.base}`
  if (login !== undefined) sessionStorage.setItem(item, login)
  else for (const each of [item, proofItemOf(cluster)]) sessionStorage.removeItem(each)
}

/** The session storage item with the request that proved a login on etcd. The login has ended when that request is refused. */
export function proofItemOf(cluster: ClusterTarget): string {
  return `muster login proof ${cluster.base}`
}

/**
 * Prompts the user to log in if there is no login, or if it has ended. Resolves to whether there is a new login to retry with.
 *
 * @param path The request that was refused. @param login What it was sent with.
 */
export type LoginPrompt = (cluster: ClusterTarget, path: string, login: string | undefined) => Promise<boolean>

let promptLogin: LoginPrompt = async () => false

/** Sets the function that prompts for a login when a request needs one. The shell provides it. */
export function setLoginPrompt(prompt: LoginPrompt): void {
  promptLogin = prompt
}

/** An error response, or a request that got no response. */
export class HttpApiError extends Error {
  /** The HTTP status, or 0 if there was no response. */
  readonly status: number
  /** The v2 API error code, such as 100 for a missing key. 0 for other errors. */
  readonly code: number
  /** The `cause` field of the error, which is usually a key. */
  readonly causeText: string
  /** The store index at the time of the error. */
  index: number
  clusterId = ''
  /** Whether this is a failed write that the cluster may have applied anyway, or may still apply. */
  mayBeApplied = false
  /** The `MUSTER_` code of a failed membership change. */
  condition: string | undefined

  constructor(status: number, message: string, code = 0, causeText = '', index = 0) {
    super(message)
    this.name = 'ApiError'
    this.status = status
    this.code = code
    this.causeText = causeText
    this.index = index
  }
}

/**
 * A successful response. It does not expose the browser's body, whose errors are plain TypeErrors that no retry loop would recognize. A
 * body that is cut off counts as no response.
 */
export class ApiResponse {
  readonly status: number
  readonly headers: Headers
  readonly #response: Response
  readonly #options: ApiRequestOptions

  constructor(response: Response, options: ApiRequestOptions) {
    this.status = response.status
    this.headers = response.headers
    this.#response = response
    this.#options = options
  }

  json<T>(): Promise<T> {
    return unlessDisconnected(this.#response.json(), this.#options)
  }

  text(): Promise<string> {
    return unlessDisconnected(this.#response.text(), this.#options)
  }

  /** The text of the body as it arrives. Leaving the loop closes the connection. */
  async *chunks(): AsyncGenerator<string> {
    const reader = this.#response.body?.pipeThrough(new TextDecoderStream()).getReader()
    try {
      while (reader !== undefined) {
        const { done, value } = await unlessDisconnected(reader.read(), this.#options)
        if (done) return
        yield value
      }
    } finally {
      reader?.cancel().catch(() => {})
    }
  }

  /** For a caller that needs only the headers, and so does not care whether the body is intact. */
  discardBody(): void {
    this.#response.body?.cancel().catch(() => {})
  }
}

export interface ApiRequestOptions {
  readonly method?: string
  /** Sent as a form. */
  readonly form?: Readonly<Record<string, string>>
  /** Sent as JSON. */
  readonly json?: unknown
  readonly signal?: AbortSignal | undefined
  /** A `USER:PASSWORD` to use instead of the current login. An empty string sends the request as a guest. Neither prompts for a login. */
  readonly login?: string
  /** A guest is not prompted to log in, because the page can do without the answer. */
  readonly isOptional?: boolean
  /** Marks a request that changes nothing, regardless of its method. */
  readonly isDryRun?: boolean
}

/**
 * Sends a request. If it is refused because there is no valid login, prompts for one and then retries.
 *
 * @param path The path without a leading slash, such as `v2/keys/a?recursive=true`. @throws HttpApiError, or AbortError.
 */
export async function fetchApi(
  cluster: ClusterTarget,
  path: string,
  options: ApiRequestOptions = {},
): Promise<ApiResponse> {
  const login = options.login ?? loginOf(cluster)
  const response = await send(cluster, path, options, login)
  if (response.ok) return new ApiResponse(response, options)
  if (isProxyLogin(response, options)) throw new HttpApiError(0, PROXY_LOGIN_MESSAGE)
  if (response.status !== UNAUTHORIZED) throw await errorOf(response, options)
  const mayPrompt = options.login === undefined && (login !== undefined || options.isOptional !== true)
  if (mayPrompt && (await promptLogin(cluster, path, login))) {
    options.signal?.throwIfAborted()
    return fetchApi(cluster, path, options)
  }
  const message = login ? `Permission denied for ${userNameOf(login)}.` : 'This needs a login.'
  throw Object.assign(await errorOf(response, options), { message })
}

/** The store index and the cluster id of a response. They are 0 and empty if it has none. */
export function positionOf({ headers }: Pick<Response, 'headers'>): Position {
  // An emptied cluster keeps its id, but gets a new incarnation.
  const clusterId = headers.get(INCARNATION_HEADER) ?? headers.get('X-Etcd-Cluster-Id') ?? ''
  return { index: Number(headers.get('X-Etcd-Index')), clusterId }
}

/** A GET for `src/attention/`. It never prompts a guest to log in, because the page says what could not be read instead. */
export async function fetchWithoutPrompt(cluster: ClusterTarget, target: string, signal?: AbortSignal) {
  try {
    const response = await fetchApi(cluster, target.slice(1), { signal, isOptional: true })
    return { status: response.status, text: await response.text() }
  } catch (error) {
    if (error instanceof HttpApiError) return { status: error.status, text: '' }
    throw error
  }
}

export function readerOf(cluster: ClusterTarget, signal: AbortSignal): ApiReader {
  return new ApiReader((target) => fetchWithoutPrompt(cluster, target, signal), signal, Date.now())
}

const UNAUTHORIZED = 401
/** The timeout for writes. A working member fails a write within seconds, but a hung member never responds. */
const WRITE_MS_MAX = 30_000
const PROXY_LOGIN_MESSAGE = 'A proxy in front of the cluster asks for a login. Reload the page to log in there.'
/** Matches the messages with which a member and `muster console` refuse a cross-site request. */
const CROSS_SITE = /^(a page of another site|only pages of this console)/
/** Matches the server errors that guarantee that nothing was applied. */
const NOT_APPLIED = /too many (requests|request bodies|passwords)|etcdserver: no space|zero endpoints/

function isWrite({ method = 'GET', isDryRun }: ApiRequestOptions): boolean {
  return method !== 'GET' && method !== 'HEAD' && isDryRun !== true
}

/**
 * Whether a proxy is demanding a login. The API itself never redirects the console's requests, and its 401 responses are JSON without a
 * challenge.
 */
function isProxyLogin({ type, status, headers }: Response, options: ApiRequestOptions): boolean {
  if (type === 'opaqueredirect') return true
  if (status !== UNAUTHORIZED) return false
  const isJson = headers.get('Content-Type')?.includes('json') === true
  return headers.has('WWW-Authenticate') || (!isJson && options.method !== 'HEAD')
}

/** @throws HttpApiError if this step of a request fails, or AbortError. */
async function unlessDisconnected<T>(step: Promise<T>, options: ApiRequestOptions): Promise<T> {
  try {
    return await step
  } catch (error) {
    if (options.signal?.aborted) throw error
    throw Object.assign(new HttpApiError(0, 'The server does not answer.'), { mayBeApplied: isWrite(options) })
  }
}

/** The name in `USER:PASSWORD`. */
export function userNameOf(login: string): string {
  return login.replace(/:.*/s, '')
}

async function send(
  cluster: ClusterTarget,
  path: string,
  options: ApiRequestOptions,
  login: string | undefined,
): Promise<Response> {
  // A page of another origin cannot send this header, so the member uses it to recognize its console behind a proxy.
  const headers = new Headers({ 'X-Muster-Console': '1' })
  // Encode as UTF-8 first, because btoa accepts only bytes. The server decodes UTF-8.
  if (login !== undefined && login !== '') {
    headers.set('Authorization', `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(login)))}`)
  }
  let body: string | undefined
  if (options.form !== undefined) {
    headers.set('Content-Type', 'application/x-www-form-urlencoded')
    body = new URLSearchParams(options.form).toString()
  } else if (options.json !== undefined) {
    headers.set('Content-Type', 'application/json')
    body = JSON.stringify(options.json)
  }
  const request = fetch(cluster.base + path, {
    method: options.method ?? 'GET',
    headers,
    signal: options.signal ?? (isWrite(options) ? AbortSignal.timeout(WRITE_MS_MAX) : null),
    ...(body === undefined ? {} : { body }),
    cache: 'no-store',
    // Needed for a proxy that requires a login. Members set no cookie and send no challenge, so the browser stores no credentials for
    // them.
    credentials: 'same-origin',
    redirect: 'manual',
  })
  return unlessDisconnected(request, options)
}

export async function fetchJson<T>(cluster: ClusterTarget, path: string, options: ApiRequestOptions = {}): Promise<T> {
  return (await fetchApi(cluster, path, options)).json()
}

async function errorOf(response: Response, options: ApiRequestOptions): Promise<HttpApiError> {
  const text = await response.text().catch(() => '')
  const error = jsonError(response.status, text) ?? textError(response, text)
  const { index, clusterId } = positionOf(response)
  error.index ||= index
  error.clusterId = clusterId
  error.mayBeApplied = isWrite(options) && response.status >= 500 && !NOT_APPLIED.test(text)
  return error
}

function jsonError(status: number, text: string): HttpApiError | undefined {
  try {
    const { errorCode, message, cause, index, code } = JSON.parse(text) as Record<string, unknown>
    // A proxy could not reach any member. For the user, this is the same as no response.
    if (String(message).startsWith('httpproxy: ')) return new HttpApiError(0, 'No member of this cluster answers.')
    const error = new HttpApiError(
      status,
      String(message ?? text),
      Number(errorCode ?? 0),
      String(cause ?? ''),
      Number(index ?? 0),
    )
    if (typeof code === 'string') error.condition = code
    return error
  } catch {
    return undefined
  }
}

function textError({ status, statusText, headers }: Response, text: string): HttpApiError {
  if (CROSS_SITE.test(text)) {
    const advice = text.startsWith('only')
      ? `Behind a proxy, start muster console with --host-whitelist ${location.hostname}.`
      : `A proxy must pass on X-Muster-Console, and its X-Forwarded-Host must be ${location.hostname}.`
    return new HttpApiError(0, `The server took this for a cross-site request. ${advice}`)
  }
  if (status === 403) return new HttpApiError(0, PROXY_LOGIN_MESSAGE)
  // Only proxies return HTML error pages, and their markup is not a useful message.
  const isHtml = headers.get('Content-Type')?.includes('html') === true
  return new HttpApiError(
    status,
    isHtml ? `The proxy answered ${status} ${statusText}`.trim() : text.trim() || statusText,
  )
}
