/**
 * Service discovery: reads the instances of a service, or follows them as they change.
 *
 * An instance has an address key and a JSON record. The two directories are watched separately and merged. Only data from a server replaces
 * a list. While no server is reachable, the last list stays and is marked as stale, because a store outage must never remove all instances.
 */

import type { Keys } from '../client/keys/keys.ts'
import { pause } from '../platform/backoff.ts'
import { Sleeper } from '../platform/sleeper.ts'
import { FollowedDirectory } from './followed-directory.ts'
import { instancesIn, type LookOptions, resolveLookup, type ServiceLookup, type ValuesById } from './instance-list.ts'
import { MissingRecordFetcher } from './missing-records.ts'
import { readService } from './read-services.ts'
import type { ServiceInstance } from './record.ts'

/** Size limits for one service's directory. Beyond them the client fails with `MUSTER_CLIENT_ANSWER_TOO_LARGE`. */
const NODES_MAX = 100_000
const CHARS_MAX = 64 * 1024 * 1024
/** Changes within this time produce one list, since an instance's record and address arrive separately. */
const COALESCE_MS = 10
/** The wait for a change is unlimited, but its timer needs a finite delay. */
const SLEEP_MS = 3_600_000

const NONE: ValuesById = new Map()

export interface DiscoverOptions extends LookOptions {
  readonly signal?: AbortSignal | undefined
}

/** The instances of a service at one moment. */
export interface InstanceList {
  /** The name of the service. */
  readonly name: string
  /** Sorted by priority, then by id. */
  readonly instances: readonly ServiceInstance[]
  /** The store index of the newest change in the list, or of the initial read. */
  readonly index: number
  /** True while no member can confirm that the list is current. */
  readonly stale: boolean
}

/** Returns the current instances of a service. @throws RegisterError for an invalid name; ClientError; the signal's reason. */
export async function discoverNow(
  client: Keys,
  name: string,
  { signal, ...lookupOptions }: DiscoverOptions = {},
): Promise<InstanceList> {
  const service = resolveLookup(name, lookupOptions)
  const { addresses, records, index, isStale } = await readService(client, service, { signal })
  return { name: service.name, instances: instancesIn(service, addresses, records), index, stale: isStale }
}

/**
 * Yields the instances of a service after the first read and after each change, until the signal aborts or the client is closed. An
 * unchanged list is not repeated. When no server is reachable, the last list is yielded once more with `stale` set.
 *
 * ```ts
 * for await (const { instances } of discover(client, 'api')) pool.replace(instances)
 * ```
 *
 * @throws RegisterError for an invalid name; ClientError if a retry would not help, as with a missing permission.
 */
export async function* discover(
  client: Keys,
  name: string,
  { signal, ...lookupOptions }: DiscoverOptions = {},
): AsyncGenerator<InstanceList, void, void> {
  const service = resolveLookup(name, lookupOptions)
  const abortController = new AbortController()
  const stopSignal = signal === undefined ? abortController.signal : AbortSignal.any([signal, abortController.signal])
  const sleeper = new Sleeper()
  const lateRecords = new MissingRecordFetcher(client, service.recordsDirectory ?? '')
  const watches = [
    service.directory,
    ...(service.recordsDirectory === undefined ? [] : [service.recordsDirectory]),
  ].map((directory) => new ServiceDirectoryWatch(client, directory, stopSignal, sleeper))
  try {
    let lastYielded: string | undefined
    while (true) {
      await sleeper.sleepUntil(performance.now() + SLEEP_MS)
      // Yield the first list without delay. Later changes come in bursts, so coalesce them.
      if (lastYielded !== undefined) await pause(COALESCE_MS, stopSignal)
      const failed = watches.find((watch) => watch.failure !== undefined)
      if (failed !== undefined) throw failed.failure
      if (watches.some((watch) => watch.isDone)) return
      if (watches.some((watch) => !watch.hasView)) continue
      const [addresses, records] = watches
      if (records !== undefined && addresses?.isUnreachable === false)
        await lateRecords.fetchMissing(addresses.root.values, records.root.values, stopSignal)
      const list = listOf(service, watches, lateRecords)
      const text = JSON.stringify([list.stale, list.instances])
      if (text === lastYielded) continue
      lastYielded = text
      yield list
    }
  } finally {
    abortController.abort()
    await Promise.all(watches.map((watch) => watch.done))
  }
}

function listOf(
  service: ServiceLookup,
  watches: readonly ServiceDirectoryWatch[],
  lateRecords: MissingRecordFetcher,
): InstanceList {
  const [addresses = NONE, records = NONE] = watches.map((watch) => watch.root.values)
  return {
    name: service.name,
    instances: instancesIn(service, addresses, new Map([...lateRecords.values, ...records])),
    index: Math.max(...watches.map((watch) => watch.index)),
    stale: watches.some((watch) => watch.isUnreachable),
  }
}

/** A running watch on a service's address directory or record directory. */
class ServiceDirectoryWatch extends FollowedDirectory {
  isDone = false
  failure: unknown
  readonly done: Promise<void>

  constructor(client: Keys, directory: string, signal: AbortSignal, sleeper: Sleeper) {
    super(directory)
    const wake = (): void => sleeper.wake()
    const end = (failure: unknown): void => {
      this.failure = failure
      this.isDone = true
      wake()
    }
    const options = { nodesMax: NODES_MAX, charsMax: CHARS_MAX, signal }
    this.done = this.follow(client, options, { onView: wake, onContact: wake }).then(end, end)
  }
}
