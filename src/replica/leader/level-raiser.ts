/**
 * Leader only: raises the level of the cluster (`store/commands/level.ts`) once every member agrees: to that of transactions, and to that of
 * fences if the cluster has users or roles.
 *
 * Owns: when. A member counts only while it is connected, since another release may have taken its place. A leader has heard of every voter,
 * at least as a learner: a member becomes a voter only after its addition was applied. A member that is added later with too low a level
 * never becomes a voter.
 *
 * For fences a disconnected member counts with its last handshake, because they are needed most while a member is cut off. If it was
 * downgraded meanwhile, the handshake keeps it out until it is upgraded again.
 */

import type { MemberId, Membership, Term } from '../../raft/types.ts'
import type { RaiseLevelCommand } from '../../store/commands/command.ts'
import { Level } from '../../store/commands/level.ts'
import type { StateMachine } from '../../store/state-machine.ts'

/** The highest level that a member agrees to, this one included. Undefined: it is not connected, unless `orLastKnown` is set. */
export type AgreedLevel = (id: MemberId, orLastKnown?: boolean) => number | undefined

export class LevelRaiser {
  readonly #agreed: AgreedLevel
  /** A leader's own entry is lost only with its term. */
  #proposed = { term: 0, to: 0 }

  constructor(agreed: AgreedLevel) {
    this.#agreed = agreed
  }

  /** The command to propose, or undefined. */
  due(store: Pick<StateMachine, 'level' | 'auth'>, membership: Membership, term: Term): RaiseLevelCommand | undefined {
    const { level } = store
    const needsFences = level < Level.fences && store.auth.index > 0
    if (level >= Level.transactions && !needsFences) return undefined
    const members = [...membership.voters, ...membership.learners]
    const to =
      needsFences && members.every((id) => (this.#agreed(id, true) ?? 0) >= Level.fences)
        ? Level.fences
        : Math.min(Level.transactions, ...members.map((id) => this.#agreed(id) ?? 0))
    const isUnderWay = this.#proposed.term === term && this.#proposed.to >= to
    return to > level && !isUnderWay ? { kind: 'raiseLevel', to } : undefined
  }

  proposed({ to }: RaiseLevelCommand, term: Term): void {
    this.#proposed = { term, to }
  }
}
