/**
 * Computes how much disk space the store may use, and the capacity stage (ample, low, full) that results. Pure.
 *
 * The reserve is the part of the disk that the store leaves free for checkpoints and compactions. `docs/capacity.md` documents these
 * numbers. `disk-space.ts` measures the disk, and the replica rejects writes.
 */

import { reservedBytesOf } from '../../disk/spare-space.ts'
import { CAPACITY_STAGES, type CapacityStage } from '../../peer/vitals.ts'
import type { MemberId } from '../../raft/types.ts'

/** A disk must hold the reserve plus this many copies of the store: the saved one, a new copy, and LevelDB's garbage. */
const STORE_COPIES = 3
/** The largest single write, as a fraction of the store's size limit. */
const WRITE_FRACTION_MAX = 1 / 8
/** The warning starts when the space left falls to this many bytes, or to this fraction of disk or quota, whichever is less. */
const WARNING_BYTES_MAX = 256 * 1024 * 1024
const WARNING_FRACTION = 1 / 8
/** This fraction of the warning margin must be freed before `full` is left. Otherwise the stage would flap with every other write. */
const HYSTERESIS_FRACTION = 1 / 2
/** A smaller quota is raised to this, since log, history and tables need some space regardless of the data. */
const QUOTA_BYTES_MIN = 64 * 1024 * 1024

/** The fraction of disk or quota that the event history and the log may each use. */
const RETENTION_FRACTION = 1 / 16
/** Log and history together count against a quota for at most this many times `RETENTION_FRACTION`. */
const QUOTA_RETENTION_SHARES = 3
/** The fraction of the checkpoint that must be garbage for a compaction to be worthwhile. */
const GARBAGE_FRACTION = 1 / 8
const GARBAGE_BYTES_MIN = 256 * 1024

/** One measurement of the disk and the database. */
export interface DiskMeasurement {
  readonly freeBytes: number
  readonly diskBytes: number
  /** The size of all database files. */
  readonly fileBytes: number
  /** The size of the files that hold the keys. */
  readonly checkpointBytes: number
  /** The size of the store, counted as for memory (`store/tree/footprint.ts`). */
  readonly storeBytes: number
}

/** Which of the two limits is closer. */
export type LimitingResource = 'disk' | 'quota'

export interface SpaceStatus {
  /** How full the disk or the quota is: `ample`, `low`, `full` or `out`. */
  readonly stage: CapacityStage
  readonly limitedBy: LimitingResource
  /** The space left on the disk or in the quota until the store may no longer grow. Negative beyond that point. */
  readonly leftBytes: number
}

/**
 * Evaluates whether the store may grow. The stage beyond `full`, which is `out` (of space), is decided in `write-allowance.ts`.
 *
 * @param quotaBytes 0 or less means no quota.
 * @param before The previous stage.
 */
export function evaluateSpace(measured: DiskMeasurement, quotaBytes: number, before: CapacityStage): SpaceStatus {
  const { diskBytes, fileBytes, storeBytes } = measured
  const leftOnDisk = usableBytesOf(measured) - Math.max(STORE_COPIES * storeBytes, fileBytes)
  const disk: SpaceStatus = {
    stage: stageOf(leftOnDisk, warningMarginOf(diskBytes), before),
    limitedBy: 'disk',
    leftBytes: leftOnDisk,
  }
  if (quotaBytes <= 0) return disk
  const effectiveQuota = Math.max(quotaBytes, QUOTA_BYTES_MIN)
  // Clients have no control over garbage and second copies, so these do not count against the quota.
  const leftBytes =
    effectiveQuota - Math.min(fileBytes, storeBytes + QUOTA_RETENTION_SHARES * retentionShareOf(diskBytes, quotaBytes))
  const quota: SpaceStatus = {
    stage: stageOf(leftBytes, warningMarginOf(effectiveQuota), before),
    limitedBy: 'quota',
    leftBytes,
  }
  return CAPACITY_STAGES.indexOf(quota.stage) >= CAPACITY_STAGES.indexOf(disk.stage) ? quota : disk
}

/** The largest store that a disk can hold, if nothing else is on it. */
export function diskLimitOf(diskBytes: number): number {
  return Math.floor((diskBytes - reservedBytesOf(diskBytes)) / STORE_COPIES)
}

/** Whether a write is small enough for a disk with this store limit. Each overwrite passes through log, history and LevelDB's journal. */
export function isWithinWriteSizeLimit(writeBytes: number, limitBytes: number): boolean {
  return writeBytes <= limitBytes * WRITE_FRACTION_MAX
}

/**
 * Whether space is short enough, and the checkpoint likely to hold enough garbage, to justify a compaction.
 *
 * @param lastCompacted the measurement after the last compaction.
 */
export function isCompactionDue(
  measured: DiskMeasurement,
  lastCompacted: DiskMeasurement | undefined,
  quotaBytes: number,
  stage: CapacityStage,
): boolean {
  const isOverQuota =
    quotaBytes > 0 && measured.fileBytes > Math.max(quotaBytes, QUOTA_BYTES_MIN) * (1 - 2 * WARNING_FRACTION)
  // The store may still grow into the space that garbage occupies, and a compaction itself needs space.
  const isShort = measured.freeBytes < reservedBytesOf(measured.diskBytes) + measured.checkpointBytes
  if (stage === 'ample' && !isOverQuota && !isShort) return false
  const liveBytes =
    lastCompacted === undefined
      ? 0
      : lastCompacted.checkpointBytes * Math.min(1, measured.storeBytes / lastCompacted.storeBytes)
  return measured.checkpointBytes - liveBytes > Math.max(measured.checkpointBytes * GARBAGE_FRACTION, GARBAGE_BYTES_MIN)
}

/**
 * Whether so much was deleted that a compaction should wait for a checkpoint.
 *
 * @param peakBytes The largest size of the store since the last compaction.
 */
export function hasShrunk(storeBytes: number, peakBytes: number): boolean {
  return storeBytes < peakBytes * (1 - GARBAGE_FRACTION)
}

/** The approximate size to which the database files can grow, given disk and quota. */
export function maxDatabaseBytes(measured: DiskMeasurement, quotaBytes: number): number {
  const byDisk =
    measured.fileBytes + Math.floor(Math.max(0, evaluateSpace(measured, 0, 'ample').leftBytes) / STORE_COPIES)
  return quotaBytes <= 0 ? byDisk : Math.min(byDisk, Math.max(quotaBytes, QUOTA_BYTES_MIN))
}

/** The bytes that history and log may each use, so that they cannot fill a small disk or quota by themselves. */
export function retentionShareOf(diskBytes: number, quotaBytes: number): number {
  const bytes = quotaBytes <= 0 ? diskBytes : Math.min(diskBytes, Math.max(quotaBytes, QUOTA_BYTES_MIN))
  return bytes * RETENTION_FRACTION
}

/**
 * Whether writes that grow the store must be rejected: some member is full, and the members with free space are not a majority. While they
 * are a majority, writes continue, so one small disk does not stop a cluster.
 *
 * @param stageOf Returns undefined for a member that does not respond, which does not count as having space.
 */
export function isFull(voters: readonly MemberId[], stageOf: (id: MemberId) => CapacityStage | undefined): boolean {
  const stages = voters.map(stageOf)
  const withSpace = stages.filter((stage) => stage === 'ample' || stage === 'low').length
  return stages.some((stage) => stage === 'full' || stage === 'out') && withSpace * 2 <= voters.length
}

/** The disk space that remains after other programs' files and the reserve. */
function usableBytesOf({ freeBytes, fileBytes, diskBytes }: DiskMeasurement): number {
  return freeBytes + fileBytes - reservedBytesOf(diskBytes)
}

function warningMarginOf(bytes: number): number {
  return Math.min(WARNING_BYTES_MAX, bytes * WARNING_FRACTION)
}

/** @param margin The stage is `low` when this many bytes or fewer are left. */
function stageOf(leftBytes: number, margin: number, before: CapacityStage): CapacityStage {
  const hysteresis = margin * HYSTERESIS_FRACTION
  if (leftBytes <= (before === 'full' || before === 'out' ? hysteresis : 0)) return 'full'
  return leftBytes <= (before === 'ample' ? margin : 2 * margin) ? 'low' : 'ample'
}
