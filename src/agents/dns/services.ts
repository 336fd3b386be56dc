/**
 * Names of registered services: `web`, `v2.web` by tag, `ID.web`, `_web._tcp`. What stands behind them (`.service.muster`) is the
 * zone's.
 *
 * Owns: which directory is meant by a name, which of its instances. DNS knows no upper case, so `cAdvisor` is found as `cadvisor`; and
 * `production/api` is `api.production`, as parts of names go from the smallest to the largest. Leaves to others: what an instance
 * is (`catalog/instance-list.ts`).
 */
import { instancesIn, type ServicePlace, type Values } from '../../catalog/instance-list.ts'
import { metaDirectory, serviceDirectory } from '../../catalog/layouts/services.ts'
import { label } from '../../catalog/layouts/skydns2.ts'
import type { ServiceInstance } from '../../catalog/record.ts'
import { type Endpoint, type Found, NOBODY } from './endpoint.ts'
import type { HiddenDirectories } from './hidden.ts'
import type { Change, Folder } from './key-tree.ts'

/** Directories of records that are known before those of services that are gone are looked for. */
const FORGOTTEN_MIN = 1_000

/** What an SRV record can say of priority and weight. Records of instances have whatever somebody wrote. */
const U16_MAX = 65_535

export interface ServiceOptions {
  /** Clean path of the directory of all services. */
  readonly prefix: string
  readonly records: HiddenDirectories
  /** Seconds for which others may remember an answer. */
  readonly ttl: number
}

/** A directory with instances. */
interface Service {
  readonly place: ServicePlace
  readonly addresses: Values
}

export class ServiceNames {
  readonly #options: ServiceOptions
  #top: Folder | undefined
  /** By their names in lower case. Two that differ only in that are one here. Undefined: to be made anew. */
  #services: Map<string, Service[]> | undefined

  constructor(options: ServiceOptions) {
    this.#options = options
  }

  /** Something has changed below the directory. @param changes undefined: anything may have. */
  update(top: Folder, changes: readonly Change[] | undefined): void {
    const { records, prefix } = this.#options
    this.#top = top
    if (changes === undefined || changes.some(({ isStructural }) => isStructural)) this.#services = undefined
    if (changes === undefined) {
      records.keepOnly(this.#recordPaths())
      return
    }
    const touched = changes.filter(({ folder }) => folder !== '')
    records.outdate(new Set(touched.map(({ folder }) => metaDirectory(prefix, folder))))
    // Services come and go under ever new names.
    if (records.size > FORGOTTEN_MIN && records.size > 2 * this.#all().size) records.forgetOthers(this.#recordPaths())
  }

  /**
   * @param labels in lower case, with what follows the services' names left out; at least one.
   * @returns undefined: no such name.
   */
  find(labels: readonly string[]): Found | undefined | Promise<Found | undefined> {
    const [first = '', second = ''] = labels
    if (second.startsWith('_') && first.startsWith('_')) {
      // RFC 2782; Consul takes a tag for the protocol.
      const kind = second.slice(1)
      const name = [first.slice(1), ...labels.slice(2)].join('.')
      return this.#select(name, (instances) => instances.filter((one) => one.proto === kind || hasTag(one, kind)))
    }
    for (let at = 0; at < labels.length; at += 1) {
      const name = labels.slice(at).join('.')
      if (!this.#all().has(name)) continue
      if (at === 0) return this.#select(name, (instances) => instances)
      const which = labels.slice(0, at).join('.')
      return this.#select(name, (instances) => {
        const meant = instances.filter(({ id }) => id.toLowerCase() === which || label(id) === which)
        return meant.length > 0 ? meant : instances.filter((one) => hasTag(one, which))
      })
    }
    return undefined
  }

  /** @param choose an empty choice out of some: the name does not exist. */
  #select(
    name: string,
    choose: (instances: readonly ServiceInstance[]) => readonly ServiceInstance[],
  ): Found | undefined | Promise<Found | undefined> {
    const services = this.#all().get(name)
    if (services === undefined) return undefined
    const refresh = (): void => {
      for (const service of services) this.#options.records.refresh(recordsOf(service))
    }
    const answer = (records: readonly Values[]): Found | undefined => {
      const instances = services.flatMap(({ place, addresses }, at) =>
        instancesIn(place, addresses, records[at] ?? NONE),
      )
      const chosen = choose(instances)
      if (chosen.length === 0) return instances.length === 0 ? NOBODY : undefined
      return { endpoints: chosen.map((instance) => this.#endpointOf(instance)), chooses: true, refresh }
    }
    const records = services.map((service) => this.#options.records.read(recordsOf(service)))
    return records.every((values) => !(values instanceof Promise))
      ? answer(records as readonly Values[])
      : Promise.all(records).then(answer)
  }

  #recordPaths(): ReadonlySet<string> {
    return new Set([...this.#all().values()].flat().map(recordsOf))
  }

  #endpointOf({ id, host, port, priority, weight, tags, text }: ServiceInstance): Endpoint {
    // Attributes stay out: containers' come from their environment, and anybody may ask.
    const texts = [text, `id=${id}`, tags.length === 0 ? '' : `tags=${tags.join(',')}`].filter((each) => each !== '')
    const [asked, share] = [Math.min(priority, U16_MAX), Math.min(weight, U16_MAX)]
    return { host, port, priority: asked, weight: share, ttl: this.#options.ttl, texts, target: '' }
  }

  #all(): ReadonlyMap<string, readonly Service[]> {
    if (this.#services !== undefined) return this.#services
    const services = new Map<string, Service[]>()
    const { prefix } = this.#options
    const add = (folder: Folder, path: string, name: string): void => {
      for (const [part, below] of folder.folders) {
        const key = path === '' ? part : `${path}/${part}`
        const named = name === '' ? part.toLowerCase() : `${part.toLowerCase()}.${name}`
        const directory = serviceDirectory(prefix, key)
        const place = { name: key, directory, records: metaDirectory(prefix, key), healthyOnly: true }
        const others = services.get(named)
        if (others === undefined) services.set(named, [{ place, addresses: below.values }])
        else others.push({ place, addresses: below.values })
        add(below, key, named)
      }
    }
    if (this.#top !== undefined) add(this.#top, '', '')
    this.#services = services
    return services
  }
}

const NONE: Values = new Map()

function recordsOf({ place }: Service): string {
  return place.records ?? ''
}

function hasTag({ tags }: ServiceInstance, which: string): boolean {
  return tags.some((tag) => tag.toLowerCase() === which)
}
