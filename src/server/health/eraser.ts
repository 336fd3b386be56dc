/**
 * Gets purged values off this member's disk.
 *
 * Owns: when. The log and LevelDB's tables keep old values until they happen to be replaced, which on a quiet cluster is never. So the
 * data are written anew from memory, as after damage. Leaves to others: the history (`disk/history/thinning.ts`).
 */

import { every } from '../../platform/every.ts'
import type { Log } from '../../platform/logger.ts'
import type { Disk } from '../../replica/disk.ts'
import type { Driver } from '../../replica/driver.ts'
import type { Replica } from '../../replica/replica.ts'

const POLL_INTERVAL_MS = 500

export interface EraserParts {
  readonly disk: Pick<Disk, 'rotateLog'>
  readonly driver: Pick<Driver, 'repair'>
  readonly replica: Pick<Replica, 'store' | 'status'>
  readonly log: Log
  readonly stopping: AbortSignal
  /** The log that the start has read holds a purge, so the last process ended before it was done. */
  readonly isOwed: boolean
}

export class Eraser {
  readonly #parts: EraserParts
  /** As `StateMachine.purgeCount`. */
  #handled: number
  /** The last entry that may share a file with a purged value. That file can go once it is applied. */
  #awaitedIndex: number | undefined
  #isWriting = false

  constructor(parts: EraserParts) {
    this.#parts = parts
    this.#handled = parts.isOwed ? -1 : 0
    every(POLL_INTERVAL_MS, parts.stopping, () => this.#poll())
  }

  #poll(): void {
    const { disk, replica } = this.#parts
    if (this.#isWriting) return
    if (this.#handled < replica.store.purgeCount) {
      this.#handled = replica.store.purgeCount
      disk.rotateLog()
      this.#awaitedIndex = replica.status().lastIndex
    }
    if (this.#awaitedIndex !== undefined && replica.store.appliedIndex >= this.#awaitedIndex) void this.#write()
  }

  async #write(): Promise<void> {
    this.#awaitedIndex = undefined
    this.#isWriting = true
    await this.#parts.driver.repair()
    this.#isWriting = false
    if (!this.#parts.stopping.aborted) this.#parts.log.info({}, 'the data were rewritten without the purged values')
  }
}
