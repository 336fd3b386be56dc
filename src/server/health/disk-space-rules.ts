/**
 * How much room the store may take, and what follows when it is nearly used up. Pure.
 *
 * Owns: the numbers. `docs/limits.md` tells them to operators. Leaves to others: looking at the disk (`disk-space.ts`), and refusing (the replica).
 */
import { ROOM_STAGES, type RoomStage } from '../../peer/vitals.ts'
import type { MemberId } from '../../raft/types.ts'

/**
 * What stays free on the disk when the store may not grow any more: for the log and the history, which grow by deletes too, and for LevelDB,
 * which writes tables anew before it removes the old ones. It may do so with all tables of a small store at once: a small disk keeps half.
 */
const RESERVE_BYTES_MAX = 256 * 1024 * 1024
const RESERVE_PART = 1 / 2
/** Before that, or before the quota, the warning comes: with so much left, or with this part of disk or quota. */
const WARNING_BYTES_MAX = 256 * 1024 * 1024
const WARNING_PART = 1 / 8
/** Of the reserve: with less free a member takes nothing more from the log, while others go on. */
const LAST_PART = 1 / 4
/** Of what makes a stage: so much more has to be free before it is left, or every other write would change it. */
const RELIEF_PART = 1 / 2
/** A smaller quota counts as this: log, history and tables need some room whatever is stored. */
const QUOTA_BYTES_MIN = 64 * 1024 * 1024

/** Of disk or quota: what the history of events, and the log, may each take at most. */
const SHARE_PART = 1 / 16

/** What was measured, all in bytes. */
export interface Measured {
  readonly freeBytes: number
  readonly diskBytes: number
  /** Of the database. */
  readonly storeBytes: number
}

/** Which bound is the nearer one. */
export type Bound = 'disk' | 'quota'

export interface Space {
  readonly stage: RoomStage
  readonly bound: Bound
  /** What the store may still grow by; negative when it is past that. */
  readonly leftBytes: number
}

/** @param quotaBytes 0 or less: none. @param before The stage until now. */
export function judgeSpace(
  { freeBytes, diskBytes, storeBytes }: Measured,
  quotaBytes: number,
  before: RoomStage,
): Space {
  const reserve = reserveOf(diskBytes)
  const leftOnDisk = freeBytes - reserve
  const disk: Space = { stage: stageOf(leftOnDisk, warningOf(diskBytes), before), bound: 'disk', leftBytes: leftOnDisk }
  const relief = before === 'out' ? reserve * LAST_PART * RELIEF_PART : 0
  if (freeBytes < reserve * LAST_PART + relief) return { ...disk, stage: 'out' }
  if (quotaBytes <= 0) return disk
  const taken = Math.max(quotaBytes, QUOTA_BYTES_MIN)
  const leftBytes = taken - storeBytes
  const quota: Space = { stage: stageOf(leftBytes, warningOf(taken), before), bound: 'quota', leftBytes }
  return ROOM_STAGES.indexOf(quota.stage) >= ROOM_STAGES.indexOf(disk.stage) ? quota : disk
}

/** What the store can grow to, by disk and quota. */
export function boundOf({ freeBytes, diskBytes, storeBytes }: Measured, quotaBytes: number): number {
  const byDisk = storeBytes + Math.max(0, freeBytes - reserveOf(diskBytes))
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
export function isFull(voters: readonly MemberId[], stageOf: (id: MemberId) => RoomStage | undefined): boolean {
  const stages = voters.map(stageOf)
  const withRoom = stages.filter((stage) => stage === 'ample' || stage === 'low').length
  return stages.some((stage) => stage === 'full' || stage === 'out') && withRoom * 2 <= voters.length
}

function reserveOf(bytes: number): number {
  return Math.min(RESERVE_BYTES_MAX, bytes * RESERVE_PART)
}

function warningOf(bytes: number): number {
  return Math.min(WARNING_BYTES_MAX, bytes * WARNING_PART)
}

/** @param margin The store is low on room from so much on. */
function stageOf(leftBytes: number, margin: number, before: RoomStage): RoomStage {
  const relief = margin * RELIEF_PART
  if (leftBytes <= (before === 'full' || before === 'out' ? relief : 0)) return 'full'
  return leftBytes <= (before === 'ample' ? margin : 2 * margin) ? 'low' : 'ample'
}
