/**
 * Checks that the first member to mark an index as committed is a leader, and that a majority of its voters have an entry of its term at
 * that index on disk (Raft paper, 5.4.2).
 *
 * `committed.ts` detects the data loss that follows an invalid commit, which takes two more elections. This checker detects the commit
 * itself.
 */
import type { RaftStatus } from '../../../src/raft/raft.ts'
import type { MemberId, Membership } from '../../../src/raft/types.ts'
import type { StateMachine } from '../../../src/store/state-machine.ts'
import type { Checker, WatchedMember } from '../checker.ts'
import { wrong } from '../failure.ts'

export class CommitsChecker implements Checker {
  readonly name = 'commits'
  readonly #members = new Map<MemberId, WatchedMember>()
  readonly #before = new Map<WatchedMember, RaftStatus>()
  #commitIndex = 0

  started(member: WatchedMember, store: StateMachine): void {
    this.#members.set(member.id, member)
    this.#before.delete(member)
    // What founds a cluster never stood in a log.
    this.#commitIndex = Math.max(this.#commitIndex, store.appliedIndex)
  }

  polled(member: WatchedMember, status: RaftStatus): void {
    const before = this.#before.get(member)
    this.#before.set(member, status)
    const index = status.commitIndex
    if (index <= this.#commitIndex) return
    this.#commitIndex = index
    // The turn that commits may also end the office, or change who votes.
    if (before?.role !== 'leader') throw wrong(`${member.name} is the first to commit ${index}, and does not lead`)
    if ([before, status].some(({ membership }) => this.#isHeld(membership, index, before.term))) return
    throw wrong(`${member.name} commits ${index}, where no majority of disks has an entry of its term ${before.term}`)
  }

  #isHeld({ voters }: Membership, index: number, term: number): boolean {
    return 2 * voters.filter((id) => this.#members.get(id)?.platter.termAt(index) === term).length > voters.length
  }
}
