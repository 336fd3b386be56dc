/**
 * How many instances of which service are registered, for metrics.
 *
 * Owns: how many services are told one by one, and whose names may be told at all. Leaves to others: the counts (`../catalog/`).
 */

import { guestMayAccess } from '../../auth/access.ts'
import type { AuthSource } from '../../auth/ports.ts'
import { AuthRecords } from '../../auth/records.ts'
import type { InstanceStatus } from '../../catalog/record.ts'
import type { MayRead } from '../../platform/metrics.ts'
import type { MemberCatalog } from '../catalog/member-catalog.ts'

/**
 * Services that are told one by one. Each is a series of its own in every Prometheus, for each member; the others are in the totals.
 * They are those that came first, so that the choice does not change from one look to the next.
 */
export const SERVICES_TOLD_MAX = 1000

/** Instances of one service, by status. */
export type Instances = Readonly<Record<InstanceStatus, number>>

export interface Census {
  /** By name; `SERVICES_TOLD_MAX` at most, and only those that the asker may read. */
  readonly told: ReadonlyMap<string, Instances>
  /** All services: with an instance that takes connections, and without. */
  readonly up: number
  readonly down: number
}

export class ServiceCounts {
  readonly #catalog: MemberCatalog
  readonly #auth: AuthSource
  readonly #records: AuthRecords
  /** For guests, who may be many. */
  #last: { readonly version: number; readonly census: Census } | undefined

  constructor(catalog: MemberCatalog, auth: AuthSource) {
    this.#catalog = catalog
    this.#auth = auth
    this.#records = new AuthRecords(() => auth)
  }

  async take(mayRead?: MayRead): Promise<Census> {
    await this.#catalog.sync()
    if (mayRead !== undefined) return this.#count(mayRead)
    const { version } = this.#catalog
    if (this.#last?.version !== version) this.#last = { version, census: this.#count() }
    return this.#last.census
  }

  #count(mayRead?: MayRead): Census {
    const told = new Map<string, Instances>()
    const totals = { up: 0, down: 0 }
    for (const { name, counts } of this.#catalog.services()) {
      totals[counts.passing + counts.warning > 0 ? 'up' : 'down'] += 1
      if (told.size < SERVICES_TOLD_MAX && this.#mayTell(`${this.#catalog.directory}/${name}`, mayRead))
        told.set(name, { ...counts })
    }
    return { told, ...totals }
  }

  #mayTell(key: string, mayRead: MayRead): boolean {
    if (!this.#auth.enabled || mayRead?.(key) === true) return true
    return guestMayAccess(this.#records, { key, write: false, recursive: true })
  }
}
