/**
 * Computes how much of a member's memory the store may use, and the capacity stage that results: `ample`, `low`, `full` (the store may not
 * grow) or `out` (out of memory). Pure.
 *
 * `docs/capacity.md` documents these numbers and the measurements behind them. `memory.ts` applies them.
 */
import type { CapacityStage } from '../../peer/vitals.ts'

const MIB = 1024 * 1024

/** Node.js, the code and LevelDB need this much regardless of the data. */
const RESERVE_BYTES = 256 * MIB
/**
 * The store's fraction of the remaining memory. A member that receives a snapshot holds the store twice, and the last third is for the
 * catalog, garbage, the log and requests.
 */
const STORE_FRACTION = 1 / 3
/** The store's minimum fraction of total memory, so that a member with little more than the reserve can still hold a small store. */
const STORE_FRACTION_MIN = 1 / 8

/** The store size at which the warning starts. This and the following thresholds are multiples of the store's limit. */
const WARNING_THRESHOLD = 3 / 4
/** This much must be deleted before a stage is left. Otherwise the stage would flap with every other write. */
const HYSTERESIS = 1 / 64
/** The threshold of the stage `out`. Only writes through a member that does not enforce the limit can reach it. */
const OUT_OF_MEMORY_THRESHOLD = 2
/** Members admit writes independently, so together they may exceed the limit by this much. */
const OVERSHOOT_FRACTION_MAX = 1 / 8
/** The limit for the current store and an incoming snapshot together. */
const WITH_SNAPSHOT_FACTOR_MAX = 2 * (1 + OVERSHOOT_FRACTION_MAX)
/** Further writes wait while the members together have admitted this much that is not applied yet. */
const PENDING_FRACTION_MAX = 1 / 16
/** A transaction is in memory this many times: in the dry run, applied, and on its way into a checkpoint. */
const WRITE_COPIES = 3
/**
 * A member may always use this fraction of total memory for the store. Data that predate the limits may be that large, and must still load.
 */
const ALWAYS_ALLOWED_FRACTION = 1 / 2

/** The fractions of total memory for each write queue, and for the log, which may grow to four times its fraction. */
const QUEUE_FRACTION = 1 / 16
const LOG_FRACTION = 1 / 32
/** Two of the largest requests fit into any queue. */
const QUEUE_BYTES_MIN = 32 * MIB
/**
 * The fraction of total memory for the commands that one replica iteration applies. Each directory of a deep key is a node with its whole
 * path, so the result can be 128 times the command's size.
 */
const ITERATION_FRACTION = 1 / 4096

/** The fraction of total memory for the catalog's data other than its entries, which are smaller than their keys. */
const CATALOG_FRACTION = 1 / 64
/**
 * The minimum size in the store of the two keys of an instance that an agent has registered. Tracking the instance for mass expiry takes a
 * third of that.
 */
const INSTANCE_BYTES_MIN = 750

/** The size at which the store may no longer grow. */
export function storeLimitOf(memoryBytes: number): number {
  return Math.floor(Math.max((memoryBytes - RESERVE_BYTES) * STORE_FRACTION, memoryBytes * STORE_FRACTION_MIN))
}

/** Returns at most `full`. @param before The previous stage. */
export function memoryStageOf(storeBytes: number, limitBytes: number, before: CapacityStage): CapacityStage {
  const used = storeBytes / limitBytes
  if (used >= (before === 'full' || before === 'out' ? 1 - HYSTERESIS : 1)) return 'full'
  return used >= (before === 'ample' ? WARNING_THRESHOLD : WARNING_THRESHOLD - HYSTERESIS) ? 'low' : 'ample'
}

/** How much one member's pending writes may add in total. @param leftBytes The space left below the limit. */
export function pendingBytesMax(leftBytes: number, limitBytes: number, voters: number): number {
  return Math.min(leftBytes, limitBytes * PENDING_FRACTION_MAX) / voters
}

/** The most that one write may add. Every voter may admit such a write at the same moment. */
export function writeBytesMax(leftBytes: number, limitBytes: number, voters: number): number {
  return (leftBytes + limitBytes * OVERSHOOT_FRACTION_MAX) / Math.max(voters, WRITE_COPIES)
}

/** Whether a member must stop accepting changes to avoid running out of memory. */
export function isOutOfMemory(storeBytes: number, memoryBytes: number): boolean {
  return (
    storeBytes >= Math.max(storeLimitOf(memoryBytes) * OUT_OF_MEMORY_THRESHOLD, memoryBytes * ALWAYS_ALLOWED_FRACTION)
  )
}

export function fitsWithSnapshot(storeBytes: number, snapshotBytes: number, memoryBytes: number): boolean {
  const totalBytesMax = Math.max(
    storeLimitOf(memoryBytes) * WITH_SNAPSHOT_FACTOR_MAX,
    memoryBytes * ALWAYS_ALLOWED_FRACTION,
  )
  return storeBytes + snapshotBytes <= totalBytesMax
}

/** The maximum number of instances that are tracked for mass expiry. */
export function trackedInstancesMaxOf(memoryBytes: number): number {
  return Math.floor(storeLimitOf(memoryBytes) / INSTANCE_BYTES_MIN)
}

/**
 * The memory limits of the other consumers, in bytes. `iteration` is for one iteration of the replica loop. Each consumer's own limit
 * applies if it is lower.
 */
export function memorySharesOf(
  memoryBytes: number,
): Readonly<Record<'queue' | 'log' | 'iteration' | 'catalog', number>> {
  return {
    queue: Math.max(Math.floor(memoryBytes * QUEUE_FRACTION), QUEUE_BYTES_MIN),
    log: Math.floor(memoryBytes * LOG_FRACTION),
    iteration: Math.ceil(memoryBytes * ITERATION_FRACTION),
    catalog: Math.floor(memoryBytes * CATALOG_FRACTION),
  }
}
