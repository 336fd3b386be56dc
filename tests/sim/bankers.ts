/**
 * Simulated clients that transfer amounts between accounts, with one transaction per transfer.
 *
 * They read possibly stale balances from any member, so only their transaction conditions preserve the total. An empty account is deleted,
 * and some transfers end with a change that must fail. `checkers/transfers.ts` checks that the total stays the same.
 */
import type { KeyCondition, TransactionChange, TransactionCommand } from '../../src/store/commands/command.ts'
import { FeatureLevel } from '../../src/store/commands/feature-level.ts'
import type { StateMachine } from '../../src/store/state-machine.ts'
import { ACCOUNTS, BANK, TOTAL } from './checkers/transfers.ts'
import type { ClientOdds } from './clients.ts'
import type { Prng } from './prng.ts'
import type { World } from './world.ts'

const EXISTS = { prevExist: true, prevIndex: undefined, prevValue: undefined, unchangedSince: undefined }
const DOOMED = 0.15

export class SimBanker {
  readonly #world: World
  readonly #random: Prng
  readonly #odds: ClientOdds
  #isStopped = false

  constructor(world: World, odds: ClientOdds) {
    this.#world = world
    this.#random = world.random.fork()
    this.#odds = odds
    this.#think()
  }

  stop(): void {
    this.#isStopped = true
  }

  /** It waits for no answer, so that transfers meet each other. */
  #think(): void {
    this.#world.timeline.in(this.#random.wait(3 * this.#odds.thinkMs), () => {
      if (this.#isStopped) return
      const member = this.#random.pick(this.#world.members)
      const store = member.isUp ? member.replica?.store : undefined
      if (store !== undefined && store.level >= FeatureLevel.transactions) {
        this.#world.ask(member, { ...this.#transfer(store), by: { timeMs: 1, author: 'banker' } })
      }
      this.#think()
    })
  }

  #transfer({ tree, storeIndex }: StateMachine): TransactionCommand {
    const random = this.#random
    const balanceOf = (path: string): number => Number(tree.find(path)?.value ?? 0)
    const filled = ACCOUNTS.filter((path) => balanceOf(path) > 0)
    if (filled.length === 0) {
      return transaction([{ ...EXISTS, path: BANK, prevExist: false }], [change(random.pick(ACCOUNTS), TOTAL)])
    }
    const from = random.pick(filled)
    const to = random.pick(ACCOUNTS.filter((path) => path !== from))
    const amount = random.chance(0.3) ? balanceOf(from) : random.whole(1, balanceOf(from))
    const stillSo = (path: string): KeyCondition => {
      const node = tree.find(path)
      if (node === undefined) return { ...EXISTS, path, prevExist: false }
      return random.chance(0.5)
        ? { ...EXISTS, path, prevIndex: node.modifiedIndex }
        : { ...EXISTS, path, prevValue: node.value }
    }
    const conditions = random.chance(0.5)
      ? [from, to].map(stillSo)
      : [{ ...EXISTS, path: BANK, unchangedSince: storeIndex }]
    const changes = [change(from, balanceOf(from) - amount), change(to, balanceOf(to) + amount)]
    if (random.chance(DOOMED))
      changes.splice(1, 0, { kind: 'delete', path: `${BANK}/nobody`, dir: false, recursive: false })
    return transaction(conditions, random.chance(0.5) ? changes : changes.reverse())
  }
}

function change(path: string, balance: number): TransactionChange {
  if (balance === 0) return { kind: 'delete', path, dir: false, recursive: false }
  return { kind: 'set', path, value: String(balance), dir: false, ttl: undefined, refresh: false }
}

function transaction(conditions: readonly KeyCondition[], changes: readonly TransactionChange[]): TransactionCommand {
  return { kind: 'transaction', conditions, changes, note: 'transfer' }
}
