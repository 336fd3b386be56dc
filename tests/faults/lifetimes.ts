/**
 * Checks keys with a TTL: refreshed keys must stay, and the others must expire.
 *
 * Contains the clients for both kinds of keys, and measures time with this process's monotonic clock. A key with a TTL of T seconds may
 * expire no sooner than T seconds after the request was sent, regardless of wall clocks.
 */
import { setTimeout as wait } from 'node:timers/promises'
import type { Prng } from '../sim/prng.ts'
import { ask } from './ask.ts'
import type { Ledger } from './ledger.ts'

const NOT_FOUND = 100
const OWNERS = 6
/** A member that did not answer is left for another after this long, milliseconds. */
const RETRY_MS = 100

/** Owners that keep their keys alive through all members, for as long as the run lasts. */
export class Refreshers {
  refreshes = 0
  /** Keys that went because no refresh was answered in time. */
  lapses = 0
  readonly #owners: readonly Promise<void>[]
  readonly #urls: readonly string[]
  readonly #ledger: Ledger
  #isStopped = false

  constructor(urls: readonly string[], prng: Prng, ledger: Ledger) {
    this.#urls = urls
    this.#ledger = ledger
    this.#owners = Array.from({ length: OWNERS }, (_, n) => this.#own(`/alive/k${n}`, 3 + 2 * n, prng.fork()))
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#owners)
  }

  async #own(key: string, ttl: number, prng: Prng): Promise<void> {
    /** Until then it has to be there, of `performance.now()`; 0 when it has to be made. */
    let dueMs = 0
    while (!this.#isStopped) {
      const url = prng.pick(this.#urls)
      const form = dueMs === 0 ? { value: 'alive', ttl } : { ttl, refresh: true, prevExist: true }
      const { calledMs, returnedMs, fate } = await ask('PUT', url, key, {}, form)
      if (fate.is !== 'answered') {
        await wait(RETRY_MS)
        continue
      }
      const { errorCode } = fate.body
      if (errorCode === undefined) {
        this.refreshes++
        dueMs = calledMs + ttl * 1000
        await wait((ttl * 1000) / 4)
      } else if (errorCode === NOT_FOUND && dueMs > 0) {
        const earlyMs = dueMs - returnedMs
        if (earlyMs > 0) this.#ledger.problem(`${key} was gone at ${url} ${earlyMs.toFixed(1)} ms before it was due`)
        else this.lapses++
        dueMs = 0
      } else {
        this.#ledger.problem(`a refresh of ${key} at ${url} was answered with ${JSON.stringify(fate.body)}`)
      }
    }
  }
}

/** A key that nobody refreshes. Resolves when it is gone, as a majority sees it. */
export async function untilGone(
  key: string,
  ttl: number,
  urls: readonly string[],
  prng: Prng,
  ledger: Ledger,
): Promise<void> {
  let dueMs = 0
  while (dueMs === 0) {
    const { calledMs, fate } = await ask('PUT', prng.pick(urls), key, {}, { value: 'passing', ttl })
    if (fate.is === 'answered' && fate.body.errorCode === undefined) dueMs = calledMs + ttl * 1000
    else await wait(RETRY_MS)
  }
  for (; ; await wait(RETRY_MS * 3)) {
    const url = prng.pick(urls)
    const { returnedMs, fate } = await ask('GET', url, key, { quorum: true })
    if (fate.is !== 'answered' || fate.body.errorCode !== NOT_FOUND) continue
    if (returnedMs < dueMs) ledger.problem(`${key} was gone at ${url} ${(dueMs - returnedMs).toFixed(1)} ms too early`)
    return
  }
}
