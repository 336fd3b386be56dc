/**
 * Leader only: raises the level of the cluster (`store/commands/level.ts`) to that of transactions, once every member agrees.
 *
 * Owns: when. A member counts only while it is connected, since another release may have taken its place. A leader has heard of every voter,
 * at least as a learner: a member becomes a voter only after its addition was applied. A member that is added later with too low a level
 * never becomes a voter.
 */

import type { MemberId, Membership, Term } from '../../raft/types.ts'
import type { RaiseLevelCommand } from '../../store/commands/command.ts'
import { Level } from '../../store/commands/level.ts'

/** The highest level that a member agrees to, this one included. Undefined: it is not connected. */
export type AgreedLevel = (id: MemberId) => number | undefined

export class LevelRaiser {
  readonly #agreed: AgreedLevel
  /** A leader's own entry is lost only with its term. */
  #proposed = { term: 0, to: 0 }

  constructor(agreed: AgreedLevel) {
    this.#agreed = agreed
  }

  /** The command to propose, or undefined. */
  due(level: number, { voters, learners }: Membership, term: Term): RaiseLevelCommand | undefined {
    const to = Math.min(Level.transactions, ...[...voters, ...learners].map((id) => this.#agreed(id) ?? 0))
    const isUnderWay = this.#proposed.term === term && this.#proposed.to >= to
    return to > level && !isUnderWay ? { kind: 'raiseLevel', to } : undefined
  }

  proposed({ to }: RaiseLevelCommand, term: Term): void {
    this.#proposed = { term, to }
  }
}
