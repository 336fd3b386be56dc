/**
 * Warns that a view derived from the keys (the catalog, DNS and so on) is incomplete, because the full view would take too much memory or
 * time.
 */
import type { Alarms } from '../../replica/health/alarms.ts'

/** A view is computed only on request, so the warning lasts for a while after the last occurrence. */
const WARNING_DURATION_MS = 10 * 60_000

/** Alarms can be read without a login, so these messages name no service. */
const MESSAGES = {
  catalog: 'the catalog leaves out instances of a service that has too many',
  tags: "Consul's list of services leaves out tags of a service that has too many",
  consul: "an answer of Consul's API did not fit into memory",
  dns: 'DNS leaves out services or records, because there are too many',
  massExpiry: 'some instances are not watched for mass expiry, because there are too many',
} as const

export type DerivedView = keyof typeof MESSAGES

export class TruncatedCatalogWarning {
  readonly #alarms: Pick<Alarms, 'warnOrClear'>
  readonly #timers = new Map<DerivedView, NodeJS.Timeout>()

  constructor(alarms: Pick<Alarms, 'warnOrClear'>) {
    this.#alarms = alarms
  }

  readonly reportIncomplete = (view: DerivedView): void => {
    if (this.#timers.get(view)?.refresh() !== undefined) return
    const expire = (): void => {
      this.#timers.delete(view)
      this.#updateAlarm()
    }
    this.#timers.set(view, setTimeout(expire, WARNING_DURATION_MS).unref())
    this.#updateAlarm()
  }

  stop(): void {
    for (const timer of this.#timers.values()) clearTimeout(timer)
  }

  #updateAlarm(): void {
    const text = Array.from(this.#timers.keys(), (view) => MESSAGES[view]).join('; ')
    const advice = 'look for a client that registers far too much, with muster discover'
    this.#alarms.warnOrClear('MUSTER_VIEW_INCOMPLETE', text === '' ? undefined : `${text}: ${advice}`)
  }
}
