/**
 * Monitors the store's memory use. It tracks the capacity stage (ample, low, full, out of memory) and its warning, the admitted writes that
 * are not applied yet, and whether a snapshot fits.
 *
 * The thresholds are in `memory-rules.ts`. `peer-vitals.ts` supplies the other members' limits, and `clients/write-gate.ts` rejects writes.
 */

import type { CapacityStage, MemberVitals } from '../../peer/vitals.ts'
import { runEvery } from '../../platform/every.ts'
import type { Alarms } from '../../replica/health/alarms.ts'
import {
  fitsWithSnapshot,
  isOutOfMemory,
  memoryStageOf,
  pendingBytesMax,
  storeLimitOf,
  writeBytesMax,
} from './memory-rules.ts'

/** Polling is needed because the store also changes through other members' writes and through expiry. */
const POLL_INTERVAL_MS = 100

export interface MemoryMonitorParts {
  /** The memory that this process may use. */
  readonly memoryBytes: number
  readonly replica: {
    readonly alarms: Pick<Alarms, 'warn' | 'clear'>
    readonly store: { readonly tree: { readonly bytes: number }; readonly appliedIndex: number }
    readonly commitIndex: number
  }
  /** Called when `stage` or `isFull` has changed. */
  onChange(): void
}

const STAGE_MESSAGES = {
  low: 'the keys are filling the memory of this member',
  full: 'the keys take all the memory that this member has for them',
  out: 'the keys take far more memory than this member has for them, so it takes no changes while the others have room',
} as const satisfies Record<Exclude<CapacityStage, 'ample'>, string>
const SNAPSHOT_TOO_LARGE_MESSAGE =
  'this member cannot catch up, because the snapshot of the leader does not fit into its memory: give it as much memory as the others'

export class MemoryMonitor {
  /** The largest store that fits in this member's own memory. */
  readonly ownLimitBytes: number
  readonly #parts: MemoryMonitorParts
  #limitBytes: number
  #isLimitedByDisk = false
  #voters = 1
  #stage: CapacityStage = 'ample'
  /** The stage of the store relative to `limitBytes`. */
  #clusterStage: CapacityStage = 'ample'
  /** The bytes that pending writes will add. */
  #pendingBytes = 0
  /** The bytes that timed-out writes may still add. Reset once this member has applied all entries that it knows to be committed. */
  #timedOutBytes = 0
  /** The applied index at which a snapshot did not fit. Cleared when the member makes progress. */
  #snapshotRejectedAtIndex: number | undefined

  constructor(parts: MemoryMonitorParts) {
    this.#parts = parts
    this.ownLimitBytes = storeLimitOf(parts.memoryBytes)
    this.#limitBytes = this.ownLimitBytes
  }

  get memoryBytes(): number {
    return this.#parts.memoryBytes
  }

  /** The lowest limit among the voters. All of them hold the same keys, so this is the limit of the cluster. */
  get limitBytes(): number {
    return this.#limitBytes
  }

  get isLimitedByDisk(): boolean {
    return this.#isLimitedByDisk
  }

  /** The stage relative to this member's own memory. */
  get stage(): CapacityStage {
    return this.#stage
  }

  /** Whether the store has reached `limitBytes`. */
  get isFull(): boolean {
    return this.#clusterStage === 'full'
  }

  start(stopping: AbortSignal): void {
    runEvery(POLL_INTERVAL_MS, stopping, () => this.poll())
    this.poll()
  }

  /** @param vitals as reported by the voters. The size of a disk limits the store just as memory does. */
  setVoterLimits(voters: number, vitals: readonly Pick<MemberVitals, 'storeLimit' | 'limitedBy'>[]): void {
    this.#voters = Math.max(1, voters)
    this.#limitBytes = Math.min(this.ownLimitBytes, ...vitals.flatMap(({ storeLimit }) => storeLimit ?? []))
    this.#isLimitedByDisk = vitals.some(
      ({ storeLimit, limitedBy }) => storeLimit === this.#limitBytes && limitedBy === 'disk',
    )
  }

  /**
   * Reserves memory for a write that adds `bytes`. After `reserved`, the caller must call `release` when the write completes. `deferred`
   * means that another write must be released first.
   */
  reserve(bytes: number): 'reserved' | 'deferred' | 'refused' {
    const leftBytes = this.#limitBytes - this.#storeBytes - this.#timedOutBytes
    if (this.#pendingBytes > 0 && this.#pendingBytes >= pendingBytesMax(leftBytes, this.#limitBytes, this.#voters))
      return 'deferred'
    if (this.isFull || leftBytes <= 0) {
      // Poll now, so that the warning precedes the rejection and a delete takes effect at once.
      this.poll()
      if (this.isFull || this.#storeBytes + this.#timedOutBytes >= this.#limitBytes) return 'refused'
    }
    const bytesMax = writeBytesMax(leftBytes, this.#limitBytes, this.#voters)
    if (this.#pendingBytes + bytes > bytesMax) return bytes > bytesMax ? 'refused' : 'deferred'
    this.#pendingBytes += bytes
    return 'reserved'
  }

  /** @param isOutcomeKnown False if the write may still be applied. */
  release(bytes: number, isOutcomeKnown: boolean): void {
    this.#pendingBytes -= bytes
    if (!isOutcomeKnown) this.#timedOutBytes += bytes
  }

  /** Whether the `bytes` of a snapshot received so far fit in memory beside the store. */
  admitSnapshot(bytes: number): boolean {
    if (fitsWithSnapshot(this.#storeBytes, bytes, this.memoryBytes)) return true
    this.#snapshotRejectedAtIndex = this.#parts.replica.store.appliedIndex
    this.#updateAlarm()
    return false
  }

  poll(): void {
    const { store, commitIndex } = this.#parts.replica
    if (store.appliedIndex >= commitIndex) this.#timedOutBytes = 0
    const hasProgressed =
      this.#snapshotRejectedAtIndex !== undefined && store.appliedIndex > this.#snapshotRejectedAtIndex
    if (hasProgressed) this.#snapshotRejectedAtIndex = undefined
    const stage = this.#stage
    const wasFull = this.isFull
    this.#stage = isOutOfMemory(store.tree.bytes, this.memoryBytes)
      ? 'out'
      : memoryStageOf(store.tree.bytes, this.ownLimitBytes, stage)
    this.#clusterStage = memoryStageOf(store.tree.bytes, this.#limitBytes, this.#clusterStage)
    if (this.#stage !== stage || hasProgressed) this.#updateAlarm()
    if (this.#stage !== stage || this.isFull !== wasFull) this.#parts.onChange()
  }

  get #storeBytes(): number {
    return this.#parts.replica.store.tree.bytes
  }

  #updateAlarm(): void {
    const { alarms } = this.#parts.replica
    const limit = `it has ${mebibytes(this.memoryBytes)}, enough for a store of ${mebibytes(this.ownLimitBytes)}`
    if (this.#snapshotRejectedAtIndex !== undefined)
      alarms.warn('MUSTER_LOW_MEMORY', `${SNAPSHOT_TOO_LARGE_MESSAGE} (${limit})`)
    else if (this.#stage === 'ample') alarms.clear('MUSTER_LOW_MEMORY')
    else
      alarms.warn('MUSTER_LOW_MEMORY', `${STAGE_MESSAGES[this.#stage]}: delete keys, or give it more memory (${limit})`)
  }
}

function mebibytes(bytes: number): string {
  return `${Math.round(bytes / 2 ** 20)} MiB`
}
