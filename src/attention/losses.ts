/**
 * Instances that crashed or expired, according to the history.
 *
 * The keys alone cannot tell: a service that died and one that was stopped on purpose both leave an empty directory.
 */
import { isCrashed } from '../catalog/crash.ts'
import { metaDirectory, UNCONFIRMED_SUFFIX } from '../catalog/layouts/services.ts'
import { parseRecord } from '../catalog/record.ts'
import type { Source } from './source.ts'

export const SERVICES = '/services'
/** The newest changes of addresses in all services, and of records in one. Older losses are not reported. */
const EVENTS_MAX = { addresses: 2000, records: 50 } as const

/** What is used of an event in `/muster/v1/history`. */
interface ChangeJson {
  readonly action: string
  readonly time?: string
  readonly node: { readonly key?: string; readonly value?: string; readonly dir?: boolean }
  readonly prevNode?: { readonly value?: string; readonly expiration?: string }
}

/** One change of an instance's address or record. */
export interface Change {
  readonly service: string
  readonly id: string
  readonly atMs: number
  readonly kind: 'written' | 'deleted' | 'expired' | 'crashed'
  /** Of a crash. */
  readonly reason?: string | undefined
}

/** By service, newest first. */
export async function addressChanges(source: Source): Promise<ReadonlyMap<string, readonly Change[]>> {
  const events = await history(source, SERVICES, EVENTS_MAX.addresses)
  const changes = events.filter(({ node }) => node.dir !== true).map(changeOf)
  return Map.groupBy(changes, ({ service }) => service)
}

/** Newest first. Records are hidden keys, so each service takes a search of its own. */
export async function recordChanges(source: Source, service: string): Promise<readonly Change[]> {
  const events = await history(source, metaDirectory(SERVICES, service), EVENTS_MAX.records)
  return events.flatMap((event): Change | [] => {
    const change = { ...changeOf(event), service }
    const record = parseRecord(service, change.id, event.node.value ?? event.prevNode?.value ?? '')
    if (change.id.endsWith(UNCONFIRMED_SUFFIX)) return []
    if (!isCrashed(record) || change.kind === 'deleted') return change
    // The record of a crash is meant to expire, and that is no second loss.
    return change.kind === 'expired' ? [] : { ...change, kind: 'crashed', reason: record?.reason }
  })
}

export function isLoss({ kind }: Change): boolean {
  return kind === 'crashed' || kind === 'expired'
}

/** The losses of instances that have not registered again. */
export function lastingLosses(changes: readonly Change[]): readonly Change[] {
  return [...Map.groupBy(changes, ({ id }) => id).values()].flatMap((own) => own.slice(0, 1)).filter(isLoss)
}

async function history(source: Source, key: string, limit: number): Promise<readonly ChangeJson[]> {
  const query = new URLSearchParams({ key, limit: `${limit}` })
  const page = await source.json<{ events: readonly ChangeJson[] }>(`/muster/v1/history?${query}`)
  return page?.events ?? []
}

function changeOf({ action, node: { key = '', value }, prevNode, time }: ChangeJson): Change {
  const slash = key.lastIndexOf('/')
  return {
    service: key.slice(SERVICES.length + 1, slash),
    id: key.slice(slash + 1),
    atMs: Date.parse(time ?? prevNode?.expiration ?? ''),
    kind: action === 'expire' ? 'expired' : value === undefined ? 'deleted' : 'written',
  }
}
