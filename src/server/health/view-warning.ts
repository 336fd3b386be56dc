/** The warning that a view of the keys leaves something out, because the whole would take too much memory or time. */
import type { Alarms } from '../../replica/health/alarms.ts'

/** A view is only computed when it is asked for, so the warning lasts for a while after the last time. */
const WARNED_MS = 10 * 60_000

/** Anybody can read alarms, so they name no service. */
const LEFT_OUT = {
  catalog: 'the catalog leaves out instances of a service that has too many',
  tags: "Consul's list of services leaves out tags of a service that has too many",
  consul: "an answer of Consul's API did not fit into memory",
  dns: 'DNS leaves out services or records, because there are too many',
  massExpiry: 'some instances are not watched for mass expiry, because there are too many',
} as const

export type View = keyof typeof LEFT_OUT

export class ViewWarning {
  readonly #alarms: Pick<Alarms, 'warnOrClear'>
  readonly #timers = new Map<View, NodeJS.Timeout>()

  constructor(alarms: Pick<Alarms, 'warnOrClear'>) {
    this.#alarms = alarms
  }

  readonly incomplete = (view: View): void => {
    if (this.#timers.get(view)?.refresh() !== undefined) return
    const over = (): void => {
      this.#timers.delete(view)
      this.#tell()
    }
    this.#timers.set(view, setTimeout(over, WARNED_MS).unref())
    this.#tell()
  }

  end(): void {
    for (const timer of this.#timers.values()) clearTimeout(timer)
  }

  #tell(): void {
    const text = Array.from(this.#timers.keys(), (view) => LEFT_OUT[view]).join('; ')
    const advice = 'look for a client that registers far too much, with muster discover'
    this.#alarms.warnOrClear('MUSTER_VIEW_INCOMPLETE', text === '' ? undefined : `${text}: ${advice}`)
  }
}
