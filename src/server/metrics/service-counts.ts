/**
 * Counts the registered instances of each service for the metrics, and limits which services are listed by name.
 */

import { guestMayAccess } from '../../auth/access.ts'
import type { AuthSource } from '../../auth/ports.ts'
import { AuthRecords } from '../../auth/records.ts'
import type { InstanceStatus } from '../../catalog/record.ts'
import type { MayRead } from '../../platform/metrics.ts'
import type { MemberCatalog } from '../catalog/member-catalog.ts'

/**
 * The maximum number of services that are listed by name. Each is a separate Prometheus series for each member. The others appear only in
 * the totals. The oldest services are listed, so that the choice is stable between scrapes.
 */
export const LISTED_SERVICES_MAX = 1000

/** Instances of one service, by status. */
export type InstanceCounts = Readonly<Record<InstanceStatus, number>>

export interface ServiceSummary {
  /** Keyed by name. At most `LISTED_SERVICES_MAX`, and only services that the scraper may read. */
  readonly listed: ReadonlyMap<string, InstanceCounts>
  /** The number of all services with, and without, an instance that accepts connections. */
  readonly up: number
  readonly down: number
}

export class ServiceCounter {
  readonly #catalog: MemberCatalog
  readonly #auth: AuthSource
  readonly #authRecords: AuthRecords
  /** The cached result for scrapers without a login, of which there may be many. */
  #guestCache: { readonly version: number; readonly summary: ServiceSummary } | undefined

  constructor(catalog: MemberCatalog, auth: AuthSource) {
    this.#catalog = catalog
    this.#auth = auth
    this.#authRecords = new AuthRecords(() => auth)
  }

  async summarize(mayRead?: MayRead): Promise<ServiceSummary> {
    await this.#catalog.sync()
    if (mayRead !== undefined) return this.#count(mayRead)
    const { version } = this.#catalog
    if (this.#guestCache?.version !== version) this.#guestCache = { version, summary: this.#count() }
    return this.#guestCache.summary
  }

  #count(mayRead?: MayRead): ServiceSummary {
    const listed = new Map<string, InstanceCounts>()
    const totals = { up: 0, down: 0 }
    for (const { name, counts } of this.#catalog.services()) {
      totals[counts.passing + counts.warning > 0 ? 'up' : 'down'] += 1
      if (listed.size < LISTED_SERVICES_MAX && this.#mayList(`${this.#catalog.directory}/${name}`, mayRead))
        listed.set(name, { ...counts })
    }
    return { listed, ...totals }
  }

  #mayList(key: string, mayRead: MayRead): boolean {
    if (!this.#auth.enabled || mayRead?.(key) === true) return true
    return guestMayAccess(this.#authRecords, { key, write: false, recursive: true })
  }
}
