/**
 * Throttles large proposals at the leader, both its own and those that followers forward.
 *
 * A large entry blocks each member's event loop and disk for a while, and delays everything proposed meanwhile. So large entries are
 * appended in small batches, with a pause after each in which small writes get through quickly.
 */

import type { Propose } from '../../raft/message.ts'
import type { Index, Proposal, Term } from '../../raft/types.ts'
import { isOfKind } from '../../store/commands/command-codec.ts'

export interface LargeWriteLimits {
  /** A command up to this size counts as small, and is never throttled. */
  readonly smallBytesMax: number
  /** Bytes of large proposals in one batch. A larger proposal is appended alone. */
  readonly batchBytesMax: number
  /** Bytes of large forwarded proposals that may be held back. More are dropped, and time out at their origin. */
  readonly heldBytesMax: number
  /** The pause after a batch, as a multiple of the time that the batch took, and its upper limit. */
  readonly pauseFactor: number
  readonly pauseMsMax: number
}

export class LargeProposals {
  readonly #bounds: LargeWriteLimits
  /** Large proposals from followers, in order of arrival. */
  #heldBack: Propose[] = []
  #heldBytes = 0
  /** The last index of the batch in flight; undefined if there is none. */
  #lastIndex: Index | undefined
  #beganMs = 0
  #pausedUntilMs = 0
  /** A small write was proposed since the last pause began. Otherwise no pause is needed. */
  #sawSmallProposal = false
  /** Alternates between this member's clients and followers when both are waiting. */
  #prefersOwn = false
  #term: Term = 0

  constructor(bounds: LargeWriteLimits) {
    this.#bounds = bounds
  }

  /** Renewals are exempt: their entries are long only because many keys share one, and pauses would let those keys expire. */
  isLarge({ data }: Proposal): boolean {
    return data.length > this.#bounds.smallBytesMax && !isOfKind(data, 'renew')
  }

  /** Records that a small write was proposed. */
  recordSmallProposal(): void {
    this.#sawSmallProposal = true
  }

  /** Holds back the large proposals of a follower's message. Returns a message with the others, if there are any. */
  holdBackLarge(message: Propose): Propose | undefined {
    const large = message.proposals.filter((proposal) => this.isLarge(proposal))
    if (large.length < message.proposals.length) this.#sawSmallProposal = true
    if (large.length === 0) return message
    const bytes = bytesOf(large)
    if (this.#heldBytes + bytes <= this.#bounds.heldBytesMax) {
      this.#heldBack.push({ ...message, proposals: large })
      this.#heldBytes += bytes
    }
    const small = message.proposals.filter((proposal) => !this.isLarge(proposal))
    return small.length === 0 ? undefined : { ...message, proposals: small }
  }

  /**
   * Whether the leader of `term` may append the next batch.
   *
   * @param writtenIndex The last entry that is applied and whose iteration has finished.
   */
  mayAppend(term: Term, nowMs: number, writtenIndex: Index): boolean {
    if (term !== this.#term) this.#resetForTerm(term)
    if (this.#lastIndex !== undefined) {
      if (writtenIndex < this.#lastIndex) return false
      this.#lastIndex = undefined
      const { pauseFactor, pauseMsMax } = this.#bounds
      this.#pausedUntilMs = this.#sawSmallProposal
        ? nowMs + Math.min((nowMs - this.#beganMs) * pauseFactor, pauseMsMax)
        : nowMs
      this.#sawSmallProposal = false
    }
    return nowMs >= this.#pausedUntilMs
  }

  /**
   * Picks the next batch, alternating between held-back proposals and `own`.
   *
   * @param own This member's waiting large proposals, in order.
   * @returns The number of leading `own` proposals to append, or a follower's message, or undefined if nothing is waiting.
   */
  nextBatch(own: readonly Proposal[]): { readonly localCount: number } | Propose | undefined {
    const [held] = this.#heldBack
    if (held !== undefined && (own.length === 0 || !this.#prefersOwn)) {
      this.#prefersOwn = true
      this.#heldBack.shift()
      this.#heldBytes -= bytesOf(held.proposals)
      return held
    }
    if (own.length === 0) return undefined
    this.#prefersOwn = false
    let bytes = 0
    let localCount = 0
    for (const { data } of own) {
      bytes += data.length
      if (localCount > 0 && bytes > this.#bounds.batchBytesMax) break
      localCount++
    }
    return { localCount }
  }

  /** Records that a batch ending at `lastIndex` was appended. */
  markAppended(nowMs: number, lastIndex: Index): void {
    this.#beganMs = nowMs
    this.#lastIndex = lastIndex
  }

  /** Drops proposals that were forwarded in an earlier term. Their origins propose them again. */
  #resetForTerm(term: Term): void {
    this.#term = term
    this.#heldBack = this.#heldBack.filter((message) => message.term === term)
    this.#heldBytes = this.#heldBack.reduce((bytes, { proposals }) => bytes + bytesOf(proposals), 0)
    this.#lastIndex = undefined
    this.#pausedUntilMs = 0
  }
}

function bytesOf(proposals: readonly Proposal[]): number {
  let bytes = 0
  for (const { data } of proposals) bytes += data.length
  return bytes
}
