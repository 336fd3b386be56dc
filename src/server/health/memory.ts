/**
 * The memory that this member has for the store, watched while it is used up.
 *
 * Owns: the stage and its warning, the writes that were let in and are not applied yet, and whether a snapshot fits. Leaves to others: the
 * numbers (`memory-rules.ts`), the limits of the other members (`peer-vitals.ts`), refusing (`clients/write-gate.ts`).
 */

import type { CapacityStage, MemberVitals } from '../../peer/vitals.ts'
import { every } from '../../platform/every.ts'
import type { Alarms } from '../../replica/health/alarms.ts'
import { fitsWithSnapshot, isOut, judgeMemory, pendingBytesMax, storeLimitOf, writeBytesMax } from './memory-rules.ts'

/** The store also changes by the writes of other members' clients, and by expiry. Milliseconds. */
const POLL_INTERVAL_MS = 100

export interface MemoryParts {
  /** What this process may use. */
  readonly memoryBytes: number
  readonly replica: {
    readonly alarms: Pick<Alarms, 'warn' | 'clear'>
    readonly store: { readonly tree: { readonly bytes: number }; readonly appliedIndex: number }
    readonly commitIndex: number
  }
  /** The stage is another one, or `isFull` is. */
  changed(): void
}

const WHY = {
  low: 'the keys are filling the memory of this member',
  full: 'the keys take all the memory that this member has for them',
  out: 'the keys take far more memory than this member has for them, so it takes no changes while the others have room',
} as const satisfies Record<Exclude<CapacityStage, 'ample'>, string>
const NO_SNAPSHOT =
  'this member cannot catch up, because the snapshot of the leader does not fit into its memory: give it as much memory as the others'

export class MemoryWatch {
  /** The size of the store up to which this member's own memory is enough. */
  readonly ownLimitBytes: number
  readonly #parts: MemoryParts
  #limitBytes: number
  #isLimitedByDisk = false
  #voters = 1
  #stage: CapacityStage = 'ample'
  /** Of the store against `limitBytes`. */
  #sharedStage: CapacityStage = 'ample'
  /** What the writes that wait will add. */
  #pendingBytes = 0
  /** The same of writes that timed out, until this member has applied all that it knows to be committed. */
  #doubtfulBytes = 0
  /** The applied index at which a snapshot did not fit, for as long as the member has not got further. */
  #stuckAtIndex: number | undefined

  constructor(parts: MemoryParts) {
    this.#parts = parts
    this.ownLimitBytes = storeLimitOf(parts.memoryBytes)
    this.#limitBytes = this.ownLimitBytes
  }

  get memoryBytes(): number {
    return this.#parts.memoryBytes
  }

  /** The lowest limit among the voters. All of them hold the same keys, so this is the limit of the cluster. */
  get limitBytes(): number {
    return this.#limitBytes
  }

  get isLimitedByDisk(): boolean {
    return this.#isLimitedByDisk
  }

  /** Of this member's own memory. */
  get stage(): CapacityStage {
    return this.#stage
  }

  /** Whether the store has reached `limitBytes`. */
  get isFull(): boolean {
    return this.#sharedStage === 'full'
  }

  begin(stopping: AbortSignal): void {
    every(POLL_INTERVAL_MS, stopping, () => this.poll())
    this.poll()
  }

  /** @param told by the voters. The size of a disk limits the store just as memory does. */
  share(voters: number, told: readonly Pick<MemberVitals, 'storeLimit' | 'limitedBy'>[]): void {
    this.#voters = Math.max(1, voters)
    this.#limitBytes = Math.min(this.ownLimitBytes, ...told.flatMap(({ storeLimit }) => storeLimit ?? []))
    this.#isLimitedByDisk = told.some(
      ({ storeLimit, limitedBy }) => storeLimit === this.#limitBytes && limitedBy === 'disk',
    )
  }

  /**
   * Whether a write that adds so much may be proposed. If so, `release` is due when it is answered. `later`: not before another one is
   * released.
   */
  reserve(bytes: number): 'reserved' | 'later' | 'refused' {
    const leftBytes = this.#limitBytes - this.#storeBytes - this.#doubtfulBytes
    if (this.#pendingBytes > 0 && this.#pendingBytes >= pendingBytesMax(leftBytes, this.#limitBytes, this.#voters))
      return 'later'
    if (this.isFull || leftBytes <= 0) {
      // The warning never comes after the refusal, and a delete counts at once.
      this.poll()
      if (this.isFull || this.#storeBytes + this.#doubtfulBytes >= this.#limitBytes) return 'refused'
    }
    const bytesMax = writeBytesMax(leftBytes, this.#limitBytes, this.#voters)
    if (this.#pendingBytes + bytes > bytesMax) return bytes > bytesMax ? 'refused' : 'later'
    this.#pendingBytes += bytes
    return 'reserved'
  }

  /** @param isDecided False: it may still be applied. */
  release(bytes: number, isDecided: boolean): void {
    this.#pendingBytes -= bytes
    if (!isDecided) this.#doubtfulBytes += bytes
  }

  /** Whether a snapshot of which so much has arrived fits beside the store. */
  admitSnapshot(bytes: number): boolean {
    if (fitsWithSnapshot(this.#storeBytes, bytes, this.memoryBytes)) return true
    this.#stuckAtIndex = this.#parts.replica.store.appliedIndex
    this.#tell()
    return false
  }

  poll(): void {
    const { store, commitIndex } = this.#parts.replica
    if (store.appliedIndex >= commitIndex) this.#doubtfulBytes = 0
    const hasMovedOn = this.#stuckAtIndex !== undefined && store.appliedIndex > this.#stuckAtIndex
    if (hasMovedOn) this.#stuckAtIndex = undefined
    const [stage, wasFull] = [this.#stage, this.isFull]
    this.#stage = isOut(store.tree.bytes, this.memoryBytes)
      ? 'out'
      : judgeMemory(store.tree.bytes, this.ownLimitBytes, stage)
    this.#sharedStage = judgeMemory(store.tree.bytes, this.#limitBytes, this.#sharedStage)
    if (this.#stage !== stage || hasMovedOn) this.#tell()
    if (this.#stage !== stage || this.isFull !== wasFull) this.#parts.changed()
  }

  get #storeBytes(): number {
    return this.#parts.replica.store.tree.bytes
  }

  #tell(): void {
    const { alarms } = this.#parts.replica
    const limit = `it has ${mebibytes(this.memoryBytes)}, enough for a store of ${mebibytes(this.ownLimitBytes)}`
    if (this.#stuckAtIndex !== undefined) alarms.warn('MUSTER_LOW_MEMORY', `${NO_SNAPSHOT} (${limit})`)
    else if (this.#stage === 'ample') alarms.clear('MUSTER_LOW_MEMORY')
    else alarms.warn('MUSTER_LOW_MEMORY', `${WHY[this.#stage]}: delete keys, or give it more memory (${limit})`)
  }
}

function mebibytes(bytes: number): string {
  return `${Math.round(bytes / 2 ** 20)} MiB`
}
