/**
 * Which server to ask now.
 *
 * Owns: the list, the one in use, which ones failed lately and for how long they are tried last. Leaves to others: noticing
 * failures (http), asking for the members (endpoint-sync).
 *
 * All requests go to one server until it fails: connections are few, and a client reads what it wrote.
 */
import { doubledMs } from '../../platform/backoff.ts'

/** A server that failed once is tried last for so long; twice as long each further time. Milliseconds. */
const AWAY_MS_MIN = 1_000
const AWAY_MS_MAX = 60_000
/** URLs that are kept; of a longer list of members the first are taken. */
export const ENDPOINTS_MAX = 100

interface Endpoint {
  readonly url: string
  /** The lowest is the client's own choice. Equal chances for all members spread the clients, also when a member is added. */
  readonly rank: number
  /** Failures since it last answered. */
  failures: number
  /** It knew of no leader when it was last asked. */
  isLeaderless: boolean
  /** Its last answer about keys said that its data may be old. */
  isStale: boolean
  /** Until then it is tried last. Milliseconds of `performance.now()`. */
  awayUntilMs: number
}

/** Servers of one cluster. */
export class Endpoints {
  readonly #given: readonly string[]
  /** The caller has said which one comes first. */
  readonly #isOrdered: boolean
  #all: readonly Endpoint[]
  #current: Endpoint

  /**
   * @param texts URLs, or `host:port`, which means http. A path is where a reverse proxy serves the API.
   * @param order whether the first one is tried first, or any.
   * @throws RangeError when there is none, too many, or one is not a URL of http or https.
   */
  constructor(texts: readonly string[], order: 'random' | 'given') {
    this.#given = [...new Set(texts.map(parseEndpoint))]
    if (this.#given.length === 0) throw new RangeError('no endpoint is given')
    if (this.#given.length > ENDPOINTS_MAX) throw new RangeError(`more than ${ENDPOINTS_MAX} endpoints are given`)
    this.#isOrdered = order === 'given' || this.#given.length === 1
    this.#all = this.#isOrdered ? this.#given.map((url) => fresh(url, 0)) : ranked(this.#given, 0)
    this.#current = this.#all[0] as Endpoint
  }

  /** All of them; those that were given come first, as given. */
  get urls(): readonly string[] {
    const given = new Set(this.#given)
    return [...this.#given, ...this.#all.map(({ url }) => url).filter((url) => !given.has(url))]
  }

  /** The one in use, without a trailing slash. */
  get current(): string {
    return this.#current.url
  }

  get count(): number {
    return this.#all.length
  }

  /** Each has failed since it last answered. */
  get haveAllFailed(): boolean {
    return this.#all.every(({ failures }) => failures > 0)
  }

  /** Those that the client would rather ask than the one in use, best first. One that has just failed is left out. */
  get preferred(): readonly string[] {
    const nowMs = performance.now()
    const all = this.#all.toSorted((a, b) => a.rank - b.rank)
    return all
      .slice(0, all.indexOf(this.#current))
      .flatMap(({ url, awayUntilMs }) => (awayUntilMs <= nowMs ? [url] : []))
  }

  /** Whether one of them is at that origin. */
  has(origin: string): boolean {
    return this.#all.some(({ url }) => originOf(url) === origin)
  }

  /**
   * The one to ask. Of those that this call has not tried: the one in use, else one that is healthy, else the one whose failure
   * is longest ago. When it has tried them all, likewise.
   * @param tried what this call has asked in vain.
   */
  pick(tried: readonly string[]): string {
    const nowMs = performance.now()
    if (tried.length === 0 && this.#current.awayUntilMs <= nowMs) return this.#current.url
    const all = this.#all
    const from = all.indexOf(this.#current)
    let best = this.#current
    let bestMs = Number.POSITIVE_INFINITY
    for (let at = 0; at < all.length; at += 1) {
      const endpoint = all[(from + at) % all.length] as Endpoint
      const isTried = tried.includes(endpoint.url)
      const ms = Math.max(0, endpoint.awayUntilMs - nowMs) + (isTried ? 2 * AWAY_MS_MAX : 0)
      if (ms < bestMs) {
        best = endpoint
        bestMs = ms
      }
    }
    return best.url
  }

  /** That one answered: it is healthy, and asked from now on, unless a caller wanted this one and no other. */
  worked(url: string, isNamed = false): void {
    const current = this.#current
    if (current.url === url && current.failures === 0) return
    const endpoint = this.#find(url)
    if (endpoint === undefined || endpoint.isStale) return
    endpoint.failures = 0
    endpoint.awayUntilMs = 0
    if (!isNamed) this.#current = endpoint
  }

  /** That one failed. Another is in use from now on, if there is one and nobody has gone on already. */
  failed(url: string): void {
    const endpoint = this.#find(url)
    if (endpoint === undefined) return
    endpoint.failures += 1
    endpoint.awayUntilMs = performance.now() + doubledMs(endpoint.failures, AWAY_MS_MAX, AWAY_MS_MIN)
    if (endpoint === this.#current) this.#current = this.#find(this.pick([url])) ?? endpoint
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
   */
  learn(texts: readonly string[]): void {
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
    if (!this.#all.includes(this.#current)) this.#current = this.#all[0] as Endpoint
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
  return { url, rank, failures: 0, isLeaderless: false, isStale: false, awayUntilMs: 0 }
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

/** An endpoint as it is given, without a trailing slash. @throws RangeError when it is none. */
function parseEndpoint(text: string): string {
  const given = text.trim()
  const shown = withoutLogin(given)
  const full = given.includes('://') ? given : `http://${given}`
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
