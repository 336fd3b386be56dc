/**
 * The data on the disk are read again from time to time, and written anew from memory if they are damaged.
 *
 * Owns: when, how fast, and the alarm if writing them anew does not help. Damage to a file that nobody reads would be found at the next
 * start, when memory no longer has what it held. Leaves to others: what is checked (`disk/verify.ts`), the repair (`replica/driver.ts`).
 */

import { setTimeout as wait } from 'node:timers/promises'
import type { Storage } from '../../disk/storage.ts'
import type { Log } from '../../platform/logger.ts'
import type { Metrics } from '../../platform/metrics.ts'
import type { Driver } from '../../replica/driver.ts'
import type { Alarms } from '../../replica/health/alarms.ts'
import type { Damage } from '../../store/errors.ts'
import type { StateMachine } from '../../store/state-machine.ts'

export interface ScrubPace {
  /** From the start, which has read everything, and from the end of one pass to the next. */
  readonly restMs: number
  /** Too high: clients wait for the disk. Too low: a pass over much data takes days. A megabyte costs a millisecond or two of the loop. */
  readonly bytesPerSecond: number
}

const SCRUB_PACE: ScrubPace = { restMs: 3_600_000, bytesPerSecond: 4 * 1024 * 1024 }
/** A damaged segment stays while it has an entry that is not applied, so one repair may not be enough. */
const REPAIRS_MAX = 3

export interface ScrubParts {
  readonly disk: Pick<Storage, 'verify' | 'needsRepair'>
  readonly driver: Pick<Driver, 'repair'>
  readonly replica: { readonly alarms: Pick<Alarms, 'raise' | 'clear'>; readonly store: Pick<StateMachine, 'history'> }
  readonly log: Log
  readonly pace?: ScrubPace
}

export class Scrub {
  readonly #parts: ScrubParts
  readonly #pace: ScrubPace
  readonly #end = new AbortController()
  /** Ends the rest between two passes. */
  #hurry = new AbortController()
  #running: Promise<void> = Promise.resolve()
  #checkedBytes = 0
  #damages = 0

  constructor(parts: ScrubParts) {
    this.#parts = parts
    this.#pace = parts.pace ?? SCRUB_PACE
  }

  begin(): void {
    this.#running = this.#run()
  }

  /** Begins the next pass now. Whoever takes a snapshot or a backup should learn of damage too, though neither is read from the disk. */
  hurry(): void {
    this.#hurry.abort()
  }

  measure(metrics: Metrics): void {
    metrics.counter('muster_disk_checked_bytes_total', 'Bytes of data on disk that were checked for damage.', () => {
      return this.#checkedBytes
    })
    metrics.counter('muster_disk_damages_total', 'Checks of the data on disk that found damage.', () => this.#damages)
  }

  /** Resolves when no file is open any more. */
  stop(): Promise<void> {
    this.#end.abort()
    this.#hurry.abort()
    return this.#running
  }

  async #run(): Promise<void> {
    const { disk, driver, log } = this.#parts
    if (disk.needsRepair) await driver.repair()
    while (!this.#end.signal.aborted) {
      await wait(this.#pace.restMs, undefined, { signal: this.#hurry.signal, ref: false }).catch(() => {})
      if (this.#end.signal.aborted) return
      this.#hurry = new AbortController()
      await this.#pass().catch((error: unknown) => {
        if (!this.#end.signal.aborted) log.warn({ err: error }, 'cannot read the data on the disk again')
      })
    }
  }

  async #pass(): Promise<void> {
    const { driver, replica, log } = this.#parts
    let damage = await this.#verify()
    const isFound = damage !== undefined
    if (isFound) this.#damages += 1
    for (let repairs = 0; damage !== undefined && repairs < REPAIRS_MAX; repairs += 1) {
      const { file, what } = damage
      log.error({ file, what }, 'data have changed on the disk: they are being rewritten from memory. Check this disk')
      await driver.repair()
      damage = await this.#verify()
    }
    if (damage === undefined) {
      if (isFound) log.info({}, 'the data on the disk are intact again')
      replica.alarms.clear('MUSTER_DATA_DAMAGED')
      return
    }
    const way = 'restart it with --damaged-data=rejoin, or, if it is alone, save a snapshot first'
    replica.alarms.raise(
      'MUSTER_DATA_DAMAGED',
      `${damage.file} has changed on the disk (${damage.what}), and rewriting the data did not help; this member may not start on them again: ${way}`,
    )
  }

  async #verify(): Promise<Damage | undefined> {
    const { disk, replica } = this.#parts
    const { history } = replica.store
    const { signal } = this.#end
    signal.throwIfAborted()
    const { damage, lostTo } = await disk.verify(async (bytes, isUrgent) => {
      this.#checkedBytes += bytes
      await wait(isUrgent ? 0 : (bytes / this.#pace.bytesPerSecond) * 1000, undefined, { signal })
    })
    history.clear(lostTo)
    return damage
  }
}
