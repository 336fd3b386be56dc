/**
 * Periodically verifies the data on disk, and rewrites them from memory if they are damaged. Raises an alarm if that does not help.
 *
 * Otherwise damage in a file that is never read would be found only at the next start, when memory no longer has a copy. `disk/verify.ts`
 * does the checking, and `replica/driver.ts` the repair.
 */

import { setTimeout as wait } from 'node:timers/promises'
import type { Storage } from '../../disk/storage.ts'
import type { Log } from '../../platform/logger.ts'
import type { Metrics } from '../../platform/metrics.ts'
import type { Driver } from '../../replica/driver.ts'
import type { Alarms } from '../../replica/health/alarms.ts'
import type { Damage } from '../../store/errors.ts'
import type { StateMachine } from '../../store/state-machine.ts'

export interface ScrubSchedule {
  /** The delay between passes, and before the first pass, since startup has just read everything. */
  readonly intervalMs: number
  /**
   * If too high, clients wait for the disk. If too low, a pass over much data takes days. A megabyte blocks the event loop for a
   * millisecond or two.
   */
  readonly bytesPerSecond: number
}

const SCRUB_SCHEDULE: ScrubSchedule = { intervalMs: 3_600_000, bytesPerSecond: 4 * 1024 * 1024 }
/** A damaged segment is kept while it has an unapplied entry, so one repair may not be enough. */
const REPAIRS_MAX = 3

export interface ScrubParts {
  readonly disk: Pick<Storage, 'verify' | 'needsRepair'>
  readonly driver: Pick<Driver, 'repair'>
  readonly replica: { readonly alarms: Pick<Alarms, 'raise' | 'clear'>; readonly store: Pick<StateMachine, 'history'> }
  readonly log: Log
  readonly schedule?: ScrubSchedule
}

export class Scrub {
  readonly #parts: ScrubParts
  readonly #schedule: ScrubSchedule
  readonly #shutdown = new AbortController()
  /** Interrupts the delay between two passes. */
  #wakeUp = new AbortController()
  #running: Promise<void> = Promise.resolve()
  #checkedBytes = 0
  #damageCount = 0

  constructor(parts: ScrubParts) {
    this.#parts = parts
    this.#schedule = parts.schedule ?? SCRUB_SCHEDULE
  }

  start(): void {
    this.#running = this.#run()
  }

  /**
   * Starts the next pass now. Snapshots and backups are not read from the disk, but an operator who takes one should still learn of damage.
   */
  runNow(): void {
    this.#wakeUp.abort()
  }

  registerMetrics(metrics: Metrics): void {
    metrics.counter('muster_disk_checked_bytes_total', 'Bytes of data on disk that were checked for damage.', () => {
      return this.#checkedBytes
    })
    metrics.counter(
      'muster_disk_damages_total',
      'Checks of the data on disk that found damage.',
      () => this.#damageCount,
    )
  }

  /** Resolves once all files are closed. */
  stop(): Promise<void> {
    this.#shutdown.abort()
    this.#wakeUp.abort()
    return this.#running
  }

  async #run(): Promise<void> {
    const { disk, driver, log } = this.#parts
    if (disk.needsRepair) await driver.repair()
    while (!this.#shutdown.signal.aborted) {
      await wait(this.#schedule.intervalMs, undefined, { signal: this.#wakeUp.signal, ref: false }).catch(() => {})
      if (this.#shutdown.signal.aborted) return
      this.#wakeUp = new AbortController()
      await this.#runPass().catch((error: unknown) => {
        if (!this.#shutdown.signal.aborted) log.warn({ err: error }, 'cannot read the data on the disk again')
      })
    }
  }

  async #runPass(): Promise<void> {
    const { driver, replica, log } = this.#parts
    let damage = await this.#verify()
    const wasDamaged = damage !== undefined
    if (wasDamaged) this.#damageCount += 1
    for (let repairs = 0; damage !== undefined && repairs < REPAIRS_MAX; repairs += 1) {
      const { file, what } = damage
      log.error({ file, what }, 'data have changed on the disk: they are being rewritten from memory. Check this disk')
      await driver.repair()
      damage = await this.#verify()
    }
    if (damage === undefined) {
      if (wasDamaged) log.info({}, 'the data on the disk are intact again')
      replica.alarms.clear('MUSTER_DATA_DAMAGED')
      return
    }
    const advice = 'restart it with --damaged-data=rejoin, or, if it is alone, save a snapshot first'
    replica.alarms.raise(
      'MUSTER_DATA_DAMAGED',
      `${damage.file} has changed on the disk (${damage.what}), and rewriting the data did not help; this member may not start on them again: ${advice}`,
    )
  }

  async #verify(): Promise<Damage | undefined> {
    const { disk, replica } = this.#parts
    const { history } = replica.store
    const { signal } = this.#shutdown
    signal.throwIfAborted()
    const { damage, lostUpToIndex } = await disk.verify(async (bytes, isUrgent) => {
      this.#checkedBytes += bytes
      await wait(isUrgent ? 0 : (bytes / this.#schedule.bytesPerSecond) * 1000, undefined, { signal })
    })
    history.clearUpTo(lostUpToIndex)
    return damage
  }
}
