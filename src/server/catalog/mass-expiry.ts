/**
 * Detects when most instances of a service, or of all services (the fleet), stop renewing. The cause is more often a broken connection to
 * the cluster than that many failures.
 *
 * Every member scans all services and reports to the operator, so a new leader can continue at once. `renewals.ts` scans one service,
 * `hold-policy.ts` decides which instances are held (stay listed as unconfirmed), and `holds.ts` writes that decision.
 */

import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { guestMayAccess } from '../../auth/access.ts'
import { AuthRecords } from '../../auth/records.ts'
import type { Log } from '../../platform/logger.ts'
import { FeatureLevel } from '../../store/commands/feature-level.ts'
import type { Node } from '../../store/tree/node.ts'
import type { Freshness } from '../health/freshness.ts'
import { instancesToHold, instancesToRelease, isMassExpiry } from './hold-policy.ts'
import type { HoldParts } from './holds.ts'
import { writeHolds } from './holds.ts'
import type { RenewalStats } from './renewals.ts'
import { RenewalTracker } from './renewals.ts'
import { SERVICES_DIRECTORY, servicesBelow } from './service-keys.ts'

/** The delay between scans. A large fleet is scanned less often, which keeps the cost at 2% of a core until the delay reaches `max`. */
const SCAN_DELAY_MS = { min: 250, max: 3_000, perBusyMs: 50, perInstance: 1 / 20 } as const
/** The number of scans between an instance becoming overdue and its expiry. A short TTL needs them even in a large fleet. */
const SCANS_WHILE_OVERDUE = 4
const TIME_SLICE_MS = 2
/** How long a service that has lost its instances is reported, unless they come back. */
const REPORT_DURATION_MS = 15 * 60_000
/** Tracking a service takes as much memory as tracking this many instances. */
const LEASES_PER_SERVICE = 4
/** The maximum number of services named in the alarm. */
const NAMED_SERVICES_MAX = 5

const STAGE_MESSAGES = {
  overdue:
    'most instances have missed a renewal, and will expire: check whether their agents can reach the cluster and log in',
  held: 'most instances stopped renewing, and stay listed as unconfirmed: check their agents, or run "muster expire NAME" if they are dead',
  expired: 'most instances expired without deregistering: check their agents',
} as const

type ExpiryStage = keyof typeof STAGE_MESSAGES

export interface MassExpiryParts extends HoldParts {
  readonly log: Log
  readonly freshness: Pick<Freshness, 'ageMs' | 'wasConfirmed'>
  /** The maximum number of instances to track. The services that were registered first take priority. */
  readonly leasesMax: number
  /** Called when a service cannot be tracked within `leasesMax`. */
  readonly onTruncated: () => void
}

interface WatchedService {
  readonly renewals: RenewalTracker
  readonly stats: RenewalStats
  stage?: ExpiryStage | undefined
  /** The number of instances the service had when it lost most of them, and when that happened. */
  loss?: { readonly size: number; readonly atMs: number } | undefined
}

export class MassExpiryMonitor {
  totals = { overdue: 0, unconfirmed: 0, services: 0 }
  readonly #parts: MassExpiryParts
  readonly #authRecords: AuthRecords
  /** Keyed by the path of the service's directory. */
  #services = new Map<string, WatchedService>()

  constructor(parts: MassExpiryParts) {
    this.#parts = parts
    this.#authRecords = new AuthRecords(() => parts.replica.store.auth)
  }

  start(stopping: AbortSignal, busyMs = 0): void {
    const delayMs = scanDelayMs([...this.#services.values()], busyMs)
    setTimeout(async () => stopping.aborted || this.start(stopping, await this.scan()), delayMs).unref()
  }

  /** @returns how many milliseconds the scan blocked the event loop. */
  async scan(): Promise<number> {
    const { replica, holdMs, freshness } = this.#parts
    // A member that is catching up after a start has not applied the renewals it missed, and would consider every instance overdue.
    if (!freshness.wasConfirmed) return 0
    const services = new Map<string, WatchedService>()
    let leasesLeft = this.#parts.leasesMax
    let busyMs = 0
    let sliceFromMs = performance.now()
    for (const directory of servicesIn(replica.store.tree.find(SERVICES_DIRECTORY))) {
      const before = this.#services.get(directory.key)
      const renewals = before?.renewals ?? new RenewalTracker()
      const stats = renewals.scan(directory, this.#clockMs(), replica.store.history, leasesLeft)
      const shouldTrack = !renewals.isIdle || before?.stage !== undefined || stats?.obsoleteMarkers.length !== 0
      if (stats === undefined) this.#parts.onTruncated()
      else if (shouldTrack) {
        services.set(directory.key, before?.stats === stats ? before : { ...before, renewals, stats })
        leasesLeft -= renewals.size + LEASES_PER_SERVICE
      }
      if (performance.now() - sliceFromMs < TIME_SLICE_MS) continue
      busyMs += performance.now() - sliceFromMs
      await yieldToEventLoop()
      sliceFromMs = performance.now()
    }
    this.#services = services
    const allStats = [...services.values()].map(({ stats }) => stats)
    const isFleetExpiring = isMassExpiry(allStats)
    for (const [path, watched] of services) this.#updateStage(path, watched, isFleetExpiring)
    this.#updateAlarm(allStats)
    if (replica.roleView.role === 'leader' && replica.store.level >= FeatureLevel.transactions) {
      const { oldestMemberIndex } = replica.store.members
      await writeHolds(this.#parts, {
        toHold:
          holdMs === 0 ? [] : allStats.flatMap((stats) => instancesToHold(stats, isFleetExpiring, oldestMemberIndex)),
        toRelease: allStats.flatMap((stats) => instancesToRelease(stats, this.#clockMs())),
        obsoleteMarkers: allStats.flatMap(({ obsoleteMarkers }) => obsoleteMarkers),
      })
    }
    return busyMs
  }

  /** The time up to which this member's data are current. A lagging member has not seen the latest renewals. */
  #clockMs(): number {
    const { replica, freshness } = this.#parts
    const behindMs = replica.roleView.role === 'leader' ? 0 : freshness.ageMs
    return Math.max(replica.store.clockMs, replica.clockNowMs() - behindMs)
  }

  #updateStage(path: string, watched: WatchedService, isFleetExpiring: boolean): void {
    const { renewing, overdue, held, expired, holdsExpired } = watched.stats
    const unconfirmed = held.length
    const listed = renewing + overdue.length + unconfirmed
    const isServiceExpiring = isMassExpiry([watched.stats]) || (isFleetExpiring && overdue.length + expired > renewing)
    const nowMs = this.#clockMs()
    if ((isServiceExpiring && expired > 0) || holdsExpired > 0)
      watched.loss ??= { size: listed + expired + holdsExpired, atMs: nowMs }
    const { loss } = watched
    if (
      !isServiceExpiring &&
      loss !== undefined &&
      (2 * renewing > loss.size || nowMs - loss.atMs > REPORT_DURATION_MS)
    )
      watched.loss = undefined
    const stage =
      unconfirmed > 0 ? 'held' : watched.loss !== undefined ? 'expired' : isServiceExpiring ? 'overdue' : undefined
    if (stage === watched.stage) return
    watched.stage = stage
    const fields = { service: nameOf(path), listed, overdue: overdue.length, unconfirmed, expired }
    if (stage === undefined) this.#parts.log.info(fields, 'the mass expiry of this service is over')
    else this.#parts.log.warn(fields, STAGE_MESSAGES[stage])
  }

  #updateAlarm(allStats: readonly RenewalStats[]): void {
    const { alarms } = this.#parts.replica
    const affected = [...this.#services].filter(([, { stage }]) => stage !== undefined)
    this.totals = {
      overdue: allStats.reduce((sum, { overdue }) => sum + overdue.length, 0),
      unconfirmed: allStats.reduce((sum, { held }) => sum + held.length, 0),
      services: affected.length,
    }
    const messages = Object.entries(STAGE_MESSAGES).flatMap(([stage, message]) => {
      const paths = affected.flatMap(([path, watched]) => (watched.stage === stage ? [path] : []))
      return paths.length === 0 ? [] : [`in ${this.#namesOf(paths.sort())}, ${message}`]
    })
    if (affected.length === 0) alarms.clear('MUSTER_MASS_EXPIRY')
    else alarms.warn('MUSTER_MASS_EXPIRY', messages.join('; '))
  }

  /** Alarms can be read without a login, so they name only services that guests may read. */
  #namesOf(paths: readonly string[]): string {
    const isPublic = (key: string): boolean =>
      !this.#parts.replica.store.auth.enabled ||
      guestMayAccess(this.#authRecords, { key, write: false, recursive: true })
    const names = paths
      .filter(isPublic)
      .slice(0, NAMED_SERVICES_MAX)
      .map((path) => `"${nameOf(path)}"`)
    const unnamedCount = paths.length - names.length
    if (unnamedCount > 0) names.push(`${unnamedCount} ${unnamedCount === 1 ? 'service' : 'services'} named in the log`)
    return names.join(', ')
  }
}

function scanDelayMs(services: readonly WatchedService[], busyMs: number): number {
  let renewing = 0
  let marginMs = Number.POSITIVE_INFINITY
  for (const { stats } of services) {
    renewing += stats.renewing
    marginMs = Math.min(marginMs, stats.shortestMarginMs)
  }
  const bySizeMs = Math.min(renewing * SCAN_DELAY_MS.perInstance, marginMs / SCANS_WHILE_OVERDUE)
  return Math.min(SCAN_DELAY_MS.max, Math.max(SCAN_DELAY_MS.min, busyMs * SCAN_DELAY_MS.perBusyMs, bySizeMs))
}

function nameOf(path: string): string {
  return path.slice(SERVICES_DIRECTORY.length + 1)
}

function* servicesIn(directory: Node | undefined): Generator<Node, void, void> {
  // Iterate instead of recursing, or each service would pass through a generator for every level above it.
  const directories = [directory]
  for (const parent of directories) {
    for (const name of servicesBelow('', parent)) {
      const service = parent?.children?.get(name) as Node
      yield service
      directories.push(service)
    }
  }
}
