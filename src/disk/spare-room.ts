/**
 * The free room of a disk, for work that needs a second copy of the keys: a new generation, a compaction, a scrub.
 *
 * Owns: that these take turns, and that none of them fills the disk. Leaves to others: stopping the store's growth while there is still room
 * for them (`server/health/disk-space-rules.ts`).
 */
import { StoreError } from '../store/errors.ts'
import type { Room } from './usage.ts'

const MIB = 1024 * 1024
const RESERVE_BYTES_MAX = 256 * MIB
const RESERVE_PART = 1 / 2
/** Of the reserve. */
const FLOOR_PART = 1 / 4
/** Of the floor. */
const COMPACTION_MARGIN_PART = 1 / 8
/** A copy that did not fit is tried again once the free room has grown by this factor. */
const GROWN = 17 / 16
/** Or after a pause, since the store may have shrunk. It doubles each time. Milliseconds. */
const PAUSE_MS_MIN = 30_000
const PAUSE_MS_MAX = 600_000

/** What the store leaves of a disk of that size for the log and the history, which grow by deletes too. */
export function reserveOf(diskBytes: number): number {
  return Math.min(RESERVE_BYTES_MAX, diskBytes * RESERVE_PART)
}

/** What only the log and the checkpoints may use, on a disk of that size. */
export function floorOf(diskBytes: number): number {
  return reserveOf(diskBytes) * FLOOR_PART
}

/** What a compaction leaves free. It may go far below the floor, since it gives room back. */
export function compactionMarginOf(diskBytes: number): number {
  return floorOf(diskBytes) * COMPACTION_MARGIN_PART
}

/** To be called before so many more bytes of a copy are written. @throws StoreError MUSTER_DISK_FAILED if they do not fit. */
export type AskForRoom = (bytes: number) => Promise<void>

export class SpareRoom {
  readonly #look: () => Promise<Room | undefined>
  /** Never rejects. */
  #line: Promise<unknown> = Promise.resolve()
  #users = 0
  /** The last copy that did not fit, and what was free when it began. */
  #refused: { readonly freeBytes: number; readonly atMs: number; readonly pauseMs: number } | undefined

  /** @param look Where it tells nothing, everything fits. */
  constructor(look: () => Promise<Room | undefined>) {
    this.#look = look
  }

  get isInUse(): boolean {
    return this.#users > 0
  }

  /** Somebody waits, so its user should hurry. */
  get isWanted(): boolean {
    return this.#users > 1
  }

  /** Whether the last copy did not fit, and another one is still being asked for. */
  get isTooSmall(): boolean {
    return this.#refused !== undefined && performance.now() - this.#refused.atMs < 2 * this.#refused.pauseMs
  }

  use<T>(work: () => Promise<T>): Promise<T> {
    this.#users += 1
    const done = this.#line.then(work).finally(() => {
      this.#users -= 1
    })
    this.#line = done.catch(() => {})
    return done
  }

  /**
   * For a checkpoint. Where room is short it waits too, or overwrites would make garbage faster than it can be compacted. It also lets a
   * compaction go first that has lined up meanwhile.
   */
  async waitIfShort(): Promise<void> {
    while (this.isInUse) {
      const room = await this.#look()
      if (room === undefined || room.freeBytes >= reserveOf(room.allBytes)) return
      await this.use(async () => {})
    }
  }

  /** For a compaction. */
  async has(bytes: number): Promise<boolean> {
    const room = await this.#look()
    return room === undefined || room.freeBytes - bytes >= compactionMarginOf(room.allBytes)
  }

  /** For a new generation. Nobody knows beforehand how well it compresses, so it asks piece by piece. */
  beginCopy(): AskForRoom {
    let firstFreeBytes: number | undefined
    let takenBytes = 0
    return async (bytes) => {
      const room = await this.use(this.#look)
      if (room === undefined) return
      firstFreeBytes ??= room.freeBytes
      takenBytes += bytes
      const last = this.#refused
      const atMs = performance.now()
      const isTooSoon = last !== undefined && atMs - last.atMs < last.pauseMs && firstFreeBytes < last.freeBytes * GROWN
      if (isTooSoon) throw noRoom(firstFreeBytes)
      // A small state still starts on a large disk that others have nearly filled.
      if (room.freeBytes - bytes >= Math.min(floorOf(room.allBytes), 4 * takenBytes)) return
      const pauseMs = last === undefined ? PAUSE_MS_MIN : Math.min(2 * last.pauseMs, PAUSE_MS_MAX)
      this.#refused = { freeBytes: firstFreeBytes, atMs, pauseMs }
      throw noRoom(firstFreeBytes)
    }
  }

  copied(): void {
    this.#refused = undefined
  }
}

function noRoom(freeBytes: number): StoreError {
  return new StoreError(
    'MUSTER_DISK_FAILED',
    `cannot write a new copy of the keys: ${Math.round(freeBytes / MIB)} MiB of free disk space are not enough. Make room, or use a larger disk`,
  )
}
