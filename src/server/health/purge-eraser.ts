/**
 * Removes purged values from this member's disk. A purge is a command that erases a key's past values.
 *
 * The log and LevelDB's tables keep old values until they happen to be replaced, which may be never on a quiet cluster. So the data are
 * rewritten from memory, as after damage. `disk/history/thinning.ts` cleans the history.
 */

import { runEvery } from '../../platform/every.ts'
import type { Log } from '../../platform/logger.ts'
import type { Disk } from '../../replica/disk.ts'
import type { Driver } from '../../replica/driver.ts'
import type { Replica } from '../../replica/replica.ts'

const POLL_INTERVAL_MS = 500

export interface PurgeEraserParts {
  readonly disk: Pick<Disk, 'rotateLog'>
  readonly driver: Pick<Driver, 'repair'>
  readonly replica: Pick<Replica, 'store' | 'status'>
  readonly log: Log
  readonly stopping: AbortSignal
  /** The log that was read at startup contains a purge, so the previous process stopped before erasing it. */
  readonly isErasePending: boolean
}

export class PurgeEraser {
  readonly #parts: PurgeEraserParts
  /** The value of `StateMachine.purgeCount` that was last handled. */
  #handledPurges: number
  /** The last entry that may share a log file with a purged value. That file can be deleted once the entry is applied. */
  #awaitedIndex: number | undefined
  #isRewriting = false

  constructor(parts: PurgeEraserParts) {
    this.#parts = parts
    this.#handledPurges = parts.isErasePending ? -1 : 0
    runEvery(POLL_INTERVAL_MS, parts.stopping, () => this.#poll())
  }

  #poll(): void {
    const { disk, replica } = this.#parts
    if (this.#isRewriting) return
    if (this.#handledPurges < replica.store.purgeCount) {
      this.#handledPurges = replica.store.purgeCount
      disk.rotateLog()
      this.#awaitedIndex = replica.status().lastIndex
    }
    if (this.#awaitedIndex !== undefined && replica.store.appliedIndex >= this.#awaitedIndex) void this.#rewrite()
  }

  async #rewrite(): Promise<void> {
    this.#awaitedIndex = undefined
    this.#isRewriting = true
    const isRewritten = await this.#parts.driver.repair('purge')
    this.#isRewriting = false
    if (isRewritten) this.#parts.log.info({}, 'the data were rewritten without the purged values')
  }
}
