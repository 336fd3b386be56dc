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

export interface DataDirectoryMonitorParts {
  readonly directory: string
  readonly disk: Pick<Database, 'writeHold' | 'filesExist' | 'recreateDirectory'>
  readonly driver: Pick<Driver, 'repair'>
  readonly replica: Pick<Replica, 'alarms' | 'store'>
  readonly log: Log
  /** Called when a repair has finished. */
  onRepaired(): void
}

export class DataDirectoryMonitor {
  readonly #parts: DataDirectoryMonitorParts
  #timer: NodeJS.Timeout | undefined
  #checking: Promise<void> | undefined
  /** Runs concurrently with the checks. A repair may hit another deletion, and then needs a check to resume writes. */
  #repairing: Promise<void> | undefined
  /** The applied index at a repair that was not sufficient. A lost log segment is needed until all its entries are applied. */
  #failedRepairIndex: number | undefined
  constructor(parts: DataDirectoryMonitorParts) {
    this.#parts = parts
  }

  start(): void {
    this.#parts.disk.writeHold.enable()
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
    this.#parts.disk.writeHold.abort()
    await this.#repairing
  }

  async #check(): Promise<void> {
    const { disk, directory, replica, log } = this.#parts
    const areWritesPaused = disk.writeHold.released !== undefined
    const isTooSoon = this.#repairing !== undefined || this.#failedRepairIndex === replica.store.appliedIndex
    if (!areWritesPaused && isTooSoon) return
    if (!areWritesPaused && (await this.#filesExist())) return replica.alarms.clear('MUSTER_DATA_GONE')
    disk.writeHold.begin()
    try {
      await disk.recreateDirectory()
    } catch (error) {
      // Drop the history whose files are gone, or a snapshot would fail on it.
      replica.store.history.clearUpTo(replica.store.history.memoryFrom - 1)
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
    disk.writeHold.end()
  }

  async #repair(): Promise<void> {
    const { driver, replica, log, onRepaired } = this.#parts
    const { appliedIndex } = replica.store
    await driver.repair()
    if (await this.#filesExist()) log.info({}, 'the data are on the disk again')
    else this.#failedRepairIndex = appliedIndex
    onRepaired()
    this.#repairing = undefined
  }

  /** A directory that is temporarily unreadable does not count as deleted. */
  #filesExist(): Promise<boolean> {
    return this.#parts.disk.filesExist().catch(() => true)
  }
}
