/**
 * The console's in-memory view of all services and instances.
 *
 * It maps keys to services and instances, and counts instances by status. Each instance has an address key and, optionally, a hidden record
 * with its status, tags and other metadata. They are combined with the same code as in `muster discover`. `registry-sync.ts` feeds the
 * registry from the store.
 */
import {
  META_NAME,
  readInstance,
  UNCONFIRMED_SUFFIX,
  withUnconfirmedMark,
} from '../../../src/catalog/layouts/services.ts'
import { formatAddress } from '../../../src/catalog/names.ts'
import type { InstanceStatus, ServiceInstance } from '../../../src/catalog/record.ts'
import type { KeyEvent, KeyNode } from '../../api/keys.ts'

/** Instances beyond this number are omitted, and the page shows a notice. */
export const INSTANCES_MAX = 100_000

export const STATUSES_WORST_FIRST: readonly InstanceStatus[] = ['critical', 'warning', 'draining', 'passing']

export interface InstanceView extends ServiceInstance {
  /** `host:port`. */
  readonly address: string
  /** Whether the instance has more data than an address. The original registrator writes only the address. */
  readonly hasRecord: boolean
  /** The lower-case text that a search matches against. */
  readonly searchText: string
}

export type StatusCounts = Readonly<Record<InstanceStatus, number>>

export interface ServiceView {
  readonly name: string
  /** Sorted by status, worst first, and then by id. */
  readonly instances: readonly InstanceView[]
  readonly counts: StatusCounts
}

/** The values of one service's address keys and record keys, by instance id. */
export interface ServiceKeyValues {
  readonly addresses: Map<string, string>
  readonly records: Map<string, string>
}

interface ServiceState extends ServiceKeyValues {
  readonly instances: Map<string, InstanceView>
  /** The store index up to which the records are current. It is used to reject older responses that were still in flight. */
  recordsIndex: number
  /** The cached view of the service. Undefined after a change. */
  cachedView: ServiceView | undefined
}

export class ServiceRegistry {
  readonly #directory: string
  readonly #services = new Map<string, ServiceState>()
  #count = 0
  #isFull = false

  /** @param directory The normalized path of the directory that holds the services. */
  constructor(directory: string) {
    this.#directory = directory
  }

  /** Whether instances were omitted because of `INSTANCES_MAX`. */
  get isFull(): boolean {
    return this.#isFull
  }

  /** All services, sorted by status, worst first, and then by name. */
  get services(): readonly ServiceView[] {
    // Skip directories whose keys are not service instances.
    const entries = [...this.#services].filter(
      ([, { addresses, records, instances }]) => instances.size > 0 || addresses.size === 0 || records.size > 0,
    )
    const services = entries.map(([name, entry]) => {
      entry.cachedView ??= toServiceView(name, entry)
      return entry.cachedView
    })
    return services.sort((one, other) => rankOf(one) - rankOf(other) || (one.name < other.name ? -1 : 1))
  }

  /** Adds all services from a listing. */
  load(services: ReadonlyMap<string, ServiceKeyValues>): void {
    for (const [name, { addresses, records }] of services) {
      const entry = this.#getOrCreate(name)
      for (const [id, value] of addresses) entry.addresses.set(id, value)
      for (const [id, value] of records) entry.records.set(id, value)
      for (const id of new Set([...addresses.keys(), ...records.keys()])) this.#rebuildInstance(name, entry, id)
    }
  }

  /**
   * Replaces all records of a service with those read at `index`. @returns false, with nothing changed, if newer records are already known.
   */
  setRecords(name: string, records: ReadonlyMap<string, string>, index: number): boolean {
    if (records.size === 0 && !this.#services.has(name)) return true
    const entry = this.#getOrCreate(name)
    if (index < entry.recordsIndex) return false
    for (const id of [...entry.records.keys()]) if (!records.has(id)) this.setRecord(name, id, undefined, index)
    for (const [id, value] of records) if (entry.records.get(id) !== value) this.setRecord(name, id, value, index)
    entry.recordsIndex = index
    return true
  }

  /** @param index The store index of the change. */
  setRecord(name: string, id: string, value: string | undefined, index: number): void {
    const entry = this.#getOrCreate(name)
    entry.recordsIndex = index
    if (value === undefined) entry.records.delete(id)
    else entry.records.set(id, value)
    this.#rebuildInstance(name, entry, id.endsWith(UNCONFIRMED_SUFFIX) ? id.slice(0, -UNCONFIRMED_SUFFIX.length) : id)
  }

  /** Applies an event from below the directory. @returns The name of the service whose instances changed, if any. */
  apply({ action, node, prevNode }: KeyEvent): string | undefined {
    const isRemoved = action === 'expire' || action === 'delete' || action === 'compareAndDelete'
    const isDirectory = node.dir === true || (isRemoved && prevNode?.dir === true)
    if (isDirectory) {
      if (isRemoved) this.#removeDirectory(node.key)
      else {
        const name = relativeName(this.#directory, node.key) ?? ''
        if (name !== '') this.#getOrCreate(name)
      }
      return undefined
    }
    const parsed = parseInstanceKey(this.#directory, node.key)
    if (parsed === undefined) return undefined
    const { name, id } = parsed
    const entry = this.#getOrCreate(name)
    const value = isRemoved ? undefined : (node.value ?? '')
    if (entry.addresses.get(id) === value) return undefined
    if (value === undefined) entry.addresses.delete(id)
    else entry.addresses.set(id, value)
    this.#rebuildInstance(name, entry, id)
    return name
  }

  /** @param key A directory that was removed with all its contents. */
  #removeDirectory(key: string): void {
    const isAll = key === this.#directory || this.#directory.startsWith(`${key}/`)
    const name = relativeName(this.#directory, key)
    for (const [other, { instances }] of [...this.#services]) {
      if (!isAll && other !== name && !other.startsWith(`${name}/`)) continue
      this.#services.delete(other)
      this.#count -= instances.size
    }
  }

  #getOrCreate(name: string): ServiceState {
    const existing = this.#services.get(name)
    if (existing !== undefined) return existing
    const entry: ServiceState = {
      addresses: new Map(),
      records: new Map(),
      instances: new Map(),
      recordsIndex: 0,
      cachedView: undefined,
    }
    this.#services.set(name, entry)
    // A parent directory that was listed as an empty service now contains services, so it is no longer a service itself.
    for (let slash = name.lastIndexOf('/'); slash > 0; slash = name.lastIndexOf('/', slash - 1)) {
      const parent = this.#services.get(name.slice(0, slash))
      if (parent?.addresses.size === 0 && parent.records.size === 0) this.#services.delete(name.slice(0, slash))
    }
    return entry
  }

  #rebuildInstance(name: string, entry: ServiceState, id: string): void {
    const value = entry.addresses.get(id)
    const record = entry.records.get(id)
    const instance = withUnconfirmedMark(
      readInstance(name, id, value, record),
      entry.records.get(id + UNCONFIRMED_SUFFIX),
    )
    entry.cachedView = undefined
    const existed = entry.instances.delete(id)
    if (existed) this.#count -= 1
    if (instance === undefined) return
    if (this.#count >= INSTANCES_MAX) {
      this.#isFull = true
      return
    }
    this.#count += 1
    const address = formatAddress(instance)
    const hasRecord = record !== undefined || value?.startsWith('{') === true
    const attributes = Object.entries(instance.attrs).map(([key, text]) => `${key}=${text}`)
    const searchText = [id, address, instance.status, ...instance.tags, ...attributes].join('\n').toLowerCase()
    entry.instances.set(id, { ...instance, address, hasRecord, searchText })
  }
}

/**
 * Extracts the services from a listing, with their records if it includes hidden keys. An empty directory counts as a service without
 * instances.
 */
export function servicesIn(directory: string, root: KeyNode): ReadonlyMap<string, ServiceKeyValues> {
  const services = new Map<string, ServiceKeyValues>()
  const pending = [root]
  for (let node = pending.pop(); node !== undefined; node = pending.pop()) {
    const addresses = new Map<string, string>()
    let records: Map<string, string> | undefined
    let hasSubdirectories = false
    for (const child of node.nodes ?? []) {
      const last = child.key.slice(child.key.lastIndexOf('/') + 1)
      if (last === META_NAME) records = childValuesOf(child)
      else if (last.startsWith('_')) continue
      else if (child.dir !== true) addresses.set(last, child.value ?? '')
      else {
        hasSubdirectories = true
        pending.push(child)
      }
    }
    const name = relativeName(directory, node.key)
    if (name === undefined || name === '') continue
    if (addresses.size > 0 || records !== undefined || !hasSubdirectories)
      services.set(name, { addresses, records: records ?? new Map() })
  }
  return services
}

/** The values of a directory's direct children, keyed by their last path segment. */
export function childValuesOf({ nodes = [] }: KeyNode): Map<string, string> {
  return new Map(nodes.map(({ key, value = '' }) => [key.slice(key.lastIndexOf('/') + 1), value]))
}

/** The path of a key relative to a directory. Empty for the directory itself, and undefined if the key is outside it or hidden. */
export function relativeName(directory: string, key: string): string | undefined {
  if (key === directory) return ''
  const parent = directory === '/' ? '/' : `${directory}/`
  const name = key.startsWith(parent) ? key.slice(parent.length) : undefined
  return name === undefined || name.startsWith('_') || name.includes('/_') ? undefined : name
}

/** Splits an address key into the service name and the instance id. */
export function parseInstanceKey(
  directory: string,
  key: string,
): { readonly name: string; readonly id: string } | undefined {
  const path = relativeName(directory, key) ?? ''
  const slash = path.lastIndexOf('/')
  return slash <= 0 ? undefined : { name: path.slice(0, slash), id: path.slice(slash + 1) }
}

function toServiceView(name: string, { instances }: ServiceState): ServiceView {
  const counts = { passing: 0, warning: 0, critical: 0, draining: 0 }
  for (const { status } of instances.values()) counts[status] += 1
  const sorted = [...instances.values()].sort(
    (one, other) =>
      STATUSES_WORST_FIRST.indexOf(one.status) - STATUSES_WORST_FIRST.indexOf(other.status) ||
      (one.id < other.id ? -1 : 1),
  )
  return { name, instances: sorted, counts }
}

/** Whether no instance gets traffic. An instance with a warning still gets traffic. */
export function isDown({ counts }: ServiceView): boolean {
  return counts.passing + counts.warning === 0
}

function rankOf(service: ServiceView): number {
  return isDown(service) ? -1 : STATUSES_WORST_FIRST.findIndex((status) => service.counts[status] > 0)
}
