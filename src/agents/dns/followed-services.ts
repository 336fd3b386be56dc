/**
 * Registered services as a client of the store sees them: as in `discover`, addresses and records are followed side by side.
 *
 * Owns: which services there are, and their records in the cache. Leaves to others: what an instance is (`catalog/instance-list.ts`), an
 * address that comes before its record (`catalog/late-records.ts`).
 */

import { instancesIn, type ValuesById } from '../../catalog/instance-list.ts'
import { LateRecords } from '../../catalog/late-records.ts'
import { metaDirectory, serviceDirectory } from '../../catalog/layouts/services.ts'
import type { ServiceInstance } from '../../catalog/record.ts'
import type { ClusterClient } from '../../client/cluster-client.ts'
import type { Folder } from '../../client/watch/view-folders.ts'
import type { ServiceSource, ServicesListener } from './dns-store.ts'
import { RecordStreams } from './record-streams.ts'
import { type Changes, Subtree, type SubtreeOptions } from './subtree.ts'

const NONE: ValuesById = new Map()

type Options = Omit<SubtreeOptions, 'onChange'> & { readonly client: ClusterClient }

interface Service {
  readonly name: string
  readonly late: LateRecords
  /** Undefined: they have not been read yet. */
  records?: ValuesById
  /** Missing records are looked for once after each change, however many ask. */
  isLookedAt?: boolean
  looking?: Promise<void> | undefined
}

export class FollowedServices implements ServiceSource {
  readonly done: Promise<void>
  readonly #prefix: string
  readonly #options: Options
  readonly #onChange: ServicesListener
  readonly #subtree: Subtree
  readonly #streams: RecordStreams
  /** By the directories of their records. */
  readonly #services = new Map<string, Service>()
  /** By the names of the services. */
  #folders = new Map<string, Folder>()

  /** @param prefix Clean path of the directory of all services. */
  constructor(prefix: string, options: Options, onChange: ServicesListener) {
    this.#prefix = prefix
    this.#options = options
    this.#onChange = onChange
    this.#streams = new RecordStreams(options.client, options.signal, (path, records) => this.#take(path, records))
    this.#subtree = new Subtree(prefix, { ...options, onChange: (changes) => this.#update(changes) })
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
    if (service.isLookedAt !== true && !this.#subtree.isUnreachable) {
      service.isLookedAt = true
      service.looking = service.late.fetchMissing(this.#addressesOf(name), service.records ?? NONE, signal)
    }
    const place = { name, directory: serviceDirectory(this.#prefix, name), records: path, healthyOnly: true }
    const listed = (): readonly ServiceInstance[] => {
      const { late, records } = service
      const cached = records === undefined ? cache?.get<Folder>(cacheKey(path))?.values : undefined
      return instancesIn(
        place,
        this.#addressesOf(name),
        new Map([...(cached ?? NONE), ...late.values, ...(records ?? NONE)]),
      )
    }
    return service.looking?.then(listed) ?? listed()
  }

  #addressesOf(name: string): ValuesById {
    return this.#folders.get(name)?.values ?? NONE
  }

  #take(path: string, records: ValuesById): void {
    const service = this.#services.get(path)
    if (service === undefined) return
    service.records = records
    this.#options.cache?.set(cacheKey(path), { folders: new Map(), values: records })
    this.#touch(service.name)
    this.#onChange(false, new Set([service.name]))
  }

  /** @param changes Undefined: anything may have changed. */
  #update(changes: Changes | undefined): void {
    const isStructural = changes?.isStructural ?? true
    if (isStructural) this.#findServices()
    const names = new Set(changes?.folders ?? this.names())
    for (const name of names) this.#touch(name)
    this.#onChange(isStructural, names)
  }

  #touch(name: string): void {
    const service = this.#services.get(metaDirectory(this.#prefix, name))
    if (service === undefined) return
    service.isLookedAt = false
    service.late.prune(this.#addressesOf(name), service.records ?? NONE)
  }

  #findServices(): void {
    const { client, cache } = this.#options
    this.#folders = new Map(this.#subtree.top.folders)
    // The map grows while it is gone through.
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

/** Files of earlier releases have a folder under this key. */
function cacheKey(path: string): string {
  return `hidden ${path}`
}
