/** One leader per term (Raft paper, figure 3: election safety). */

import type { RaftStatus } from '../../../src/raft/raft.ts'
import type { MemberId } from '../../../src/raft/types.ts'
import type { DiskWrite } from '../../../src/replica/iteration/disk-write.ts'
import type { Checker, TurnView, WatchedMember } from '../checker.ts'
import { wrong } from '../failure.ts'

export class LeadersChecker implements Checker {
  readonly name = 'leaders'
  readonly #leaderOf = new Map<number, MemberId>()
  /** Whom the first member that knew a leader in a term took for it. */
  readonly #followed = new Map<number, string>()

  polled({ name }: WatchedMember, { term, leader }: RaftStatus): void {
    if (leader === undefined) return
    const known = this.#followed.get(term) ?? leader
    if (known !== leader) throw wrong(`${name} takes ${leader} for the leader of term ${term}, others took ${known}`)
    this.#followed.set(term, leader)
  }

  turned(member: WatchedMember, _write: DiskWrite, view: TurnView): void {
    if (!view.leads) return
    const known = this.#leaderOf.get(view.term)
    if (known === undefined) this.#leaderOf.set(view.term, member.id)
    else if (known !== member.id) throw wrong(`term ${view.term} has two leaders: ${known} and ${member.id}`)
  }
}
