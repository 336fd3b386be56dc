/**
 * A watcher that keeps switching members, and resumes from the index after the last event that it received.
 *
 * Chooses which member to watch and for how long. Other files check which events it should have received.
 */
import { setTimeout as wait } from 'node:timers/promises'
import type { Prng } from '../sim/prng.ts'
import { ResumingWatcher, type WatchedEvent } from '../support/resuming-watcher.ts'

const STAY_MS_MAX = 4_000

export class HoppingWatcher {
  readonly events: WatchedEvent[] = []
  readonly problems: string[] = []
  hops = 0
  readonly #key: string
  readonly #urls: readonly string[]
  readonly #stopping = new AbortController()
  readonly #loop: Promise<void>
  #seenIndex: number

  constructor(urls: readonly string[], key: string, fromIndex: number, prng: Prng) {
    this.#urls = urls
    this.#key = key
    this.#seenIndex = fromIndex - 1
    this.#loop = this.#run(prng)
  }

  get seenIndex(): number {
    return this.#seenIndex
  }

  async stop(): Promise<void> {
    this.#stopping.abort()
    await this.#loop
  }

  async #run(prng: Prng): Promise<void> {
    const { signal } = this.#stopping
    while (!signal.aborted) {
      const watcher = new ResumingWatcher({
        urls: [prng.pick(this.#urls)],
        key: this.#key,
        fromIndex: this.#seenIndex + 1,
        stream: prng.chance(0.7),
      })
      await wait(prng.between(0, STAY_MS_MAX), undefined, { signal }).catch(() => {})
      await watcher.stop()
      this.hops++
      this.events.push(...watcher.events)
      this.problems.push(...watcher.problems)
      this.#seenIndex = watcher.seenIndex
    }
  }
}
