/**
 * How much room the store may take, and what follows when it is nearly used up. Pure.
 *
 * Owns: the numbers. `docs/capacity.md` tells them to operators. Leaves to others: looking at the disk (`disk-space.ts`), and refusing (the replica).
 */

import { reserveOf } from '../../disk/spare-space.ts'
import { CAPACITY_STAGES, type CapacityStage } from '../../peer/vitals.ts'
import type { MemberId } from '../../raft/types.ts'

/** The rule: a disk holds the reserve, and the store so many times. Once as it is saved, once for a new copy, and once for LevelDB's garbage. */
const COPIES = 3
/** Of the limit that follows from it. */
const WRITE_PART = 1 / 8
/** Before that, or before the quota, the warning comes: with so much left, or with this part of disk or quota. */
const WARNING_BYTES_MAX = 256 * 1024 * 1024
const WARNING_PART = 1 / 8
/** Of what makes a stage: so much more has to be free before it is left, or every other write would change it. */
const RELIEF_PART = 1 / 2
/** A smaller quota counts as this: log, history and tables need some room whatever is stored. */
const QUOTA_BYTES_MIN = 64 * 1024 * 1024

/** Of disk or quota: what the history of events, and the log, may each take at most. */
const SHARE_PART = 1 / 16
/** Of a quota: log and history count for at most so many such shares. */
const QUOTA_SHARES = 3
/** Of the checkpoint: less is not worth writing all of it again. */
const GARBAGE_PART = 1 / 8
const GARBAGE_BYTES_MIN = 256 * 1024

/** What was measured, all in bytes. */
export interface Measured {
  readonly freeBytes: number
  readonly diskBytes: number
  /** Of all files of the database. */
  readonly fileBytes: number
  /** Of those that hold the keys. */
  readonly checkpointBytes: number
  /** The size of the store, counted as for memory (`store/tree/footprint.ts`). */
  readonly storeBytes: number
}

/** Which bound is the nearer one. */
export type Bound = 'disk' | 'quota'

export interface Space {
  readonly stage: CapacityStage
  readonly bound: Bound
  /** Of disk or quota, until the store may not grow; negative when it is past that. */
  readonly leftBytes: number
}

/**
 * Whether the store may grow. The last stage, `out`, is decided in `write-allowance.ts`.
 *
 * @param quotaBytes 0 or less: none.
 * @param before The stage until now.
 */
export function judgeSpace(measured: Measured, quotaBytes: number, before: CapacityStage): Space {
  const { diskBytes, fileBytes, storeBytes } = measured
  const leftOnDisk = roomFor(measured) - Math.max(COPIES * storeBytes, fileBytes)
  const disk: Space = { stage: stageOf(leftOnDisk, warningOf(diskBytes), before), bound: 'disk', leftBytes: leftOnDisk }
  if (quotaBytes <= 0) return disk
  const taken = Math.max(quotaBytes, QUOTA_BYTES_MIN)
  // Clients cannot help garbage and second copies, so these use up no quota.
  const leftBytes = taken - Math.min(fileBytes, storeBytes + QUOTA_SHARES * shareOf(diskBytes, quotaBytes))
  const quota: Space = { stage: stageOf(leftBytes, warningOf(taken), before), bound: 'quota', leftBytes }
  return CAPACITY_STAGES.indexOf(quota.stage) >= CAPACITY_STAGES.indexOf(disk.stage) ? quota : disk
}

/** The size of the store that a disk is enough for, if nothing else is on it. */
export function diskLimitOf(diskBytes: number): number {
  return Math.floor((diskBytes - reserveOf(diskBytes)) / COPIES)
}

/** Whether a write is small enough for a disk with that limit. Each overwrite of it will pass through log, history and LevelDB's journal. */
export function fitsReserve(writeBytes: number, limitBytes: number): boolean {
  return writeBytes <= limitBytes * WRITE_PART
}

/**
 * Whether room is short enough, and the checkpoint likely to hold enough garbage, for a compaction.
 *
 * @param compacted what was measured after the last one.
 */
export function isCompactionDue(
  now: Measured,
  compacted: Measured | undefined,
  quotaBytes: number,
  stage: CapacityStage,
): boolean {
  const isOverQuota = quotaBytes > 0 && now.fileBytes > Math.max(quotaBytes, QUOTA_BYTES_MIN) * (1 - 2 * WARNING_PART)
  // The store may yet grow into the room that garbage takes, and a compaction needs room itself.
  const isShort = now.freeBytes < reserveOf(now.diskBytes) + now.checkpointBytes
  if (stage === 'ample' && !isOverQuota && !isShort) return false
  const liveBytes =
    compacted === undefined ? 0 : compacted.checkpointBytes * Math.min(1, now.storeBytes / compacted.storeBytes)
  return now.checkpointBytes - liveBytes > Math.max(now.checkpointBytes * GARBAGE_PART, GARBAGE_BYTES_MIN)
}

/**
 * Whether so much was deleted that a compaction should wait for a checkpoint.
 *
 * @param peakBytes The largest size of the store since the last compaction.
 */
export function hasShrunk(storeBytes: number, peakBytes: number): boolean {
  return storeBytes < peakBytes * (1 - GARBAGE_PART)
}

/** About what the files of the database can grow to, by disk and quota. */
export function boundOf(measured: Measured, quotaBytes: number): number {
  const byDisk = measured.fileBytes + Math.floor(Math.max(0, judgeSpace(measured, 0, 'ample').leftBytes) / COPIES)
  return quotaBytes <= 0 ? byDisk : Math.min(byDisk, Math.max(quotaBytes, QUOTA_BYTES_MIN))
}

/** What history and log may each take, in bytes: where the room for all data is small they must not fill it by themselves. */
export function shareOf(diskBytes: number, quotaBytes: number): number {
  const bytes = quotaBytes <= 0 ? diskBytes : Math.min(diskBytes, Math.max(quotaBytes, QUOTA_BYTES_MIN))
  return bytes * SHARE_PART
}

/**
 * Whether writes that grow the store have to be refused: one member is short of room, and without those that are there would be no
 * majority. As long as there is one, the others go on: one small disk does not stop a cluster.
 *
 * @param stageOf Undefined: it does not answer, and so is of no help either.
 */
export function isFull(voters: readonly MemberId[], stageOf: (id: MemberId) => CapacityStage | undefined): boolean {
  const stages = voters.map(stageOf)
  const withRoom = stages.filter((stage) => stage === 'ample' || stage === 'low').length
  return stages.some((stage) => stage === 'full' || stage === 'out') && withRoom * 2 <= voters.length
}

/** What other programs and the reserve leave of the disk. */
function roomFor({ freeBytes, fileBytes, diskBytes }: Measured): number {
  return freeBytes + fileBytes - reserveOf(diskBytes)
}

function warningOf(bytes: number): number {
  return Math.min(WARNING_BYTES_MAX, bytes * WARNING_PART)
}

/** @param margin The store is low on room from so much on. */
function stageOf(leftBytes: number, margin: number, before: CapacityStage): CapacityStage {
  const relief = margin * RELIEF_PART
  if (leftBytes <= (before === 'full' || before === 'out' ? relief : 0)) return 'full'
  return leftBytes <= (before === 'ample' ? margin : 2 * margin) ? 'low' : 'ample'
}
