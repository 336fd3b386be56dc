/**
 * What is proposed in a turn: writes of this member's clients, and of followers' where it leads.
 *
 * Owns: that small ones go at once, and large ones when a leader has time for them (`large-proposals.ts`). Leaves to others: who waits
 * for them (`waiters.ts`).
 */
import type { Message } from '../../raft/message.ts'
import type { Raft } from '../../raft/raft.ts'
import type { Index } from '../../raft/types.ts'
import { type LargeBounds, LargeProposals } from './large-proposals.ts'
import { overloaded, type Waiters, type WriteWaiter } from './waiters.ts'

export class Proposer {
  readonly #raft: Raft
  readonly #waiters: Waiters
  readonly #large: LargeProposals

  constructor(raft: Raft, waiters: Waiters, bounds: LargeBounds) {
    this.#raft = raft
    this.#waiters = waiters
    this.#large = new LargeProposals(bounds)
  }

  /** Hands a message to the core; where this member leads, without the large proposals in it. */
  step(message: Message, leads: boolean): void {
    const now = leads && message.kind === 'propose' ? this.#large.sift(message) : message
    if (now !== undefined) this.#raft.step(now)
  }

  /** Proposes what waits and may go now. @param writtenIndex Up to here entries are applied, and their turn is over. */
  propose(leads: boolean, nowMs: number, writtenIndex: Index): void {
    const large = this.proposeSmall(leads)
    if (leads) this.#proposeLarge(large, nowMs, writtenIndex)
  }

  /** Proposes what needs no rest before it. Returns the large writes that still wait. */
  proposeSmall(leads: boolean): readonly WriteWaiter[] {
    const waiting = this.#waiters.unproposed()
    const large = leads ? waiting.filter(({ proposal }) => this.#large.isLarge(proposal)) : []
    const others = large.length === 0 ? waiting : waiting.filter((waiter) => !large.includes(waiter))
    if (others.length > 0) {
      this.#large.noteSmall()
      this.#hand(others)
    }
    return large
  }

  /** Asks the core one question for all quorum reads that wait. */
  askReads(): void {
    if (this.#waiters.hasUnasked()) this.#raft.read(this.#waiters.askReads())
  }

  #proposeLarge(own: readonly WriteWaiter[], nowMs: number, writtenIndex: Index): void {
    if (!this.#large.isOpen(this.#raft.term, nowMs, writtenIndex)) return
    const next = this.#large.next(own.map((waiter) => waiter.proposal))
    if (next === undefined) return
    if ('ownCount' in next) this.#hand(own.slice(0, next.ownCount))
    else this.#raft.step(next)
    this.#large.began(nowMs, this.#raft.status().lastIndex)
  }

  #hand(waiters: readonly WriteWaiter[]): void {
    const answer = this.#raft.propose(waiters.map((waiter) => waiter.proposal))
    if (answer === 'accepted') this.#waiters.markProposed(this.#raft.term, waiters)
    else if (answer === 'overloaded') this.#waiters.refuseUnproposed(overloaded('uncommittedBytesMax'), waiters)
  }
}
