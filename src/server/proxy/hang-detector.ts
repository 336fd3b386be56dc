/**
 * Finding out that a member hangs, without the help of clients: they may give up before the proxy does, and a watch looks the same whether
 * nothing happens or its member is frozen.
 *
 * Owns: when members are probed, and the decision to leave one. Leaves to others: the probe itself, and what leaving means
 * (`failover.ts`).
 *
 * A member is left only for one that is healthy, and only if it fails again after that one has answered. So an election, a lost majority or
 * a pause of the proxy itself moves nobody: there is no better member then.
 */

export interface HangDetectorOptions {
  /** Between the end of one round and the next. Milliseconds. */
  readonly restMs: number
  /** The members on which clients depend now. */
  readonly inUse: () => ReadonlySet<string>
  /** Every member. */
  readonly all: () => readonly string[]
  /** Resolves within a bounded time, and never rejects. */
  readonly isHealthy: (url: string) => Promise<boolean>
  readonly leave: (url: string, healthyUrl: string) => void
}

export class HangDetector {
  readonly #options: HangDetectorOptions
  #timer: NodeJS.Timeout | undefined
  #isStopped = false

  constructor(options: HangDetectorOptions) {
    this.#options = options
  }

  /** Probes from now on, one round at a time. */
  start(): void {
    if (this.#isStopped) return
    this.#timer = setTimeout(() => void this.round().then(() => this.start()), this.#options.restMs).unref()
  }

  stop(): void {
    this.#isStopped = true
    clearTimeout(this.#timer)
  }

  /** Probes each member in use once, and leaves those that hang. */
  async round(): Promise<void> {
    await Promise.all([...this.#options.inUse()].map((url) => this.#check(url)))
  }

  async #check(url: string): Promise<void> {
    const others = this.#options.all().filter((other) => other !== url)
    if (others.length === 0 || (await this.#isHealthy(url))) return
    const healthyUrl = await this.#firstHealthy(others)
    if (healthyUrl === undefined || (await this.#isHealthy(url)) || this.#isStopped) return
    this.#options.leave(url, healthyUrl)
  }

  /** All are asked at once, since more than one may hang. */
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
