/**
 * Keeps a client-side copy of the registered services. As in `discover`, addresses and metadata records are watched separately.
 *
 * `catalog/instance-list.ts` combines the two into instances. `catalog/late-records.ts` handles an address that arrives before its record.
 */

import { instancesIn, type ValuesById } from '../../catalog/instance-list.ts'
import { LateRecords } from '../../catalog/late-records.ts'
import { metaDirectory, serviceDirectory } from '../../catalog/layouts/services.ts'
import type { ServiceInstance } from '../../catalog/record.ts'
import type { ClusterClient } from '../../client/cluster-client.ts'
import type { Folder } from '../../client/watch/view-folders.ts'
import type { ServiceSource, ServicesListener } from './dns-store.ts'
import { RecordStreams } from './record-streams.ts'
import { FollowedSubtree, type SubtreeChanges, type SubtreeOptions } from './subtree.ts'

const NONE: ValuesById = new Map()

type FollowedServicesOptions = Omit<SubtreeOptions, 'onChange'> & { readonly client: ClusterClient }

interface FollowedService {
  readonly name: string
  readonly late: LateRecords
  /** Undefined until the records have been read. */
  records?: ValuesById
  /** Set once missing records have been requested, so that they are fetched only once after each change. */
  hasFetchedLate?: boolean
  lateFetch?: Promise<void> | undefined
}

export class FollowedServices implements ServiceSource {
  readonly done: Promise<void>
  readonly #prefix: string
  readonly #options: FollowedServicesOptions
  readonly #onChange: ServicesListener
  readonly #subtree: FollowedSubtree
  readonly #streams: RecordStreams
  /** Keyed by the directory of the service's records. */
  readonly #services = new Map<string, FollowedService>()
  /** Keyed by service name. */
  #folders = new Map<string, Folder>()

  /** @param prefix The normalized path of the directory that contains all services. */
  constructor(prefix: string, options: FollowedServicesOptions, onChange: ServicesListener) {
    this.#prefix = prefix
    this.#options = options
    this.#onChange = onChange
    this.#streams = new RecordStreams(options.client, options.signal, (path, records) => this.#onRecords(path, records))
    this.#subtree = new FollowedSubtree(prefix, { ...options, onChange: (changes) => this.#update(changes) })
    this.done = this.#subtree.done.then(() => this.#streams.ended())
  }

  get index(): number | undefined {
    return this.#subtree.isKnown ? this.#subtree.highestIndex : undefined
  }

  names(): Iterable<string> {
    return this.#folders.keys()
  }

  instances(name: string): readonly ServiceInstance[] | Promise<readonly ServiceInstance[]> {
    const { cache, signal } = this.#options
    const path = metaDirectory(this.#prefix, name)
    const service = this.#services.get(path)
    if (service === undefined) return []
    if (service.hasFetchedLate !== true && !this.#subtree.isUnreachable) {
      service.hasFetchedLate = true
      service.lateFetch = service.late.fetchMissing(this.#addressesOf(name), service.records ?? NONE, signal)
    }
    const place = { name, directory: serviceDirectory(this.#prefix, name), records: path, healthyOnly: true }
    const listInstances = (): readonly ServiceInstance[] => {
      const { late, records } = service
      const cached = records === undefined ? cache?.get<Folder>(cacheKey(path))?.values : undefined
      return instancesIn(
        place,
        this.#addressesOf(name),
        new Map([...(cached ?? NONE), ...late.values, ...(records ?? NONE)]),
      )
    }
    return service.lateFetch?.then(listInstances) ?? listInstances()
  }

  #addressesOf(name: string): ValuesById {
    return this.#folders.get(name)?.values ?? NONE
  }

  #onRecords(path: string, records: ValuesById): void {
    const service = this.#services.get(path)
    if (service === undefined) return
    service.records = records
    this.#options.cache?.set(cacheKey(path), { folders: new Map(), values: records })
    this.#invalidate(service.name)
    this.#onChange(false, new Set([service.name]))
  }

  /** @param changes Undefined if anything may have changed. */
  #update(changes: SubtreeChanges | undefined): void {
    const isStructural = changes?.isStructural ?? true
    if (isStructural) this.#findServices()
    const names = new Set(changes?.folders ?? this.names())
    for (const name of names) this.#invalidate(name)
    this.#onChange(isStructural, names)
  }

  #invalidate(name: string): void {
    const service = this.#services.get(metaDirectory(this.#prefix, name))
    if (service === undefined) return
    service.hasFetchedLate = false
    service.late.prune(this.#addressesOf(name), service.records ?? NONE)
  }

  #findServices(): void {
    const { client, cache } = this.#options
    this.#folders = new Map(this.#subtree.top.folders)
    // The loop also visits the entries that it adds to the map.
    for (const [name, { folders }] of this.#folders) {
      for (const [part, below] of folders) this.#folders.set(`${name}/${part}`, below)
      const path = metaDirectory(this.#prefix, name)
      if (!this.#services.has(path)) this.#services.set(path, { name, late: new LateRecords(client, path) })
    }
    for (const [path, { name }] of this.#services) {
      if (this.#folders.has(name)) continue
      this.#services.delete(path)
      cache?.set(cacheKey(path), undefined)
    }
    this.#streams.follow(this.#services.keys())
  }
}

/** Cache files written by earlier releases store a folder under this key. */
function cacheKey(path: string): string {
  return `hidden ${path}`
}
