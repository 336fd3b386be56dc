/**
 * All instances of all services, as the store tells of them.
 *
 * Owns: which service and which instance a key belongs to, and the counts by state. How an address and a record make one instance is what
 * `muster discover` says, by the same code. Leaves to others: asking and following (`feed.ts`).
 */
import {
  META_NAME,
  readInstance,
  UNCONFIRMED_SUFFIX,
  withUnconfirmedMark,
} from '../../../src/catalog/layouts/services.ts'
import { formatAddress } from '../../../src/catalog/names.ts'
import type { InstanceStatus, ServiceInstance } from '../../../src/catalog/record.ts'
import type { KeyEvent, Node } from '../../api/keys.ts'

/** More are left out, and the page says so. */
export const INSTANCES_MAX = 100_000

export const WORST_FIRST: readonly InstanceStatus[] = ['critical', 'warning', 'draining', 'passing']

export interface Instance extends ServiceInstance {
  /** `host:port`. */
  readonly address: string
  /** Whether there is more than an address: the old registrator writes nothing else. */
  readonly hasRecord: boolean
  /** What a search looks at, in small letters. */
  readonly searched: string
}

export type Counts = Readonly<Record<InstanceStatus, number>>

export interface Service {
  readonly name: string
  /** The worst first, then by id. */
  readonly instances: readonly Instance[]
  readonly counts: Counts
}

/** Keys of one service, by id. */
export interface ServiceKeys {
  readonly addresses: Map<string, string>
  readonly records: Map<string, string>
}

interface Entry extends ServiceKeys {
  readonly instances: Map<string, Instance>
  /** Of the store, for which the records are known. An answer that was on its way meanwhile may be older. */
  recordsIndex: number
  /** Undefined: something has changed since. */
  shown: Service | undefined
}

export class Registry {
  readonly #directory: string
  readonly #services = new Map<string, Entry>()
  #count = 0
  #isFull = false

  /** @param directory Clean path of all services. */
  constructor(directory: string) {
    this.#directory = directory
  }

  /** Whether some were left out. */
  get isFull(): boolean {
    return this.#isFull
  }

  /** The worst first, then by name. */
  get services(): readonly Service[] {
    // A directory whose keys are something else holds no service.
    const entries = [...this.#services].filter(
      ([, { addresses, records, instances }]) => instances.size > 0 || addresses.size === 0 || records.size > 0,
    )
    const services = entries.map(([name, entry]) => {
      entry.shown ??= show(name, entry)
      return entry.shown
    })
    return services.sort((one, other) => rankOf(one) - rankOf(other) || (one.name < other.name ? -1 : 1))
  }

  /** Takes over everything that a reading found. */
  load(services: ReadonlyMap<string, ServiceKeys>): void {
    for (const [name, { addresses, records }] of services) {
      const entry = this.#entryOf(name)
      for (const [id, value] of addresses) entry.addresses.set(id, value)
      for (const [id, value] of records) entry.records.set(id, value)
      for (const id of new Set([...addresses.keys(), ...records.keys()])) this.#refresh(name, entry, id)
    }
  }

  /** Records of a service, all that there were at an index. @returns false when newer ones are known: nothing was taken. */
  setRecords(name: string, records: ReadonlyMap<string, string>, index: number): boolean {
    if (records.size === 0 && !this.#services.has(name)) return true
    const entry = this.#entryOf(name)
    if (index < entry.recordsIndex) return false
    for (const id of [...entry.records.keys()]) if (!records.has(id)) this.setRecord(name, id, undefined, index)
    for (const [id, value] of records) if (entry.records.get(id) !== value) this.setRecord(name, id, value, index)
    entry.recordsIndex = index
    return true
  }

  /** @param index at which it became so. */
  setRecord(name: string, id: string, value: string | undefined, index: number): void {
    const entry = this.#entryOf(name)
    entry.recordsIndex = index
    if (value === undefined) entry.records.delete(id)
    else entry.records.set(id, value)
    this.#refresh(name, entry, id.endsWith(UNCONFIRMED_SUFFIX) ? id.slice(0, -UNCONFIRMED_SUFFIX.length) : id)
  }

  /** Takes an event from below the directory. @returns the service whose instances have changed with it. */
  apply({ action, node, prevNode }: KeyEvent): string | undefined {
    const isGone = action === 'expire' || action === 'delete' || action === 'compareAndDelete'
    const isDirectory = node.dir === true || (isGone && prevNode?.dir === true)
    if (isDirectory) {
      if (isGone) this.#remove(node.key)
      else {
        const name = nameBelow(this.#directory, node.key) ?? ''
        if (name !== '') this.#entryOf(name)
      }
      return undefined
    }
    const place = placeOf(this.#directory, node.key)
    if (place === undefined) return undefined
    const { name, id } = place
    const entry = this.#entryOf(name)
    const value = isGone ? undefined : (node.value ?? '')
    if (entry.addresses.get(id) === value) return undefined
    if (value === undefined) entry.addresses.delete(id)
    else entry.addresses.set(id, value)
    this.#refresh(name, entry, id)
    return name
  }

  /** @param key Of a directory that is gone, with all that was in it. */
  #remove(key: string): void {
    const isAll = key === this.#directory || this.#directory.startsWith(`${key}/`)
    const name = nameBelow(this.#directory, key)
    for (const [other, { instances }] of [...this.#services]) {
      if (!isAll && other !== name && !other.startsWith(`${name}/`)) continue
      this.#services.delete(other)
      this.#count -= instances.size
    }
  }

  #entryOf(name: string): Entry {
    const known = this.#services.get(name)
    if (known !== undefined) return known
    const entry: Entry = {
      addresses: new Map(),
      records: new Map(),
      instances: new Map(),
      recordsIndex: 0,
      shown: undefined,
    }
    this.#services.set(name, entry)
    // What was an empty directory holds services, and is none.
    for (let slash = name.lastIndexOf('/'); slash > 0; slash = name.lastIndexOf('/', slash - 1)) {
      const above = this.#services.get(name.slice(0, slash))
      if (above?.addresses.size === 0 && above.records.size === 0) this.#services.delete(name.slice(0, slash))
    }
    return entry
  }

  #refresh(name: string, entry: Entry, id: string): void {
    const value = entry.addresses.get(id)
    const record = entry.records.get(id)
    const instance = withUnconfirmedMark(
      readInstance(name, id, value, record),
      entry.records.get(id + UNCONFIRMED_SUFFIX),
    )
    entry.shown = undefined
    const wasThere = entry.instances.delete(id)
    if (wasThere) this.#count -= 1
    if (instance === undefined) return
    if (this.#count >= INSTANCES_MAX) {
      this.#isFull = true
      return
    }
    this.#count += 1
    const address = formatAddress(instance)
    const hasRecord = record !== undefined || value?.startsWith('{') === true
    const attributes = Object.entries(instance.attrs).map(([key, text]) => `${key}=${text}`)
    const searched = [id, address, instance.status, ...instance.tags, ...attributes].join('\n').toLowerCase()
    entry.instances.set(id, { ...instance, address, hasRecord, searched })
  }
}

/** Services in a listing, with their records where it shows hidden keys. A directory with nothing in it is one whose instances are gone. */
export function servicesIn(directory: string, root: Node): ReadonlyMap<string, ServiceKeys> {
  const services = new Map<string, ServiceKeys>()
  const pending = [root]
  for (let node = pending.pop(); node !== undefined; node = pending.pop()) {
    const addresses = new Map<string, string>()
    let records: Map<string, string> | undefined
    let isAbove = false
    for (const child of node.nodes ?? []) {
      const last = child.key.slice(child.key.lastIndexOf('/') + 1)
      if (last === META_NAME) records = valuesOf(child)
      else if (last.startsWith('_')) continue
      else if (child.dir !== true) addresses.set(last, child.value ?? '')
      else {
        isAbove = true
        pending.push(child)
      }
    }
    const name = nameBelow(directory, node.key)
    if (name === undefined || name === '') continue
    if (addresses.size > 0 || records !== undefined || !isAbove)
      services.set(name, { addresses, records: records ?? new Map() })
  }
  return services
}

/** Values of the keys that stand directly in a directory, by their last names. */
export function valuesOf({ nodes = [] }: Node): Map<string, string> {
  return new Map(nodes.map(({ key, value = '' }) => [key.slice(key.lastIndexOf('/') + 1), value]))
}

/** Where a key stands below a directory: empty for the directory itself, undefined when it stands elsewhere or is hidden. */
export function nameBelow(directory: string, key: string): string | undefined {
  if (key === directory) return ''
  const above = directory === '/' ? '/' : `${directory}/`
  const name = key.startsWith(above) ? key.slice(above.length) : undefined
  return name === undefined || name.startsWith('_') || name.includes('/_') ? undefined : name
}

/** The service and the id for which a key stands. */
export function placeOf(directory: string, key: string): { readonly name: string; readonly id: string } | undefined {
  const path = nameBelow(directory, key) ?? ''
  const slash = path.lastIndexOf('/')
  return slash <= 0 ? undefined : { name: path.slice(0, slash), id: path.slice(slash + 1) }
}

function show(name: string, { instances }: Entry): Service {
  const counts = { passing: 0, warning: 0, critical: 0, draining: 0 }
  for (const { status } of instances.values()) counts[status] += 1
  const sorted = [...instances.values()].sort(
    (one, other) => WORST_FIRST.indexOf(one.status) - WORST_FIRST.indexOf(other.status) || (one.id < other.id ? -1 : 1),
  )
  return { name, instances: sorted, counts }
}

/** Whether no instance gets traffic. One with a warning still does. */
export function isDown({ counts }: Service): boolean {
  return counts.passing + counts.warning === 0
}

function rankOf(service: Service): number {
  return isDown(service) ? -1 : WORST_FIRST.findIndex((status) => service.counts[status] > 0)
}
