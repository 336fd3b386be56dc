/**
 * The tables of the database are read again from time to time, while the member runs.
 *
 * Owns: when, and how fast. Damage to a table that nobody reads would be found at the next start, which may be after the other members lost the
 * same keys. Leaves to others: what is checked (`disk/leveldb/`), showing an alarm (`replica/alarms.ts`).
 */
import { setTimeout as wait } from 'node:timers/promises'
import { placeOf } from '../../disk/data-directory.ts'
import { checkTablesAgain } from '../../disk/leveldb/verify.ts'
import type { Metrics } from '../../platform/metrics.ts'
import type { Alarms } from '../../replica/alarms.ts'
import type { Log } from '../../replica/ports.ts'
import { StoreError } from '../../store/errors.ts'

export interface ScrubPace {
  /** From the start, which has read everything, and from the end of one pass to the next. */
  readonly restMs: number
  /** Too high: clients wait for the disk. Too low: a pass over much data takes days. A megabyte costs a millisecond of the loop. */
  readonly bytesPerSecond: number
}

const SCRUB_PACE: ScrubPace = { restMs: 3_600_000, bytesPerSecond: 4 * 1024 * 1024 }

export interface ScrubParts {
  readonly directory: string
  readonly alarms: Pick<Alarms, 'raise'>
  readonly log: Log
  readonly pace?: ScrubPace
}

export class Scrub {
  readonly #parts: ScrubParts
  readonly #pace: ScrubPace
  readonly #end = new AbortController()
  readonly #running: Promise<void>
  #checkedBytes = 0
  #damages = 0

  constructor(parts: ScrubParts) {
    this.#parts = parts
    this.#pace = parts.pace ?? SCRUB_PACE
    this.#running = this.#run()
  }

  measure(metrics: Metrics): void {
    metrics.counter('muster_disk_checked_bytes_total', 'Bytes of tables that were read again and checked.', () => {
      return this.#checkedBytes
    })
    metrics.counter('muster_disk_damages_total', 'Passes over the tables that found one damaged.', () => this.#damages)
  }

  /** Resolves when no file is open any more. */
  stop(): Promise<void> {
    this.#end.abort()
    return this.#running
  }

  async #run(): Promise<void> {
    try {
      for (;;) {
        await this.#rest(this.#pace.restMs)
        await this.#pass()
      }
    } catch (error) {
      if (!this.#end.signal.aborted) throw error
    }
  }

  async #pass(): Promise<void> {
    const { directory, alarms, log } = this.#parts
    try {
      await checkTablesAgain(placeOf(directory), async (bytes) => {
        this.#checkedBytes += bytes
        await this.#rest((bytes / this.#pace.bytesPerSecond) * 1000)
      })
    } catch (error) {
      this.#end.signal.throwIfAborted()
      if (!(error instanceof StoreError) || error.damage === undefined) {
        log.warn({ err: error }, 'cannot read the tables of the database again')
        return
      }
      this.#damages += 1
      const { file, what } = error.damage
      const way = 'restart it with --damaged-data=rejoin, or, if it is alone, export its keys first'
      alarms.raise(
        'MUSTER_DATA_DAMAGED',
        `${file} has changed on the disk (${what}); this member will not start on these data again: ${way}`,
      )
    }
  }

  /** Rejects when the member stops. */
  #rest(ms: number): Promise<void> {
    return wait(ms, undefined, { signal: this.#end.signal, ref: false })
  }
}
