/**
 * The instances of a service at one moment, out of what stands in its directories.
 *
 * Owns: where each layout has a service, putting addresses and records together, which instances count, their order. Pure.
 * Leaves to others: fetching keys and following them (`discover.ts`).
 */

import type { LayoutName } from './layouts/layout.ts'
import { metaDirectory, readInstance, serviceDirectory, UNCONFIRMED_SUFFIX, withMark } from './layouts/services.ts'
import { skydns2Directory, skydns2PlainDirectory } from './layouts/skydns2.ts'
import { serviceName } from './names.ts'
import { isRoutable, type ServiceInstance } from './record.ts'
import { settleAnnouncing } from './settings.ts'

/** Layouts that can be read. `registrator` reads `json`, and what registrator itself and docker-register write, too. */
export type ReadableLayout = Extract<LayoutName, 'registrator' | 'json' | 'skydns2' | 'skydns2-plain'>

/** Where to look for a service, and which of its instances to show. */
export interface LookOptions {
  /** Only those to whom new connections may go. True by default. */
  readonly healthyOnly?: boolean
  /** Only those that have all of these. */
  readonly tags?: readonly string[]
  /** `registrator` by default. */
  readonly layout?: ReadableLayout
  /** Directory of the services. `/services`. */
  readonly prefix?: string
  /** Domain of the layout `skydns2`. `skydns.local`. */
  readonly domain?: string
}

/** Where one service is registered. */
export interface ServicePlace {
  readonly name: string
  /** Clean path of the directory that holds a key for each instance. */
  readonly directory: string
  /** Clean path of the one that holds records apart; undefined: the layout has none. */
  readonly records: string | undefined
  readonly healthyOnly: boolean
  readonly tags?: readonly string[] | undefined
}

/** Values by the ids under which they stand. */
export type Values = ReadonlyMap<string, string>

/** @throws RegisterError on a name, a prefix or a layout that is none. */
export function placeOf(name: string, options: LookOptions): ServicePlace {
  const { healthyOnly = true, tags, layout = 'registrator' } = options
  const { prefix, domain } = settleAnnouncing({
    layouts: [layout],
    ...(options.prefix === undefined ? {} : { prefix: options.prefix }),
    ...(options.domain === undefined ? {} : { domain: options.domain }),
  })
  const known = serviceName(name, { asWritten: true })
  if (layout === 'skydns2' || layout === 'skydns2-plain') {
    const directory = layout === 'skydns2' ? skydns2Directory(domain, known) : skydns2PlainDirectory(domain, known)
    return { name: known, directory, records: undefined, healthyOnly, tags }
  }
  const records = metaDirectory(prefix, known)
  return { name: known, directory: serviceDirectory(prefix, known), records, healthyOnly, tags }
}

/** Clean path of the directory that holds the services. @throws RegisterError on a prefix or a layout that is none. */
export function topOf(options: LookOptions): string {
  const { directory } = placeOf('any', options)
  return directory.slice(0, directory.lastIndexOf('/')) || '/'
}

/** The instances of which these values tell, in the order of their priority and then their ids. What is no instance is left out. */
export function instancesIn(place: ServicePlace, addresses: Values, records: Values): readonly ServiceInstance[] {
  const instances: ServiceInstance[] = []
  for (const id of new Set([...addresses.keys(), ...records.keys()])) {
    const instance = withMark(
      readInstance(place.name, id, addresses.get(id), records.get(id)),
      records.get(id + UNCONFIRMED_SUFFIX),
    )
    if (instance === undefined || (place.healthyOnly && !isRoutable(instance))) continue
    if (place.tags?.every((tag) => instance.tags.includes(tag)) ?? true) instances.push(instance)
  }
  return instances.sort((one, other) => one.priority - other.priority || (one.id < other.id ? -1 : 1))
}

/** The id of a key that stands directly in a directory; undefined: it stands elsewhere. */
export function idIn(directory: string, path: string): string | undefined {
  if (!path.startsWith(`${directory}/`)) return undefined
  const id = path.slice(directory.length + 1)
  return id.includes('/') || id.startsWith('_') ? undefined : id
}
