/**
 * Proposes the leader's own commands, once per iteration: expiring keys (`expirer.ts`), and raising the cluster's feature level
 * (`level-raiser.ts`).
 */
import type { Raft } from '../../raft/raft.ts'
import type { Membership } from '../../raft/types.ts'
import type { ReplicaParts } from '../parts.ts'
import type { Requests } from '../requests/requests.ts'
import { type Expirer, nextExpiryMs } from './expirer.ts'
import { LevelRaiser } from './level-raiser.ts'

export interface LeaderCommandsParts extends Pick<ReplicaParts, 'store' | 'clock' | 'agreedLevel'> {
  readonly raft: Pick<Raft, 'propose' | 'term' | 'clockMs'>
  readonly requests: Pick<Requests, 'toProposal'>
  readonly expirer: Expirer
}

export class LeaderCommands {
  readonly #parts: LeaderCommandsParts
  readonly #levelRaiser: LevelRaiser

  constructor(parts: LeaderCommandsParts) {
    this.#parts = parts
    this.#levelRaiser = new LevelRaiser(parts.agreedLevel ?? (() => 0))
  }

  propose(membership: Membership): void {
    const { raft, store, clock, requests, expirer } = this.#parts
    const raiseLevelCommand = this.#levelRaiser.dueCommand(store, membership, raft.term)
    if (raiseLevelCommand !== undefined && raft.propose([requests.toProposal(raiseLevelCommand)]) === 'accepted') {
      this.#levelRaiser.markProposed(raft.term)
    }
    const expiry = expirer.dueCommand(nextExpiryMs(store), raft.clockMs, raft.term)
    if (expiry === undefined) return
    const proposal = requests.toProposal({ ...expiry, by: { timeMs: clock.wallMs(), author: '' } })
    if (raft.propose([proposal]) === 'accepted') expirer.markProposed(proposal.seq, expiry.term)
  }
}
