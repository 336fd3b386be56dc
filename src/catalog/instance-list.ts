/**
 * Finds the directories of a service in each layout (scheme of keys), and builds a filtered, sorted instance list from their addresses and
 * JSON records.
 *
 * It does no I/O. `read-services.ts` and `discover.ts` fetch the keys.
 */

import type { LayoutName } from './layouts/layout.ts'
import {
  metaDirectory,
  readInstance,
  serviceDirectory,
  UNCONFIRMED_SUFFIX,
  withUnconfirmedMark,
} from './layouts/services.ts'
import { skydns2Directory, skydns2PlainDirectory } from './layouts/skydns2.ts'
import { serviceName } from './names.ts'
import { isRoutable, type ServiceInstance } from './record.ts'
import { resolveRegistrationOptions } from './settings.ts'

/** The layouts that discovery can read. `registrator` also reads `json`, and the keys of the original Registrator and docker-register. */
export type ReadableLayout = Extract<LayoutName, 'registrator' | 'json' | 'skydns2' | 'skydns2-plain'>

/** The lookup options: where a service is stored, and which of its instances to return. */
export interface LookOptions {
  /** Return only instances that may get new connections. Default: true. */
  readonly healthyOnly?: boolean
  /** Return only instances that have all of these tags. */
  readonly tags?: readonly string[]
  /** `registrator` by default. */
  readonly layout?: ReadableLayout
  /** The directory of all services. Default: `/services`. */
  readonly prefix?: string
  /** The domain for the SkyDNS layouts. Default: `skydns.local`. */
  readonly domain?: string
}

/** The directories of one service, and the filters for its instances. */
export interface ServiceLookup {
  readonly name: string
  /** The normalized path of the directory with a key for each instance. */
  readonly directory: string
  /** The normalized path of the separate directory of records. Undefined if the layout has none. */
  readonly recordsDirectory: string | undefined
  readonly healthyOnly: boolean
  readonly tags?: readonly string[] | undefined
}

/** The values of a directory's keys, by instance id. */
export type ValuesById = ReadonlyMap<string, string>

/** @throws RegisterError for an invalid name, prefix or layout. */
export function resolveLookup(name: string, options: LookOptions): ServiceLookup {
  const { healthyOnly = true, tags, layout = 'registrator' } = options
  const { prefix, domain } = resolveRegistrationOptions({
    layouts: [layout],
    ...(options.prefix === undefined ? {} : { prefix: options.prefix }),
    ...(options.domain === undefined ? {} : { domain: options.domain }),
  })
  const validName = serviceName(name, { asWritten: true })
  if (layout === 'skydns2' || layout === 'skydns2-plain') {
    const directory =
      layout === 'skydns2' ? skydns2Directory(domain, validName) : skydns2PlainDirectory(domain, validName)
    return { name: validName, directory, recordsDirectory: undefined, healthyOnly, tags }
  }
  const recordsDirectory = metaDirectory(prefix, validName)
  return { name: validName, directory: serviceDirectory(prefix, validName), recordsDirectory, healthyOnly, tags }
}

/** The normalized path of the directory of all services. @throws RegisterError for an invalid prefix or layout. */
export function servicesRootOf(options: LookOptions): string {
  const { directory } = resolveLookup('any', options)
  return directory.slice(0, directory.lastIndexOf('/')) || '/'
}

/** Builds the instances from addresses and records, sorted by priority and then by id. Values that describe no instance are skipped. */
export function instancesIn(
  lookup: ServiceLookup,
  addresses: ValuesById,
  recordsDirectory: ValuesById,
): readonly ServiceInstance[] {
  const instances: ServiceInstance[] = []
  for (const id of new Set([...addresses.keys(), ...recordsDirectory.keys()])) {
    const instance = withUnconfirmedMark(
      readInstance(lookup.name, id, addresses.get(id), recordsDirectory.get(id)),
      recordsDirectory.get(id + UNCONFIRMED_SUFFIX),
    )
    if (instance === undefined || (lookup.healthyOnly && !isRoutable(instance))) continue
    if (lookup.tags?.every((tag) => instance.tags.includes(tag)) ?? true) instances.push(instance)
  }
  return instances.sort((one, other) => one.priority - other.priority || (one.id < other.id ? -1 : 1))
}

/** The name of a key that is directly in the directory and not hidden. Undefined for any other path. */
export function visibleChildName(directory: string, path: string): string | undefined {
  if (!path.startsWith(`${directory}/`)) return undefined
  const id = path.slice(directory.length + 1)
  return id.includes('/') || id.startsWith('_') ? undefined : id
}
