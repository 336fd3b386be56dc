/**
 * The room that this member has for its data, watched while it is used up.
 *
 * Owns: when the disk is looked at, the stage that follows, the warning, and giving back what deletes have freed: LevelDB keeps the bytes of
 * deleted keys until it happens to write their tables anew. Leaves to others: the numbers (`disk-space-rules.ts`), and what the members'
 * stages mean together (`peer-vitals.ts`).
 */
import type { Database } from '../../disk/database.ts'
import { reserveOf } from '../../disk/spare-room.ts'
import type { Room } from '../../disk/usage.ts'
import type { RoomStage } from '../../peer/vitals.ts'
import type { Alarms } from '../../replica/health/alarms.ts'
import type { Log } from '../../replica/ports.ts'
import type { Replica } from '../../replica/replica.ts'
import {
  type Bound,
  boundOf,
  diskLimitOf,
  hasShrunk,
  isCompactionDue,
  judgeSpace,
  type Measured,
  type Space,
} from './disk-space-rules.ts'

/** Others fill disks too. Milliseconds. */
const LOOK_MS = 1_000
/**
 * LevelDB writes tables anew before it removes the old ones. So the disk seems fuller than it is for a moment, and what counts is the most
 * that disk and data had together within this time. Milliseconds.
 */
const DIP_MS_MAX = 3_000
/** The disk is looked at again after writes of this part of what is left: a byte goes into the log, the checkpoint and perhaps the history. */
const LOOK_PART = 1 / 16
const LOOK_BYTES_MIN = 256 * 1024
/** Compaction rests so many times as long as it took, and at least so long. Who waits for room waits for it. */
const REST_SHARES = { ample: 10, low: 10, full: 1, out: 1 } as const satisfies Record<RoomStage, number>
const REST_MS_MIN = 500
/** While garbage is using up the reserve. */
const URGENT_REST_MS = 20

export interface SpaceParts {
  readonly replica: {
    readonly alarms: Pick<Alarms, 'warn' | 'clear'>
    readonly store: { readonly tree: { readonly bytes: number } }
  } & Pick<Replica, 'requestCheckpoint'>
  readonly disk: Pick<Database, 'writtenBytes' | 'sizes' | 'compact' | 'lacksRoom'>
  readonly log: Log
  /** 0 or less: none. */
  readonly quotaBytes: number
  /** Of the disk. Undefined: it does not tell. */
  room(): Promise<Room | undefined>
  /** The stage is another one, or the size of the disk is. */
  changed(): void
}

const WHY = {
  disk: {
    low: 'the disk of this member is filling up',
    full: 'the disk of this member is nearly full, counting the room that snapshots and compactions need',
    out: 'the disk of this member is full: it takes no changes from the others until there is room',
  },
  quota: {
    low: 'the data of this member come close to --quota-backend-bytes',
    full: 'the data of this member have reached --quota-backend-bytes',
    out: '',
  },
} as const satisfies Record<Bound, Record<Exclude<RoomStage, 'ample'>, string>>

const NO_COPY =
  'this member cannot catch up or repair its data, because its disk has no room for a second copy of the keys'

export class SpaceWatch {
  readonly #parts: SpaceParts
  #space: Space = { stage: 'ample', bound: 'disk', leftBytes: 0 }
  #measured: Measured | undefined
  #timer: NodeJS.Timeout | undefined
  /** What is free and what the data take, added up: the latest sums, of which an older one is larger than any that follows. */
  #sums: { readonly atMs: number; readonly bytes: number }[] = []
  #isLooking = false
  /** When the disk is looked at again whatever the time is. */
  #lookAtBytes = 0
  #isCompacting = false
  #compacted: Measured | undefined
  /** The largest store since the last compaction. Before the first, the log may have had any deletes. */
  #peakBytes = Number.POSITIVE_INFINITY
  /** The last compaction. */
  #tookMs = 0
  #endedMs = Number.NEGATIVE_INFINITY
  #hasEnded = false

  constructor(parts: SpaceParts) {
    this.#parts = parts
  }

  get stage(): RoomStage {
    return this.#space.stage
  }

  /** Less than the reserve is free. */
  get isShort(): boolean {
    return this.#measured !== undefined && this.#measured.freeBytes < reserveOf(this.#measured.diskBytes)
  }

  /** What the store can grow to. Undefined: not known yet. */
  get boundBytes(): number | undefined {
    return this.#measured && boundOf(this.#measured, this.#parts.quotaBytes)
  }

  /** The size of the store that this disk is enough for. Undefined: not known. */
  get limitBytes(): number | undefined {
    return this.#measured && diskLimitOf(this.#measured.diskBytes)
  }

  begin(): void {
    this.#timer = setInterval(() => void this.look(), LOOK_MS).unref()
    void this.look()
  }

  end(): void {
    this.#hasEnded = true
    clearInterval(this.#timer)
  }

  /** A write reached the disk. */
  written(): void {
    if (this.#parts.disk.writtenBytes >= this.#lookAtBytes) void this.look()
  }

  async look(): Promise<void> {
    if (this.#isLooking || this.#hasEnded) return
    this.#isLooking = true
    this.#lookAtBytes = Number.POSITIVE_INFINITY
    const measured = await this.#measure()
    this.#isLooking = false
    if (measured === undefined || this.#hasEnded) return
    const { quotaBytes } = this.#parts
    const isResized = measured.diskBytes !== this.#measured?.diskBytes
    this.#measured = measured
    this.#peakBytes = Math.max(this.#peakBytes, measured.storeBytes)
    const before = this.#space
    const now = judgeSpace(measured, quotaBytes, before.stage)
    this.#space = now
    this.#lookAtBytes = this.#parts.disk.writtenBytes + Math.max(now.leftBytes * LOOK_PART, LOOK_BYTES_MIN)
    this.#tell(now)
    if (now.stage !== before.stage || isResized) this.#parts.changed()
    if (isCompactionDue(measured, this.#compacted, quotaBytes, now.stage)) void this.#compact(measured)
  }

  async #measure(): Promise<Measured | undefined> {
    const { disk, room, replica } = this.#parts
    try {
      const [found, sizes] = await Promise.all([room(), disk.sizes()])
      if (found === undefined) return undefined
      const freeBytes = this.#highestSum(found.freeBytes + sizes.fileBytes) - sizes.fileBytes
      return { freeBytes, diskBytes: found.allBytes, ...sizes, storeBytes: replica.store.tree.bytes }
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
    if (this.#parts.disk.lacksRoom) alarms.warn('MUSTER_LOW_SPACE', `${NO_COPY}: delete keys, or give it more room`)
    else if (stage === 'ample') alarms.clear('MUSTER_LOW_SPACE')
    else alarms.warn('MUSTER_LOW_SPACE', `${WHY[bound][stage]}: delete keys, or give it more room`)
  }

  async #compact({ storeBytes, checkpointBytes }: Measured): Promise<void> {
    const { disk, log, replica } = this.#parts
    const startMs = performance.now()
    const isUrgent = this.isShort && checkpointBytes > storeBytes
    const restMs = isUrgent ? URGENT_REST_MS : Math.max(this.#tookMs * REST_SHARES[this.stage], REST_MS_MIN)
    if (this.#isCompacting || startMs - this.#endedMs < restMs) return
    this.#isCompacting = true
    try {
      // What was deleted a moment ago may be in no checkpoint yet. Without deletes, waiting for one would only add garbage.
      if (hasShrunk(storeBytes, this.#peakBytes)) await new Promise<void>((done) => replica.requestCheckpoint(done))
      const { writtenBytes } = disk
      const after = (await disk.compact(Math.min(storeBytes, checkpointBytes))) ? await this.#measure() : undefined
      if (after !== undefined) {
        // What was deleted or overwritten meanwhile is still there.
        const garbageBytes = Math.min(disk.writtenBytes - writtenBytes, Math.max(0, after.checkpointBytes - storeBytes))
        this.#compacted = { ...after, storeBytes, checkpointBytes: after.checkpointBytes - garbageBytes }
        this.#peakBytes = Math.max(storeBytes, after.storeBytes)
      }
    } catch (error) {
      log.warn({ err: error }, 'the database could not free disk space')
    }
    this.#endedMs = performance.now()
    this.#tookMs = this.#endedMs - startMs
    this.#isCompacting = false
    void this.look()
  }
}
