/**
 * Passes waiting writes and reads to the Raft core in each iteration. Small writes go immediately, and a leader throttles large ones
 * (`large-proposals.ts`).
 */
import type { Message } from '../../raft/message.ts'
import type { Raft } from '../../raft/raft.ts'
import type { Index } from '../../raft/types.ts'
import { type LargeBounds, LargeProposals } from './large-proposals.ts'
import { overloaded, type RequestWaiters, type WriteWaiter } from './waiters.ts'

export class Proposer {
  readonly #raft: Raft
  readonly #waiters: RequestWaiters
  readonly #large: LargeProposals

  constructor(raft: Raft, waiters: RequestWaiters, bounds: LargeBounds) {
    this.#raft = raft
    this.#waiters = waiters
    this.#large = new LargeProposals(bounds)
  }

  /** Passes a message to the core. A leader first holds back the large proposals in it. */
  step(message: Message, isLeader: boolean): void {
    const remaining = isLeader && message.kind === 'propose' ? this.#large.holdBackLarge(message) : message
    if (remaining !== undefined) this.#raft.step(remaining)
  }

  /** Proposes the waiting writes that may go now. @param writtenIndex The last entry that is applied and whose iteration has finished. */
  propose(isLeader: boolean, nowMs: number, writtenIndex: Index): void {
    const large = this.proposeSmall(isLeader)
    if (isLeader) this.#proposeLarge(large, nowMs, writtenIndex)
  }

  /** Proposes the writes that are not throttled. Returns the large writes that still wait. */
  proposeSmall(isLeader: boolean): readonly WriteWaiter[] {
    const waiting = this.#waiters.unproposed()
    const large = isLeader ? waiting.filter(({ proposal }) => this.#large.isLarge(proposal)) : []
    const others = large.length === 0 ? waiting : waiting.filter((waiter) => !large.includes(waiter))
    if (others.length > 0) {
      this.#large.noteSmall()
      this.#submit(others)
    }
    return large
  }

  /** Submits all waiting quorum reads to the core as one read request. */
  submitReads(): void {
    if (this.#waiters.hasUnsubmittedReads()) this.#raft.read(this.#waiters.batchReads())
  }

  #proposeLarge(own: readonly WriteWaiter[], nowMs: number, writtenIndex: Index): void {
    if (!this.#large.mayAppend(this.#raft.term, nowMs, writtenIndex)) return
    const next = this.#large.next(own.map((waiter) => waiter.proposal))
    if (next === undefined) return
    if ('ownCount' in next) this.#submit(own.slice(0, next.ownCount))
    else this.#raft.step(next)
    this.#large.markAppended(nowMs, this.#raft.status().lastIndex)
  }

  #submit(waiters: readonly WriteWaiter[]): void {
    const result = this.#raft.propose(waiters.map((waiter) => waiter.proposal))
    if (result === 'accepted') this.#waiters.markProposed(this.#raft.term, waiters)
    else if (result === 'overloaded') this.#waiters.failUnproposed(overloaded('uncommittedBytesMax'), waiters)
  }
}
