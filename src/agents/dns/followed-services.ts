/**
 * Keeps a client-side copy of the registered services. Each instance has an address key and a metadata record, which are watched
 * separately, as in the client library's `discover`.
 *
 * `catalog/instance-list.ts` combines the two into instances. `catalog/missing-records.ts` fetches a record whose address arrived first.
 */

import { instancesIn, type ValuesById } from '../../catalog/instance-list.ts'
import { metaDirectory, serviceDirectory } from '../../catalog/layouts/services.ts'
import { MissingRecordFetcher } from '../../catalog/missing-records.ts'
import type { ServiceInstance } from '../../catalog/record.ts'
import type { ClusterClient } from '../../client/cluster-client.ts'
import type { ViewDirectory } from '../../client/watch/view-directories.ts'
import type { ServiceSource, ServicesListener } from './dns-store.ts'
import { RecordStreams } from './record-streams.ts'
import { FollowedSubtree, type SubtreeChanges, type SubtreeOptions } from './subtree.ts'

const NO_VALUES: ValuesById = new Map()

type FollowedServicesOptions = Omit<SubtreeOptions, 'onChange'> & { readonly client: ClusterClient }

interface FollowedService {
  readonly name: string
  readonly lateRecords: MissingRecordFetcher
  /** Undefined until the records have been read. */
  recordsDirectory?: ValuesById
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
  #folders = new Map<string, ViewDirectory>()

  /** @param prefix The normalized path of the directory that contains all services. */
  constructor(prefix: string, options: FollowedServicesOptions, onChange: ServicesListener) {
    this.#prefix = prefix
    this.#options = options
    this.#onChange = onChange
    this.#streams = new RecordStreams(options.client, options.signal, (path, records) => this.#onRecords(path, records))
    this.#subtree = new FollowedSubtree(prefix, { ...options, onChange: (changes) => this.#update(changes) })
    this.done = this.#subtree.done.then(() => this.#streams.waitUntilStopped())
  }

  get index(): number | undefined {
    return this.#subtree.hasView ? this.#subtree.highestIndex : undefined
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
      service.lateFetch = service.lateRecords.fetchMissing(
        this.#addressesOf(name),
        service.recordsDirectory ?? NO_VALUES,
        signal,
      )
    }
    const location = {
      name,
      directory: serviceDirectory(this.#prefix, name),
      recordsDirectory: path,
      healthyOnly: true,
    }
    const listInstances = (): readonly ServiceInstance[] => {
      const { lateRecords, recordsDirectory: records } = service
      const cached = records === undefined ? cache?.get<ViewDirectory>(cacheKey(path))?.values : undefined
      return instancesIn(
        location,
        this.#addressesOf(name),
        new Map([...(cached ?? NO_VALUES), ...lateRecords.values, ...(records ?? NO_VALUES)]),
      )
    }
    return service.lateFetch?.then(listInstances) ?? listInstances()
  }

  #addressesOf(name: string): ValuesById {
    return this.#folders.get(name)?.values ?? NO_VALUES
  }

  #onRecords(path: string, records: ValuesById): void {
    const service = this.#services.get(path)
    if (service === undefined) return
    service.recordsDirectory = records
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
    service.lateRecords.prune(this.#addressesOf(name), service.recordsDirectory ?? NO_VALUES)
  }

  #findServices(): void {
    const { client, cache } = this.#options
    this.#folders = new Map(this.#subtree.root.subdirectories)
    // The loop also visits the entries that it adds to the map.
    for (const [name, { subdirectories }] of this.#folders) {
      for (const [part, below] of subdirectories) this.#folders.set(`${name}/${part}`, below)
      const path = metaDirectory(this.#prefix, name)
      if (!this.#services.has(path))
        this.#services.set(path, { name, lateRecords: new MissingRecordFetcher(client, path) })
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
