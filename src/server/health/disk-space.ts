/**
 * The room that this member has for its data, watched while it is used up.
 *
 * Owns: when the disk is looked at, the stage that follows, the warning, and giving back what deletes have freed: LevelDB keeps the bytes of
 * deleted keys until it happens to write their tables anew. Leaves to others: the numbers (`disk-space-rules.ts`, `write-allowance.ts`), and what the members'
 * stages mean together (`peer-vitals.ts`).
 */

import type { Database } from '../../disk/database.ts'
import { reserveOf } from '../../disk/spare-space.ts'
import type { DiskSpace } from '../../disk/usage.ts'
import type { CapacityStage, WriteAllowance } from '../../peer/vitals.ts'
import { every } from '../../platform/every.ts'
import type { Log } from '../../platform/logger.ts'
import type { Alarms } from '../../replica/health/alarms.ts'
import type { Replica } from '../../replica/replica.ts'
import type { CheckpointCapacity } from '../../replica/saving/checkpoints.ts'
import {
  type Bound,
  boundOf,
  diskLimitOf,
  hasShrunk,
  isCompactionDue,
  judgeSpace,
  type Measured,
  type Space,
  shareOf,
} from './disk-space-rules.ts'
import {
  allowanceOf,
  boundReclaimCost,
  type DiskBudget,
  estimateUnsaved,
  fitsCheckpoint,
  fitsLog,
  type UnsavedStore,
  WRITE_AMPLIFICATION,
} from './write-allowance.ts'

/** Others fill disks too. Milliseconds. */
const POLL_INTERVAL_MS = 1_000
/**
 * LevelDB writes tables anew before it removes the old ones. So the disk seems fuller than it is for a moment, and what counts is the most
 * that disk and data had together within this time. Milliseconds.
 */
const DIP_MS_MAX = 3_000
/** The disk is looked at again after writes of this part of what is left: a byte goes into the log, the checkpoint and perhaps the history. */
const LOOK_PART = 1 / 16
const LOOK_BYTES_MIN = 256 * 1024
/** Compaction rests so many times as long as it took, and at least so long. Who waits for room waits for it. */
const REST_SHARES = { ample: 10, low: 10, full: 1, out: 1 } as const satisfies Record<CapacityStage, number>
const REST_MS_MIN = 500
/** While garbage is using up the reserve. */
const URGENT_REST_MS = 20
/** A record of the log takes whole sectors. */
const RECORD_OVERHEAD_BYTES = 512

export interface SpaceParts {
  readonly replica: {
    readonly alarms: Pick<Alarms, 'warn' | 'clear'>
    readonly store: UnsavedStore
  } & Pick<Replica, 'requestCheckpoint'>
  readonly disk: Pick<Database, 'writtenBytes' | 'sizes' | 'compact' | 'lacksSpace'>
  readonly log: Log
  /** 0 or less: none. */
  readonly quotaBytes: number
  readonly eventHistoryBytes: number
  /** Of the disk. Undefined: it does not tell. */
  room(): Promise<DiskSpace | undefined>
  /** The stage, the allowance or the size of the disk has changed. */
  changed(): void
}

const WHY = {
  disk: {
    low: 'the disk of this member is filling up',
    full: 'the disk of this member is nearly full, counting the room that snapshots and compactions need',
  },
  quota: {
    low: 'the data of this member come close to --quota-backend-bytes',
    full: 'the data of this member have reached --quota-backend-bytes',
  },
} as const satisfies Record<Bound, Record<Exclude<CapacityStage, 'ample' | 'out'>, string>>

const WHY_OUT = {
  small: 'the disk of this member has almost no room left to compact its data, so it refuses large writes',
  deletes: 'the disk of this member is full, so it takes no changes except deletes',
} as const satisfies Record<Exclude<WriteAllowance, 'all'>, string>

const NO_COPY =
  'this member cannot catch up or repair its data, because its disk has no room for a second copy of the keys'

const HISTORY_DISCARDED =
  'past events are discarded, because the disk has no room to save them: keys are not affected. Give this member more room to keep its history'

interface Sample extends Measured {
  /** Without the smoothing of `DIP_MS_MAX`, which hides for some seconds that another program has filled the disk. */
  readonly rawFreeBytes: number
}

/** The budget of a disk on which less than the reserve is free, with the counters of the moment at which it was measured. */
interface Shortage extends DiskBudget {
  /** `reclaimCostBytes` without the history. */
  readonly keysOnlyCostBytes: number
  /** More than half of the store was deleted since the last checkpoint. */
  readonly isMostlyDeleted: boolean
  readonly writtenBytes: number
  readonly unsavedBytes: number
}

export class SpaceWatch {
  readonly #parts: SpaceParts
  #space: Space = { stage: 'ample', bound: 'disk', leftBytes: 0 }
  #measured: Measured | undefined
  #hasLooked = false
  #shortage: Shortage | undefined
  #allowance: WriteAllowance = 'all'
  /** Of the writes that were let in since the last measurement began. */
  #claimedBytes = 0
  /** What is free and what the data take, added up: the latest sums, of which an older one is larger than any that follows. */
  #sums: { readonly atMs: number; readonly bytes: number }[] = []
  #isLooking = false
  /** When the disk is looked at again whatever the time is. */
  #lookAtBytes = 0
  /** The size of the checkpoint when the running compaction began. */
  #compactingFromBytes: number | undefined
  #compacted: Measured | undefined
  /** The largest store since the last compaction. Before the first, the log may have had any deletes. */
  #peakBytes = Number.POSITIVE_INFINITY
  /** The last compaction. */
  #tookMs = 0
  #endedMs = Number.NEGATIVE_INFINITY
  #stopping: AbortSignal | undefined

  constructor(parts: SpaceParts) {
    this.#parts = parts
  }

  get stage(): CapacityStage {
    return this.#allowance === 'all' ? this.#space.stage : 'out'
  }

  get allowance(): WriteAllowance {
    return this.#allowance
  }

  /** A snapshot or a repair did not fit. */
  get lacksRoomForCopy(): boolean {
    return this.#parts.disk.lacksSpace
  }

  /** Less than the reserve is free. */
  get isShort(): boolean {
    return this.#shortage !== undefined
  }

  /** What the store can grow to. Undefined: not known yet. */
  get boundBytes(): number | undefined {
    return this.#measured && boundOf(this.#measured, this.#parts.quotaBytes)
  }

  /** The size of the store that this disk is enough for. Undefined: not known. */
  get limitBytes(): number | undefined {
    return this.#measured && diskLimitOf(this.#measured.diskBytes)
  }

  begin(stopping: AbortSignal): void {
    this.#stopping = stopping
    every(POLL_INTERVAL_MS, stopping, () => this.poll())
    void this.poll()
  }

  /** A write reached the disk. */
  written(): void {
    if (this.#parts.disk.writtenBytes >= this.#lookAtBytes) void this.poll()
  }

  /**
   * Sets space aside for a write until the next measurement, so that a burst cannot overrun the disk between two of them.
   *
   * @param mustFitCheckpoint False if room in the log is enough: for a delete, and for an entry that the leader has appended already.
   * @returns false if it does not fit.
   */
  claim(bytes: number, mustFitCheckpoint: boolean): boolean {
    const shortage = this.#shortage
    if (shortage === undefined) return true
    const amplification = mustFitCheckpoint ? WRITE_AMPLIFICATION : 1
    const usedBytes = Math.max(this.#claimedBytes * amplification, this.#writtenSince(shortage))
    const freeBytes = shortage.freeBytes - usedBytes - bytes * amplification - RECORD_OVERHEAD_BYTES
    const fits = (mustFitCheckpoint ? fitsCheckpoint : fitsLog)({ ...shortage, freeBytes })
    if (fits) this.#claimedBytes += bytes
    return fits
  }

  /** Called just before a checkpoint is cut. */
  roomForCheckpoint(): CheckpointCapacity {
    const shortage = this.#shortage
    // A start replays the changes that a full disk kept out of the last checkpoint. They may still not fit.
    if (shortage === undefined) return this.#hasLooked ? 'enough' : 'none'
    const appliedBytes = Math.max(0, this.#parts.replica.store.unsavedBytes - shortage.unsavedBytes)
    const freeBytes = shortage.freeBytes - this.#writtenSince(shortage) - appliedBytes
    if (fitsCheckpoint({ ...shortage, freeBytes })) return 'enough'
    const { keysOnlyCostBytes: reclaimCostBytes, isMostlyDeleted } = shortage
    // The events of deletes hold the deleted values. If they had to fit too, deleting more keys would never help.
    if (!isMostlyDeleted || !fitsCheckpoint({ ...shortage, freeBytes, reclaimCostBytes })) return 'none'
    this.#parts.log.warn({}, HISTORY_DISCARDED)
    return 'keysOnly'
  }

  async poll(): Promise<void> {
    if (this.#isLooking || this.#stopping?.aborted) return
    this.#isLooking = true
    this.#lookAtBytes = Number.POSITIVE_INFINITY
    const claimedBytes = this.#claimedBytes
    const { writtenBytes } = this.#parts.disk
    const measured = await this.#measure()
    this.#isLooking = false
    this.#hasLooked = true
    if (measured === undefined || this.#stopping?.aborted) return
    const { quotaBytes } = this.#parts
    const isResized = measured.diskBytes !== this.#measured?.diskBytes
    this.#measured = measured
    this.#peakBytes = Math.max(this.#peakBytes, measured.storeBytes)
    const { stage, allowance } = this
    const now = judgeSpace(measured, quotaBytes, stage)
    this.#space = now
    this.#claimedBytes -= claimedBytes
    this.#shortage = this.#shortageOf(measured, writtenBytes)
    this.#allowance = this.#shortage === undefined ? 'all' : allowanceOf(this.#shortage, allowance)
    this.#lookAtBytes = this.#parts.disk.writtenBytes + Math.max(now.leftBytes * LOOK_PART, LOOK_BYTES_MIN)
    this.#tell(now)
    if (this.stage !== stage || this.#allowance !== allowance || isResized) this.#parts.changed()
    if (isCompactionDue(measured, this.#compacted, quotaBytes, this.stage)) void this.#compact(measured)
  }

  #shortageOf(measured: Sample, writtenBytes: number): Shortage | undefined {
    const { diskBytes, rawFreeBytes: freeBytes, storeBytes, checkpointBytes } = measured
    if (freeBytes >= reserveOf(diskBytes)) return undefined
    const { replica, quotaBytes, eventHistoryBytes } = this.#parts
    const { store } = replica
    const { rowBytes, eventBytes } = estimateUnsaved(store, Math.min(eventHistoryBytes, shareOf(diskBytes, quotaBytes)))
    const mergeBytes = Math.min(storeBytes, checkpointBytes + rowBytes)
    // What a running compaction has written is missing from the free space already.
    const mergedBytes = Math.min(
      mergeBytes,
      Math.max(0, checkpointBytes - (this.#compactingFromBytes ?? checkpointBytes)),
    )
    const costOf = (bytes: number): number => Math.max(0, boundReclaimCost(bytes, diskBytes) - mergedBytes)
    return {
      diskBytes,
      freeBytes,
      reclaimCostBytes: costOf(rowBytes + eventBytes + mergeBytes),
      keysOnlyCostBytes: costOf(rowBytes + mergeBytes),
      isMostlyDeleted: store.tree.removedBytes > storeBytes,
      writtenBytes,
      unsavedBytes: store.unsavedBytes,
    }
  }

  #writtenSince({ writtenBytes }: Shortage): number {
    return this.#parts.disk.writtenBytes - writtenBytes
  }

  async #measure(): Promise<Sample | undefined> {
    const { disk, room, replica } = this.#parts
    try {
      const [found, sizes] = await Promise.all([room(), disk.sizes()])
      if (found === undefined) return undefined
      const freeBytes = this.#highestSum(found.freeBytes + sizes.fileBytes) - sizes.fileBytes
      const storeBytes = replica.store.tree.bytes
      return { freeBytes, rawFreeBytes: found.freeBytes, diskBytes: found.allBytes, ...sizes, storeBytes }
    } catch (error) {
      // It is closed at the end of a member.
      this.#parts.log.debug({ err: error }, 'cannot determine the free disk space')
      return undefined
    }
  }

  #highestSum(bytes: number): number {
    const atMs = performance.now()
    this.#sums = this.#sums.filter((sum) => sum.bytes > bytes && atMs - sum.atMs <= DIP_MS_MAX)
    this.#sums.push({ atMs, bytes })
    return (this.#sums[0] as { readonly bytes: number }).bytes
  }

  #tell({ stage, bound }: Space): void {
    const { alarms } = this.#parts.replica
    const warn = (why: string): void => alarms.warn('MUSTER_LOW_SPACE', `${why}: delete keys, or give it more room`)
    if (this.lacksRoomForCopy) warn(NO_COPY)
    else if (this.#allowance !== 'all') warn(WHY_OUT[this.#allowance])
    else if (stage === 'low' || stage === 'full') warn(WHY[bound][stage])
    else alarms.clear('MUSTER_LOW_SPACE')
  }

  async #compact({ storeBytes, checkpointBytes, diskBytes }: Measured): Promise<void> {
    const { disk, log, replica } = this.#parts
    const startMs = performance.now()
    const isUrgent = this.isShort && checkpointBytes > storeBytes
    const restMs = isUrgent ? URGENT_REST_MS : Math.max(this.#tookMs * REST_SHARES[this.stage], REST_MS_MIN)
    if (this.#compactingFromBytes !== undefined || startMs - this.#endedMs < restMs) return
    this.#compactingFromBytes = checkpointBytes
    try {
      // What was deleted a moment ago may be in no checkpoint yet. Without deletes, waiting for one would only add garbage.
      if (hasShrunk(storeBytes, this.#peakBytes)) await new Promise<void>((done) => replica.requestCheckpoint(done))
      const { writtenBytes } = disk
      // If that checkpoint was deferred, LevelDB still copies the deleted keys.
      const liveBytes = replica.store.tree.bytes + replica.store.tree.removedBytes
      const neededBytes = boundReclaimCost(Math.min(liveBytes, checkpointBytes), diskBytes)
      const after = (await disk.compact(neededBytes)) ? await this.#measure() : undefined
      if (after !== undefined) {
        // What was deleted or overwritten meanwhile is still there.
        const garbageBytes = Math.min(disk.writtenBytes - writtenBytes, Math.max(0, after.checkpointBytes - liveBytes))
        this.#compacted = { ...after, storeBytes: liveBytes, checkpointBytes: after.checkpointBytes - garbageBytes }
        this.#peakBytes = Math.max(liveBytes, after.storeBytes)
      }
    } catch (error) {
      log.warn({ err: error }, 'the database could not free disk space')
    }
    this.#endedMs = performance.now()
    this.#tookMs = this.#endedMs - startMs
    this.#compactingFromBytes = undefined
    void this.poll()
  }
}
