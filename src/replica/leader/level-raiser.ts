/**
 * Decides when the leader raises the feature level (`store/commands/feature-level.ts`) to `fences`: once the cluster has users or roles,
 * and every member agrees.
 *
 * For a disconnected member its last handshake counts, because fences are needed most during a partition. If it was downgraded meanwhile,
 * the handshake keeps it out until it is upgraded again. A member that is added later with too low a level never becomes a voter.
 */

import type { MemberId, Membership, Term } from '../../raft/types.ts'
import type { RaiseLevelCommand } from '../../store/commands/command.ts'
import { FeatureLevel } from '../../store/commands/feature-level.ts'
import type { StateMachine } from '../../store/state-machine.ts'

/** Returns the highest feature level that a member, possibly this one, agrees to. 0 if it has not been reached since this process started. */
export type AgreedLevel = (id: MemberId) => number

export class LevelRaiser {
  readonly #agreed: AgreedLevel
  /** One proposal per term is enough, because a leader's own entry can be lost only when its term ends. */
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
