/**
 * The leader's replication state for one follower: its match and next index, its state (probe, replicate or snapshot) and the window of
 * appends in flight.
 */
import assert from 'node:assert'
import type { Index, MemberId } from './types.ts'

/**
 * - `probe`: the match point is unknown. One append is sent at a time, and repeated after a heartbeat.
 * - `replicate`: the match point is known. Appends are pipelined until the window is full.
 * - `snapshot`: a snapshot was offered. No appends are sent until the follower has it or the transfer fails.
 */
export type ProgressState = 'probe' | 'replicate' | 'snapshot'

/** Bounds of the window of appends in flight. The last append may overshoot `bytesMax`. */
export interface InflightLimits {
  readonly countMax: number
  readonly bytesMax: number
}

/** Probes, one heartbeat apart, that a voter must reject before its data count as lost. */
const LOSS_CONFIRMATIONS_MIN = 4

/** Invariants: matchIndex < nextIndex; the window is empty unless the state is `replicate`. */
export class Progress {
  readonly id: MemberId
  state: ProgressState = 'probe'
  /** The last entry known to be on the follower's disk (Raft paper, figure 2). 0 until it replies. Only `resetMatch` lowers it. */
  matchIndex: Index = 0
  /** The first entry that the next append carries. */
  nextIndex: Index
  /** The commit index that the follower will know once all appends sent so far have arrived. */
  sentCommitIndex: Index = 0
  /**
   * Send the commit index in this batch even if there are no entries. Otherwise it waits for the next entries, a tick or `broadcastCommit`,
   * which saves two messages per write for a client that writes sequentially.
   */
  commitDue = false
  /** No heartbeat reply has arrived in this heartbeat interval, so the next one may trigger a repeated probe. */
  awaitsHeartbeatReply = true
  /** In the probe state: an append is outstanding, and no other is sent until an append reply or a heartbeat reply arrives. */
  probeSent = false
  /** Send an append even if it is empty, because an earlier one may have been lost. */
  appendDue = false
  /** In the snapshot state, the index of the offered snapshot. Otherwise 0. */
  snapshotIndex: Index = 0
  /** The highest read round that it has confirmed. */
  readRound = 0
  readonly #window: InflightLimits
  readonly #silentTicksMax: number
  /** Ticks since the follower's last reply. */
  #silentTicks = Number.POSITIVE_INFINITY
  /** A ring: index of the last entry, and bytes, of each append in flight. */
  readonly #indexes: Float64Array
  readonly #sizes: Float64Array
  /** Consecutive probe rejections that indicated data loss. */
  #lossRejections = 0
  #isProbeOutstanding = false
  #start = 0
  #count = 0
  #bytes = 0

  /** @param silentTicksMax Ticks without a reply after which the follower counts as inactive: the election timeout. */
  constructor(id: MemberId, nextIndex: Index, window: InflightLimits, silentTicksMax: number) {
    this.id = id
    this.nextIndex = nextIndex
    this.#window = window
    this.#silentTicksMax = silentTicksMax
    this.#indexes = new Float64Array(window.countMax)
    this.#sizes = new Float64Array(window.countMax)
  }

  /** Whether the follower replied within the last election timeout. */
  get recentActive(): boolean {
    return this.#silentTicks <= this.#silentTicksMax
  }

  /** Appends in flight. */
  get inflightCount(): number {
    return this.#count
  }

  /** Bytes of entries in flight. */
  get inflightBytes(): number {
    return this.#bytes
  }

  /** Whether the window is full. */
  get isFull(): boolean {
    return this.#count >= this.#window.countMax || this.#bytes >= this.#window.bytesMax
  }

  /** Whether sending appends is paused. */
  get isPaused(): boolean {
    if (this.state === 'probe') return this.probeSent
    return this.state === 'snapshot' || this.isFull
  }

  addSilentTicks(ticks: number): void {
    this.#silentTicks += ticks
  }

  /** Records that the follower replied. */
  markActive(): void {
    this.#silentTicks = 0
  }

  /** Treats the follower as inactive until it replies again. */
  markInactive(): void {
    this.#silentTicks = Number.POSITIVE_INFINITY
  }

  /** Returns to probing for the match point. After a delivered snapshot, probing starts right after its index. */
  becomeProbe(): void {
    this.nextIndex = Math.max(this.matchIndex, this.snapshotIndex) + 1
    this.#become('probe')
  }

  becomeReplicate(): void {
    this.nextIndex = this.matchIndex + 1
    this.#become('replicate')
  }

  /** A snapshot at `index` was offered. */
  becomeSnapshot(index: Index): void {
    this.#become('snapshot')
    this.snapshotIndex = index
  }

  /** The offered snapshot did not arrive. The next attempt waits for a reply from the follower. */
  snapshotFailed(): void {
    assert(this.state === 'snapshot')
    this.snapshotIndex = 0
    this.becomeProbe()
    this.probeSent = true
  }

  /** An append up to `lastIndex` with `bytes` of entries was sent; `bytes` is 0 when it carried none. */
  recordAppendSent(lastIndex: Index, bytes: number, commitIndex: Index): void {
    assert(!this.isPaused, 'nothing is sent to a paused follower')
    this.appendDue = false
    this.commitDue = false
    if (this.state === 'probe') {
      this.probeSent = true
      this.#isProbeOutstanding = true
    } else if (bytes > 0) {
      const slot = (this.#start + this.#count) % this.#indexes.length
      this.#indexes[slot] = lastIndex
      this.#sizes[slot] = bytes
      this.#count++
      this.#bytes += bytes
      this.nextIndex = lastIndex + 1
    }
    this.sentCommitIndex = Math.max(this.sentCommitIndex, Math.min(commitIndex, lastIndex))
  }

  /** Records that the follower has our log up to `index` on disk. Returns whether `matchIndex` advanced. */
  acknowledge(index: Index): boolean {
    if (index >= this.matchIndex) this.#lossRejections = 0
    while (this.#count > 0 && (this.#indexes[this.#start] as number) <= index) this.#freeFirst()
    if (index >= this.nextIndex) this.nextIndex = index + 1
    if (index <= this.matchIndex) return false
    this.matchIndex = index
    return true
  }

  /**
   * Handles the rejection of an append after `rejectedIndex`. The next probe goes to `hintIndex`, beyond which the logs cannot match.
   * Returns false if the rejection is stale.
   */
  backOff(rejectedIndex: Index, hintIndex: Index): boolean {
    const stale = this.state === 'probe' ? rejectedIndex !== this.nextIndex - 1 : rejectedIndex <= this.matchIndex
    if (stale || this.state === 'snapshot') return false
    this.#become('probe')
    this.nextIndex = Math.max(Math.min(rejectedIndex, hintIndex + 1), this.matchIndex + 1)
    this.sentCommitIndex = Math.min(this.sentCommitIndex, this.nextIndex - 1)
    return true
  }

  /** Whether rejecting an append after `rejectedIndex` means that the follower's disk lost entries that it had acknowledged. */
  indicatesDataLoss(rejectedIndex: Index): boolean {
    return this.state === 'probe' && rejectedIndex === this.matchIndex && this.nextIndex === this.matchIndex + 1
  }

  /** Counts a rejection that indicates data loss. Returns whether the loss is certain, since a single rejection may be a delayed one. */
  confirmDataLoss(): boolean {
    if (this.#isProbeOutstanding) this.#lossRejections += 1
    this.#isProbeOutstanding = false
    return this.#lossRejections >= LOSS_CONFIRMATIONS_MIN
  }

  /** Discards the follower's acknowledgements. The rejection that revealed the loss determines where replication restarts. */
  resetMatch(): void {
    this.matchIndex = 0
  }

  /**
   * Handles a heartbeat reply. It allows a repeated probe, frees one slot of a full window, and schedules an append if the follower lacks
   * entries up to `lastIndex`. A rejection of that append reveals lost messages. This happens once per heartbeat interval, not for each of
   * the extra heartbeats that confirm reads.
   */
  onHeartbeatReply(lastIndex: Index): void {
    this.markActive()
    if (!this.awaitsHeartbeatReply) return
    this.awaitsHeartbeatReply = false
    this.probeSent = false
    if (this.isFull) this.#freeFirst()
    if (this.matchIndex < lastIndex) this.appendDue = true
  }

  /** Asserts the class invariants, in constant time. */
  checkInvariants(lastIndex: Index): void {
    assert(this.matchIndex < this.nextIndex, 'what is next comes after what matches')
    assert(this.matchIndex <= lastIndex, 'a follower never matches more than there is')
    assert(this.state === 'replicate' || this.#count === 0, 'in-flight appends are tracked only in the replicate state')
    assert(this.state === 'snapshot' || this.snapshotIndex === 0, 'snapshotIndex is set only in the snapshot state')
  }

  #become(state: ProgressState): void {
    this.state = state
    this.probeSent = false
    this.appendDue = false
    this.snapshotIndex = 0
    this.sentCommitIndex = Math.min(this.sentCommitIndex, this.nextIndex - 1)
    this.#start = 0
    this.#count = 0
    this.#bytes = 0
  }

  #freeFirst(): void {
    this.#bytes -= this.#sizes[this.#start] as number
    this.#start = (this.#start + 1) % this.#indexes.length
    this.#count--
  }
}
