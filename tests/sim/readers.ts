/**
 * Simulated clients that only read, always from the same member.
 *
 * They keep reading from a leader even after it has been replaced without noticing. A partitioned member must not return stale data as
 * current. The checkers in checkers/ verify the results.
 */
import type { SimMember } from './member.ts'
import type { Prng } from './prng.ts'
import type { World } from './world.ts'

/** Mean wait between two reads, milliseconds. An answer is not waited for: a leader without a majority has none. */
const PAUSE_MS = 8
/** How often a reader turns to whoever leads then. */
const MOVES = 0.01

export class SimReader {
  readonly #world: World
  readonly #random: Prng
  #member: SimMember
  /** The process at which a quorum read has succeeded: it serves plain reads as well. */
  #servingLife = 0
  #isStopped = false

  constructor(world: World) {
    this.#world = world
    this.#random = world.random.fork()
    this.#member = this.#random.pick(world.members)
    this.#next()
  }

  stop(): void {
    this.#isStopped = true
  }

  #next(): void {
    this.#world.timeline.in(this.#random.wait(PAUSE_MS), () => {
      if (this.#isStopped) return
      if (!this.#member.isUp || this.#random.chance(MOVES)) {
        this.#member = this.#world.leader() ?? this.#random.pick(this.#world.members)
        this.#servingLife = 0
      }
      this.#read(this.#member)
      this.#next()
    })
  }

  #read(member: SimMember): void {
    const { life } = member
    if (life !== 0 && life === this.#servingLife) {
      member.when(({ store }) => this.#world.judge.readPlain(member, store))
    }
    this.#world.readQuorum(member, '/a', (refused) => {
      if (refused === undefined && member === this.#member) this.#servingLife = life
    })
  }
}
