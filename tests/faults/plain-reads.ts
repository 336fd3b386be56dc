/**
 * Checks local (non-quorum) reads. They may be stale, but a process must never return older data than it returned before.
 *
 * Runs one reader per member, and records what that reader saw of each key.
 */
import { setTimeout as wait } from 'node:timers/promises'
import type { Prng } from '../sim/prng.ts'
import { ask } from './ask.ts'
import type { Ledger } from './ledger.ts'
import type { Member } from './member.ts'

const PACE_MS = 50

export class PlainReads {
  count = 0
  readonly #readers: readonly Promise<void>[]
  readonly #ledger: Ledger
  readonly #keys: readonly string[]
  #isStopped = false

  constructor(members: readonly Member[], keys: readonly string[], prng: Prng, ledger: Ledger) {
    this.#ledger = ledger
    this.#keys = keys
    this.#readers = members.map((member) => this.#read(member, prng.fork()))
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#readers)
  }

  async #read(member: Member, prng: Prng): Promise<void> {
    let life = 0
    let storeIndex = 0
    const newest = new Map<string, number>()
    for (; !this.#isStopped; await wait(PACE_MS)) {
      const key = prng.pick(this.#keys)
      const { lives } = member
      const { fate } = await ask('GET', member.url, key)
      if (fate.is !== 'answered' || member.lives !== lives) continue
      this.count++
      if (life !== lives) {
        life = lives
        storeIndex = 0
        newest.clear()
      }
      const who = `a plain read of ${key} at ${member.name}`
      if (fate.storeIndex < storeIndex) {
        this.#ledger.problem(`${who} shows the store at ${fate.storeIndex} after it was at ${storeIndex}`)
      }
      storeIndex = Math.max(storeIndex, fate.storeIndex)
      const { node } = fate.body
      if (node?.value === undefined) continue
      const index = node.modifiedIndex ?? -1
      const before = newest.get(key) ?? 0
      if (index < before) this.#ledger.problem(`${who} shows a change at ${index} after one at ${before}`)
      newest.set(key, Math.max(before, index))
      this.#ledger.saw(who, key, node.value, index)
    }
  }
}
