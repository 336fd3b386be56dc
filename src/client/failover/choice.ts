/**
 * The choice of a member, for the client, the proxies and etcdctl's commands alike.
 *
 * Owns: the one in use, and the order in which the others are tried. Knows nothing of requests, or of where the list comes from.
 *
 * All requests go to one member until it fails. A plain GET shows what that member has applied, so reads that went back and forth would see
 * time go back.
 */

/** URLs that are kept, since each has connections. Of a longer list the first are taken. */
export const ENDPOINTS_MAX = 100

interface Failures {
  /** Since it last answered. */
  readonly count: number
  /** `performance.now()`. */
  readonly awayUntilMs: number
}

export class Choice {
  readonly #awayMs: (failures: number) => number
  readonly #failures = new Map<string, Failures>()
  #urls: readonly string[] = []

  /** @param awayMs For how long a member is avoided after so many failures in a row. */
  constructor(urls: readonly string[], awayMs: (failures: number) => number = () => 0) {
    this.#awayMs = awayMs
    this.set(urls)
  }

  /** A ring that begins with the one in use. */
  get all(): readonly string[] {
    return this.#urls
  }

  /** Each has failed since it last answered. */
  get haveAllFailed(): boolean {
    return this.#failures.size === this.#urls.length
  }

  /** Replaces the list. Those that stay keep their places and their failures, and new ones follow them. */
  set(urls: readonly string[]): void {
    const wanted = new Set(urls.slice(0, ENDPOINTS_MAX))
    for (const url of this.#failures.keys()) if (!wanted.has(url)) this.#failures.delete(url)
    this.#urls = [...new Set([...this.#urls.filter((url) => wanted.has(url)), ...wanted])]
  }

  /** All, the best first: the one in use, those without failures, the rest. Those that are avoided come last, by their time left. */
  ordered(): readonly string[] {
    if (this.#failures.size === 0) return this.#urls
    const nowMs = performance.now()
    const leftMs = (url: string): number => Math.max(0, (this.#failures.get(url)?.awayUntilMs ?? 0) - nowMs)
    const doubt = (url: string): number => Number(url !== this.#urls[0] && this.#failures.has(url))
    return this.#urls.toSorted((a, b) => leftMs(a) - leftMs(b) || doubt(a) - doubt(b))
  }

  isAvoided(url: string): boolean {
    const failures = this.#failures.get(url)
    return failures !== undefined && failures.awayUntilMs > performance.now()
  }

  /** If it was in use, the next best is from now on. @returns whether it is news: it was not avoided until now. */
  failed(url: string): boolean {
    if (!this.#urls.includes(url)) return false
    const isNews = !this.isAvoided(url)
    const count = (this.#failures.get(url)?.count ?? 0) + 1
    this.#failures.set(url, { count, awayUntilMs: performance.now() + this.#awayMs(count) })
    if (url === this.#urls[0]) this.use(this.ordered().find((other) => other !== url) ?? url)
    return isNews
  }

  /** It has answered, so its failures are forgotten. */
  worked(url: string): void {
    this.#failures.delete(url)
  }

  use(url: string): void {
    const at = this.#urls.indexOf(url)
    if (at > 0) this.#urls = [...this.#urls.slice(at), ...this.#urls.slice(0, at)]
  }
}

/** In any order, so that many who have the same list spread over it. */
export function shuffled(urls: readonly string[], random: () => number = Math.random): readonly string[] {
  return urls
    .map((url) => ({ url, at: random() }))
    .sort((one, other) => one.at - other.at)
    .map(({ url }) => url)
}
