/**
 * A fair queue for expensive work, such as password hashing. It runs a few jobs at a time, at most one per client address, and serves
 * addresses round-robin.
 *
 * Passwords are hashed on the four threads that also do disk I/O, so only some of them may be used. A client that guesses passwords delays
 * only itself: when the queue is full, a job from a new address evicts a job of the address with the most queued jobs.
 */

export interface FairQueueLimits {
  /** The maximum number of concurrent jobs. */
  readonly runningMax: number
  /**
   * The maximum number of queued jobs over all addresses. Beyond it, a new job is refused or evicts the newest job of the busiest address.
   */
  readonly waitingMax: number
  /** The maximum number of queued jobs per address. Further jobs are refused. */
  readonly waitingPerAddressMax: number
}

/** A job. It must call `finished` exactly once, asynchronously. */
export type FairQueueJob = (finished: () => void) => void

interface QueuedJob {
  readonly work: FairQueueJob
  readonly drop: () => void
}

export class FairQueue {
  readonly #limits: FairQueueLimits
  /** Queued jobs by address. An address stays in the map while it has a queued or running job. */
  readonly #waiting = new Map<string, QueuedJob[]>()
  /** Addresses with queued jobs and no running job, in the order in which they are served. */
  readonly #ready: string[] = []
  #waitingCount = 0
  #running = 0

  constructor(limits: FairQueueLimits) {
    this.#limits = limits
  }

  /**
   * Queues a job, which may start before this returns. Returns false if the queue is full, in which case the job never runs.
   *
   * @param drop Called instead of `work` if the job is evicted for another address.
   */
  add(address: string, work: FairQueueJob, drop: () => void): boolean {
    const addressQueue = this.#waiting.get(address)
    if (addressQueue === undefined) {
      const isFull = this.#running >= this.#limits.runningMax && this.#waitingCount >= this.#limits.waitingMax
      if (isFull && !this.#evictOne()) return false
      this.#waiting.set(address, [{ work, drop }])
      this.#ready.push(address)
    } else {
      const { waitingMax, waitingPerAddressMax } = this.#limits
      if (this.#waitingCount >= waitingMax || addressQueue.length >= waitingPerAddressMax) return false
      addressQueue.push({ work, drop })
    }
    this.#waitingCount += 1
    this.#startJobs()
    return true
  }

  /** Evicts the newest job of the address with the most queued jobs. Returns false if no address has more than one. */
  #evictOne(): boolean {
    let longest: QueuedJob[] = []
    for (const entries of this.#waiting.values()) if (entries.length > longest.length) longest = entries
    const last = longest.length > 1 ? longest.pop() : undefined
    if (last === undefined) return false
    this.#waitingCount -= 1
    last.drop()
    return true
  }

  #startJobs(): void {
    while (this.#running < this.#limits.runningMax) {
      const address = this.#ready.shift()
      const entry = address === undefined ? undefined : this.#waiting.get(address)?.shift()
      if (address === undefined || entry === undefined) return
      this.#running += 1
      this.#waitingCount -= 1
      entry.work(() => this.#onFinished(address))
    }
  }

  #onFinished(address: string): void {
    this.#running -= 1
    if (this.#waiting.get(address)?.length === 0) this.#waiting.delete(address)
    else this.#ready.push(address)
    this.#startJobs()
  }
}
