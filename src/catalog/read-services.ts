/**
 * One-time reads of one service or of all services. `discover.ts` follows changes.
 */
import pMap from 'p-map'
import { ApiError } from '../client/errors.ts'
import { isNotFoundError, type Keys } from '../client/keys/keys.ts'
import {
  instancesIn,
  type LookOptions,
  type ServiceLookup,
  servicesRootOf,
  type ValuesById,
  visibleChildName,
} from './instance-list.ts'
import { metaDirectory, serviceDirectory } from './layouts/services.ts'
import type { ServiceInstance } from './record.ts'

/** How many services are read concurrently. */
const READ_CONCURRENCY = 16

export interface CatalogReadOptions {
  readonly signal?: AbortSignal | undefined
  readonly quorum?: boolean
}

/** The keys of one service. */
export interface ServiceKeys {
  /** The values in the service's directory, by instance id. */
  readonly addresses: ValuesById
  /** The values in the separate directory of records, by instance id. Empty if the layout has none. */
  readonly records: ValuesById
  /** Whether the service's directory exists. It stays after the last instance is removed. */
  readonly directoryExists: boolean
  /** The store index at which the addresses were read. */
  readonly index: number
  /** True if no member could confirm that the keys are current. */
  readonly isStale: boolean
}

/** @throws ClientError; the signal's reason. */
export async function readService(
  client: Keys,
  lookup: ServiceLookup,
  options: CatalogReadOptions,
): Promise<ServiceKeys> {
  // Read the addresses first. A record is written before its address, so every address read then has its record.
  const { values: addresses, exists, index, isStale } = await readValues(client, lookup.directory, options)
  const records =
    lookup.recordsDirectory === undefined ? undefined : await readValues(client, lookup.recordsDirectory, options)
  return {
    addresses,
    records: records?.values ?? new Map(),
    directoryExists: exists,
    index,
    isStale: isStale || records?.isStale === true,
  }
}

/** Reads the instances of all services, sorted by service name. @throws RegisterError for an invalid prefix; otherwise as `readService`. */
export async function readAllServices(
  client: Keys,
  lookupOptions: LookOptions,
  options: CatalogReadOptions,
): Promise<{ readonly services: ReadonlyMap<string, readonly ServiceInstance[]>; readonly isStale: boolean }> {
  const root = servicesRootOf(lookupOptions)
  const found: [string, readonly ServiceInstance[]][] = []
  let isStale = false
  const read = async (directory: string): Promise<DirectoryChildren> => {
    const listing = await readValues(client, directory, options)
    isStale ||= listing.isStale
    return listing
  }
  let names = (await read(root)).directories
  while (names.length > 0) {
    const nestedNames: string[] = []
    const readService = async (name: string): Promise<void> => {
      const lookup = lookupAt(root, name, lookupOptions)
      const { values, directories } = await read(lookup.directory)
      const records = lookup.recordsDirectory === undefined ? undefined : await read(lookup.recordsDirectory)
      const instances = instancesIn(lookup, values, records?.values ?? new Map())
      // Skip intermediate directories of names with a slash, and directories of unrelated keys.
      const isEmpty = values.size === 0 && directories.length === 0
      const isServiceDirectory = lookupOptions.tags === undefined && (isEmpty || records?.exists === true)
      if (instances.length > 0 || isServiceDirectory) found.push([name, instances])
      for (const child of directories) nestedNames.push(`${name}/${child}`)
    }
    await pMap(names, readService, { concurrency: READ_CONCURRENCY })
    names = nestedNames
  }
  return { services: new Map(found.sort(([one], [other]) => (one < other ? -1 : 1))), isStale }
}

/** Like `resolveLookup`, but without validation, since a name found in the store may be one that cannot be registered. */
function lookupAt(root: string, name: string, { layout = 'registrator', tags }: LookOptions): ServiceLookup {
  const records = layout.startsWith('skydns2') ? undefined : metaDirectory(root, name)
  return { name, directory: serviceDirectory(root, name), recordsDirectory: records, healthyOnly: false, tags }
}

/** The direct children of a directory. */
export interface DirectoryChildren {
  readonly values: ValuesById
  readonly directories: readonly string[]
  readonly exists: boolean
  /** The store index at which the directory was read. */
  readonly index: number
  readonly isStale: boolean
}

/** @throws ClientError; the signal's reason. */
export async function readValues(
  client: Keys,
  directory: string,
  options: CatalogReadOptions,
): Promise<DirectoryChildren> {
  const values = new Map<string, string>()
  const directories: string[] = []
  try {
    const { node, index, stale } = await client.get(directory, {
      signal: options.signal,
      quorum: options.quorum === true,
    })
    for (const { key = '', value, dir } of node.nodes ?? []) {
      const id = visibleChildName(directory === '/' ? '' : directory, key)
      if (id !== undefined && dir === true) directories.push(id)
      else if (id !== undefined && value !== undefined) values.set(id, value)
    }
    return { values, directories, exists: true, index, isStale: stale === true }
  } catch (error) {
    // A service's name may be so long that no key fits below it.
    const isTooLong = error instanceof ApiError && error.keyLimit !== undefined
    if (!isTooLong && !isNotFoundError(error)) throw error
    return { values, directories, exists: false, index: error.index, isStale: error.stale }
  }
}
