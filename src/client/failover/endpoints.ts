/**
 * The servers of one client.
 *
 * Owns: which URLs are on the list, which the client prefers, and what they said of their data. Leaves to others: the one in use (choice),
 * noticing failures (http), asking for the members (endpoint-sync).
 */
import { exponentialDelayMs } from '../../platform/backoff.ts'
import type { ClientTls } from '../transport/credentials.ts'
import { Choice, ENDPOINTS_MAX } from './choice.ts'

/** A server that failed once is tried last for so long; twice as long each further time. Milliseconds. */
const AWAY_MS_MIN = 1_000
const AWAY_MS_MAX = 60_000

export const LOOPBACK = /^https?:\/\/(?:localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\])(?:[:/]|$)/

interface Endpoint {
  readonly url: string
  /** The lowest is the client's own choice. Equal chances for all members spread the clients, also when a member is added. */
  readonly rank: number
  /** It knew of no leader when it was last asked. */
  isLeaderless: boolean
  /** Its last answer about keys said that its data may be old. */
  isStale: boolean
}

/** Servers of one cluster. */
export class Endpoints {
  readonly #given: readonly string[]
  /** Of those, and of what `findEndpoints` found last. */
  #givenOrigins: ReadonlySet<string>
  /** The caller has said which one comes first. */
  readonly #isOrdered: boolean
  #all: readonly Endpoint[]
  readonly #choice: Choice

  /**
   * @param texts URLs, or `host:port`. A path is where a reverse proxy serves the API.
   * @param order whether the first one is tried first, or any.
   * @param tls If it names a CA or a certificate, the user wants TLS, and `host:port` means https.
   * @throws RangeError when there is none, too many, one is not a URL of http or https, or TLS is wanted and none has it.
   */
  constructor(texts: readonly string[], order: 'random' | 'given', tls: ClientTls = {}) {
    const wantsTls = Boolean(tls.ca || tls.caFile || tls.cert || tls.certFile)
    const scheme = wantsTls || tls.connectionFile ? 'https' : 'http'
    this.#given = [...new Set(texts.map((text) => parseEndpoint(text, scheme)))]
    if (this.#given.length === 0) throw new RangeError('no endpoint is given')
    if (wantsTls) demandTls(this.#given)
    if (this.#given.length > ENDPOINTS_MAX) throw new RangeError(`more than ${ENDPOINTS_MAX} endpoints are given`)
    this.#givenOrigins = new Set(this.#given.map(originOf))
    this.#isOrdered = order === 'given' || this.#given.length === 1
    this.#all = this.#isOrdered ? this.#given.map((url) => fresh(url, 0)) : ranked(this.#given, 0)
    this.#choice = new Choice(
      this.#all.map(({ url }) => url),
      (failures) => exponentialDelayMs(failures, AWAY_MS_MAX, AWAY_MS_MIN),
    )
  }

  /** All of them; those that were given come first, as given. */
  get urls(): readonly string[] {
    const given = new Set(this.#given)
    return [...this.#given, ...this.#all.map(({ url }) => url).filter((url) => !given.has(url))]
  }

  /** The one in use, without a trailing slash. */
  get current(): string {
    return this.#choice.all[0] as string
  }

  get count(): number {
    return this.#all.length
  }

  /** Each has failed since it last answered. */
  get haveAllFailed(): boolean {
    return this.#choice.haveAllFailed
  }

  /** Those that the client would rather ask than the one in use, best first. One that has just failed is left out. */
  get preferred(): readonly string[] {
    const urls = this.#all.toSorted((a, b) => a.rank - b.rank).map(({ url }) => url)
    return urls.slice(0, urls.indexOf(this.current)).filter((url) => !this.#choice.isAvoided(url))
  }

  /** Whether one of them is at that origin. */
  has(origin: string): boolean {
    return this.#all.some(({ url }) => originOf(url) === origin)
  }

  /** Whether the user named that endpoint or its origin. Others come from the members. */
  isGiven(url: string): boolean {
    return this.#givenOrigins.has(originOf(url))
  }

  /** The best of those that a call has not asked in vain, or else the best of all. */
  pick(tried: readonly string[]): string {
    const { current } = this
    if (tried.length === 0 && !this.#choice.isAvoided(current)) return current
    const ordered = this.#choice.ordered()
    return ordered.find((url) => !tried.includes(url)) ?? (ordered[0] as string)
  }

  /** That one answered: it is healthy, and asked from now on, unless a caller wanted this one and no other. */
  worked(url: string, isNamed = false): void {
    if (this.#find(url)?.isStale === true) return
    this.#choice.worked(url)
    if (!isNamed) this.#choice.use(url)
  }

  /** That one failed. Another is in use from now on, if there is one and nobody has gone on already. */
  failed(url: string): void {
    this.#choice.failed(url)
  }

  /** That one was asked whether it knows of a leader. */
  ledOrNot(url: string, isLed: boolean): void {
    const endpoint = this.#find(url)
    if (endpoint !== undefined) endpoint.isLeaderless = !isLed
  }

  /** Notes what that one says of its data. Returns whether it has only now become stale. */
  turnsStale(url: string, isStale: boolean): boolean {
    const endpoint = this.#find(url)
    if (endpoint === undefined || endpoint.isStale === isStale) return false
    endpoint.isStale = isStale
    return isStale
  }

  /** Whether what that one says may be old: it knew of no leader when it was last asked. */
  isLeaderless(url: string): boolean {
    return this.#find(url)?.isLeaderless === true
  }

  /**
   * Takes the URLs that the cluster tells of instead of those it told of before. Those that were given stay; what has another
   * scheme than all of them, or is no URL, is left out: credentials do not go from https to http because a member says so.
   *
   * @param found by the user's `findEndpoints`, so they count as given.
   */
  learn(advertised: readonly string[], found: readonly string[] = []): void {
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
    // Where the given ones are proxies, members are only for when those fail.
    const areEqual = !this.#isOrdered && this.#given.some((url) => texts.includes(url))
    this.#all = [...before, ...ranked([...urls], areEqual ? 0 : 1)]
    const { current } = this
    this.#choice.set(this.#all.map(({ url }) => url))
    if (this.current !== current) this.#choice.use((this.#all[0] as Endpoint).url)
  }

  /** All of them, for messages. */
  toString(): string {
    return this.urls.join(', ')
  }

  #find(url: string): Endpoint | undefined {
    return this.#all.find((endpoint) => endpoint.url === url)
  }
}

function fresh(url: string, rank: number): Endpoint {
  return { url, rank, isLeaderless: false, isStale: false }
}

/** In a random order, with ranks from `rankMin` to one more. */
function ranked(urls: readonly string[], rankMin: number): readonly Endpoint[] {
  return urls.map((url) => fresh(url, rankMin + Math.random())).sort((a, b) => a.rank - b.rank)
}

/** A URL as a message may show it: without the name and the password in front of its host. */
export function withoutLogin(url: string): string {
  return url.replace(/^([a-z][a-z\d+.-]*:\/\/)?.*@/i, '$1***@')
}

/** An endpoint without its path. */
export function originOf(endpoint: string): string {
  const pathAt = endpoint.indexOf('/', 'https://'.length)
  return pathAt < 0 ? endpoint : endpoint.slice(0, pathAt)
}

/** Plain HTTP on loopback does not leave the machine. A list with both schemes is that of a cluster on its way to TLS. @throws RangeError */
function demandTls(urls: readonly string[]): void {
  const exposed = urls.find((url) => !LOOPBACK.test(url))
  if (exposed === undefined || urls.some((url) => url.startsWith('https:'))) return
  throw new RangeError(
    `a CA or a certificate is given, but ${exposed} has no TLS: use ${exposed.replace('http:', 'https:')}, or give neither`,
  )
}

/** An endpoint as it is given, without a trailing slash. @throws RangeError when it is none. */
function parseEndpoint(text: string, scheme: string): string {
  const given = text.trim()
  const shown = withoutLogin(given)
  const full = given.includes('://') ? given : `${scheme}://${given}`
  if (!URL.canParse(full)) throw new RangeError(`"${shown}" is not an endpoint: expected http://HOST:PORT`)
  const url = new URL(full)
  if (url.protocol !== 'http:' && url.protocol !== 'https:') {
    throw new RangeError(`"${shown}" is not an endpoint: expected http or https, found ${url.protocol.slice(0, -1)}`)
  }
  // With an @ the path may be the rest of a password, and the host a user's name.
  if (url.search !== '' || url.username !== '' || given.includes('@')) {
    throw new RangeError(`"${shown}" is not an endpoint: expected http://HOST:PORT without a login or a query`)
  }
  if (/\/v2(\/keys(\/.*)?)?\/*$/.test(url.pathname)) {
    throw new RangeError(`"${shown}" is not an endpoint: leave out /v2 and what follows it`)
  }
  return url.origin + url.pathname.replace(/\/+$/, '')
}
