/**
 * Finds instances that crashed or expired ("losses") by reading the history.
 *
 * The current keys are not enough: a service that died and a service that was stopped on purpose both leave an empty directory. Each
 * instance has two keys: its address, and a hidden record with its status.
 */
import { isCrashed } from '../catalog/crash.ts'
import { metaDirectory, UNCONFIRMED_SUFFIX } from '../catalog/layouts/services.ts'
import { parseRecord } from '../catalog/record.ts'
import type { ChangeJson } from '../client/keys/node.ts'
import type { ApiReader } from './api-reader.ts'
import { type AttentionItem, type CheckFinding, formatRoughDuration, pluralize } from './item.ts'

export const SERVICES_DIR = '/services'
/** How many recent events are read: address changes across all services, and record changes per service. Older losses are not reported. */
const EVENTS_MAX = { addresses: 2000, records: 50 } as const

/** The most services, and the most groups, that are searched in the history one by one. The rest are reported as unchecked. */
export const SEARCHES_MAX = 100
/** No new search starts after this much time, because each search may read the member's whole history. */
const SEARCH_MS_MAX = 1000
/** This many crashes in an hour are reported even while all instances are up. */
export const CRASH_LOOP_MIN = 3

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
  const { events } = await api.history(SERVICES_DIR, { limit: EVENTS_MAX.addresses })
  const changes = events.filter(({ node }) => node.dir !== true).map(changeOf)
  return Map.groupBy(changes, ({ service }) => service)
}

/** Record changes, newest first. Records are hidden keys, so each service needs a separate search. */
export async function readRecordChanges(api: ApiReader, service: string): Promise<readonly InstanceChange[]> {
  const { events } = await api.history(metaDirectory(SERVICES_DIR, service), { limit: EVENTS_MAX.records })
  return events.flatMap((event) => recordChangeOf(service, event) ?? [])
}

function recordChangeOf(service: string, event: ChangeJson): InstanceChange | undefined {
  const change = { ...changeOf(event), service }
  const record = parseRecord(service, change.id, event.node.value ?? event.prevNode?.value ?? '')
  if (change.id.endsWith(UNCONFIRMED_SUFFIX)) return undefined
  if (!isCrashed(record) || change.kind === 'deleted') return change
  // A crash record is expected to expire, so its expiry does not count as a second loss.
  return change.kind === 'expired' ? undefined : { ...change, kind: 'crashed', reason: record?.reason }
}

/** Collects one service's changes from a stream of events, for a reader that follows the store instead of searching its history. */
export class ServiceChanges {
  /** Newest first. Of the earlier changes it keeps only the losses that were not recovered, because no others can make an item. */
  addresses: readonly InstanceChange[] = []
  /** Newest first. */
  records: readonly InstanceChange[] = []
  /** When an address was last removed, or 0. */
  lastRemovalMs = 0

  addAddressEvent(event: ChangeJson): void {
    const change = changeOf(event)
    if (change.kind !== 'written') this.lastRemovalMs = change.atMs || 0
    const losses = this.addresses.filter((earlier) => isLoss(earlier) && earlier.id !== change.id)
    this.addresses = [change, ...losses].slice(0, EVENTS_MAX.addresses)
  }

  addRecordEvent(service: string, event: ChangeJson): void {
    const change = recordChangeOf(service, event)
    if (change !== undefined) this.records = [change, ...this.records].slice(0, EVENTS_MAX.records)
  }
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

/** Searches the history for one candidate at a time, within the limits. @param noun What a candidate is. */
export async function* searchEach<Candidate, Item extends AttentionItem>(
  candidates: readonly Candidate[],
  noun: string,
  search: (candidate: Candidate) => Promise<Item | undefined>,
): AsyncGenerator<CheckFinding<Item>> {
  const endMs = performance.now() + SEARCH_MS_MAX
  for (const [searchedCount, candidate] of candidates.entries()) {
    if (searchedCount === SEARCHES_MAX || performance.now() > endMs) {
      yield { unchecked: `past crashes of ${pluralize(candidates.length - searchedCount, noun)} (too many to look up)` }
      return
    }
    const item = await search(candidate)
    if (item !== undefined) yield item
  }
}

export function lossText({ id, kind, atMs, reason }: InstanceChange, nowMs: number): string {
  const why = reason ?? 'its agent was killed, or cannot reach the cluster or log in'
  return `${id} ${kind} ${formatRoughDuration(nowMs - atMs)} ago: ${why}`
}

function changeOf({ action, node: { key = '', value }, prevNode, time }: ChangeJson): InstanceChange {
  const slash = key.lastIndexOf('/')
  return {
    service: key.slice(SERVICES_DIR.length + 1, slash),
    id: key.slice(slash + 1),
    atMs: Date.parse(time ?? prevNode?.expiration ?? ''),
    kind: action === 'expire' ? 'expired' : value === undefined ? 'deleted' : 'written',
  }
}
