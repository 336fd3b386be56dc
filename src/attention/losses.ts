/**
 * Finds instances that crashed or expired ("losses") by reading the history.
 *
 * The current keys are not enough: a service that died and a service that was stopped on purpose both leave an empty directory. Each
 * instance has two keys: its address, and a hidden record with its status.
 */
import { isCrashed } from '../catalog/crash.ts'
import { metaDirectory, UNCONFIRMED_SUFFIX } from '../catalog/layouts/services.ts'
import { parseRecord } from '../catalog/record.ts'
import type { ApiReader } from './api-reader.ts'

export const SERVICES_DIR = '/services'
/** How many recent events are read: address changes across all services, and record changes per service. Older losses are not reported. */
const EVENTS_MAX = { addresses: 2000, records: 50 } as const

/** The fields of a `/muster/v1/history` event that are used here. */
interface HistoryEventJson {
  readonly action: string
  readonly time?: string
  readonly node: { readonly key?: string; readonly value?: string; readonly dir?: boolean }
  readonly prevNode?: { readonly value?: string; readonly expiration?: string }
}

/** One change of an instance's address or record. */
export interface InstanceChange {
  readonly service: string
  readonly id: string
  readonly atMs: number
  readonly kind: 'written' | 'deleted' | 'expired' | 'crashed'
  /** The reason for a crash. */
  readonly reason?: string | undefined
}

/** Address changes grouped by service, newest first. */
export async function readAddressChanges(api: ApiReader): Promise<ReadonlyMap<string, readonly InstanceChange[]>> {
  const events = await readHistory(api, SERVICES_DIR, EVENTS_MAX.addresses)
  const changes = events.filter(({ node }) => node.dir !== true).map(changeOf)
  return Map.groupBy(changes, ({ service }) => service)
}

/** Record changes, newest first. Records are hidden keys, so each service needs a separate search. */
export async function readRecordChanges(api: ApiReader, service: string): Promise<readonly InstanceChange[]> {
  const events = await readHistory(api, metaDirectory(SERVICES_DIR, service), EVENTS_MAX.records)
  return events.flatMap((event): InstanceChange | [] => {
    const change = { ...changeOf(event), service }
    const record = parseRecord(service, change.id, event.node.value ?? event.prevNode?.value ?? '')
    if (change.id.endsWith(UNCONFIRMED_SUFFIX)) return []
    if (!isCrashed(record) || change.kind === 'deleted') return change
    // A crash record is expected to expire, so its expiry does not count as a second loss.
    return change.kind === 'expired' ? [] : { ...change, kind: 'crashed', reason: record?.reason }
  })
}

export function isLoss({ kind }: InstanceChange): boolean {
  return kind === 'crashed' || kind === 'expired'
}

/** The losses of instances that have not registered again. */
export function unrecoveredLosses(changes: readonly InstanceChange[]): readonly InstanceChange[] {
  return [...Map.groupBy(changes, ({ id }) => id).values()]
    .flatMap((ofInstance) => ofInstance.slice(0, 1))
    .filter(isLoss)
}

async function readHistory(api: ApiReader, key: string, limit: number): Promise<readonly HistoryEventJson[]> {
  const query = new URLSearchParams({ key, limit: `${limit}` })
  const page = await api.getJson<{ events: readonly HistoryEventJson[] }>(`/muster/v1/history?${query}`)
  return page?.events ?? []
}

function changeOf({ action, node: { key = '', value }, prevNode, time }: HistoryEventJson): InstanceChange {
  const slash = key.lastIndexOf('/')
  return {
    service: key.slice(SERVICES_DIR.length + 1, slash),
    id: key.slice(slash + 1),
    atMs: Date.parse(time ?? prevNode?.expiration ?? ''),
    kind: action === 'expire' ? 'expired' : value === undefined ? 'deleted' : 'written',
  }
}
