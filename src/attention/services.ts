/**
 * Finds services that are down, drained, degraded or crashing. It uses the counts in the member's metrics, and lists instances only if some
 * are failing.
 */
import { metaDirectory, serviceDirectory } from '../catalog/layouts/services.ts'
import { isRoutable, type ServiceInstance } from '../catalog/record.ts'
import { type ApiReader, ReadError } from './api-reader.ts'
import { type CheckFinding, HOUR_MS, type LabelledItem, pluralize, suggestStep } from './item.ts'
import {
  CRASH_LOOP_MIN,
  type InstanceChange,
  isLoss,
  lossText,
  readAddressChanges,
  readRecordChanges,
  SERVICES_DIR,
  type ServiceChanges,
  searchEach,
  unrecoveredLosses,
} from './losses.ts'

/** The list of health checks is not requested if the counts show that it has more entries than this. */
const CHECKS_MAX = 5000

export interface ServiceCounts {
  readonly name: string
  readonly serving: number
  readonly critical: number
  readonly draining: number
  /** Other services are nested in this service's directory, as `shop/db` is in `shop`. */
  readonly hasNestedServices: boolean
}

export interface KnownService extends Pick<ServiceCounts, 'name' | 'hasNestedServices'> {
  readonly instances: readonly ServiceInstance[]
  readonly changes: ServiceChanges
}

/** The fields of a Consul health check that are used here. */
type CheckJson = Readonly<Record<'ServiceName' | 'ServiceID' | 'Output' | 'Type', string>>

export async function* checkServices(api: ApiReader): AsyncGenerator<CheckFinding> {
  const services = await readServiceCounts(api)
  yield* checkServicesNotInMetrics(api, services)
  const [reasons, unconfirmedChecks] = await Promise.all([readReasons(api, services), readUnconfirmed(api, services)])
  if (unconfirmedChecks === undefined)
    yield { unchecked: "which services have stopped renewing (the members' logs name them)" }
  const remainingServices: ServiceCounts[] = []
  for (const service of services) {
    const item = currentItem(service, unconfirmedChecks?.get(service.name)?.length ?? 0, reasons.get(service.name))
    if (item === undefined) remainingServices.push(service)
    else yield item
  }
  try {
    yield* checkLosses(api, remainingServices)
  } catch (error) {
    if (!(error instanceof ReadError)) throw error
    yield { unchecked: `past crashes and expiries (${error.message})` }
  }
}

/** What `checkServices` finds for one service, for a caller that has its instances and changes already. It reads nothing. */
export function judgeService(
  { name, instances, hasNestedServices, changes }: KnownService,
  nowMs: number,
): LabelledItem | undefined {
  const failed = instances.filter(({ status }) => status === 'critical')
  const serving = instances.filter(isRoutable).length
  const draining = instances.length - serving - failed.length
  const service = { name, serving, critical: failed.length, draining, hasNestedServices }
  const example = failed.findLast(({ reason }) => reason !== undefined)
  const unconfirmed = instances.filter((instance) => instance.unconfirmed).length
  const item = currentItem(service, unconfirmed, example && `${example.id}: ${example.reason}`)
  if (item !== undefined || !mayHaveLosses({ serving, lastRemovalMs: changes.lastRemovalMs }, nowMs)) return item
  return lossItem(service, changes.addresses, nowMs) ?? lossItem(service, changes.records, nowMs)
}

/** The item that the present instances call for, whatever the history says. */
function currentItem(
  service: ServiceCounts,
  unconfirmed: number,
  reason: string | undefined,
): LabelledItem | undefined {
  const { name, serving, critical, draining } = service
  if (unconfirmed > 0) return unconfirmedItem(name, unconfirmed)
  return critical > 0 || (serving === 0 && draining > 0) ? failingItem(service, reason) : undefined
}

/** Whether a service's history is worth a search. A crash or an expiry removes an address, unless there was none. */
export function mayHaveLosses(service: Readonly<Record<'serving' | 'lastRemovalMs', number>>, nowMs: number): boolean {
  return service.serving === 0 || nowMs - service.lastRemovalMs < HOUR_MS
}

export async function readServiceCounts(api: ApiReader): Promise<readonly ServiceCounts[]> {
  const byName = Map.groupBy(await api.metric('muster_service_instances'), ({ labels }) => labels['service'] ?? '')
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
      hasNestedServices: nested.some((other) => other.startsWith(`${name}/`)),
    }
  })
}

async function* checkServicesNotInMetrics(
  api: ApiReader,
  listed: readonly ServiceCounts[],
): AsyncGenerator<CheckFinding> {
  const totals = await api.metric('muster_services')
  if (totals.length === 0) throw new ReadError(404)
  const count = totals.reduce((sum, { value }) => sum + value, 0) - listed.length
  const allDown = totals.find(({ labels }) => labels['state'] === 'down')?.value ?? 0
  const down = allDown - listed.filter(({ serving }) => serving === 0).length
  if (count > 0)
    yield { unchecked: `${pluralize(count, 'service')} that the member's metrics do not name for you (${down} down)` }
}

/** For each service, the failure reason of one critical instance. The reason is optional, so read errors are ignored. */
async function readReasons(api: ApiReader, services: readonly ServiceCounts[]): Promise<ReadonlyMap<string, string>> {
  const count = services.reduce((sum, { critical, draining }) => sum + critical + draining, 0)
  if (count === 0 || count > CHECKS_MAX) return new Map()
  const checks = await api.getJson<readonly CheckJson[]>('/v1/health/state/critical').catch(() => undefined)
  const failed = checks?.filter(({ Type, Output }) => Type !== 'maintenance' && Output !== '')
  return new Map(failed?.map((check) => [check.ServiceName, `${check.ServiceID}: ${check.Output}`]))
}

/**
 * Unconfirmed instances by service, or undefined if they could not be read. An instance is unconfirmed if it has stopped renewing, but the
 * members keep it listed. The members' alarm is not enough, since it names only services that guests may read.
 */
async function readUnconfirmed(
  api: ApiReader,
  services: readonly ServiceCounts[],
): Promise<ReadonlyMap<string, readonly CheckJson[]> | undefined> {
  const [unconfirmed] = await api.metric('muster_instances_unconfirmed')
  if (!unconfirmed?.value) return new Map()
  if (services.reduce((sum, { serving }) => sum + serving, 0) > CHECKS_MAX) return undefined
  const checks = await api.getJson<readonly CheckJson[]>('/v1/health/state/passing').catch(() => undefined)
  const unconfirmedChecks = checks?.filter(({ Output }) => Output.startsWith('unconfirmed:'))
  return unconfirmedChecks && Map.groupBy(unconfirmedChecks, ({ ServiceName }) => ServiceName)
}

function unconfirmedItem(name: string, count: number): LabelledItem {
  const text = `Service ${name} may be down: ${pluralize(count, 'instance')} stopped renewing, and members keep ${count === 1 ? 'it' : 'them'} listed`
  const steps = [
    suggestStep('See which, and check their agents', 'discover', name, '--all'),
    suggestStep('If they are dead', 'expire', name),
  ]
  return { topic: 'service', name, label: 'may be down', severity: 'critical', text, steps }
}

function failingItem({ name, serving, critical, draining }: ServiceCounts, reason: string | undefined): LabelledItem {
  const steps = [suggestStep('See which fail, and read their logs', 'discover', name, '--all')]
  const item = { topic: 'service', name, severity: serving === 0 ? 'critical' : 'warning', steps } as const
  if (critical === 0) {
    // With several instances, `undrain` needs an instance id.
    const next =
      draining === 1
        ? suggestStep('Put it back', 'undrain', name)
        : suggestStep('Choose one for muster undrain', 'discover', name, '--all')
    return {
      ...item,
      steps: [next],
      label: 'drained',
      text: `Service ${name} gets no traffic: every instance is drained`,
    }
  }
  const criticalSummary = `${critical} of ${pluralize(serving + critical + draining, 'instance')} ${critical === 1 ? 'is' : 'are'} critical`
  const label = serving === 0 ? 'down' : 'degraded'
  const text = `Service ${name} is ${label}: ${criticalSummary}`
  return { ...item, label, text: reason === undefined ? text : `${text}. ${reason}` }
}

async function* checkLosses(api: ApiReader, services: readonly ServiceCounts[]): AsyncGenerator<CheckFinding> {
  if (services.length === 0) return
  const { nowMs } = api
  const addresses = await readAddressChanges(api)
  const candidates = services
    .map((service) => {
      const changes = addresses.get(service.name) ?? []
      const lastRemovalMs = changes.find(({ kind }) => kind !== 'written')?.atMs || 0
      // Search services that just became empty first, and services that have long been empty last.
      const rank = nowMs - lastRemovalMs >= HOUR_MS ? 2 : Math.sign(service.serving)
      return { ...service, changes, lastRemovalMs, rank }
    })
    .filter((service) => mayHaveLosses(service, nowMs))
    .sort((one, other) => one.rank - other.rank || other.lastRemovalMs - one.lastRemovalMs)
  const undecided: ServiceCounts[] = []
  for (const candidate of candidates) {
    const item = lossItem(candidate, candidate.changes, nowMs)
    if (item === undefined) undecided.push(candidate)
    else yield item
  }
  // An agent deletes the address both after a crash and after a clean stop. Only the instance record distinguishes the two.
  yield* searchEach(undecided, 'service', async (service) =>
    lossItem(service, await readRecordChanges(api, service.name), nowMs),
  )
}

function lossItem(
  { name, serving, hasNestedServices }: ServiceCounts,
  changes: readonly InstanceChange[],
  nowMs: number,
): LabelledItem | undefined {
  if (serving === 0) {
    const [last] = changes
    if (last === undefined || !isLoss(last)) return undefined
    const steps = [
      suggestStep('Read its log, start it again, and check', 'discover', name, '--all'),
      suggestStep(
        'If it is retired',
        'rm --recursive',
        (hasNestedServices ? metaDirectory : serviceDirectory)(SERVICES_DIR, name),
      ),
    ]
    const text = `Service ${name} is down: no instance is left. ${lossText(last, nowMs)}`
    return { topic: 'service', name, label: 'down', severity: 'critical', text, steps }
  }
  const warning = (label: string, what: string, last: InstanceChange): LabelledItem => {
    const text = `Service ${name} ${what} in the last hour. ${lossText(last, nowMs)}`
    const steps = [suggestStep("Read that instance's log, and see what runs now", 'discover', name, '--all')]
    return { topic: 'service', name, label, severity: 'warning', text, steps }
  }
  const recent = changes.filter(({ atMs }) => nowMs - atMs < HOUR_MS)
  const crashes = recent.filter(({ kind }) => kind === 'crashed')
  if (crashes[0] && crashes.length >= CRASH_LOOP_MIN)
    return warning('crash loop', `has crashed at least ${crashes.length} times`, crashes[0])
  const lost = unrecoveredLosses(recent)
  return lost[0] && warning(`${lost.length} lost`, `has lost ${pluralize(lost.length, 'instance')}`, lost[0])
}
