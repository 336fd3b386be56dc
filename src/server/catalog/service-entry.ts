/**
 * One service in a member's catalog, with its instances, status counts and tags.
 *
 * An instance references the same two strings as the tree, so it takes less memory than its keys do. All other memory is charged to a
 * budget for the whole catalog.
 */

import { META_NAME, readInstance, UNCONFIRMED_SUFFIX, withUnconfirmedMark } from '../../catalog/layouts/services.ts'
import { isHost } from '../../catalog/names.ts'
import { type InstanceStatus, isRoutable, type ServiceInstance } from '../../catalog/record.ts'
import type { ListedInstance, ListedService } from '../../http/consul/ports.ts'
import { tagBytes } from '../../http/consul/service-tags.ts'
import type { Node } from '../../store/tree/node.ts'
import type { DerivedView } from '../health/view-warning.ts'

/** Further instances of a service are omitted, because the list is sorted without yielding. */
const INSTANCES_MAX = 100_000

/** The memory budget shared by all services. */
export interface CatalogMemoryBudget {
  /** The bytes left for the tables of tags, and for records that the tree no longer has. */
  spareBytes: number
  /** Called when a limit leaves a derived view of the catalog incomplete. */
  readonly onTruncated: (view: DerivedView) => void
}

class InstanceEntry implements ListedInstance {
  readonly id: string
  readonly status: InstanceStatus
  readonly createdIndex: number
  readonly modifiedIndex: number
  value: string | undefined
  record: string | undefined
  mark: string | undefined
  /** Nonzero if the tree no longer has this instance's strings. */
  retainedBytes = 0
  readonly #service: string

  constructor(
    { name, id, status }: ServiceInstance,
    address: Node | undefined,
    record: Node | undefined,
    mark: string | undefined,
  ) {
    this.mark = mark
    this.#service = name
    this.id = id
    this.status = status
    this.value = address?.value
    this.record = record?.value
    this.createdIndex = (record ?? address)?.createdIndex ?? 0
    this.modifiedIndex = Math.max(address?.modifiedIndex ?? 0, record?.modifiedIndex ?? 0)
  }

  read(): ServiceInstance {
    return withUnconfirmedMark(
      readInstance(this.#service, this.id, this.value, this.record),
      this.mark,
    ) as ServiceInstance
  }
}

export class ServiceEntry implements ListedService {
  readonly name: string
  readonly counts = { passing: 0, warning: 0, critical: 0, draining: 0 }
  /** A store index since which the service has not changed. */
  index: number
  /**
   * The directory node at the last read. Its children are shared with the tree, so they are current. It is cached because a lookup takes
   * one step per path segment.
   */
  directory: Node | undefined
  readonly #byId = new Map<string, InstanceEntry>()
  readonly #budget: CatalogMemoryBudget
  /** The number of instances with each tag. */
  #tags: Map<string, number> | 'tooMany' | undefined
  #tagBytes = 0
  #sorted: readonly InstanceEntry[] | undefined

  constructor(name: string, index: number, budget: CatalogMemoryBudget) {
    this.name = name
    this.index = index
    this.#budget = budget
  }

  get size(): number {
    return this.#byId.size
  }

  get instances(): readonly InstanceEntry[] {
    this.#sorted ??= [...this.#byId.values()].sort((one, other) => (one.id < other.id ? -1 : 1))
    return this.#sorted
  }

  get tags(): Iterable<string> | undefined {
    return this.#tags === 'tooMany' ? undefined : (this.#tags?.keys() ?? [])
  }

  ids(): Iterable<string> {
    return this.#byId.keys()
  }

  /**
   * Rereads one instance from the service's directory: its address key, its record, and the mark that it is unconfirmed (kept listed
   * without renewing). @returns whether readers see a difference.
   */
  update(id: string, directory: Node | undefined): boolean {
    const address = leafOf(directory?.children?.get(id))
    const records = directory?.children?.get(META_NAME)?.children
    const record = leafOf(records?.get(id))
    const mark = records?.get(id + UNCONFIRMED_SUFFIX)?.value
    const before = this.#byId.get(id)
    const unchanged = (): false => {
      // Switch to the tree's strings. The old ones would otherwise stay in memory too, and may be far longer.
      if (before === undefined) return false
      this.#releaseStrings(before)
      Object.assign(before, { value: address?.value, record: record?.value, mark })
      return false
    }
    if (before?.value === address?.value && before?.record === record?.value && before?.mark === mark)
      return unchanged()
    const parsed = readInstance(this.name, id, address?.value, record?.value)
    const instance = parsed !== undefined && isHost(parsed.host) ? withUnconfirmedMark(parsed, mark) : undefined
    const old = before?.read()
    if (old === instance || (old !== undefined && JSON.stringify(old) === JSON.stringify(instance))) return unchanged()
    // A recovering instance updates its record before it writes its address key. Prometheus would drop it for a while if it were missing in
    // between.
    const isRecovering = instance === undefined && address === undefined && record !== undefined
    if (isRecovering && before !== undefined && !isRoutable(before) && this.#retainStrings(before)) return false
    if (before === undefined && this.size >= INSTANCES_MAX) {
      this.#budget.onTruncated('catalog')
      return false
    }
    if (before !== undefined) this.#releaseStrings(before)
    if (old !== undefined) this.#count(old, -1)
    if (instance === undefined) this.#byId.delete(id)
    else {
      this.#count(instance, 1)
      this.#byId.set(id, new InstanceEntry(instance, address, record, mark))
    }
    if (this.size === 0) this.#tags = undefined
    this.#sorted = undefined
    return true
  }

  /** Replaces an equal string with `text`, so that the catalog and the tree share one copy. */
  deduplicateString(id: string, text: string): void {
    const entry = this.#byId.get(id)
    if (entry?.value === text) entry.value = text
    else if (entry?.record === text) entry.record = text
  }

  /** Charges the entry's strings to the budget. Returns false if they do not fit. */
  #retainStrings(entry: InstanceEntry): boolean {
    this.#releaseStrings(entry)
    const bytes = 2 * [entry.value, entry.record, entry.mark].reduce((sum, text) => sum + (text?.length ?? 0), 0)
    if (bytes > this.#budget.spareBytes) return false
    this.#budget.spareBytes -= bytes
    entry.retainedBytes = bytes
    return true
  }

  #releaseStrings(entry: InstanceEntry): void {
    this.#budget.spareBytes += entry.retainedBytes
    entry.retainedBytes = 0
  }

  #count({ status, tags }: ServiceInstance, delta: 1 | -1): void {
    this.counts[status] += delta
    if (this.#tags === 'tooMany' || tags.length === 0) return
    this.#tags ??= new Map()
    const bytesBefore = this.#tagBytes
    for (const tag of tags) {
      const before = this.#tags.get(tag) ?? 0
      if (before + delta === 0) this.#tags.delete(tag)
      else this.#tags.set(tag, before + delta)
      if (before === 0 || before + delta === 0) this.#tagBytes += delta * tagBytes(tag)
    }
    this.#budget.spareBytes -= this.#tagBytes - bytesBefore
    if (this.#budget.spareBytes >= 0) return
    this.#budget.spareBytes += this.#tagBytes
    this.#tagBytes = 0
    this.#tags = 'tooMany'
  }
}

function leafOf(node: Node | undefined): Node | undefined {
  return node?.dir === true ? undefined : node
}
