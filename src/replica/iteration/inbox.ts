/**
 * Queues the input that arrived since the last iteration of the replica loop: peer messages, ticks and a staged snapshot (one that was
 * received and saved beside the live state).
 */
import assert from 'node:assert'
import type { InstallSnapshot, Message } from '../../raft/message.ts'
import type { Term } from '../../raft/types.ts'
import type { StagedSnapshot } from '../parts.ts'

/** A staged snapshot that waits to be passed to the core. */
export interface SnapshotOffer {
  readonly message: InstallSnapshot
  readonly staged: StagedSnapshot
  /** Called once with whether the core accepted it. */
  readonly done: (accepted: boolean) => void
}

export class ReplicaInbox {
  readonly #messagesMax: number
  #messages: Message[] = []
  #ticks = 0
  #offer: SnapshotOffer | undefined

  /** @param messagesMax Messages that may wait for an iteration. More are dropped, and Raft resends all but proposals. */
  constructor(messagesMax: number) {
    this.#messagesMax = messagesMax
  }

  /** Queues messages. Returns how many were dropped because the queue was full. */
  add(messages: readonly Message[]): number {
    let dropped = 0
    for (const message of messages) {
      if (this.#messages.length >= this.#messagesMax) dropped++
      else this.#messages.push(message)
    }
    return dropped
  }

  /** Removes and returns all messages, in order of arrival. */
  take(): readonly Message[] {
    const messages = this.#messages
    if (messages.length > 0) this.#messages = []
    return messages
  }

  /** Removes and returns the messages that match `isWanted`, in order. The others stay queued. */
  takeMatching(isWanted: (message: Message) => boolean): readonly Message[] {
    const messages = this.take()
    if (messages.every(isWanted)) return messages
    this.#messages = messages.filter((message) => !isWanted(message))
    return messages.filter(isWanted)
  }

  /** Whether a queued message shows that a later term has begun. Pre-votes do not count, since they begin no term. */
  hasTermAfter(term: Term): boolean {
    return this.#messages.some((message) => message.term > term && !message.kind.startsWith('preVote'))
  }

  /** The number of pending ticks. */
  get ticks(): number {
    return this.#ticks
  }

  addTicks(ticks: number): void {
    this.#ticks += ticks
  }

  /** Removes and returns the pending ticks, except for `kept` of them. */
  takeTicks(kept = 0): number {
    const ticks = Math.max(0, this.#ticks - kept)
    this.#ticks -= ticks
    return ticks
  }

  /** The snapshot that waits for the next iteration. */
  get offer(): SnapshotOffer | undefined {
    return this.#offer
  }

  /** Queues a staged snapshot. Returns false if another is already waiting. */
  addOffer(offer: SnapshotOffer): boolean {
    assert.equal(offer.message.snapshot.index, offer.staged.store.appliedIndex, 'staged rows are those of the offer')
    if (this.#offer !== undefined) return false
    this.#offer = offer
    return true
  }

  /** Reports the result of the waiting snapshot offer, if there is one. */
  resolveOffer(accepted: boolean): void {
    const offer = this.#offer
    if (offer === undefined) return
    this.#offer = undefined
    offer.done(accepted)
  }
}
