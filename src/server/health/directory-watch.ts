/**
 * Notices that the data directory, or a part of it, was deleted under the running member, and writes it again from memory.
 *
 * Owns: how often it looks, the hold on writes, and the alarm. Leaves to others: where data may be written (`disk/database.ts`), the repair
 * (`replica/driver.ts`), damage within files (`scrub.ts`).
 */

import type { Database } from '../../disk/database.ts'
import type { Log } from '../../platform/logger.ts'
import type { Driver } from '../../replica/driver.ts'
import type { Replica } from '../../replica/replica.ts'

const LOOK_MS = 1000

export interface DirectoryWatchParts {
  readonly directory: string
  readonly disk: Pick<Database, 'hold' | 'filesExist' | 'reclaimDirectory'>
  readonly driver: Pick<Driver, 'repair'>
  readonly replica: Pick<Replica, 'alarms' | 'store'>
  readonly log: Log
  /** A repair has ended. */
  rewritten(): void
}

export class DirectoryWatch {
  readonly #parts: DirectoryWatchParts
  #timer: NodeJS.Timeout | undefined
  #looking: Promise<void> | undefined
  /** Runs beside the looks: it may meet another deletion, and need them to end its hold. */
  #repairing: Promise<void> | undefined
  /** The applied index of a repair that was not enough: a lost segment is needed until all its entries are applied. */
  #stuckAt: number | undefined
  constructor(parts: DirectoryWatchParts) {
    this.#parts = parts
  }

  begin(): void {
    this.#parts.disk.hold.allow()
    this.#timer = setInterval(() => {
      this.#looking ??= this.#look().finally(() => {
        this.#looking = undefined
      })
    }, LOOK_MS).unref()
  }

  /** Looks a last time, while the driver still runs. */
  async stop(): Promise<void> {
    clearInterval(this.#timer)
    await this.#looking
    await this.#look()
    this.#parts.disk.hold.abort()
    await this.#repairing
  }

  async #look(): Promise<void> {
    const { disk, directory, replica, log } = this.#parts
    const isHeld = disk.hold.waiting !== undefined
    const isTooSoon = this.#repairing !== undefined || this.#stuckAt === replica.store.appliedIndex
    if (!isHeld && isTooSoon) return
    if (!isHeld && (await this.#isInPlace())) return replica.alarms.clear('MUSTER_DATA_GONE')
    disk.hold.begin()
    try {
      await disk.reclaimDirectory()
    } catch (error) {
      // A snapshot would fail over the past events that are gone.
      replica.store.history.clear(replica.store.history.memoryFrom - 1)
      replica.alarms.raise(
        'MUSTER_DATA_GONE',
        `the data in "${directory}" are gone, and cannot be written there again (${(error as Error).message}). This member takes no writes ` +
          'until they can. Its memory may have the only copy: run muster snapshot save --local before you stop it',
      )
      return
    }
    log.error(
      { directory },
      'files of the data directory were deleted: they are being rewritten from memory. Find out what deleted them',
    )
    this.#repairing ??= this.#repair()
    disk.hold.end()
  }

  async #repair(): Promise<void> {
    const { driver, replica, log, rewritten } = this.#parts
    const { appliedIndex } = replica.store
    await driver.repair()
    if (await this.#isInPlace()) log.info({}, 'the data are on the disk again')
    else this.#stuckAt = appliedIndex
    rewritten()
    this.#repairing = undefined
  }

  /** A folder that cannot be read just now is not gone. */
  #isInPlace(): Promise<boolean> {
    return this.#parts.disk.filesExist().catch(() => true)
  }
}
