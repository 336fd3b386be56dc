/**
 * The console's in-memory view of all services and instances. `registry-sync.ts` feeds it from the store.
 *
 * An instance has up to three keys: its address, a hidden record with its status and tags, and a hidden key that drains it. The first two
 * are combined with the same code as in `muster discover`.
 */

import { ServiceChanges } from '../../../src/attention/losses.ts'
import {
  META_NAME,
  readInstance,
  UNCONFIRMED_SUFFIX,
  withUnconfirmedMark,
} from '../../../src/catalog/layouts/services.ts'
import { DRAIN_NAME, formatAddress } from '../../../src/catalog/names.ts'
import { makeInstance, type ServiceInstance } from '../../../src/catalog/record.ts'
import { isRemoval } from '../../../src/client/keys/newest-change.ts'
import { parentOf } from '../../../src/document/node.ts'
import type { KeyEvent, KeyNode } from '../../api/keys.ts'
import { baseNameOf } from '../keys/paths.ts'

/** Instances beyond this number are omitted, and the page shows a notice. */
export const INSTANCES_MAX = 100_000
export const HIDDEN_NAMES = [META_NAME, DRAIN_NAME] as const
export const STATES_WORST_FIRST = ['critical', 'unconfirmed', 'warning', 'draining', 'passing'] as const

export type HiddenName = (typeof HIDDEN_NAMES)[number]
/** An instance's status, unless that is in doubt because the instance has stopped renewing. */
export type InstanceState = (typeof STATES_WORST_FIRST)[number]
export type StateCounts = Readonly<Partial<Record<InstanceState, number>>>

export interface InstanceView extends ServiceInstance {
  readonly state: InstanceState
  /** `host:port`. Empty if only a drain key is left of the instance, as when it is drained in the layout `json`. */
  readonly address: string
  /** Whether the instance has more data than an address. The original registrator writes only the address. */
  readonly hasRecord: boolean
  readonly hasDrainKey: boolean
  /** The lower-case text that a search matches against. */
  readonly searchText: string
}

export interface ServiceView {
  readonly name: string
  /** Sorted by state, worst first, and then by id. */
  readonly instances: readonly InstanceView[]
  readonly counts: StateCounts
}

export interface RegisteredService extends ServiceView {
  readonly hasNestedServices: boolean
  readonly changes: ServiceChanges
}

/** A directory at one store index. */
export interface Listing {
  /** Undefined if the directory does not exist. */
  readonly node: KeyNode | undefined
  readonly index: number
  /** Whether the listing includes hidden keys. */
  readonly hasHidden?: boolean
}

/** One of a service's three directories. The empty name stands for that of the addresses. */
type Part = HiddenName | ''

interface ServiceState {
  /** The values by instance id. A directory that does not exist has no map. */
  readonly values: Partial<Record<Part, Map<string, string>>>
  /** The store index of each directory's last change or listing. It is used to reject older responses that were still in flight. */
  readonly indexes: Partial<Record<Part, number>>
  readonly instances: Map<string, InstanceView>
  readonly changes: ServiceChanges
  /** Undefined after a change. */
  cachedView: ServiceView | undefined
}

/** The fields that a drain key does not give. The address is never shown. */
const DRAINED = makeInstance({ name: '', id: '', host: 'unknown', port: 1, ttl: 0, status: 'draining' })

export class ServiceRegistry {
  /** The normalized path of the directory that holds the services. */
  readonly directory: string
  /** Whether instances were omitted because of `INSTANCES_MAX`. */
  isFull = false
  readonly #services = new Map<string, ServiceState>()
  #count = 0
  #lastRemovalIndex = 0

  constructor(directory: string) {
    this.directory = directory
  }

  /** The names of all directories, also of those that are no service. */
  get names(): readonly string[] {
    return [...this.#services.keys()]
  }

  get services(): readonly RegisteredService[] {
    const parents = new Set(this.names.flatMap(ancestorsOf))
    return [...this.#services].flatMap(([name, entry]) => {
      const { instances, values, changes } = entry
      const hasNestedServices = parents.has(name)
      // Skip a directory that holds only other services, or only keys that are no instances.
      if (instances.size === 0 && values[META_NAME] === undefined && (hasNestedServices || values['']?.size)) return []
      entry.cachedView ??= toServiceView(name, instances)
      return { ...entry.cachedView, hasNestedServices, changes }
    })
  }

  /** Adds the services of a recursive listing. @param parts The directories to take from it. */
  load({ node, index }: Listing, parts: readonly Part[]): void {
    // The listing may have a service that has been removed since.
    if (index < this.#lastRemovalIndex) return
    const pending = node?.dir === true ? [node] : []
    for (const directory of pending) {
      const subdirectories = directory.nodes?.filter(({ dir }) => dir) ?? []
      for (const child of subdirectories) pending.push(child)
      const name = relativeName(this.directory, directory.key)
      if (!name) continue
      this.#getOrCreate(name)
      for (const part of parts) {
        const found = part === '' ? directory : subdirectories.find(({ key }) => baseNameOf(key) === part)
        this.replace(name, part, { node: found, index })
      }
    }
  }

  /** Replaces one directory of a service. @returns False, with nothing changed, if newer keys are already known. */
  replace(name: string, part: Part, { node, index }: Listing): boolean {
    const entry = this.#services.get(name)
    if (entry === undefined) return true
    if (index < (entry.indexes[part] ?? 0)) return false
    const before = entry.values[part] ?? new Map<string, string>()
    const keys = node?.nodes?.filter(({ key, dir }) => !dir && !baseNameOf(key).startsWith('_')) ?? []
    const after = new Map(keys.map(({ key, value = '' }) => [baseNameOf(key), value]))
    entry.indexes[part] = index
    if (node === undefined) delete entry.values[part]
    else entry.values[part] = after
    for (const id of new Set([...before.keys(), ...after.keys()]))
      if (before.get(id) !== after.get(id)) this.#rebuildInstance(name, entry, id)
    return true
  }

  /**
   * @param isPast Whether the listing has the event's result already. The event then only tells how an instance has ended.
   * @returns The name of the service, if one of its keys has a new value.
   */
  apply(event: KeyEvent, isPast: boolean): string | undefined {
    const { key, dir, value = '', modifiedIndex: index } = event.node
    const isRemoved = isRemoval(event)
    const isDirectory = dir === true || (isRemoved && event.prevNode?.dir === true)
    const directory = isDirectory ? key : parentOf(key)
    const part = HIDDEN_NAMES.find((hidden) => hidden === baseNameOf(directory)) ?? ''
    const name = relativeName(this.directory, part === '' ? directory : parentOf(directory)) ?? ''
    if (isDirectory) {
      // Removing the records retires a service that has crashed.
      if (isRemoved && part === META_NAME) this.#services.get(name)?.changes.addRecordEvent(name, event)
      if (isPast) return undefined
      if (isRemoved && part === '') this.#removeDirectory(key, index)
      else if (isRemoved) this.replace(name, part, { node: undefined, index })
      else if (name !== '') this.#getOrCreate(name)
      return undefined
    }
    const id = baseNameOf(key)
    if (name === '' || id.startsWith('_') || (isPast && !this.#services.has(name))) return undefined
    const entry = this.#getOrCreate(name)
    if (part === '') entry.changes.addAddressEvent(event)
    else if (part === META_NAME) entry.changes.addRecordEvent(name, event)
    if (isPast) return undefined
    entry.indexes[part] = index
    const values = entry.values[part] ?? new Map<string, string>()
    entry.values[part] = values
    if (values.get(id) === (isRemoved ? undefined : value)) return undefined
    if (isRemoved) values.delete(id)
    else values.set(id, value)
    this.#rebuildInstance(name, entry, id)
    return name
  }

  /** @param key A directory that was removed with all its contents. */
  #removeDirectory(key: string, index: number): void {
    this.#lastRemovalIndex = index
    const isAll = key === this.directory || this.directory.startsWith(`${key}/`)
    const name = relativeName(this.directory, key)
    for (const [other, { instances }] of this.#services) {
      if (!isAll && other !== name && !other.startsWith(`${name}/`)) continue
      this.#services.delete(other)
      this.#count -= instances.size
    }
  }

  #getOrCreate(name: string): ServiceState {
    const existing = this.#services.get(name)
    if (existing !== undefined) return existing
    const entry = {
      values: {},
      indexes: {},
      instances: new Map(),
      changes: new ServiceChanges(),
      cachedView: undefined,
    }
    this.#services.set(name, entry)
    return entry
  }

  /** @param keyName The last segment of the key that has changed. */
  #rebuildInstance(name: string, entry: ServiceState, keyName: string): void {
    const id = keyName.endsWith(UNCONFIRMED_SUFFIX) ? keyName.slice(0, -UNCONFIRMED_SUFFIX.length) : keyName
    const instance = toInstanceView(name, id, entry)
    entry.cachedView = undefined
    if (entry.instances.delete(id)) this.#count -= 1
    if (instance === undefined) return
    if (this.#count >= INSTANCES_MAX) this.isFull = true
    else {
      this.#count += 1
      entry.instances.set(id, instance)
    }
  }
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

/** For `a/b/c`, these are `a` and `a/b`. */
function ancestorsOf(name: string): readonly string[] {
  return [...name.matchAll(/\//g)].map(({ index }) => name.slice(0, index))
}

function toInstanceView(name: string, id: string, { values }: ServiceState): InstanceView | undefined {
  const [value, record, drainReason] = (['', ...HIDDEN_NAMES] as const).map((part) => values[part]?.get(id))
  const mark = values[META_NAME]?.get(id + UNCONFIRMED_SUFFIX)
  const listed = withUnconfirmedMark(readInstance(name, id, value, record), mark)
  const hasDrainKey = drainReason !== undefined
  if (listed === undefined && !hasDrainKey) return undefined
  const instance = listed ?? { ...DRAINED, name, id, ...(drainReason && { reason: drainReason }) }
  const state = instance.unconfirmed ? 'unconfirmed' : instance.status
  const address = listed === undefined ? '' : formatAddress(listed)
  const hasRecord = listed !== undefined && (record !== undefined || value?.startsWith('{') === true)
  const attributes = Object.entries(instance.attrs).map(([key, text]) => `${key}=${text}`)
  const searchText = [id, address, state, instance.reason, ...instance.tags, ...attributes].join('\n').toLowerCase()
  return { ...instance, state, address, hasRecord, hasDrainKey, searchText }
}

function toServiceView(name: string, instances: ReadonlyMap<string, InstanceView>): ServiceView {
  const counts: Partial<Record<InstanceState, number>> = {}
  for (const { state } of instances.values()) counts[state] = (counts[state] ?? 0) + 1
  const rankOf = ({ state }: InstanceView): number => STATES_WORST_FIRST.indexOf(state)
  const sorted = [...instances.values()].sort(
    (one, other) => rankOf(one) - rankOf(other) || (one.id < other.id ? -1 : 1),
  )
  return { name, instances: sorted, counts }
}
