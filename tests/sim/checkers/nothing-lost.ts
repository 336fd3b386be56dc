/**
 * Checks that a quorum read returns every write that was acknowledged before the read began.
 *
 * While only a minority of the disks is lost, this holds for every serving member. If more are lost, a second cluster may be bootstrapped,
 * and it holds within each cluster incarnation.
 */
import type { StateMachine } from '../../../src/store/state-machine.ts'
import { wrong } from '../failure.ts'

export class NothingLost {
  readonly #isOneCluster: boolean
  readonly #acknowledged = new Map<string, string[]>()
  count = 0

  constructor(isOneCluster: boolean) {
    this.#isOneCluster = isOneCluster
  }

  /** All members go back to a backup with these keys. */
  restored(keys: readonly string[]): void {
    if (this.#isOneCluster) this.#acknowledged.set('', [...keys])
  }

  acknowledged(founding: string, key: string): void {
    this.#keysOf(founding).push(key)
    this.count++
  }

  /** Call when a read begins, and what it returns with the store that is read. */
  reading(name: string, founding: string): (store: StateMachine) => void {
    const keys = this.#keysOf(founding)
    const { length } = keys
    return (store) => {
      const lost = keys.slice(0, length).filter((key) => store.tree.find(key) === undefined)
      if (lost.length > 0) throw wrong(`a quorum read at ${name} lacks ${lost.slice(0, 5)}, which were acknowledged`)
    }
  }

  #keysOf(founding: string): string[] {
    const name = this.#isOneCluster ? '' : founding
    if (!this.#acknowledged.has(name)) this.#acknowledged.set(name, [])
    return this.#acknowledged.get(name) as string[]
  }
}
