/**
 * The queue of membership changes that this member's clients wait for. It proposes one at a time, and handles retries and deadlines.
 *
 * A leader silently drops a change while another is in progress. Changes are idempotent (`member-entry.ts`), so unlike a write, a change
 * may be proposed again while its outcome is unknown. Callbacks run only in `flush`.
 */

import type { Raft } from '../../raft/raft.ts'
import type { Proposal } from '../../raft/types.ts'
import type { RequestFailure, RequestFailureCode } from '../ports.ts'
import { requestFailure } from '../requests/waiters.ts'
import type { MemberChange, MemberChangeRejection, MemberRequest } from './member-entry.ts'

/** The result of a change: applied, rejected when its entry was applied, or failed before that. */
export type MemberChangeResult =
  { readonly ok: true } | { readonly ok: false; readonly refusal: MemberChangeRejection } | RequestFailure

interface PendingMemberChange {
  readonly request: MemberRequest
  readonly done: (result: MemberChangeResult) => void
  readonly deadlineMs: number
  /** The change to propose. It is prepared on first use, and again if another change overtook it. */
  change: MemberChange | undefined
  /** The sequence numbers under which it was proposed. */
  readonly seqs: number[]
  retryMs: number
}

/** Changes that may wait at this member. They are manual operations, so more suggest a runaway script. */
const WAITING_MAX = 16
/** The interval at which a change is proposed again. */
const RETRY_MS = 200

const APPLIED: MemberChangeResult = { ok: true }

/** Turns requests into changes, and changes into proposals. */
export interface ChangeProposer {
  /** Builds the change for a request, based on this member's applied state. */
  prepare(request: MemberRequest): MemberChange
  toProposal(change: MemberChange): Proposal
}

export class MemberChangeQueue {
  /** In order of arrival, and so of deadline. Only the first is proposed. */
  readonly #waiting: PendingMemberChange[] = []
  #callbacks: (() => void)[] = []
  /** The core rejected the proposal. It is retried at the next tick, instead of in each of thousands of iterations until then. */
  #waitsForTick = false

  /** Queues a change. Returns false if the queue is full. */
  add(request: MemberRequest, done: (result: MemberChangeResult) => void, deadlineMs: number): boolean {
    if (this.#waiting.length >= WAITING_MAX) return false
    const retryMs = Number.NEGATIVE_INFINITY
    this.#waiting.push({ request, done, deadlineMs, change: undefined, seqs: [], retryMs })
    return true
  }

  /** Called once per iteration. Proposes the first change if it is due. */
  propose(raft: Pick<Raft, 'propose'>, nowMs: number, proposer: ChangeProposer): void {
    const first = this.#waiting[0]
    if (first === undefined || this.#waitsForTick || nowMs < first.retryMs) return
    first.change ??= proposer.prepare(first.request)
    const proposal = proposer.toProposal(first.change)
    if (raft.propose([proposal]) !== 'accepted') {
      this.#waitsForTick = true
      return
    }
    first.seqs.push(proposal.seq)
    first.retryMs = nowMs + RETRY_MS
  }

  /** An entry of this member with number `seq` was applied. */
  onApplied(seq: number, rejection: MemberChangeRejection | undefined): void {
    const at = this.#waiting.findIndex(({ seqs }) => seqs.includes(seq))
    const waiting = this.#waiting[at]
    if (waiting === undefined) return
    if (rejection !== 'overtaken') {
      this.#complete(at, rejection === undefined ? APPLIED : { ok: false, refusal: rejection })
      return
    }
    waiting.change = undefined
    waiting.retryMs = Number.NEGATIVE_INFINITY
  }

  /** Fails the changes that were already proposed, because it is unknown whether the snapshot includes them. */
  onSnapshotInstalled(): void {
    for (let at = this.#waiting.length - 1; at >= 0; at--) {
      if ((this.#waiting[at]?.seqs.length ?? 0) > 0) this.#complete(at, requestFailure('MUSTER_TIMEOUT_LEADER_LOST'))
    }
  }

  /** Called every tick. Fails changes that have timed out. They may still be applied. */
  failTimedOut(nowMs: number): void {
    this.#waitsForTick = false
    while ((this.#waiting[0]?.deadlineMs ?? Number.POSITIVE_INFINITY) <= nowMs)
      this.#complete(0, requestFailure('MUSTER_TIMEOUT'))
  }

  failAll(code: RequestFailureCode): void {
    while (this.#waiting.length > 0) this.#complete(0, requestFailure(code))
  }

  /** Runs the callbacks of all completed changes. */
  flush(): void {
    if (this.#callbacks.length === 0) return
    const callbacks = this.#callbacks
    this.#callbacks = []
    for (const callback of callbacks) callback()
  }

  #complete(at: number, result: MemberChangeResult): void {
    const [waiting] = this.#waiting.splice(at, 1)
    if (waiting !== undefined) this.#callbacks.push(() => waiting.done(result))
  }
}
