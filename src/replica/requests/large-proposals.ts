/**
 * Large proposals at a leader, a few at a time, with rests between them.
 *
 * Owns: which of them may be appended now, whoever proposed them, and those of followers until then. Leaves to others: appending them
 * (`raft/`), waiting clients (`waiters.ts`). A large entry holds each member's loop and disk for a while, and everything proposed
 * meanwhile waits behind it. So one follows the other only after a rest, in which others are quick.
 */

import type { Propose } from '../../raft/message.ts'
import type { Index, Proposal, Term } from '../../raft/types.ts'
import { isOfKind } from '../../store/commands/command-codec.ts'

export interface LargeBounds {
  /** Bytes of a command up to which it is a small one, and waits for no other. */
  readonly smallBytesMax: number
  /** Bytes of large ones that are appended together; a longer one is alone. */
  readonly togetherBytesMax: number
  /** Bytes of followers' large ones that wait here. More are dropped, as a leader drops what it cannot take: their origin waits. */
  readonly heldBytesMax: number
  /** The rest, as a multiple of the time that the last ones took, and at most. Milliseconds. */
  readonly restShare: number
  readonly restMsMax: number
}

export class LargeProposals {
  readonly #bounds: LargeBounds
  /** Of followers, in order of arrival. */
  #held: Propose[] = []
  #heldBytes = 0
  /** The last entry of those under way; undefined when none is. */
  #lastIndex: Index | undefined
  #beganMs = 0
  #restsUntilMs = 0
  /** Something small was proposed since the last rest began: without it nobody needs one. */
  #isAnySmall = false
  /** Whose turn it is when both wait: this member's clients, or followers. */
  #isOwnTurn = false
  #term: Term = 0

  constructor(bounds: LargeBounds) {
    this.#bounds = bounds
  }

  /** Renewals are long only because many share an entry. With rests between them, a fleet would expire while they wait. */
  isLarge({ data }: Proposal): boolean {
    return data.length > this.#bounds.smallBytesMax && !isOfKind(data, 'renew')
  }

  /** Something small is proposed here. */
  noteSmall(): void {
    this.#isAnySmall = true
  }

  /** Keeps what is large of a follower's proposals, and returns the rest, if there is any. */
  sift(message: Propose): Propose | undefined {
    const large = message.proposals.filter((proposal) => this.isLarge(proposal))
    if (large.length < message.proposals.length) this.#isAnySmall = true
    if (large.length === 0) return message
    const bytes = bytesOf(large)
    if (this.#heldBytes + bytes <= this.#bounds.heldBytesMax) {
      this.#held.push({ ...message, proposals: large })
      this.#heldBytes += bytes
    }
    const small = message.proposals.filter((proposal) => !this.isLarge(proposal))
    return small.length === 0 ? undefined : { ...message, proposals: small }
  }

  /**
   * Whether the next may be appended by the leader of `term`.
   *
   * @param writtenIndex Up to here entries are applied, and their turn is over.
   */
  isOpen(term: Term, nowMs: number, writtenIndex: Index): boolean {
    if (term !== this.#term) this.#begin(term)
    if (this.#lastIndex !== undefined) {
      if (writtenIndex < this.#lastIndex) return false
      this.#lastIndex = undefined
      const { restShare, restMsMax } = this.#bounds
      this.#restsUntilMs = this.#isAnySmall ? nowMs + Math.min((nowMs - this.#beganMs) * restShare, restMsMax) : nowMs
      this.#isAnySmall = false
    }
    return nowMs >= this.#restsUntilMs
  }

  /**
   * Takes what is appended next, of those held here and of `own`, in turn.
   *
   * @param own this member's own that wait, in order. @returns some of the first of them, or a follower's; undefined: nothing waits.
   */
  next(own: readonly Proposal[]): { readonly ownCount: number } | Propose | undefined {
    const [held] = this.#held
    if (held !== undefined && (own.length === 0 || !this.#isOwnTurn)) {
      this.#isOwnTurn = true
      this.#held.shift()
      this.#heldBytes -= bytesOf(held.proposals)
      return held
    }
    if (own.length === 0) return undefined
    this.#isOwnTurn = false
    let bytes = 0
    let ownCount = 0
    for (const { data } of own) {
      bytes += data.length
      if (ownCount > 0 && bytes > this.#bounds.togetherBytesMax) break
      ownCount++
    }
    return { ownCount }
  }

  /** They were appended, the last at `lastIndex`. */
  began(nowMs: number, lastIndex: Index): void {
    this.#beganMs = nowMs
    this.#lastIndex = lastIndex
  }

  /** What followers asked for in an earlier term is lost with it: they ask again. */
  #begin(term: Term): void {
    this.#term = term
    this.#held = this.#held.filter((message) => message.term === term)
    this.#heldBytes = this.#held.reduce((bytes, { proposals }) => bytes + bytesOf(proposals), 0)
    this.#lastIndex = undefined
    this.#restsUntilMs = 0
  }
}

function bytesOf(proposals: readonly Proposal[]): number {
  let bytes = 0
  for (const { data } of proposals) bytes += data.length
  return bytes
}
