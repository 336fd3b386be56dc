/**
 * Clients that transfer amounts between accounts with transactions, through all members, for a whole run.
 *
 * Checks that every listing has the same total. Each transfer also increments a counter. The counter shows that no acknowledged transfer is
 * lost, that none is applied twice, and that a quorum read sees every transfer acknowledged before it.
 */
import { setTimeout as wait } from 'node:timers/promises'
import { MusterClient } from '../../src/client/client.ts'
import { ClientError } from '../../src/client/errors.ts'
import type { Prng } from '../sim/prng.ts'
import type { Ledger } from './ledger.ts'

const ACCOUNTS = ['a', 'b', 'c', 'd'].map((name) => `/bank/${name}`)
const COUNT = '/bank/count'
const TOTAL = 1000
const PACE_MS = 100
const ANSWER_MS_MAX = 3_000

export class Transfers {
  made = 0
  /** Were sent, and not refused so far. */
  #mayBeMade = 0
  /** The highest count that any answer has shown. */
  #known = 0
  #isStopped = false
  readonly #ledger: Ledger
  readonly #clients: readonly Promise<void>[]

  constructor(urls: readonly string[], prng: Prng, ledger: Ledger) {
    this.#ledger = ledger
    this.#clients = urls.map((url) => this.#run(url, prng.fork()))
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#clients)
    if (this.made === 0) this.#ledger.problem('no transfer was ever made')
  }

  async #run(url: string, prng: Prng): Promise<void> {
    await using client = new MusterClient({ endpoints: [url], timeoutMs: ANSWER_MS_MAX, retry: { attemptsMax: 1 } })
    while (!this.#isStopped) {
      await this.#transfer(client, prng).catch((error: unknown) => {
        if (!(error instanceof ClientError)) throw error
      })
      await wait(prng.wait(PACE_MS))
    }
  }

  async #transfer(client: MusterClient, prng: Prng): Promise<void> {
    const quorum = prng.chance(0.5)
    const least = quorum ? this.#known : 0
    const listing = await client.get('/bank', { quorum }).catch((error: unknown) => {
      if (error instanceof ClientError && error.code === 100) return undefined
      throw error
    })
    const values = new Map(listing?.node.nodes?.map(({ key, value }) => [key, Number(value)]))
    const count = values.get(COUNT) ?? 0
    const sum = ACCOUNTS.reduce((all, key) => all + (values.get(key) ?? 0), 0)
    if ((listing !== undefined && sum !== TOTAL) || count < least || count > this.#mayBeMade) {
      this.#ledger.problem(
        `a listing shows ${[...values].join(' ')}, after ${least} to ${this.#mayBeMade} transfers of a sum of ${TOTAL}`,
      )
    }
    this.#known = Math.max(this.#known, count)
    const from = prng.pick(ACCOUNTS)
    const to = prng.pick(ACCOUNTS.filter((key) => key !== from))
    const had = values.get(from) ?? (listing === undefined ? TOTAL : 0)
    const amount = prng.below(had + 1)
    const balances = { [from]: had - amount, [COUNT]: count + 1, [to]: (values.get(to) ?? 0) + amount }
    const changes = Object.entries(balances).map(
      ([key, value]) => ({ action: 'set', key, value: String(value) }) as const,
    )
    const condition =
      listing === undefined ? { key: '/bank', prevExist: false } : { key: '/bank', unchangedSince: listing.index }
    this.#mayBeMade++
    try {
      await client.txn({ conditions: [condition], changes })
    } catch (error) {
      if (error instanceof ClientError && error.definite) this.#mayBeMade--
      throw error
    }
    this.made++
    this.#known = Math.max(this.#known, count + 1)
    if (this.made > this.#known)
      this.#ledger.problem(`${this.made} transfers were acknowledged, and ${this.#known} are counted`)
  }
}
