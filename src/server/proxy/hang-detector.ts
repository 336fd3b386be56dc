/**
 * Detects that a member hangs, by probing it. Client requests cannot show this: clients may time out before the proxy does, and an idle
 * watch is indistinguishable from one on a frozen member.
 *
 * The proxy fails over only if another member is healthy, and the first fails a second probe after that. So an election, a lost quorum or a
 * pause of the proxy itself causes no failover, since no member is better then.
 */

export interface HangDetectorOptions {
  /** The delay between the end of one round and the next. */
  readonly intervalMs: number
  /** The members on which clients currently depend. */
  readonly urlsInUse: () => ReadonlySet<string>
  /** Every member. */
  readonly allUrls: () => readonly string[]
  /** Resolves within a bounded time, and never rejects. */
  readonly isHealthy: (url: string) => Promise<boolean>
  readonly failOver: (url: string, healthyUrl: string) => void
}

export class HangDetector {
  readonly #options: HangDetectorOptions
  #timer: NodeJS.Timeout | undefined
  #isStopped = false

  constructor(options: HangDetectorOptions) {
    this.#options = options
  }

  /** Starts probing, one round at a time. */
  start(): void {
    if (this.#isStopped) return
    this.#timer = setTimeout(() => void this.probeRound().then(() => this.start()), this.#options.intervalMs).unref()
  }

  stop(): void {
    this.#isStopped = true
    clearTimeout(this.#timer)
  }

  /** Probes each member in use once, and fails over from those that hang. */
  async probeRound(): Promise<void> {
    await Promise.all([...this.#options.urlsInUse()].map((url) => this.#check(url)))
  }

  async #check(url: string): Promise<void> {
    const others = this.#options.allUrls().filter((other) => other !== url)
    if (others.length === 0 || (await this.#isHealthy(url))) return
    const healthyUrl = await this.#firstHealthy(others)
    if (healthyUrl === undefined || (await this.#isHealthy(url)) || this.#isStopped) return
    this.#options.failOver(url, healthyUrl)
  }

  /** Probes all members concurrently, since more than one may hang. */
  #firstHealthy(urls: readonly string[]): Promise<string | undefined> {
    return new Promise((done) => {
      const probes = urls.map(async (url) => {
        if (await this.#isHealthy(url)) done(url)
      })
      void Promise.all(probes).then(() => done(undefined))
    })
  }

  async #isHealthy(url: string): Promise<boolean> {
    return !this.#isStopped && (await this.#options.isHealthy(url))
  }
}
