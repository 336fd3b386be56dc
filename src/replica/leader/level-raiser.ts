/**
 * Leader only: raises the level of the cluster (`store/commands/feature-level.ts`) to that of fences, once it has users or roles and every member agrees.
 *
 * A disconnected member counts with its last handshake, because fences are needed most while a member is cut off. If it was downgraded
 * meanwhile, the handshake keeps it out until it is upgraded again. A member that is added later with too low a level never becomes a voter.
 */

import type { MemberId, Membership, Term } from '../../raft/types.ts'
import type { RaiseLevelCommand } from '../../store/commands/command.ts'
import { FeatureLevel } from '../../store/commands/feature-level.ts'
import type { StateMachine } from '../../store/state-machine.ts'

/** The highest level that a member agrees to, this one included. 0: it has not been reached since this process started. */
export type AgreedLevel = (id: MemberId) => number

export class LevelRaiser {
  readonly #agreed: AgreedLevel
  /** A leader's own entry is lost only with its term. */
  #proposedTerm = 0

  constructor(agreed: AgreedLevel) {
    this.#agreed = agreed
  }

  /** The command to propose, or undefined. */
  due(store: Pick<StateMachine, 'level' | 'auth'>, membership: Membership, term: Term): RaiseLevelCommand | undefined {
    if (store.level >= FeatureLevel.fences || store.auth.index === 0 || this.#proposedTerm === term) return undefined
    const isAgreed = [...membership.voters, ...membership.learners].every(
      (id) => this.#agreed(id) >= FeatureLevel.fences,
    )
    return isAgreed ? { kind: 'raiseLevel', to: FeatureLevel.fences } : undefined
  }

  proposed(term: Term): void {
    this.#proposedTerm = term
  }
}
