/**
 * Checks that the state behind a message is on the member's disk before the message is sent, and stays there (Raft paper, figure 2:
 * persistent state).
 *
 * This covers votes, acknowledgements, and the commit of the membership that the member uses to count majorities.
 */
import type { Message } from '../../../src/raft/message.ts'
import type { RaftStatus } from '../../../src/raft/raft.ts'
import type { Membership } from '../../../src/raft/types.ts'
import type { Checker, WatchedMember } from '../checker.ts'
import { wrong } from '../failure.ts'

export class PromisesChecker implements Checker {
  readonly name = 'promises'
  /** The most that each running member has acknowledged in its latest term. */
  readonly #acknowledged = new Map<WatchedMember, { readonly term: number; readonly index: number }>()
  /** As each member's last turn left it. That turn is written when the next one begins. */
  readonly #counted = new Map<WatchedMember, { readonly membership: Membership; commitIndex: number }>()

  crashed(member: WatchedMember): void {
    this.#acknowledged.delete(member)
    this.#counted.delete(member)
  }

  sent(member: WatchedMember, message: Message): void {
    if (message.kind === 'vote') mustHaveVoted(member, message.term, message.from)
    if (message.kind === 'voteReply' && message.granted) mustHaveVoted(member, message.term, message.to)
    if (message.kind !== 'appendReply' || message.rejected) return
    const { term, matchIndex: index } = message
    // A leader of a later term may have replaced the entries in the same turn.
    if (!member.platter.reaches(index) && member.platter.state.hardState.term <= term)
      throw wrong(`${member.name} acknowledges ${index}, which its disk does not have`)
    const before = this.#acknowledged.get(member)
    if (before?.term !== term || before.index < index) this.#acknowledged.set(member, { term, index })
  }

  polled(member: WatchedMember, { term, lastIndex, appliedIndex, membership }: RaftStatus): void {
    const acknowledged = this.#acknowledged.get(member)
    if (acknowledged?.term === term && lastIndex < acknowledged.index) {
      throw wrong(
        `${member.name} acknowledged ${acknowledged.index} in term ${term}, and its log now ends at ${lastIndex}`,
      )
    }
    const counted = this.#counted.get(member)
    if (counted !== undefined && counted.commitIndex > member.platter.state.hardState.commitIndex) {
      throw wrong(
        `${member.name} counts votes of ${counted.membership.voters}, and after a crash would not know of that change`,
      )
    }
    if (counted?.membership !== membership)
      this.#counted.set(member, { membership, commitIndex: counted ? appliedIndex : 0 })
  }
}

function mustHaveVoted({ name, platter }: WatchedMember, term: number, candidate: string): void {
  const { hardState } = platter.state
  if (hardState.term > term || (hardState.term === term && hardState.vote === candidate)) return
  throw wrong(`${name} votes for ${candidate} in term ${term}, and its disk says ${JSON.stringify(hardState)}`)
}
