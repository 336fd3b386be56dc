/**
 * How many instances of which service are registered, for metrics.
 *
 * Owns: how many services are told one by one, and whose names may be told at all. Leaves to others: the counts (`../catalog/`).
 */
import { mayGuest } from '../../auth/access.ts'
import type { AuthSource } from '../../auth/ports.ts'
import { AuthRecords } from '../../auth/records.ts'
import type { InstanceStatus } from '../../catalog/record.ts'
import type { MemberCatalog } from '../catalog/member-catalog.ts'

/**
 * Services that are told one by one. Each is a series of its own in every Prometheus, for each member; the others are in the totals.
 * They are those that came first, so that the choice does not change from one look to the next.
 */
export const SERVICES_TOLD_MAX = 1000

/** Instances of one service, by status. */
export type Instances = Readonly<Record<InstanceStatus, number>>

export interface Census {
  /** By name; `SERVICES_TOLD_MAX` at most, and only those that everybody may read. */
  readonly told: ReadonlyMap<string, Instances>
  /** All services: with an instance that takes connections, and without. */
  readonly up: number
  readonly down: number
}

export class ServiceCounts {
  readonly #catalog: MemberCatalog
  readonly #auth: AuthSource
  readonly #records: AuthRecords
  #last: { readonly version: number; readonly census: Census } | undefined

  constructor(catalog: MemberCatalog, auth: AuthSource) {
    this.#catalog = catalog
    this.#auth = auth
    this.#records = new AuthRecords(() => auth)
  }

  async take(): Promise<Census> {
    await this.#catalog.current()
    const { version } = this.#catalog
    if (this.#last?.version !== version) this.#last = { version, census: this.#count() }
    return this.#last.census
  }

  #count(): Census {
    const told = new Map<string, Instances>()
    const totals = { up: 0, down: 0 }
    for (const { name, counts } of this.#catalog.services()) {
      totals[counts.passing + counts.warning > 0 ? 'up' : 'down'] += 1
      if (told.size < SERVICES_TOLD_MAX && this.#mayTell(name)) told.set(name, { ...counts })
    }
    return { told, ...totals }
  }

  /** Metrics are for everybody who reaches the port, so a name is told only if a guest may read it. */
  #mayTell(name: string): boolean {
    if (!this.#auth.enabled) return true
    return mayGuest(this.#records, { key: `${this.#catalog.directory}/${name}`, write: false, recursive: true })
  }
}
