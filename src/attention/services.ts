/** Services that are down, drained, failing in part or crashing. It works from the member's counts, and lists instances only when some fail. */
import { metaDirectory, serviceDirectory } from '../catalog/layouts/services.ts'
import { counted, type Finding, HOUR_MS, type Item, spanText, step } from './item.ts'
import { addressChanges, type Change, isLoss, lastingLosses, recordChanges, SERVICES } from './losses.ts'
import { ReadError, type Source } from './source.ts'

/** A listing of checks is not asked for if the counts show that it has more. */
const CHECKS_MAX = 5000
/** Services whose records are looked up in the history. The rest is unchecked. */
export const SEARCHES_MAX = 100
/** No further search begins after this, since each may read the member's whole history. */
const SEARCHING_MS_MAX = 1000
/** So many crashes in an hour are reported even while all instances are up. */
const CRASH_LOOP_MIN = 3

interface Service {
  readonly name: string
  readonly serving: number
  readonly critical: number
  readonly draining: number
  /** Other services are in its directory, as `shop/db` is in that of `shop`. */
  readonly hasOthersBelow: boolean
}

/** What is used of a check in Consul's API. */
type CheckJson = Readonly<Record<'ServiceName' | 'ServiceID' | 'Output' | 'Type', string>>

export async function* checkServices(source: Source): AsyncGenerator<Finding> {
  const services = await readCounts(source)
  yield* unlisted(source, services)
  const [reasons, held] = await Promise.all([readReasons(source, services), readHeld(source, services)])
  if (held === undefined) yield { unchecked: "which services have stopped renewing (the members' logs name them)" }
  const others: Service[] = []
  for (const service of services) {
    const { name, serving, critical, draining } = service
    const unconfirmed = held?.get(name)?.length ?? 0
    if (unconfirmed > 0) yield silent(name, unconfirmed)
    else if (critical > 0 || (serving === 0 && draining > 0)) yield failing(service, reasons.get(name))
    else others.push(service)
  }
  try {
    yield* checkLosses(source, others)
  } catch (error) {
    if (!(error instanceof ReadError)) throw error
    yield { unchecked: `past crashes and expiries (${error.message})` }
  }
}

export async function readCounts(source: Source): Promise<readonly Service[]> {
  const byName = Map.groupBy(await source.metric('muster_service_instances'), ({ labels }) => labels['service'] ?? '')
  const names = [...byName.keys()].sort()
  const nested = names.filter((name) => name.includes('/'))
  return names.map((name) => {
    const count = (status: string): number =>
      byName.get(name)?.find(({ labels }) => labels['status'] === status)?.value ?? 0
    return {
      name,
      serving: count('passing') + count('warning'),
      critical: count('critical'),
      draining: count('draining'),
      hasOthersBelow: nested.some((other) => other.startsWith(`${name}/`)),
    }
  })
}

async function* unlisted(source: Source, listed: readonly Service[]): AsyncGenerator<Finding> {
  const totals = await source.metric('muster_services')
  if (totals.length === 0) throw new ReadError(404)
  const count = totals.reduce((sum, { value }) => sum + value, 0) - listed.length
  const allDown = totals.find(({ labels }) => labels['state'] === 'down')?.value ?? 0
  const down = allDown - listed.filter(({ serving }) => serving === 0).length
  if (count > 0)
    yield { unchecked: `${counted(count, 'service')} that the member's metrics do not name for you (${down} down)` }
}

/** The reason of one critical instance for each service. An item is still right without it. */
async function readReasons(source: Source, services: readonly Service[]): Promise<ReadonlyMap<string, string>> {
  const count = services.reduce((sum, { critical, draining }) => sum + critical + draining, 0)
  if (count === 0 || count > CHECKS_MAX) return new Map()
  const checks = await source.json<readonly CheckJson[]>('/v1/health/state/critical').catch(() => undefined)
  const failed = checks?.filter(({ Type, Output }) => Type !== 'maintenance' && Output !== '')
  return new Map(failed?.map((check) => [check.ServiceName, `${check.ServiceID}: ${check.Output}`]))
}

/** Unconfirmed instances by service, since the members' alarm names only what guests may read. Undefined: they could not be read. */
async function readHeld(
  source: Source,
  services: readonly Service[],
): Promise<ReadonlyMap<string, readonly CheckJson[]> | undefined> {
  const [unconfirmed] = await source.metric('muster_instances_unconfirmed')
  if (!unconfirmed?.value) return new Map()
  if (services.reduce((sum, { serving }) => sum + serving, 0) > CHECKS_MAX) return undefined
  const checks = await source.json<readonly CheckJson[]>('/v1/health/state/passing').catch(() => undefined)
  const held = checks?.filter(({ Output }) => Output.startsWith('unconfirmed:'))
  return held && Map.groupBy(held, ({ ServiceName }) => ServiceName)
}

function silent(name: string, count: number): Item {
  const text = `Service ${name} may be down: ${counted(count, 'instance')} stopped renewing, and members keep ${count === 1 ? 'it' : 'them'} listed`
  const steps = [
    step('See which, and check their agents', 'discover', name, '--all'),
    step('If they are dead', 'expire', name),
  ]
  return { topic: 'service', name, severity: 'critical', text, steps }
}

function failing({ name, serving, critical, draining }: Service, reason: string | undefined): Item {
  const steps = [step('See which fail, and read their logs', 'discover', name, '--all')]
  const item = { topic: 'service', name, severity: serving === 0 ? 'critical' : 'warning', steps } as const
  if (critical === 0) {
    // With several instances, the command needs to be told which.
    const next =
      draining === 1
        ? step('Put it back', 'undrain', name)
        : step('Choose one for muster undrain', 'discover', name, '--all')
    return { ...item, steps: [next], text: `Service ${name} gets no traffic: every instance is drained` }
  }
  const share = `${critical} of ${counted(serving + critical + draining, 'instance')} ${critical === 1 ? 'is' : 'are'} critical`
  const text = `Service ${name} is ${serving === 0 ? 'down' : 'degraded'}: ${share}`
  return { ...item, text: reason === undefined ? text : `${text}. ${reason}` }
}

async function* checkLosses(source: Source, services: readonly Service[]): AsyncGenerator<Finding> {
  if (services.length === 0) return
  const { nowMs } = source
  const addresses = await addressChanges(source)
  const suspects = services
    .map((service) => {
      const changes = addresses.get(service.name) ?? []
      const leftMs = changes.find(({ kind }) => kind !== 'written')?.atMs || 0
      // Searches go first to services that have just emptied, and last to those that have long been empty.
      const rank = nowMs - leftMs >= HOUR_MS ? 2 : Math.sign(service.serving)
      return { ...service, changes, leftMs, rank }
    })
    .filter(({ serving, leftMs }) => serving === 0 || nowMs - leftMs < HOUR_MS)
    .sort((one, other) => one.rank - other.rank || other.leftMs - one.leftMs)
  const unclear: Service[] = []
  for (const suspect of suspects) {
    const item = lossIn(suspect, suspect.changes, nowMs)
    if (item === undefined) unclear.push(suspect)
    else yield item
  }
  yield* searchRecords(source, unclear)
}

/** An agent deletes the address after a crash as after a clean stop. Only the record tells them apart. */
async function* searchRecords(source: Source, services: readonly Service[]): AsyncGenerator<Finding> {
  const endMs = performance.now() + SEARCHING_MS_MAX
  for (const [done, service] of services.entries()) {
    if (done === SEARCHES_MAX || performance.now() > endMs) {
      yield { unchecked: `past crashes of ${counted(services.length - done, 'service')} (too many to look up)` }
      return
    }
    const item = lossIn(service, await recordChanges(source, service.name), source.nowMs)
    if (item !== undefined) yield item
  }
}

function lossIn(
  { name, serving, hasOthersBelow }: Service,
  changes: readonly Change[],
  nowMs: number,
): Item | undefined {
  if (serving === 0) {
    const [last] = changes
    if (last === undefined || !isLoss(last)) return undefined
    const steps = [
      step('Read its log, start it again, and check', 'discover', name, '--all'),
      step('If it is retired', 'rm --recursive', (hasOthersBelow ? metaDirectory : serviceDirectory)(SERVICES, name)),
    ]
    const text = `Service ${name} is down: no instance is left. ${lossText(last, nowMs)}`
    return { topic: 'service', name, severity: 'critical', text, steps }
  }
  const warning = (what: string, last: Change): Item => {
    const text = `Service ${name} ${what} in the last hour. ${lossText(last, nowMs)}`
    const steps = [step("Read that instance's log, and see what runs now", 'discover', name, '--all')]
    return { topic: 'service', name, severity: 'warning', text, steps }
  }
  const recent = changes.filter(({ atMs }) => nowMs - atMs < HOUR_MS)
  const crashes = recent.filter(({ kind }) => kind === 'crashed')
  if (crashes[0] && crashes.length >= CRASH_LOOP_MIN)
    return warning(`has crashed at least ${crashes.length} times`, crashes[0])
  const lost = lastingLosses(recent)
  return lost[0] && warning(`has lost ${counted(lost.length, 'instance')}`, lost[0])
}

function lossText({ id, kind, atMs, reason }: Change, nowMs: number): string {
  const why = reason ?? 'its agent was killed, or cannot reach the cluster or log in'
  return `${id} ${kind} ${spanText(nowMs - atMs)} ago: ${why}`
}
