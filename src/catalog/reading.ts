/**
 * Reading what is registered, once.
 *
 * Owns: the requests for one service and for all of them. Leaves to others: what the keys mean (`instance-list.ts`), following them
 * (`discover.ts`).
 */
import pMap from 'p-map'
import { ApiError } from '../client/errors.ts'
import { isNotFoundError, type Keys } from '../client/keys/keys.ts'
import { idIn, instancesIn, type LookOptions, type ServicePlace, topOf, type Values } from './instance-list.ts'
import { metaDirectory, serviceDirectory } from './layouts/services.ts'
import type { ServiceInstance } from './record.ts'

/** Services that are read side by side. */
const READS_AT_ONCE = 16

export interface ReadOptions {
  readonly signal?: AbortSignal | undefined
  readonly quorum?: boolean
}

/** The keys of one service. */
export interface ServiceKeys {
  readonly addresses: Values
  readonly records: Values
  /** Whether it has a directory. That stays when the last instance goes. */
  readonly isKnown: boolean
  readonly index: number
  /** No member could confirm that they are current. */
  readonly isStale: boolean
}

/** @throws ClientError; the signal's reason. */
export async function readService(client: Keys, place: ServicePlace, options: ReadOptions): Promise<ServiceKeys> {
  // Addresses first: a record is written before its address, so that each address finds its record.
  const { values: addresses, isThere, index, isStale } = await readValues(client, place.directory, options)
  const records = place.records === undefined ? undefined : await readValues(client, place.records, options)
  return {
    addresses,
    records: records?.values ?? new Map(),
    isKnown: isThere,
    index,
    isStale: isStale || records?.isStale === true,
  }
}

/** All instances of all services, by name and in that order. @throws RegisterError on a prefix that is none; as `readService`. */
export async function readAllServices(
  client: Keys,
  look: LookOptions,
  options: ReadOptions,
): Promise<{ readonly services: ReadonlyMap<string, readonly ServiceInstance[]>; readonly isStale: boolean }> {
  const top = topOf(look)
  const found: [string, readonly ServiceInstance[]][] = []
  let isStale = false
  const read = async (directory: string): Promise<Listing> => {
    const listing = await readValues(client, directory, options)
    isStale ||= listing.isStale
    return listing
  }
  let names = (await read(top)).directories
  while (names.length > 0) {
    const deeper: string[] = []
    const readService = async (name: string): Promise<void> => {
      const place = placeAt(top, name, look)
      const { values, directories } = await read(place.directory)
      const records = place.records === undefined ? undefined : await read(place.records)
      const instances = instancesIn(place, values, records?.values ?? new Map())
      // What only stands between the top and a name with a slash is no service, and neither is a directory of other keys.
      const isEmpty = values.size === 0 && directories.length === 0
      const isLeft = look.tags === undefined && (isEmpty || records?.isThere === true)
      if (instances.length > 0 || isLeft) found.push([name, instances])
      for (const below of directories) deeper.push(`${name}/${below}`)
    }
    await pMap(names, readService, { concurrency: READS_AT_ONCE })
    names = deeper
  }
  return { services: new Map(found.sort(([one], [other]) => (one < other ? -1 : 1))), isStale }
}

/** As `placeOf`, for a name that was found in the store and need not be one that may be registered. */
function placeAt(top: string, name: string, { layout = 'registrator', tags }: LookOptions): ServicePlace {
  const records = layout.startsWith('skydns2') ? undefined : metaDirectory(top, name)
  return { name, directory: serviceDirectory(top, name), records, healthyOnly: false, tags }
}

/** What stands directly in a directory. */
export interface Listing {
  readonly values: Values
  readonly directories: readonly string[]
  readonly isThere: boolean
  readonly index: number
  readonly isStale: boolean
}

/** @throws ClientError; the signal's reason. */
export async function readValues(client: Keys, directory: string, options: ReadOptions): Promise<Listing> {
  const values = new Map<string, string>()
  const directories: string[] = []
  try {
    const { node, index, stale } = await client.get(directory, {
      signal: options.signal,
      quorum: options.quorum === true,
    })
    for (const { key = '', value, dir } of node.nodes ?? []) {
      const id = idIn(directory === '/' ? '' : directory, key)
      if (id !== undefined && dir === true) directories.push(id)
      else if (id !== undefined && value !== undefined) values.set(id, value)
    }
    return { values, directories, isThere: true, index, isStale: stale === true }
  } catch (error) {
    // A service's name may be so long that no key fits below it.
    const isTooLong = error instanceof ApiError && error.keyLimit !== undefined
    if (!isTooLong && !isNotFoundError(error)) throw error
    return { values, directories, isThere: false, index: error.index, isStale: error.stale }
  }
}
