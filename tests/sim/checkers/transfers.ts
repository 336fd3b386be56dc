/**
 * Checks that transactions are atomic: the accounts of `bankers.ts` always have the same total.
 *
 * The total is checked wherever state is visible: after each transaction, at each read, after a start and after a snapshot.
 */
import type { StateMachine } from '../../../src/store/state-machine.ts'
import type { Applied, Checker, QuorumRead, WatchedMember } from '../checker.ts'
import { wrong } from '../failure.ts'

export const BANK = '/bank'
export const ACCOUNTS = ['a', 'b', 'savings/c', 'savings/d'].map((name) => `${BANK}/${name}`)
export const TOTAL = 100

export class TransfersChecker implements Checker {
  readonly name = 'transfers'
  madeCount = 0

  started(member: WatchedMember, store: StateMachine): void {
    this.#check(member, store)
  }

  installed(member: WatchedMember, store: StateMachine): void {
    this.#check(member, store)
  }

  read({ member, store }: QuorumRead): void {
    this.#check(member, store)
  }

  applied({ member, command, outcome, store, first }: Applied): void {
    if (command?.kind !== 'transaction') return
    if (first && outcome?.ok === true) this.madeCount++
    this.#check(member, store)
  }

  #check({ name }: WatchedMember, { tree, appliedIndex }: StateMachine): void {
    if (tree.find(BANK) === undefined) return
    const balances = ACCOUNTS.map((path) => Number(tree.find(path)?.value ?? 0))
    if (balances.reduce((sum, one) => sum + one) !== TOTAL) {
      throw wrong(`${name} has the balances ${balances.join(', ')} at entry ${appliedIndex}; their sum was ${TOTAL}`)
    }
  }
}
