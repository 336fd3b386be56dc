/**
 * Requests to a member, as any client makes them: the console has no door of its own.
 *
 * Owns: where a cluster is, who is logged in, waiting for a login where one is missing, and what an error says. Leaves to others: what
 * is asked (`keys.ts`, the pages), the question for a login (`parts/login.tsx`).
 */

/** A cluster that the console shows. */
export interface Cluster {
  readonly name: string
  /** What stands before the paths of the API: `/` for the member that serves the console. Ends with a slash. */
  readonly base: string
}

/** `USER:PASSWORD` of a cluster; undefined: nobody is logged in. Kept by the tab alone, and gone with it. */
export function loginOf(cluster: Cluster): string | undefined {
  return sessionStorage.getItem(`muster login ${cluster.base}`) ?? undefined
}

export function setLogin(cluster: Cluster, login: string | undefined): void {
  if (login === undefined) sessionStorage.removeItem(`muster login ${cluster.base}`)
  else sessionStorage.setItem(`muster login ${cluster.base}`, login)
}

/** Asks the user to log in. Resolves to whether there is a login then. @param path What was refused without one. */
export type LoginOffer = (cluster: Cluster, path: string) => Promise<boolean>

let offerLogin: LoginOffer = async () => false

/** Says who asks for a login when a request needs one: the frame, which has the dialog. */
export function setLoginOffer(offer: LoginOffer): void {
  offerLogin = offer
}

/** What a server says instead of what was asked for. */
export class ApiError extends Error {
  /** Of HTTP; 0: no answer came. */
  readonly status: number
  /** Of the v2 API, such as 100 for a key that is not there; 0 elsewhere. */
  readonly code: number
  /** What the message is about: mostly a key. */
  readonly subject: string
  /** The store's index at that moment. */
  readonly index: number
  /** Whether it is the failure of a write that the cluster may have applied all the same, or may still apply. */
  mayBeApplied = false

  constructor(status: number, message: string, code = 0, subject = '', index = 0) {
    super(message)
    this.name = 'ApiError'
    this.status = status
    this.code = code
    this.subject = subject
    this.index = index
  }
}

export interface Ask {
  readonly method?: string
  /** Sent as a form. */
  readonly form?: Readonly<Record<string, string>>
  /** Sent as JSON. */
  readonly json?: unknown
  readonly signal?: AbortSignal | undefined
  /** Who asks, as `USER:PASSWORD`, where that is not whoever is logged in. Empty: a guest, who is not asked to log in. */
  readonly login?: string
  /** It changes nothing, whatever its method. */
  readonly isDryRun?: boolean
}

/**
 * A request that is refused because nobody is logged in waits for a login, and is then made again.
 *
 * @param path Without the slash in front: `v2/keys/a?recursive=true`. @throws ApiError, or AbortError.
 */
export async function open(cluster: Cluster, path: string, ask: Ask = {}): Promise<Response> {
  const login = ask.login ?? loginOf(cluster)
  const response = await send(cluster, path, ask, login)
  if (response.ok) return response
  if (isProxyLogin(response, ask)) throw new ApiError(0, PROXY_LOGIN)
  if (response.status !== UNAUTHORIZED) throw await errorOf(response, ask)
  if (login === undefined && (await offerLogin(cluster, path))) {
    ask.signal?.throwIfAborted()
    return open(cluster, path, ask)
  }
  const { code, subject, index } = await errorOf(response, ask)
  const message = login === undefined ? 'This needs a login.' : `Permission denied for ${userIn(login)}.`
  throw new ApiError(UNAUTHORIZED, message, code, subject, index)
}

const UNAUTHORIZED = 401
/** A member gives up on a write within seconds. One that hangs never says so. */
const WRITE_MS_MAX = 30_000
const PROXY_LOGIN = 'A proxy in front of the cluster asks for a login. Reload the page to log in there.'
/** How a member, and `muster console`, refuse a request that seems to come from another site. */
const CROSS_SITE = /^(a page of another site|only pages of this console)/
/** Failures of the server after which it is certain that nothing was applied. */
const NOT_APPLIED = /too many (requests|request bodies|passwords)|etcdserver: no space|zero endpoints/

function isWrite({ method = 'GET', isDryRun }: Ask): boolean {
  return method !== 'GET' && method !== 'HEAD' && isDryRun !== true
}

/** The API redirects none of our requests, and refuses a login in JSON and without a challenge. */
function isProxyLogin({ type, status, headers }: Response, ask: Ask): boolean {
  if (type === 'opaqueredirect') return true
  if (status !== UNAUTHORIZED) return false
  const isJson = headers.get('Content-Type')?.includes('json') === true
  return headers.has('WWW-Authenticate') || (!isJson && ask.method !== 'HEAD')
}

function unanswered(ask: Ask): ApiError {
  return Object.assign(new ApiError(0, 'The server does not answer.'), { mayBeApplied: isWrite(ask) })
}

/** The name in `USER:PASSWORD`. */
export function userIn(login: string): string {
  return login.replace(/:.*/s, '')
}

async function send(cluster: Cluster, path: string, ask: Ask, login: string | undefined): Promise<Response> {
  // No page of another origin can send this header: by it the member knows its console behind a proxy.
  const headers = new Headers({ 'X-Muster-Console': '1' })
  // Bytes, since btoa takes no others; the server reads UTF-8.
  if (login !== undefined && login !== '') {
    headers.set('Authorization', `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(login)))}`)
  }
  let body: string | undefined
  if (ask.form !== undefined) {
    headers.set('Content-Type', 'application/x-www-form-urlencoded')
    body = new URLSearchParams(ask.form).toString()
  } else if (ask.json !== undefined) {
    headers.set('Content-Type', 'application/json')
    body = JSON.stringify(ask.json)
  }
  try {
    return await fetch(cluster.base + path, {
      method: ask.method ?? 'GET',
      headers,
      signal: ask.signal ?? (isWrite(ask) ? AbortSignal.timeout(WRITE_MS_MAX) : null),
      ...(body === undefined ? {} : { body }),
      cache: 'no-store',
      // For a proxy that asks for a login. Members set no cookie and send no challenge, so the browser keeps nothing of theirs.
      credentials: 'same-origin',
      redirect: 'manual',
    })
  } catch (error) {
    if (ask.signal?.aborted) throw error
    throw unanswered(ask)
  }
}

export async function askJson<T>(cluster: Cluster, path: string, ask: Ask = {}): Promise<T> {
  const response = await open(cluster, path, ask)
  try {
    return (await response.json()) as T
  } catch (error) {
    throw ask.signal?.aborted ? error : unanswered(ask)
  }
}

async function errorOf(response: Response, ask: Ask): Promise<ApiError> {
  const text = await response.text().catch(() => '')
  const error = jsonError(response.status, text) ?? textError(response, text)
  error.mayBeApplied = isWrite(ask) && response.status >= 500 && !NOT_APPLIED.test(text)
  return error
}

function jsonError(status: number, text: string): ApiError | undefined {
  try {
    const { errorCode, message, cause, index } = JSON.parse(text) as Record<string, unknown>
    // A proxy between us and the members, which found none: to the user that is the same as no answer.
    if (String(message).startsWith('httpproxy: ')) return new ApiError(0, 'No member of this cluster answers.')
    return new ApiError(
      status,
      String(message ?? text),
      Number(errorCode ?? 0),
      String(cause ?? ''),
      Number(index ?? 0),
    )
  } catch {
    return undefined
  }
}

function textError({ status, statusText, headers }: Response, text: string): ApiError {
  if (CROSS_SITE.test(text)) {
    const cure = text.startsWith('only')
      ? `Behind a proxy, start muster console with --host-whitelist ${location.hostname}.`
      : `A proxy must pass on X-Muster-Console, and its X-Forwarded-Host must be ${location.hostname}.`
    return new ApiError(0, `The server took this for a cross-site request. ${cure}`)
  }
  if (status === 403) return new ApiError(0, PROXY_LOGIN)
  // Only proxies have error pages, and their markup is no message.
  const isPage = headers.get('Content-Type')?.includes('html') === true
  return new ApiError(status, isPage ? `The proxy answered ${status} ${statusText}`.trim() : text.trim() || statusText)
}
