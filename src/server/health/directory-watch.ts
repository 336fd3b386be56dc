/**
 * Detects that all or part of the data directory was deleted while the member runs. It then pauses writes and rewrites the files from
 * memory, or raises an alarm if it cannot.
 *
 * `replica/driver.ts` does the repair. `scrub.ts` detects damage within files.
 */

import type { Database } from '../../disk/database.ts'
import type { Log } from '../../platform/logger.ts'
import type { Driver } from '../../replica/driver.ts'
import type { Replica } from '../../replica/replica.ts'

const POLL_INTERVAL_MS = 1000

export interface DirectoryWatchParts {
  readonly directory: string
  readonly disk: Pick<Database, 'hold' | 'filesExist' | 'reclaimDirectory'>
  readonly driver: Pick<Driver, 'repair'>
  readonly replica: Pick<Replica, 'alarms' | 'store'>
  readonly log: Log
  /** Called when a repair has finished. */
  onRepaired(): void
}

export class DirectoryWatch {
  readonly #parts: DirectoryWatchParts
  #timer: NodeJS.Timeout | undefined
  #checking: Promise<void> | undefined
  /** Runs concurrently with the checks. A repair may hit another deletion, and then needs a check to resume writes. */
  #repairing: Promise<void> | undefined
  /** The applied index at a repair that was not sufficient. A lost log segment is needed until all its entries are applied. */
  #stuckAt: number | undefined
  constructor(parts: DirectoryWatchParts) {
    this.#parts = parts
  }

  start(): void {
    this.#parts.disk.hold.allow()
    this.#timer = setInterval(() => {
      this.#checking ??= this.#check().finally(() => {
        this.#checking = undefined
      })
    }, POLL_INTERVAL_MS).unref()
  }

  /** Checks one last time, while the driver still runs. */
  async stop(): Promise<void> {
    clearInterval(this.#timer)
    await this.#checking
    await this.#check()
    this.#parts.disk.hold.abort()
    await this.#repairing
  }

  async #check(): Promise<void> {
    const { disk, directory, replica, log } = this.#parts
    const isHeld = disk.hold.waiting !== undefined
    const isTooSoon = this.#repairing !== undefined || this.#stuckAt === replica.store.appliedIndex
    if (!isHeld && isTooSoon) return
    if (!isHeld && (await this.#isInPlace())) return replica.alarms.clear('MUSTER_DATA_GONE')
    disk.hold.begin()
    try {
      await disk.reclaimDirectory()
    } catch (error) {
      // Drop the history whose files are gone, or a snapshot would fail on it.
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
    const { driver, replica, log, onRepaired } = this.#parts
    const { appliedIndex } = replica.store
    await driver.repair()
    if (await this.#isInPlace()) log.info({}, 'the data are on the disk again')
    else this.#stuckAt = appliedIndex
    onRepaired()
    this.#repairing = undefined
  }

  /** A directory that is temporarily unreadable does not count as deleted. */
  #isInPlace(): Promise<boolean> {
    return this.#parts.disk.filesExist().catch(() => true)
  }
}
