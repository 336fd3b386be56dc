/**
 * Notices when most instances of a service or of the whole fleet stop renewing. That is more often a broken way to the cluster than so many
 * deaths.
 *
 * Owns: looking at all services in turn, and what the operator is told. Every member does both, so a new leader goes on at once. Leaves to
 * others: one service (`renewals.ts`), who stays listed (`last-resort.ts`), writing that (`holds.ts`).
 */

import { setImmediate as nextPass } from 'node:timers/promises'
import { guestMayAccess } from '../../auth/access.ts'
import { AuthRecords } from '../../auth/records.ts'
import type { Log } from '../../platform/logger.ts'
import { FeatureLevel } from '../../store/commands/feature-level.ts'
import type { Node } from '../../store/tree/node.ts'
import type { Freshness } from '../health/freshness.ts'
import type { HoldParts } from './holds.ts'
import { writeHolds } from './holds.ts'
import { isMassExpiry, toHold, toRelease } from './last-resort.ts'
import type { Census } from './renewals.ts'
import { Renewals } from './renewals.ts'
import { SERVICES, servicesBelow } from './service-keys.ts'

/** Between two looks, at least. A large fleet is looked at more seldom. Up to `max`, that keeps the cost at a fiftieth of a core. */
const REST_MS = { min: 250, max: 3_000, perBusyMs: 50, perInstance: 1 / 20 } as const
/** Looks between an instance becoming overdue and its expiry. A short TTL needs them in a large fleet too. */
const LOOKS_PER_MARGIN = 4
const SLICE_MS = 2
/** A service that has lost its instances is reported for so long, unless they come back. */
const REPORTED_MS = 15 * 60_000
/** Watching a service takes as much memory as watching so many instances. */
const LEASES_PER_SERVICE = 4
/** Services that the alarm names. */
const NAMED_MAX = 5

const WHAT = {
  overdue:
    'most instances have missed a renewal, and will expire: check whether their agents can reach the cluster and log in',
  held: 'most instances stopped renewing, and stay listed as unconfirmed: check their agents, or run "muster expire NAME" if they are dead',
  expired: 'most instances expired without deregistering: check their agents',
} as const

type Stage = keyof typeof WHAT

export interface MassExpiryParts extends HoldParts {
  readonly log: Log
  readonly freshness: Pick<Freshness, 'ageMs' | 'wasConfirmed'>
  /** Instances that may be watched. The services that were registered first have them. */
  readonly leasesMax: number
  readonly onIncomplete: () => void
}

interface Watched {
  readonly renewals: Renewals
  readonly census: Census
  stage?: Stage | undefined
  /** How many instances it had when it lost most of them, and when that was. */
  loss?: { readonly size: number; readonly atMs: number } | undefined
}

export class MassExpiry {
  totals = { overdue: 0, unconfirmed: 0, services: 0 }
  readonly #parts: MassExpiryParts
  readonly #rights: AuthRecords
  /** By the path of their directories. */
  #services = new Map<string, Watched>()

  constructor(parts: MassExpiryParts) {
    this.#parts = parts
    this.#rights = new AuthRecords(() => parts.replica.store.auth)
  }

  begin(stopping: AbortSignal, busyMs = 0): void {
    const restMs = restMsAfter([...this.#services.values()], busyMs)
    setTimeout(async () => stopping.aborted || this.begin(stopping, await this.look()), restMs).unref()
  }

  /** @returns for how many milliseconds it held the loop. */
  async look(): Promise<number> {
    const { replica, holdMs, freshness } = this.#parts
    // A member that catches up after a start lacks the renewals that it missed, and would take every instance for overdue.
    if (!freshness.wasConfirmed) return 0
    const services = new Map<string, Watched>()
    let leasesLeft = this.#parts.leasesMax
    let busyMs = 0
    let sliceFromMs = performance.now()
    for (const directory of servicesIn(replica.store.tree.find(SERVICES))) {
      const before = this.#services.get(directory.key)
      const renewals = before?.renewals ?? new Renewals()
      const census = renewals.look(directory, this.#clockMs(), replica.store.history, leasesLeft)
      const isOfInterest = !renewals.isIdle || before?.stage !== undefined || census?.spentMarks.length !== 0
      if (census === undefined) this.#parts.onIncomplete()
      else if (isOfInterest) {
        services.set(directory.key, before?.census === census ? before : { ...before, renewals, census })
        leasesLeft -= renewals.size + LEASES_PER_SERVICE
      }
      if (performance.now() - sliceFromMs < SLICE_MS) continue
      busyMs += performance.now() - sliceFromMs
      await nextPass()
      sliceFromMs = performance.now()
    }
    this.#services = services
    const all = [...services.values()].map(({ census }) => census)
    const isFleetSilent = isMassExpiry(all)
    for (const [path, watched] of services) this.#judge(path, watched, isFleetSilent)
    this.#tell(all)
    if (replica.roleView.role === 'leader' && replica.store.level >= FeatureLevel.transactions) {
      const { oldestIndex } = replica.store.members
      await writeHolds(this.#parts, {
        hold: holdMs === 0 ? [] : all.flatMap((census) => toHold(census, isFleetSilent, oldestIndex)),
        release: all.flatMap((census) => toRelease(census, this.#clockMs())),
        spentMarks: all.flatMap(({ spentMarks }) => spentMarks),
      })
    }
    return busyMs
  }

  /** The time of this member's data: one that is behind has not seen the latest renewals. */
  #clockMs(): number {
    const { replica, freshness } = this.#parts
    const behindMs = replica.roleView.role === 'leader' ? 0 : freshness.ageMs
    return Math.max(replica.store.clockMs, replica.clockNowMs() - behindMs)
  }

  #judge(path: string, watched: Watched, isFleetSilent: boolean): void {
    const { renewing, overdue, held, expired, givenUp } = watched.census
    const unconfirmed = held.length
    const listed = renewing + overdue.length + unconfirmed
    const isMass = isMassExpiry([watched.census]) || (isFleetSilent && overdue.length + expired > renewing)
    const nowMs = this.#clockMs()
    if ((isMass && expired > 0) || givenUp > 0) watched.loss ??= { size: listed + expired + givenUp, atMs: nowMs }
    const { loss } = watched
    if (!isMass && loss !== undefined && (2 * renewing > loss.size || nowMs - loss.atMs > REPORTED_MS))
      watched.loss = undefined
    const stage = unconfirmed > 0 ? 'held' : watched.loss !== undefined ? 'expired' : isMass ? 'overdue' : undefined
    if (stage === watched.stage) return
    watched.stage = stage
    const fields = { service: nameOf(path), listed, overdue: overdue.length, unconfirmed, expired }
    if (stage === undefined) this.#parts.log.info(fields, 'the mass expiry of this service is over')
    else this.#parts.log.warn(fields, WHAT[stage])
  }

  #tell(all: readonly Census[]): void {
    const { alarms } = this.#parts.replica
    const hit = [...this.#services].filter(([, { stage }]) => stage !== undefined)
    this.totals = {
      overdue: all.reduce((sum, { overdue }) => sum + overdue.length, 0),
      unconfirmed: all.reduce((sum, { held }) => sum + held.length, 0),
      services: hit.length,
    }
    const sentences = Object.entries(WHAT).flatMap(([stage, what]) => {
      const paths = hit.flatMap(([path, watched]) => (watched.stage === stage ? [path] : []))
      return paths.length === 0 ? [] : [`in ${this.#namesOf(paths.sort())}, ${what}`]
    })
    if (hit.length === 0) alarms.clear('MUSTER_MASS_EXPIRY')
    else alarms.warn('MUSTER_MASS_EXPIRY', sentences.join('; '))
  }

  /** Anybody can read alarms, so they name only what guests may read. */
  #namesOf(paths: readonly string[]): string {
    const isPublic = (key: string): boolean =>
      !this.#parts.replica.store.auth.enabled || guestMayAccess(this.#rights, { key, write: false, recursive: true })
    const names = paths
      .filter(isPublic)
      .slice(0, NAMED_MAX)
      .map((path) => `"${nameOf(path)}"`)
    const others = paths.length - names.length
    if (others > 0) names.push(`${others} ${others === 1 ? 'service' : 'services'} named in the log`)
    return names.join(', ')
  }
}

function restMsAfter(services: readonly Watched[], busyMs: number): number {
  let renewing = 0
  let marginMs = Number.POSITIVE_INFINITY
  for (const { census } of services) {
    renewing += census.renewing
    marginMs = Math.min(marginMs, census.shortestMarginMs)
  }
  const bySizeMs = Math.min(renewing * REST_MS.perInstance, marginMs / LOOKS_PER_MARGIN)
  return Math.min(REST_MS.max, Math.max(REST_MS.min, busyMs * REST_MS.perBusyMs, bySizeMs))
}

function nameOf(path: string): string {
  return path.slice(SERVICES.length + 1)
}

function* servicesIn(directory: Node | undefined): Generator<Node, void, void> {
  // Not by recursion: each service would pass through a generator for every level above it.
  const found = [directory]
  for (const parent of found) {
    for (const name of servicesBelow('', parent)) {
      const service = parent?.children?.get(name) as Node
      yield service
      found.push(service)
    }
  }
}
