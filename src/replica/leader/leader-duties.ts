/**
 * Proposes the leader's own commands, once per iteration. `expirer.ts` and `level-raiser.ts` decide when each is due.
 */
import type { Raft } from '../../raft/raft.ts'
import type { Membership } from '../../raft/types.ts'
import type { ReplicaParts } from '../parts.ts'
import type { Requests } from '../requests/requests.ts'
import { type Expirer, nextExpiryMs } from './expirer.ts'
import { LevelRaiser } from './level-raiser.ts'

export interface LeaderDutiesParts extends Pick<ReplicaParts, 'store' | 'clock' | 'agreedLevel'> {
  readonly raft: Pick<Raft, 'propose' | 'term' | 'clockMs'>
  readonly requests: Pick<Requests, 'proposal'>
  readonly expirer: Expirer
}

export class LeaderDuties {
  readonly #parts: LeaderDutiesParts
  readonly #raiser: LevelRaiser

  constructor(parts: LeaderDutiesParts) {
    this.#parts = parts
    this.#raiser = new LevelRaiser(parts.agreedLevel ?? (() => 0))
  }

  propose(membership: Membership): void {
    const { raft, store, clock, requests, expirer } = this.#parts
    const raise = this.#raiser.due(store, membership, raft.term)
    if (raise !== undefined && raft.propose([requests.proposal(raise)]) === 'accepted') {
      this.#raiser.proposed(raft.term)
    }
    const expiry = expirer.due(nextExpiryMs(store), raft.clockMs, raft.term)
    if (expiry === undefined) return
    const proposal = requests.proposal({ ...expiry, by: { timeMs: clock.wallMs(), author: '' } })
    if (raft.propose([proposal]) === 'accepted') expirer.proposed(proposal.seq, expiry.term)
  }
}
