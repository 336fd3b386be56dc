/**
 * Selects the member to send requests to, and orders the others for failover. The client, the proxies and the etcdctl commands share it.
 *
 * All requests go to one member until it fails. A plain GET returns what that member has applied, so alternating between members could
 * return older data after newer.
 */

/** The most URLs that are kept, since each has its own connections. A longer list is truncated. */
export const ENDPOINTS_MAX = 100

interface Failures {
  /** Failures since the member last responded. */
  readonly count: number
  /** A time from `performance.now()`. */
  readonly avoidUntilMs: number
}

export class EndpointSelector {
  readonly #avoidMs: (failures: number) => number
  readonly #failures = new Map<string, Failures>()
  #urls: readonly string[] = []

  /** @param avoidMs Returns how long a member is avoided after a number of consecutive failures. */
  constructor(urls: readonly string[], avoidMs: (failures: number) => number = () => 0) {
    this.#avoidMs = avoidMs
    this.set(urls)
  }

  /** All URLs in rotation order, starting with the one in use. */
  get all(): readonly string[] {
    return this.#urls
  }

  /** Whether every member has failed since it last responded. */
  get haveAllFailed(): boolean {
    return this.#failures.size === this.#urls.length
  }

  /** Replaces the list. Existing URLs keep their order and their failures, and new ones are appended. */
  set(urls: readonly string[]): void {
    const wanted = new Set(urls.slice(0, ENDPOINTS_MAX))
    for (const url of this.#failures.keys()) if (!wanted.has(url)) this.#failures.delete(url)
    this.#urls = [...new Set([...this.#urls.filter((url) => wanted.has(url)), ...wanted])]
  }

  /**
   * All URLs, best first: the one in use, those without failures, then the rest. Recently failed ones, which are avoided for a while, come
   * last, sorted by remaining time.
   */
  ordered(): readonly string[] {
    if (this.#failures.size === 0) return this.#urls
    const nowMs = performance.now()
    const remainingAvoidMs = (url: string): number => Math.max(0, (this.#failures.get(url)?.avoidUntilMs ?? 0) - nowMs)
    const penalty = (url: string): number => Number(url !== this.#urls[0] && this.#failures.has(url))
    return this.#urls.toSorted((a, b) => remainingAvoidMs(a) - remainingAvoidMs(b) || penalty(a) - penalty(b))
  }

  isAvoided(url: string): boolean {
    const failures = this.#failures.get(url)
    return failures !== undefined && failures.avoidUntilMs > performance.now()
  }

  /** Records a failure, and switches to the next best member if this one was in use. @returns whether it was not avoided before. */
  markFailed(url: string): boolean {
    if (!this.#urls.includes(url)) return false
    const isNewFailure = !this.isAvoided(url)
    const count = (this.#failures.get(url)?.count ?? 0) + 1
    this.#failures.set(url, { count, avoidUntilMs: performance.now() + this.#avoidMs(count) })
    if (url === this.#urls[0]) this.use(this.ordered().find((other) => other !== url) ?? url)
    return isNewFailure
  }

  /** Clears the failures of a member that has responded. */
  markHealthy(url: string): void {
    this.#failures.delete(url)
  }

  use(url: string): void {
    const at = this.#urls.indexOf(url)
    if (at > 0) this.#urls = [...this.#urls.slice(at), ...this.#urls.slice(0, at)]
  }
}

/** Returns the URLs in random order, which spreads clients with the same list over the members. */
export function shuffled(urls: readonly string[], random: () => number = Math.random): readonly string[] {
  return urls
    .map((url) => ({ url, at: random() }))
    .sort((one, other) => one.at - other.at)
    .map(({ url }) => url)
}
