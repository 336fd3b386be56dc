/**
 * Manages free disk space for work that needs a second copy of the keys: a new checkpoint generation, a compaction or a scrub (the
 * background check for damage).
 *
 * Such jobs run one at a time, and none may fill the disk. `server/health/disk-space-rules.ts` stops the store from growing while there is
 * still space for them.
 */
import { StoreError } from '../store/errors.ts'
import type { DiskSpace } from './usage.ts'

const MIB = 1024 * 1024
const RESERVE_BYTES_MAX = 256 * MIB
const RESERVE_FRACTION = 1 / 2
/** The floor (`freeSpaceFloorOf`), as a fraction of the reserved space. */
const FLOOR_FRACTION = 1 / 4
/** The compaction margin, as a fraction of the floor. */
const COMPACTION_MARGIN_FRACTION = 1 / 8
/** A copy that did not fit is retried once the free space has grown by this factor. */
const RETRY_GROWTH_FACTOR = 17 / 16
/** A copy is also retried after a backoff, since the store may have shrunk. The backoff doubles each time. */
const BACKOFF_MS_MIN = 30_000
const BACKOFF_MS_MAX = 600_000

/** The space that the store leaves free for the log and the history, which grow even on deletes. */
export function reservedBytesOf(diskBytes: number): number {
  return Math.min(RESERVE_BYTES_MAX, diskBytes * RESERVE_FRACTION)
}

/** The free space that only the log and checkpoints may use. */
export function freeSpaceFloorOf(diskBytes: number): number {
  return reservedBytesOf(diskBytes) * FLOOR_FRACTION
}

/** The space that a compaction must leave free. It is far below the floor, since a compaction reclaims space. */
export function compactionMarginOf(diskBytes: number): number {
  return freeSpaceFloorOf(diskBytes) * COMPACTION_MARGIN_FRACTION
}

/** Call before writing `bytes` more bytes of a copy. @throws StoreError MUSTER_DISK_FAILED if they do not fit. */
export type RequireSpace = (bytes: number) => Promise<void>

export class SpareSpace {
  readonly #getDiskSpace: () => Promise<DiskSpace | undefined>
  /** Never rejects. */
  #queue: Promise<unknown> = Promise.resolve()
  #jobCount = 0
  /** The last copy that did not fit, with the free space at its start. */
  #lastFailure: { readonly freeBytes: number; readonly atMs: number; readonly backoffMs: number } | undefined

  /** @param getDiskSpace If it returns undefined, everything is assumed to fit. */
  constructor(getDiskSpace: () => Promise<DiskSpace | undefined>) {
    this.#getDiskSpace = getDiskSpace
  }

  get isInUse(): boolean {
    return this.#jobCount > 0
  }

  /** Another job is waiting, so the running job should hurry. */
  get hasWaiters(): boolean {
    return this.#jobCount > 1
  }

  /** Whether the last copy did not fit and is still being retried. */
  get isFullWriteBlocked(): boolean {
    return (
      this.#lastFailure !== undefined && performance.now() - this.#lastFailure.atMs < 2 * this.#lastFailure.backoffMs
    )
  }

  runExclusive<T>(work: () => Promise<T>): Promise<T> {
    this.#jobCount += 1
    const done = this.#queue.then(work).finally(() => {
      this.#jobCount -= 1
    })
    this.#queue = done.catch(() => {})
    return done
  }

  /**
   * Makes a checkpoint wait for the running jobs while space is short. Otherwise overwrites would create garbage faster than it can be
   * compacted. A compaction that is queued in the meantime also runs first.
   */
  async waitIfLowOnSpace(): Promise<void> {
    while (this.isInUse) {
      const space = await this.#getDiskSpace()
      if (space === undefined || space.freeBytes >= reservedBytesOf(space.totalBytes)) return
      await this.runExclusive(async () => {})
    }
  }

  /** Whether a compaction may write this many bytes. */
  async canFit(bytes: number): Promise<boolean> {
    const space = await this.#getDiskSpace()
    return space === undefined || space.freeBytes - bytes >= compactionMarginOf(space.totalBytes)
  }

  /**
   * Starts the space checks for a new generation. Its compressed size is not known in advance, so space is checked chunk by chunk.
   *
   * @param freesSpace The generation replaces a far larger one, so it needs only the margin of a compaction, and never waits for a backoff.
   */
  beginFullWrite(freesSpace = false): RequireSpace {
    let firstFreeBytes: number | undefined
    let copiedBytes = 0
    return async (bytes) => {
      const space = await this.runExclusive(this.#getDiskSpace)
      if (space === undefined) return
      if (freesSpace && space.freeBytes - bytes >= compactionMarginOf(space.totalBytes)) return
      firstFreeBytes ??= space.freeBytes
      copiedBytes += bytes
      const last = this.#lastFailure
      const atMs = performance.now()
      const isTooSoon =
        last !== undefined && atMs - last.atMs < last.backoffMs && firstFreeBytes < last.freeBytes * RETRY_GROWTH_FACTOR
      if (isTooSoon) throw noSpaceError(firstFreeBytes)
      // A small state may still be written on a large disk that other programs have nearly filled.
      if (space.freeBytes - bytes >= Math.min(freeSpaceFloorOf(space.totalBytes), 4 * copiedBytes)) return
      const backoffMs = last === undefined ? BACKOFF_MS_MIN : Math.min(2 * last.backoffMs, BACKOFF_MS_MAX)
      this.#lastFailure = { freeBytes: firstFreeBytes, atMs, backoffMs }
      throw noSpaceError(firstFreeBytes)
    }
  }

  onFullWriteDone(): void {
    this.#lastFailure = undefined
  }
}

function noSpaceError(freeBytes: number): StoreError {
  return new StoreError(
    'MUSTER_DISK_FAILED',
    `cannot write a new copy of the keys: ${Math.round(freeBytes / MIB)} MiB of free disk space are not enough. Make room, or use a larger disk`,
  )
}
