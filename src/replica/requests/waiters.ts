/**
 * Tracks the pending writes and quorum reads of this member's clients, with their deadlines and their retries after a leader change.
 *
 * Results are queued and delivered only by `flush`, so that client code never runs in the middle of an iteration.
 */
import type { Propose } from '../../raft/message.ts'
import type { Index, Proposal, Term } from '../../raft/types.ts'
import type { Outcome } from '../../store/commands/outcome.ts'
import type { RequestFailure, RequestFailureCode } from '../ports.ts'
import { WriteQueue } from './write-queue.ts'

/** The result of a write. */
export type ReplicaWriteResult = Outcome | RequestFailure

/** One write of a client of this member. */
export interface WriteWaiter {
  readonly proposal: Proposal
  readonly done: (result: ReplicaWriteResult) => void
  readonly startedMs: number
  readonly deadlineMs: number
  /** The term in which the write was proposed to Raft, or 0 while it waits on this member for a leader. */
  proposedTerm: Term
}

type ReadDone = (failure: RequestFailure | undefined) => void

interface ReadWaiter {
  readonly done: ReadDone
  readonly deadlineMs: number
}

interface ReadBatch {
  readonly reads: readonly ReadWaiter[]
  /** Set once leadership is confirmed. The reads complete when this index is applied. */
  index: Index | undefined
}

export function requestFailure(code: RequestFailureCode): RequestFailure {
  return { ok: false, condition: code }
}

/** The failure for a full queue. @param limit The name of the limit, as the client sees it. */
export function overloadFailure(limit: string): RequestFailure {
  return { ok: false, condition: 'MUSTER_OVERLOADED', limit }
}

export class RequestWaiters {
  /** In order of arrival, and so of deadline, because all writes have the same timeout. */
  readonly #writes = new WriteQueue<WriteWaiter>()
  /** Writes not handed to the core yet, in order of arrival. */
  #unproposed: WriteWaiter[] = []
  /** Reads that have not been submitted to the core yet. */
  #unsubmittedReads: ReadWaiter[] = []
  /** Reads that the core dropped. They are submitted again at the next tick. */
  #droppedReads: ReadWaiter[] = []
  readonly #submittedReads = new Map<number, ReadBatch>()
  /** Some writes were handed to the core and never sent: they join the unproposed ones at the next tick. */
  #hasUnsent = false
  #nextContext = 1
  #readCount = 0
  readonly #requestsMax: number
  readonly #bytesMax: number
  /** Total size of the commands of all waiting writes. */
  #bytes = 0
  #callbacks: (() => void)[] = []

  /**
   * @param requestsMax writes and reads that may wait at once; more are refused as overload.
   * @param bytesMax bytes of their commands that may wait; without a leader nothing else bounds them.
   */
  constructor(requestsMax: number, bytesMax: number) {
    this.#requestsMax = requestsMax
    this.#bytesMax = bytesMax
  }

  /** Returns the limit that another request with a command of `bytes` would exceed. A single write may always exceed the byte limit. */
  limitReached(bytes: number): 'inFlightMax' | 'waitingBytesMax' | undefined {
    if (this.size >= this.#requestsMax) return 'inFlightMax'
    return this.#bytes === 0 || this.#bytes + bytes <= this.#bytesMax ? undefined : 'waitingBytesMax'
  }

  get size(): number {
    return this.#writes.size + this.#readCount
  }

  get writeCount(): number {
    return this.#writes.size
  }

  addWrite(waiter: WriteWaiter): void {
    this.#writes.add(waiter.proposal.seq, waiter)
    this.#bytes += waiter.proposal.data.length
    this.#unproposed.push(waiter)
  }

  addRead(done: ReadDone, deadlineMs: number): void {
    this.#unsubmittedReads.push({ done, deadlineMs })
    this.#readCount++
  }

  /** The writes to hand to the core now. The caller marks them with `markProposed` or leaves them here. */
  unproposedWrites(): readonly WriteWaiter[] {
    return this.#unproposed
  }

  /** Marks unproposed writes, by default all of them, as sent to the leader of `term`. */
  markProposed(term: Term, waiters = this.#unproposed as readonly WriteWaiter[]): void {
    for (const waiter of waiters) waiter.proposedTerm = term
    this.#removeFromUnproposed(waiters)
  }

  /** Fails unproposed writes, by default all of them, that the core did not accept. */
  failUnproposed(failure: RequestFailure, waiters = this.#unproposed as readonly WriteWaiter[]): void {
    for (const waiter of waiters) this.completeWrite(waiter, failure)
    this.#removeFromUnproposed(waiters)
  }

  hasUnsubmittedReads(): boolean {
    return this.#unsubmittedReads.length > 0
  }

  /** Groups the unsubmitted reads into one batch. Returns the context to pass to the core. */
  batchReads(): number {
    const context = this.#nextContext++
    this.#submittedReads.set(context, { reads: this.#unsubmittedReads, index: undefined })
    this.#unsubmittedReads = []
    return context
  }

  /** Leadership was confirmed for this batch, so it completes once `index` is applied. */
  readReady(context: number, index: Index): void {
    const batch = this.#submittedReads.get(context)
    if (batch !== undefined) batch.index = index
  }

  /**
   * The core dropped this batch. Its reads are submitted again at the next tick, because retrying immediately would spin while the core is
   * full or has no leader.
   */
  readDropped(context: number): void {
    const batch = this.#submittedReads.get(context)
    if (batch === undefined) return
    this.#submittedReads.delete(context)
    this.#droppedReads.push(...batch.reads)
  }

  /** The write with this number, if a client of this member waits for it. */
  find(seq: number): WriteWaiter | undefined {
    return this.#writes.get(seq)
  }

  /** Completes a write, with the outcome of its entry or with a failure. */
  completeWrite(waiter: WriteWaiter, result: ReplicaWriteResult): void {
    this.#forget(waiter)
    this.#callbacks.push(() => waiter.done(result))
  }

  /** Completes the reads that waited for an index up to `appliedIndex`. */
  completeReadsUpTo(appliedIndex: Index): void {
    for (const [context, batch] of this.#submittedReads) {
      if (batch.index === undefined || batch.index > appliedIndex) continue
      this.#submittedReads.delete(context)
      this.#readCount -= batch.reads.length
      for (const read of batch.reads) this.#callbacks.push(() => read.done(undefined))
    }
  }

  /**
   * Called before the first entry of `term` is applied. All entries of earlier terms precede it, so an earlier proposal that is not applied
   * yet never will be. Such writes are queued to be proposed again.
   */
  onNewTerm(term: Term): void {
    let isAnyLost = false
    for (const waiter of this.#writes.values()) {
      if (waiter.proposedTerm === 0 || waiter.proposedTerm >= term) continue
      waiter.proposedTerm = 0
      isAnyLost = true
    }
    if (isAnyLost) this.#collectUnproposed()
  }

  /**
   * Requeues proposals that were never written to a socket, and so reached no leader. They wait for the next tick, because retrying
   * immediately would spin while there is no stream to the leader.
   */
  requeueUnsent(messages: readonly Propose[]): void {
    for (const { proposals, term } of messages) {
      for (const { seq } of proposals) {
        const waiter = this.#writes.get(seq)
        if (waiter?.proposedTerm !== term) continue
        waiter.proposedTerm = 0
        this.#hasUnsent = true
      }
    }
  }

  /** Fails the writes that were proposed up to `term`, because it is unknown whether the snapshot includes them. */
  onSnapshotInstalled(term: Term): void {
    for (const waiter of this.#writes.values()) {
      if (waiter.proposedTerm !== 0 && waiter.proposedTerm <= term) this.#fail(waiter, 'MUSTER_TIMEOUT_LEADER_LOST')
    }
  }

  /**
   * Called every tick. Fails requests that have timed out, and requeues dropped reads.
   *
   * @param timeoutCode Chooses the failure code of a write that was sent to a leader.
   */
  failTimedOut(nowMs: number, timeoutCode: (waiter: WriteWaiter) => RequestFailureCode): void {
    let isAnyUnproposed = false
    for (const waiter of this.#writes.values()) {
      if (waiter.deadlineMs > nowMs) break
      isAnyUnproposed ||= waiter.proposedTerm === 0
      this.#fail(waiter, waiter.proposedTerm === 0 ? 'MUSTER_NO_LEADER' : timeoutCode(waiter))
    }
    // A write that has failed with "nothing was applied" must never be proposed afterwards.
    if (isAnyUnproposed || this.#hasUnsent) this.#collectUnproposed()
    if (this.#readCount === 0) return
    this.#unsubmittedReads = this.#expireReads(this.#droppedReads.concat(this.#unsubmittedReads), nowMs)
    this.#droppedReads = []
    for (const [context, batch] of this.#submittedReads) {
      const reads = this.#expireReads(batch.reads, nowMs)
      if (reads.length === 0) this.#submittedReads.delete(context)
      else this.#submittedReads.set(context, { reads, index: batch.index })
    }
  }

  /** Fails all waiting requests with `code`. */
  failAll(code: RequestFailureCode): void {
    for (const waiter of this.#writes.values()) this.#fail(waiter, code)
    this.#unproposed = []
    this.#expireReads(this.#unsubmittedReads, Number.POSITIVE_INFINITY, code)
    this.#expireReads(this.#droppedReads, Number.POSITIVE_INFINITY, code)
    this.#unsubmittedReads = []
    this.#droppedReads = []
    for (const batch of this.#submittedReads.values()) this.#expireReads(batch.reads, Number.POSITIVE_INFINITY, code)
    this.#submittedReads.clear()
  }

  /** Runs the callbacks of all completed requests. */
  flush(): void {
    const callbacks = this.#callbacks
    if (callbacks.length === 0) return
    this.#callbacks = []
    for (const callback of callbacks) callback()
  }

  #removeFromUnproposed(waiters: readonly WriteWaiter[]): void {
    this.#unproposed =
      waiters.length === this.#unproposed.length ? [] : this.#unproposed.filter((waiter) => !waiters.includes(waiter))
  }

  /** Rebuilds the list of unproposed writes, in order of arrival. */
  #collectUnproposed(): void {
    this.#hasUnsent = false
    this.#unproposed = [...this.#writes.values()].filter((waiter) => waiter.proposedTerm === 0)
  }

  #fail(waiter: WriteWaiter, code: RequestFailureCode): void {
    this.completeWrite(waiter, requestFailure(code))
  }

  #forget(waiter: WriteWaiter): void {
    if (this.#writes.delete(waiter.proposal.seq)) this.#bytes -= waiter.proposal.data.length
  }

  #expireReads(reads: readonly ReadWaiter[], nowMs: number, code: RequestFailureCode = 'MUSTER_TIMEOUT'): ReadWaiter[] {
    const kept: ReadWaiter[] = []
    for (const read of reads) {
      if (read.deadlineMs > nowMs) {
        kept.push(read)
        continue
      }
      this.#readCount--
      this.#callbacks.push(() => read.done(requestFailure(code)))
    }
    return kept
  }
}
