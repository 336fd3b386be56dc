/**
 * Decides when the leader raises the feature level (`store/commands/feature-level.ts`) above the base level: once every member agrees.
 *
 * For a disconnected member its last handshake counts, because fences are needed most during a partition. If it was downgraded meanwhile,
 * the handshake keeps it out until it is upgraded again. A member that is added later with too low a level never becomes a voter.
 */

import type { MemberId, Membership, Term } from '../../raft/types.ts'
import type { RaiseLevelCommand } from '../../store/commands/command.ts'
import { LEVEL_BASE, LEVEL_MAX, targetLevel } from '../../store/commands/feature-level.ts'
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
  dueCommand(
    store: Pick<StateMachine, 'level' | 'auth'>,
    membership: Membership,
    term: Term,
  ): RaiseLevelCommand | undefined {
    const hasUsersOrRoles = store.auth.index > 0
    // This runs in every iteration, so the common case returns before it allocates.
    if (store.level >= targetLevel(LEVEL_MAX, hasUsersOrRoles) || this.#proposedTerm === term) return undefined
    const agreed = Math.min(...[...membership.voters, ...membership.learners].map(this.#agreed))
    const to = targetLevel(agreed, hasUsersOrRoles)
    return to > Math.max(store.level, LEVEL_BASE) ? { kind: 'raiseLevel', to } : undefined
  }

  markProposed(term: Term): void {
    this.#proposedTerm = term
  }
}
