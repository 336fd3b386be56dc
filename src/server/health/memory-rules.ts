/**
 * How much of a member's memory the store may take, and what follows as it comes close. Pure.
 *
 * Owns: the numbers. `docs/capacity.md` tells them to operators, with the measurements behind them. Leaves to others: how much memory there is
 * (`platform/supervisor/memory-limit.ts`), counting the store (`store/tree/footprint.ts`), watching it (`memory.ts`).
 */
import type { CapacityStage } from '../../peer/vitals.ts'

const MIB = 1024 * 1024

/** Node.js, the code and LevelDB take this much whatever is stored. */
const RESERVE_BYTES = 256 * MIB
/** Of the rest. A member that receives a snapshot holds the store twice, and the last third is for the catalog, garbage, the log and requests. */
const STORE_PART = 1 / 3
/** Of all memory: a member that has little more than the reserve still holds a small store. */
const STORE_PART_MIN = 1 / 8

/** Sizes of the store, as multiples of its limit. */
const WARNING_FROM = 3 / 4
/** So much has to be deleted before a stage is left, or every other write would change it. */
const RELIEF = 1 / 64
/** Only the clients of a member that does not know the limit get it so far. */
const OUT_FROM = 2
/** No member knows what the others have let in, so together they may take the store so far past its limit. */
const EXCESS_MAX = 1 / 8
/** The store in use and a snapshot together. */
const WITH_SNAPSHOT_MAX = 2 * (1 + EXCESS_MAX)
/** While all members together have let in so much that is not applied yet, further writes wait. */
const PENDING_MAX = 1 / 16
/** A transaction is held so many times: rehearsed, made, and on its way into a checkpoint. */
const WRITE_COPIES = 3
/** Of all memory: a member may always hold so much. Data from before the limits may be that large, and have to load. */
const HELD_PART_MIN = 1 / 2

/** Of all memory: each queue of writes, and the log, which may grow to four times its part. */
const QUEUE_PART = 1 / 16
const LOG_PART = 1 / 32
/** Two of the largest requests fit into any queue. */
const QUEUE_BYTES_MIN = 32 * MIB
/** Commands that one turn applies. Each directory of a deep key is a node with its whole path: up to 128 times the command. */
const TURN_PART = 1 / 4096

/** Of all memory: what the catalog keeps beside its entries, which take less than their keys do. */
const CATALOG_PART = 1 / 64
/** The two keys of an instance that an agent has registered take at least so much of the store. Watching it for mass expiry takes a third of that. */
const INSTANCE_BYTES_MIN = 750

/** The size of the store from which it may not grow. */
export function storeLimitOf(memoryBytes: number): number {
  return Math.floor(Math.max((memoryBytes - RESERVE_BYTES) * STORE_PART, memoryBytes * STORE_PART_MIN))
}

/** Up to `full`. @param before The stage until now. */
export function judgeMemory(storeBytes: number, limitBytes: number, before: CapacityStage): CapacityStage {
  const used = storeBytes / limitBytes
  if (used >= (before === 'full' || before === 'out' ? 1 - RELIEF : 1)) return 'full'
  return used >= (before === 'ample' ? WARNING_FROM : WARNING_FROM - RELIEF) ? 'low' : 'ample'
}

/** What the writes that one member waits for may add. @param leftBytes Up to the limit. */
export function pendingBytesMax(leftBytes: number, limitBytes: number, voters: number): number {
  return Math.min(leftBytes, limitBytes * PENDING_MAX) / voters
}

/** The most that one write may add. Each voter may let in such a one at the same moment. */
export function writeBytesMax(leftBytes: number, limitBytes: number, voters: number): number {
  return (leftBytes + limitBytes * EXCESS_MAX) / Math.max(voters, WRITE_COPIES)
}

/** Whether a member has to stop taking changes, to stay alive. */
export function isOut(storeBytes: number, memoryBytes: number): boolean {
  return storeBytes >= Math.max(storeLimitOf(memoryBytes) * OUT_FROM, memoryBytes * HELD_PART_MIN)
}

export function fitsWithSnapshot(storeBytes: number, snapshotBytes: number, memoryBytes: number): boolean {
  const heldBytesMax = Math.max(storeLimitOf(memoryBytes) * WITH_SNAPSHOT_MAX, memoryBytes * HELD_PART_MIN)
  return storeBytes + snapshotBytes <= heldBytesMax
}

/** Instances that are watched for mass expiry. */
export function leasesMaxOf(memoryBytes: number): number {
  return Math.floor(storeLimitOf(memoryBytes) / INSTANCE_BYTES_MIN)
}

/** What the other holders of memory may take at most, in bytes. Their own bounds apply where those are lower. */
export function memorySharesOf(memoryBytes: number): Readonly<Record<'queue' | 'log' | 'turn' | 'catalog', number>> {
  return {
    queue: Math.max(Math.floor(memoryBytes * QUEUE_PART), QUEUE_BYTES_MIN),
    log: Math.floor(memoryBytes * LOG_PART),
    turn: Math.ceil(memoryBytes * TURN_PART),
    catalog: Math.floor(memoryBytes * CATALOG_PART),
  }
}
