/**
 * Passes waiting writes and reads to the Raft core in each iteration. Small writes go immediately, and a leader throttles large ones
 * (`large-proposals.ts`).
 */
import type { Message } from '../../raft/message.ts'
import type { Raft } from '../../raft/raft.ts'
import type { Index } from '../../raft/types.ts'
import { LargeProposals, type LargeWriteLimits } from './large-proposals.ts'
import { overloadFailure, type RequestWaiters, type WriteWaiter } from './waiters.ts'

export class Proposer {
  readonly #raft: Raft
  readonly #waiters: RequestWaiters
  readonly #largeProposals: LargeProposals

  constructor(raft: Raft, waiters: RequestWaiters, bounds: LargeWriteLimits) {
    this.#raft = raft
    this.#waiters = waiters
    this.#largeProposals = new LargeProposals(bounds)
  }

  /** Passes a message to the core. A leader first holds back the large proposals in it. */
  step(message: Message, isLeader: boolean): void {
    const remaining = isLeader && message.kind === 'propose' ? this.#largeProposals.holdBackLarge(message) : message
    if (remaining !== undefined) this.#raft.step(remaining)
  }

  /** Proposes the waiting writes that may go now. @param writtenIndex The last entry that is applied and whose iteration has finished. */
  propose(isLeader: boolean, nowMs: number, writtenIndex: Index): void {
    const large = this.proposeSmall(isLeader)
    if (isLeader) this.#proposeLarge(large, nowMs, writtenIndex)
  }

  /** Proposes the writes that are not throttled. Returns the large writes that still wait. */
  proposeSmall(isLeader: boolean): readonly WriteWaiter[] {
    const waiting = this.#waiters.unproposedWrites()
    const large = isLeader ? waiting.filter(({ proposal }) => this.#largeProposals.isLarge(proposal)) : []
    const smallWrites = large.length === 0 ? waiting : waiting.filter((waiter) => !large.includes(waiter))
    if (smallWrites.length > 0) {
      this.#largeProposals.recordSmallProposal()
      this.#submit(smallWrites)
    }
    return large
  }

  /** Submits all waiting quorum reads to the core as one read request. */
  submitReads(): void {
    if (this.#waiters.hasUnsubmittedReads()) this.#raft.requestRead(this.#waiters.batchReads())
  }

  #proposeLarge(own: readonly WriteWaiter[], nowMs: number, writtenIndex: Index): void {
    if (!this.#largeProposals.mayAppend(this.#raft.term, nowMs, writtenIndex)) return
    const next = this.#largeProposals.nextBatch(own.map((waiter) => waiter.proposal))
    if (next === undefined) return
    if ('localCount' in next) this.#submit(own.slice(0, next.localCount))
    else this.#raft.step(next)
    this.#largeProposals.markAppended(nowMs, this.#raft.status().lastIndex)
  }

  #submit(waiters: readonly WriteWaiter[]): void {
    const result = this.#raft.propose(waiters.map((waiter) => waiter.proposal))
    if (result === 'accepted') this.#waiters.markProposed(this.#raft.term, waiters)
    else if (result === 'overloaded') this.#waiters.failUnproposed(overloadFailure('uncommittedBytesMax'), waiters)
  }
}
