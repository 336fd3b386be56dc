/**
 * The list of a client's servers: the URLs that the user gave and those learned from the cluster, with the rank, leader state and staleness
 * of each.
 *
 * `endpoint-selector.ts` picks the one in use.
 */
import { exponentialDelayMs } from '../../platform/backoff.ts'
import type { ClientTls } from '../transport/credentials.ts'
import { ENDPOINTS_MAX, EndpointSelector } from './endpoint-selector.ts'

/** How long a server is tried last after one failure. The time doubles with each further failure. */
const AVOID_MS_MIN = 1_000
const AVOID_MS_MAX = 60_000

export const LOOPBACK = /^https?:\/\/(?:localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\])(?:[:/]|$)/

interface EndpointState {
  readonly url: string
  /** The client prefers the lowest rank. Ranks are random, which spreads clients evenly, even when a member is added. */
  readonly rank: number
  /** The server had no leader at the last check. */
  isLeaderless: boolean
  /** The server marked its last response about keys as possibly stale. */
  isStale: boolean
}

/** Servers of one cluster. */
export class Endpoints {
  readonly #given: readonly string[]
  /** The origins of the given URLs, and of the last result of `findEndpoints`. */
  #givenOrigins: ReadonlySet<string>
  /** Whether the caller has fixed the order of the endpoints. */
  readonly #isOrdered: boolean
  #all: readonly EndpointState[]
  readonly #selector: EndpointSelector

  /**
   * @param texts URLs, or `host:port`. A path is the prefix under which a reverse proxy serves the API.
   * @param order Whether they are tried in the given order or in a random one.
   * @param tls If it names a CA or a certificate, TLS is required, and `host:port` means https.
   * @throws RangeError if the list is empty or too long, a URL is not http or https, or TLS is required and no URL uses it.
   */
  constructor(texts: readonly string[], order: 'random' | 'given', tls: ClientTls = {}) {
    const wantsTls = Boolean(tls.ca || tls.caFile || tls.cert || tls.certFile)
    const scheme = wantsTls || tls.connectionFile ? 'https' : 'http'
    this.#given = [...new Set(texts.map((text) => parseEndpoint(text, scheme)))]
    if (this.#given.length === 0) throw new RangeError('no endpoint is given')
    if (wantsTls) requireTls(this.#given)
    if (this.#given.length > ENDPOINTS_MAX) throw new RangeError(`more than ${ENDPOINTS_MAX} endpoints are given`)
    this.#givenOrigins = new Set(this.#given.map(originOf))
    this.#isOrdered = order === 'given' || this.#given.length === 1
    this.#all = this.#isOrdered ? this.#given.map((url) => newEndpoint(url, 0)) : withRandomRanks(this.#given, 0)
    this.#selector = new EndpointSelector(
      this.#all.map(({ url }) => url),
      (failures) => exponentialDelayMs(failures, AVOID_MS_MAX, AVOID_MS_MIN),
    )
  }

  /** All URLs, starting with the given ones in their given order. */
  get urls(): readonly string[] {
    const given = new Set(this.#given)
    return [...this.#given, ...this.#all.map(({ url }) => url).filter((url) => !given.has(url))]
  }

  /** The URL in use, without a trailing slash. */
  get current(): string {
    return this.#selector.all[0] as string
  }

  get count(): number {
    return this.#all.length
  }

  /** Whether every server has failed since it last responded. */
  get haveAllFailed(): boolean {
    return this.#selector.haveAllFailed
  }

  /** The URLs that rank before the one in use, best first, except those that have failed recently. */
  get betterRankedUrls(): readonly string[] {
    const urls = this.#all.toSorted((a, b) => a.rank - b.rank).map(({ url }) => url)
    return urls.slice(0, urls.indexOf(this.current)).filter((url) => !this.#selector.isAvoided(url))
  }

  /** Whether any endpoint has this origin. */
  has(origin: string): boolean {
    return this.#all.some(({ url }) => originOf(url) === origin)
  }

  /** Whether the user gave this endpoint or its origin, as opposed to the members advertising it. */
  isGiven(url: string): boolean {
    return this.#givenOrigins.has(originOf(url))
  }

  /** The best endpoint that the call has not tried yet, or else the best of all. */
  pick(tried: readonly string[]): string {
    const { current } = this
    if (tried.length === 0 && !this.#selector.isAvoided(current)) return current
    const ordered = this.#selector.ordered()
    return ordered.find((url) => !tried.includes(url)) ?? (ordered[0] as string)
  }

  /** Marks a server as healthy, and switches to it unless the call was pinned to that endpoint. A stale server is ignored. */
  markHealthy(url: string, isPinned = false): void {
    if (this.#find(url)?.isStale === true) return
    this.#selector.markHealthy(url)
    if (!isPinned) this.#selector.use(url)
  }

  /** Records a failure. If the server is still the one in use, the client switches to another. */
  markFailed(url: string): void {
    this.#selector.markFailed(url)
  }

  /** Records the result of a leader check. */
  setHasLeader(url: string, hasLeader: boolean): void {
    const endpoint = this.#find(url)
    if (endpoint !== undefined) endpoint.isLeaderless = !hasLeader
  }

  /** Records whether a server's data is stale. Returns true if it has just become stale. */
  updateStale(url: string, isStale: boolean): boolean {
    const endpoint = this.#find(url)
    if (endpoint === undefined || endpoint.isStale === isStale) return false
    endpoint.isStale = isStale
    return isStale
  }

  /** Whether the server had no leader at the last check, so that its data may be old. */
  isLeaderless(url: string): boolean {
    return this.#find(url)?.isLeaderless === true
  }

  /**
   * Replaces the URLs learned from the cluster. The given ones stay. Invalid URLs and those with a scheme that no given one has are
   * ignored, so that a member cannot redirect credentials from https to http.
   *
   * @param found The result of the user's `findEndpoints`. These count as given.
   */
  setLearnedUrls(advertised: readonly string[], found: readonly string[] = []): void {
    const foundOrigins = found.slice(0, ENDPOINTS_MAX).flatMap((text) => URL.parse(text)?.origin ?? [])
    this.#givenOrigins = new Set([...this.#given.map(originOf), ...foundOrigins])
    const texts = [...advertised, ...found]
    const schemes = new Set(this.#given.map((url) => new URL(url).protocol))
    const urls = new Set(this.#given)
    for (const text of texts) {
      if (urls.size >= ENDPOINTS_MAX) break
      if (!URL.canParse(text) || !schemes.has(new URL(text).protocol)) continue
      urls.add(new URL(text).origin)
    }
    const before = this.#all.filter(({ url }) => urls.has(url))
    for (const { url } of before) urls.delete(url)
    // If the given endpoints are proxies, the members rank after them and serve only as a fallback.
    const rankEqually = !this.#isOrdered && this.#given.some((url) => texts.includes(url))
    this.#all = [...before, ...withRandomRanks([...urls], rankEqually ? 0 : 1)]
    const { current } = this
    this.#selector.set(this.#all.map(({ url }) => url))
    if (this.current !== current) this.#selector.use((this.#all[0] as EndpointState).url)
  }

  /** All URLs, for messages. */
  toString(): string {
    return this.urls.join(', ')
  }

  #find(url: string): EndpointState | undefined {
    return this.#all.find((endpoint) => endpoint.url === url)
  }
}

function newEndpoint(url: string, rank: number): EndpointState {
  return { url, rank, isLeaderless: false, isStale: false }
}

/** Gives each URL a random rank between `rankMin` and `rankMin + 1`, and sorts by it. */
function withRandomRanks(urls: readonly string[], rankMin: number): readonly EndpointState[] {
  return urls.map((url) => newEndpoint(url, rankMin + Math.random())).sort((a, b) => a.rank - b.rank)
}

/** Masks the user name and password of a URL, for use in messages. */
export function redactLogin(url: string): string {
  return url.replace(/^([a-z][a-z\d+.-]*:\/\/)?.*@/i, '$1***@')
}

/** An endpoint without its path. */
export function originOf(endpoint: string): string {
  const pathAt = endpoint.indexOf('/', 'https://'.length)
  return pathAt < 0 ? endpoint : endpoint.slice(0, pathAt)
}

/** Plain HTTP is allowed on loopback, and in a list with both schemes, as while a cluster migrates to TLS. @throws RangeError */
function requireTls(urls: readonly string[]): void {
  const remoteUrl = urls.find((url) => !LOOPBACK.test(url))
  if (remoteUrl === undefined || urls.some((url) => url.startsWith('https:'))) return
  throw new RangeError(
    `a CA or a certificate is given, but ${remoteUrl} has no TLS: use ${remoteUrl.replace('http:', 'https:')}, or give neither`,
  )
}

/** Normalizes an endpoint to a URL without a trailing slash. @throws RangeError if it is invalid. */
function parseEndpoint(text: string, scheme: string): string {
  const given = text.trim()
  const redacted = redactLogin(given)
  const full = given.includes('://') ? given : `${scheme}://${given}`
  if (!URL.canParse(full)) throw new RangeError(`"${redacted}" is not an endpoint: expected http://HOST:PORT`)
  const url = new URL(full)
  if (url.protocol !== 'http:' && url.protocol !== 'https:') {
    throw new RangeError(`"${redacted}" is not an endpoint: expected http or https, found ${url.protocol.slice(0, -1)}`)
  }
  // Reject any @: with a slash in the password, the parser would take the user name for the host.
  if (url.search !== '' || url.username !== '' || given.includes('@')) {
    throw new RangeError(`"${redacted}" is not an endpoint: expected http://HOST:PORT without a login or a query`)
  }
  if (/\/v2(\/keys(\/.*)?)?\/*$/.test(url.pathname)) {
    throw new RangeError(`"${redacted}" is not an endpoint: leave out /v2 and what follows it`)
  }
  return url.origin + url.pathname.replace(/\/+$/, '')
}
