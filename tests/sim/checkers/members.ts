/**
 * Checks that members agree on the voters. The membership at an applied index is the same on all members, and at the end it matches the
 * member list.
 */
import type { RaftStatus } from '../../../src/raft/raft.ts'
import type { Membership } from '../../../src/raft/types.ts'
import type { Checker, EndState, WatchedMember } from '../checker.ts'
import { wrong } from '../failure.ts'

export class MembersChecker implements Checker {
  readonly name = 'members'
  readonly #at = new Map<number, string>()
  /** Every turn asks, and memberships seldom change. */
  readonly #texts = new Map<Membership, string>()

  polled(member: WatchedMember, { appliedIndex: index, membership }: RaftStatus): void {
    if (index === 0) return
    const text = this.#texts.get(membership) ?? `${membership.voters.join()} | ${membership.learners.join()}`
    this.#texts.set(membership, text)
    const known = this.#at.get(index)
    if (known === undefined) this.#at.set(index, text)
    else if (known !== text) throw wrong(`${member.name} counts by ${text} at ${index}; others by ${known}`)
  }

  ended(members: readonly EndState[]): void {
    for (const { member, status, store } of members) {
      const { voters, learners } = status.membership
      const listed = store.members.list().map(({ id }) => id)
      if (learners.length > 0) throw wrong(`${member.name} still has learners: ${learners.join()}`)
      if (listed.join() !== voters.join()) {
        throw wrong(`${member.name} lists ${listed.join()}, and counts votes of ${voters.join()}`)
      }
    }
  }
}
