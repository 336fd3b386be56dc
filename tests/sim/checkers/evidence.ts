/**
 * Checks that a member's state is justified by the messages that it received, and that a message counts only in its own term.
 *
 * A follower commits only what a leader confirmed, and a leader counts only what a follower acknowledged. A proposal enters the log in the
 * term in which it was made. A snapshot contains nothing from a later term than its sender's.
 */
import type { Message } from '../../../src/raft/message.ts'
import type { RaftStatus } from '../../../src/raft/raft.ts'
import type { MemberId } from '../../../src/raft/types.ts'
import type { DiskWrite } from '../../../src/replica/iteration/disk-write.ts'
import type { StateMachine } from '../../../src/store/state-machine.ts'
import type { Checker, TurnView, WatchedMember } from '../checker.ts'
import { wrong } from '../failure.ts'

export class EvidenceChecker implements Checker {
  readonly name = 'evidence'
  /** Up to where each member has cause to believe that its log is committed. */
  readonly #confirmed = new Map<MemberId, number>()
  readonly #leading = new Set<MemberId>()
  /** By term and follower. */
  readonly #acknowledged = new Map<number, Map<MemberId, number>>()
  /** Origin, number and term of what was sent to a leader. */
  readonly #proposed = new Set<string>()

  started(member: WatchedMember, store: StateMachine): void {
    raise(this.#confirmed, member.id, store.appliedIndex)
  }

  sent(member: WatchedMember, message: Message): void {
    const { from, to, term } = message
    if (message.kind === 'append') {
      raise(this.#confirmed, to, Math.min(message.commitIndex, message.prevIndex + message.entries.length))
    } else if (message.kind === 'heartbeat') {
      raise(this.#confirmed, to, message.commitIndex)
    } else if (message.kind === 'installSnapshot') {
      const { snapshot } = message
      if (snapshot.term > term) throw wrong(`${member.name} sends a snapshot of term ${snapshot.term} in term ${term}`)
      raise(this.#confirmed, to, snapshot.index)
    } else if (message.kind === 'appendReply' && !message.rejected) {
      const ofTerm = this.#acknowledged.get(term) ?? new Map<MemberId, number>()
      this.#acknowledged.set(term, ofTerm)
      raise(ofTerm, from, message.matchIndex)
    } else if (message.kind === 'propose') {
      for (const { origin, seq } of message.proposals) this.#proposed.add(`${origin}#${seq}/${term}`)
    }
  }

  polled({ id, name }: WatchedMember, { role, term, commitIndex, progress }: RaftStatus): void {
    // What a leader commits is judged by `commits.ts`.
    if (this.#leading.has(id)) raise(this.#confirmed, id, commitIndex)
    if (role === 'leader') this.#leading.add(id)
    else this.#leading.delete(id)
    const confirmed = this.#confirmed.get(id) ?? 0
    if (commitIndex > confirmed)
      throw wrong(`${name} commits ${commitIndex}; leaders confirmed its log up to ${confirmed}`)
    for (const follower of progress) {
      if (follower.matchIndex <= (this.#acknowledged.get(term)?.get(follower.id) ?? 0)) continue
      throw wrong(
        `${name} counts ${follower.matchIndex} for ${follower.id}, which did not acknowledge that in term ${term}`,
      )
    }
  }

  turned(member: WatchedMember, _write: DiskWrite, { leads, entries }: TurnView): void {
    if (!leads) return
    for (const { origin, seq, term } of entries) {
      if (origin === member.id || seq === 0 || this.#proposed.has(`${origin}#${seq}/${term}`)) continue
      throw wrong(`${member.name} appends ${origin}#${seq} in term ${term}, in which it was not proposed`)
    }
  }
}

function raise(indexes: Map<MemberId, number>, id: MemberId, index: number): void {
  if (index > (indexes.get(id) ?? 0)) indexes.set(id, index)
}
