/**
 * Monitors this member's disk space, and raises the low-space warning. It derives the capacity stage (ample, low, full, out) and the write
 * allowance (all writes, small ones, or only deletes). The reserve is the part of the disk that should stay free for checkpoints and
 * compactions.
 *
 * It also triggers compactions, since LevelDB keeps the bytes of deleted keys until it happens to rewrite their tables. The thresholds are
 * in `disk-space-rules.ts` and `write-allowance.ts`. `peer-vitals.ts` combines the stages of all members.
 */

import type { Database } from '../../disk/database.ts'
import { reservedBytesOf } from '../../disk/spare-space.ts'
import type { DiskSpace } from '../../disk/usage.ts'
import type { CapacityStage, WriteAllowance } from '../../peer/vitals.ts'
import { runEvery } from '../../platform/every.ts'
import type { Log } from '../../platform/logger.ts'
import type { Alarms } from '../../replica/health/alarms.ts'
import type { Replica } from '../../replica/replica.ts'
import type { CheckpointCapacity, RepairReason } from '../../replica/saving/checkpoints.ts'
import {
  type DiskMeasurement,
  diskLimitOf,
  evaluateSpace,
  hasShrunk,
  isCompactionDue,
  type LimitingResource,
  maxDatabaseBytes,
  retentionShareOf,
  type SpaceStatus,
} from './disk-space-rules.ts'
import {
  allowanceOf,
  capReclaimCost,
  type DiskBudget,
  estimateUnsaved,
  fitsCheckpoint,
  fitsLog,
  type UnsavedStore,
  WRITE_AMPLIFICATION,
} from './write-allowance.ts'

/** The disk is polled even without writes, since other programs fill it too. */
const POLL_INTERVAL_MS = 1_000
/**
 * LevelDB writes new tables before it removes the old ones, so the disk briefly seems fuller than it is. The monitor therefore uses the
 * largest sum of free space and database size within this window.
 */
const SMOOTHING_WINDOW_MS = 3_000
/**
 * The disk is measured again once this fraction of the remaining space has been written. Each byte goes into the log, the checkpoint and
 * perhaps the history.
 */
const REPOLL_FRACTION = 1 / 16
const REPOLL_BYTES_MIN = 256 * 1024
/** The pause after a compaction, as a multiple of its duration, and the minimum pause. It is shorter when writes are waiting for space. */
const COMPACTION_PAUSE_FACTORS = { ample: 10, low: 10, full: 1, out: 1 } as const satisfies Record<
  CapacityStage,
  number
>
const COMPACTION_PAUSE_MS_MIN = 500
/** The pause while garbage is using up the reserve. */
const URGENT_COMPACTION_PAUSE_MS = 20
/** A new LevelDB holds the keys twice for a moment: in its journal and a table, or in a merge. */
const REWRITE_COPIES = 2
/** A log record occupies whole sectors. */
const RECORD_OVERHEAD_BYTES = 512

export interface DiskSpaceMonitorParts {
  readonly replica: {
    readonly alarms: Pick<Alarms, 'warn' | 'clear'>
    readonly store: UnsavedStore
  } & Pick<Replica, 'requestCheckpoint'>
  readonly disk: Pick<Database, 'writtenBytes' | 'sizes' | 'compact' | 'lacksSpace'>
  readonly log: Log
  /** 0 or less means no quota. */
  readonly quotaBytes: number
  readonly eventHistoryBytes: number
  /** Measures the disk's size and free space. Undefined if the file system does not report them. */
  measureDiskSpace(): Promise<DiskSpace | undefined>
  /** Called when the stage, the allowance or the size of the disk has changed. */
  onChange(): void
}

const STAGE_MESSAGES = {
  disk: {
    low: 'the disk of this member is filling up',
    full: 'the disk of this member is nearly full, counting the room that snapshots and compactions need',
  },
  quota: {
    low: 'the data of this member come close to --quota-backend-bytes',
    full: 'the data of this member have reached --quota-backend-bytes',
  },
} as const satisfies Record<LimitingResource, Record<Exclude<CapacityStage, 'ample' | 'out'>, string>>

const ALLOWANCE_MESSAGES = {
  small: 'the disk of this member has almost no room left to compact its data, so it refuses large writes',
  deletes: 'the disk of this member is full, so it takes no changes except deletes',
} as const satisfies Record<Exclude<WriteAllowance, 'all'>, string>

const NO_SPACE_FOR_COPY =
  'this member cannot catch up or repair its data, because its disk has no room for a second copy of the keys'

const NO_SPACE_AFTER_DAMAGE =
  'this member cannot repair its data, so run muster snapshot save --local before you stop it. Its disk has no room for a second copy of the keys'

const HISTORY_DISCARDED =
  'past events are discarded, because the disk has no room to save them: keys are not affected. Give this member more room to keep its history'

interface DiskSample extends DiskMeasurement {
  /** Without the smoothing of `SMOOTHING_WINDOW_MS`, which hides for some seconds that another program has filled the disk. */
  readonly rawFreeBytes: number
}

/** The budget of a disk on which less than the reserve is free, with the counters of the moment at which it was measured. */
interface DiskShortage extends DiskBudget {
  /** What a full checkpoint writes of the keys, before the old one is deleted. */
  readonly rewriteCostBytes: number
  /** What any checkpoint writes to the history. */
  readonly eventBytes: number
  /** More than half of the store was deleted since the last checkpoint. */
  readonly isMostlyDeleted: boolean
  readonly writtenBytes: number
  readonly unsavedBytes: number
  readonly hasPurges: boolean
}

export class DiskSpaceMonitor {
  readonly #parts: DiskSpaceMonitorParts
  #space: SpaceStatus = { stage: 'ample', limitedBy: 'disk', leftBytes: 0 }
  #measured: DiskMeasurement | undefined
  #hasPolled = false
  #deferredRepair: RepairReason | undefined
  #shortage: DiskShortage | undefined
  #allowance: WriteAllowance = 'all'
  /** The size of the writes that were admitted since the last measurement began. */
  #claimedBytes = 0
  /** Recent sums of free space and database size, in decreasing order, so the first is the maximum in the window. */
  #recentTotals: { readonly atMs: number; readonly bytes: number }[] = []
  #isPolling = false
  /** The value of `disk.writtenBytes` that triggers an early poll. */
  #repollAtBytes = 0
  /** The size of the checkpoint when the running compaction began. */
  #compactingFromBytes: number | undefined
  #compacted: DiskMeasurement | undefined
  /** The largest store size since the last compaction. Infinite before the first, since the log may have held any deletes. */
  #peakBytes = Number.POSITIVE_INFINITY
  /** The duration and end time of the last compaction. */
  #compactionTookMs = 0
  #compactionEndedMs = Number.NEGATIVE_INFINITY
  #stopping: AbortSignal | undefined

  constructor(parts: DiskSpaceMonitorParts) {
    this.#parts = parts
  }

  get stage(): CapacityStage {
    return this.#allowance === 'all' ? this.#space.stage : 'out'
  }

  get allowance(): WriteAllowance {
    return this.#allowance
  }

  /** A snapshot or a repair did not fit on the disk. */
  get lacksSpaceForSnapshot(): boolean {
    return this.#deferredRepair !== undefined || this.#parts.disk.lacksSpace
  }

  /** Less than the reserve is free. */
  get isBelowReserve(): boolean {
    return this.#shortage !== undefined
  }

  /** The size to which the database can grow. Undefined until the first measurement. */
  get databaseBytesMax(): number | undefined {
    return this.#measured && maxDatabaseBytes(this.#measured, this.#parts.quotaBytes)
  }

  /** The largest store that this disk can hold. Undefined if unknown. */
  get storeLimitBytes(): number | undefined {
    return this.#measured && diskLimitOf(this.#measured.diskBytes)
  }

  start(stopping: AbortSignal): void {
    this.#stopping = stopping
    runEvery(POLL_INTERVAL_MS, stopping, () => this.poll())
    void this.poll()
  }

  /** Called when a write has reached the disk. */
  onWritten(): void {
    if (this.#parts.disk.writtenBytes >= this.#repollAtBytes) void this.poll()
  }

  /**
   * Reserves space for a write until the next measurement, so that a burst cannot overrun the disk between two measurements.
   *
   * @param mustFitCheckpoint False if space in the log is enough: for a delete, and for an entry that the leader has already appended.
   * @returns false if the write does not fit.
   */
  tryClaim(bytes: number, mustFitCheckpoint: boolean): boolean {
    const shortage = this.#shortage
    if (shortage === undefined) return true
    const amplification = mustFitCheckpoint ? WRITE_AMPLIFICATION : 1
    const usedBytes = Math.max(this.#claimedBytes * amplification, this.#writtenSince(shortage))
    const freeBytes = shortage.freeBytes - usedBytes - bytes * amplification - RECORD_OVERHEAD_BYTES
    const fits = (mustFitCheckpoint ? fitsCheckpoint : fitsLog)({ ...shortage, freeBytes })
    if (fits) this.#claimedBytes += bytes
    return fits
  }

  /** Called just before a checkpoint is taken. */
  checkpointCapacity(repair?: RepairReason): CheckpointCapacity {
    const hasPurges = this.#parts.replica.store.purges.length > 0
    // Memory may hold the only intact copy, so a member that stops makes a last attempt. A purge is still in the log at the next start.
    if (repair === 'damage' && this.#stopping?.aborted) return 'enough'
    // The changes that a start has replayed may not fit, nor may the copy after a purge. Only the next measurement tells.
    if (!this.#hasPolled || (hasPurges && this.#shortage?.hasPurges === false)) return 'none'
    const capacity = this.#measuredCapacity()
    this.#deferredRepair = capacity === 'none' ? repair : undefined
    return capacity
  }

  #measuredCapacity(): CheckpointCapacity {
    const shortage = this.#shortage
    if (shortage === undefined) return 'enough'
    const appliedBytes = Math.max(0, this.#parts.replica.store.unsavedBytes - shortage.unsavedBytes)
    const freeBytes = shortage.freeBytes - this.#writtenSince(shortage) - appliedBytes
    if (fitsCheckpoint({ ...shortage, freeBytes })) return 'enough'
    const { rewriteCostBytes, eventBytes, isMostlyDeleted } = shortage
    const fits = (reclaimCostBytes: number): boolean => fitsCheckpoint({ ...shortage, freeBytes, reclaimCostBytes })
    if (!isMostlyDeleted || !fits(rewriteCostBytes)) return 'none'
    if (fits(rewriteCostBytes + eventBytes)) return 'rewrite'
    // Delete events hold the deleted values. If they had to fit too, deleting more keys would never help.
    this.#parts.log.warn({}, HISTORY_DISCARDED)
    return 'keysOnly'
  }

  async poll(): Promise<void> {
    if (this.#isPolling || this.#stopping?.aborted) return
    this.#isPolling = true
    this.#repollAtBytes = Number.POSITIVE_INFINITY
    const claimedBytes = this.#claimedBytes
    const { writtenBytes } = this.#parts.disk
    const measured = await this.#measure()
    this.#isPolling = false
    this.#hasPolled = true
    if (measured === undefined || this.#stopping?.aborted) return
    const { quotaBytes } = this.#parts
    const isResized = measured.diskBytes !== this.#measured?.diskBytes
    this.#measured = measured
    this.#peakBytes = Math.max(this.#peakBytes, measured.storeBytes)
    const { stage, allowance } = this
    const status = evaluateSpace(measured, quotaBytes, stage)
    this.#space = status
    this.#claimedBytes -= claimedBytes
    this.#shortage = this.#shortageOf(measured, writtenBytes)
    this.#allowance = this.#shortage === undefined ? 'all' : allowanceOf(this.#shortage, allowance)
    this.#repollAtBytes = this.#parts.disk.writtenBytes + Math.max(status.leftBytes * REPOLL_FRACTION, REPOLL_BYTES_MIN)
    this.#updateAlarm(status)
    if (this.stage !== stage || this.#allowance !== allowance || isResized) this.#parts.onChange()
    if (isCompactionDue(measured, this.#compacted, quotaBytes, this.stage)) void this.#compact(measured)
  }

  #shortageOf(measured: DiskSample, writtenBytes: number): DiskShortage | undefined {
    const { diskBytes, rawFreeBytes: freeBytes, storeBytes, checkpointBytes, fileBytes } = measured
    if (freeBytes >= reservedBytesOf(diskBytes)) return undefined
    const { replica, quotaBytes, eventHistoryBytes } = this.#parts
    const { store } = replica
    const { rowBytes, eventBytes } = estimateUnsaved(
      store,
      Math.min(eventHistoryBytes, retentionShareOf(diskBytes, quotaBytes)),
      fileBytes - checkpointBytes,
    )
    // LevelDB may start a merge before it has the deletes of the checkpoint, as when it is opened. That merge copies the deleted keys.
    const mergeBytes = Math.min(storeBytes + store.tree.removedBytes, checkpointBytes + rowBytes)
    // The output of a running compaction has already reduced the free space.
    const mergedBytes = Math.min(
      mergeBytes,
      Math.max(0, checkpointBytes - (this.#compactingFromBytes ?? checkpointBytes)),
    )
    return {
      diskBytes,
      freeBytes,
      reclaimCostBytes: Math.max(0, capReclaimCost(rowBytes + eventBytes + mergeBytes, diskBytes) - mergedBytes),
      rewriteCostBytes: REWRITE_COPIES * Math.min(storeBytes, checkpointBytes + rowBytes),
      eventBytes,
      isMostlyDeleted: store.tree.removedBytes > storeBytes,
      writtenBytes,
      unsavedBytes: store.unsavedBytes,
      hasPurges: store.purges.length > 0,
    }
  }

  #writtenSince({ writtenBytes }: DiskShortage): number {
    return this.#parts.disk.writtenBytes - writtenBytes
  }

  async #measure(): Promise<DiskSample | undefined> {
    const { disk, measureDiskSpace, replica } = this.#parts
    try {
      const [diskSpace, sizes] = await Promise.all([measureDiskSpace(), disk.sizes()])
      if (diskSpace === undefined) return undefined
      const freeBytes = this.#maxRecentTotal(diskSpace.freeBytes + sizes.fileBytes) - sizes.fileBytes
      const storeBytes = replica.store.tree.bytes
      return { freeBytes, rawFreeBytes: diskSpace.freeBytes, diskBytes: diskSpace.totalBytes, ...sizes, storeBytes }
    } catch (error) {
      // This is expected at shutdown, when the database is closed.
      this.#parts.log.debug({ err: error }, 'cannot determine the free disk space')
      return undefined
    }
  }

  #maxRecentTotal(bytes: number): number {
    const atMs = performance.now()
    this.#recentTotals = this.#recentTotals.filter((sum) => sum.bytes > bytes && atMs - sum.atMs <= SMOOTHING_WINDOW_MS)
    this.#recentTotals.push({ atMs, bytes })
    return (this.#recentTotals[0] as { readonly bytes: number }).bytes
  }

  #updateAlarm({ stage, limitedBy }: SpaceStatus): void {
    const { alarms } = this.#parts.replica
    const warn = (why: string): void => alarms.warn('MUSTER_LOW_SPACE', `${why}: delete keys, or give it more room`)
    if (this.#deferredRepair === 'damage') warn(NO_SPACE_AFTER_DAMAGE)
    else if (this.lacksSpaceForSnapshot) warn(NO_SPACE_FOR_COPY)
    else if (this.#allowance !== 'all') warn(ALLOWANCE_MESSAGES[this.#allowance])
    else if (stage === 'low' || stage === 'full') warn(STAGE_MESSAGES[limitedBy][stage])
    else alarms.clear('MUSTER_LOW_SPACE')
  }

  async #compact({ storeBytes, checkpointBytes, diskBytes }: DiskMeasurement): Promise<void> {
    const { disk, log, replica } = this.#parts
    const startMs = performance.now()
    const isUrgent = this.isBelowReserve && checkpointBytes > storeBytes
    const pauseMs = isUrgent
      ? URGENT_COMPACTION_PAUSE_MS
      : Math.max(this.#compactionTookMs * COMPACTION_PAUSE_FACTORS[this.stage], COMPACTION_PAUSE_MS_MIN)
    if (this.#compactingFromBytes !== undefined || startMs - this.#compactionEndedMs < pauseMs) return
    this.#compactingFromBytes = checkpointBytes
    try {
      // Recent deletes may not be in a checkpoint yet. Without deletes, waiting for a checkpoint would only add garbage.
      if (hasShrunk(storeBytes, this.#peakBytes)) await new Promise<void>((done) => replica.requestCheckpoint(done))
      const { writtenBytes } = disk
      // If that checkpoint was deferred, LevelDB still copies the deleted keys.
      const liveBytes = replica.store.tree.bytes + replica.store.tree.removedBytes
      const neededBytes = capReclaimCost(Math.min(liveBytes, checkpointBytes), diskBytes)
      const after = (await disk.compact(neededBytes)) ? await this.#measure() : undefined
      if (after !== undefined) {
        // Data that were deleted or overwritten during the compaction still take space.
        const garbageBytes = Math.min(disk.writtenBytes - writtenBytes, Math.max(0, after.checkpointBytes - liveBytes))
        this.#compacted = { ...after, storeBytes: liveBytes, checkpointBytes: after.checkpointBytes - garbageBytes }
        this.#peakBytes = Math.max(liveBytes, after.storeBytes)
      }
    } catch (error) {
      log.warn({ err: error }, 'the database could not free disk space')
    }
    this.#compactionEndedMs = performance.now()
    this.#compactionTookMs = this.#compactionEndedMs - startMs
    this.#compactingFromBytes = undefined
    void this.poll()
  }
}
