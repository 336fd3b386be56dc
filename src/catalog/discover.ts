/**
 * A service's instances, now and as they change.
 *
 * Owns: following addresses and records beside each other, putting bursts together, what stays when the store is away. Leaves to
 * others: what the keys mean (`instance-list.ts`), fail-over and lost events (the client).
 *
 * A list is only ever replaced by what a server said. When none can be asked the last one stays, marked as stale: to take
 * everybody out because the store is away would be the worst that a tool of this kind can do.
 */

import type { Keys } from '../client/keys/keys.ts'
import { pause } from '../platform/backoff.ts'
import { Sleeper } from '../platform/sleeper.ts'
import { FollowedDirectory } from './followed-directory.ts'
import { instancesIn, type LookOptions, placeOf, type ServicePlace, type Values } from './instance-list.ts'
import { LateRecords } from './late-records.ts'
import { readService } from './reading.ts'
import type { ServiceInstance } from './record.ts'

/** Nodes and characters of one service's directory. Beyond them the client gives up with `MUSTER_CLIENT_ANSWER_TOO_LARGE`. */
const NODES_MAX = 100_000
const CHARS_MAX = 64 * 1024 * 1024
/** Changes within this time make one list: an instance's record and its address come apart. Milliseconds. */
const TOGETHER_MS = 10
/** Waiting for a change has no end, but a timer must have one. Milliseconds. */
const SLEEP_MS = 3_600_000

const NONE: Values = new Map()

export interface DiscoverOptions extends LookOptions {
  readonly signal?: AbortSignal | undefined
}

/** The instances of a service at one moment. */
export interface InstanceList {
  /** Of the service. */
  readonly name: string
  /** In the order of priority, then of ids. */
  readonly instances: readonly ServiceInstance[]
  /** Store index of the newest change that it shows, or of the reading. */
  readonly index: number
  /** No member can confirm at present that this is current. */
  readonly stale: boolean
}

/**
 * The instances of a service now. @throws RegisterError on a name that is none; ClientError; the signal's reason.
 */
export async function discoverNow(
  client: Keys,
  name: string,
  { signal, ...look }: DiscoverOptions = {},
): Promise<InstanceList> {
  const place = placeOf(name, look)
  const { addresses, records, index, isStale } = await readService(client, place, { signal })
  return { name: place.name, instances: instancesIn(place, addresses, records), index, stale: isStale }
}

/**
 * The instances of a service, now and whenever they change, until the signal aborts or the client is closed. The first list comes
 * when the store has been read; from then on lists that are the same are not told again. While no server can be asked the last
 * list stands, and is told once more as `stale`.
 *
 * ```ts
 * for await (const { instances } of discover(client, 'api')) pool.replace(instances)
 * ```
 *
 * @throws RegisterError on a name that is none; ClientError that asking again will not change, as for want of a permission.
 */
export async function* discover(
  client: Keys,
  name: string,
  { signal, ...look }: DiscoverOptions = {},
): AsyncGenerator<InstanceList, void, void> {
  const place = placeOf(name, look)
  const over = new AbortController()
  const both = signal === undefined ? over.signal : AbortSignal.any([signal, over.signal])
  const alarm = new Sleeper()
  const late = new LateRecords(client, place.records ?? '')
  const sides = [place.directory, ...(place.records === undefined ? [] : [place.records])].map(
    (directory) => new Side(client, directory, both, alarm),
  )
  try {
    let told: string | undefined
    while (true) {
      await alarm.sleepUntil(performance.now() + SLEEP_MS)
      // The first list is waited for; later ones come in bursts.
      if (told !== undefined) await pause(TOGETHER_MS, both)
      const failed = sides.find((side) => side.failure !== undefined)
      if (failed !== undefined) throw failed.failure
      if (sides.some((side) => side.isOver)) return
      if (sides.some((side) => !side.isKnown)) continue
      const [addresses, records] = sides
      if (records !== undefined && addresses?.isAway === false)
        await late.look(addresses.top.values, records.top.values, both)
      const list = listOf(place, sides, late)
      const text = JSON.stringify([list.stale, list.instances])
      if (text === told) continue
      told = text
      yield list
    }
  } finally {
    over.abort()
    await Promise.all(sides.map((side) => side.done))
  }
}

function listOf(place: ServicePlace, sides: readonly Side[], late: LateRecords): InstanceList {
  const [addresses = NONE, records = NONE] = sides.map((side) => side.top.values)
  return {
    name: place.name,
    instances: instancesIn(place, addresses, new Map([...late.values, ...records])),
    index: Math.max(...sides.map((side) => side.index)),
    stale: sides.some((side) => side.isAway),
  }
}

/** The addresses of a service, or its records. */
class Side extends FollowedDirectory {
  isOver = false
  failure: unknown
  readonly done: Promise<void>

  constructor(client: Keys, directory: string, signal: AbortSignal, alarm: Sleeper) {
    super(directory)
    const poke = (): void => alarm.wake()
    const end = (failure: unknown): void => {
      this.failure = failure
      this.isOver = true
      poke()
    }
    const options = { nodesMax: NODES_MAX, charsMax: CHARS_MAX, signal }
    this.done = this.follow(client, options, { onView: poke, onContact: poke }).then(end, end)
  }
}
