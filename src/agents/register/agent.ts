/**
 * All the services that one process registers.
 *
 * Owns: which there should be and which there are, one at a time under each id, the bounds on what goes on at once. Leaves to
 * others: each announcement; where the services come from (files, containers, the command line).
 */

import { RegisterError } from '../../catalog/errors.ts'
import { formatAddress } from '../../catalog/names.ts'
import type { ServiceInstance } from '../../catalog/record.ts'
import type { RegistrationSettings } from '../../catalog/settings.ts'
import type { AgentLog } from '../log.ts'
import { Announcement, type AnnouncementStatus, type StatusOverride } from './announcement.ts'
import type { CheckResult } from './checks/check.ts'
import type { AgentContext } from './context.ts'
import { DrainWatch, type FollowDirectories } from './drain-watch.ts'
import { Heartbeat } from './heartbeat.ts'
import { OutageLog } from './outage-log.ts'
import { watchAddresses } from './own-address.ts'
import type { KeyStore } from './ports.ts'
import { Semaphore } from './semaphore.ts'
import { keyOfInstance, movedService, type Service } from './service.ts'

/** Instances of one agent. One more is refused, with a line in the log. */
export const INSTANCES_MAX = 10_000
/**
 * Instances that ask the store at a time. Servers take many requests in one turn, so it is cheap to ask side by side, and on a slow
 * network or a busy machine it is the only way to keep hundreds alive: 64 at half a second each are 128 refreshes a second.
 */
export const STORE_REQUESTS_MAX = 64
/**
 * The limit until the store answers. Each request needs a connection, and a timeout closes it. With little CPU, 64 TLS handshakes at once
 * would all time out, and so would their retries.
 */
const STORE_REQUESTS_AT_FIRST = 8
const CHECKS_MAX = 32
/** Drains that are remembered for instances that are not there. More: the oldest is forgotten. */
const DRAINS_MAX = 10_000

export interface AgentOptions {
  readonly store: KeyStore
  readonly settings: RegistrationSettings
  readonly log: AgentLog
  /** Missing: drains in the store are read at the start, and not followed. */
  readonly follow?: FollowDirectories | undefined
  /** How long removing may take, of one instance or of all at the end. Milliseconds. */
  readonly shutdownMs: number
  /** Nothing is registered before its check has looked once. */
  readonly looksFirst?: boolean
  /** What an earlier agent left as well stays so until a check says otherwise. */
  readonly takesOver?: boolean
}

export class Agent {
  /** As in `AgentContext`. */
  onStatus: () => void = () => {}
  readonly #around: AgentContext
  readonly #shutdownMs: number
  readonly #wanted = new Map<string, Service>()
  readonly #live = new Map<string, Announcement>()
  readonly #closing = new Map<string, Promise<boolean>>()
  /** What was told of instances whose predecessors are still closing. */
  readonly #told = new Map<string, CheckResult>()
  /** Keys of instances that are drained, so that one that starts anew is, too. */
  readonly #drained = new Set<string>()
  readonly #stopWatching = watchAddresses(() => {
    for (const service of this.#wanted.values()) {
      const moved = movedService(service, this.#around.log)
      if (moved !== undefined) this.add(moved)
    }
  })
  #override: StatusOverride | undefined
  #closed = false

  constructor({ store, settings, log, follow, shutdownMs, looksFirst = false, takesOver = false }: AgentOptions) {
    const storeGate = new Semaphore(STORE_REQUESTS_MAX, STORE_REQUESTS_AT_FIRST)
    const checkGate = new Semaphore(CHECKS_MAX)
    const outages = new OutageLog(log)
    const drains = follow && new DrainWatch(follow, store, settings.refreshMs)
    const heartbeat = new Heartbeat(store, settings.refreshMs)
    const shared = { store, settings, log, heartbeat, storeGate, checkGate, outages, drains }
    this.#around = { ...shared, looksFirst, takesOver, onStatus: () => this.onStatus() }
    this.#shutdownMs = shutdownMs
  }

  /**
   * Registers these in the place of others: new ones begin, changed ones change in place, those of `before` that are left out are removed.
   * @param before see `keyOfInstance`; everything, unless told otherwise.
   */
  replace(services: readonly Service[], before: readonly string[] = [...this.#wanted.keys()]): void {
    const keys = new Set(services.map(({ instance }) => keyOfInstance(instance)))
    for (const key of before) if (!keys.has(key)) this.remove(key)
    for (const service of services) this.add(service)
  }

  /** Registers a service, or changes the one with the same name and id. @param told its health, as somebody else found it */
  add(service: Service, told?: CheckResult): void {
    const key = keyOfInstance(service.instance)
    if (this.#wanted.size >= INSTANCES_MAX && !this.#wanted.has(key)) {
      this.#around.log.warn({ key }, `not registered: this agent has ${INSTANCES_MAX} instances already`)
      return
    }
    this.#wanted.set(key, service)
    const live = this.#live.get(key)
    // Known before the first word to the store: one that is unhealthy must not be shown as healthy for a moment.
    if (told !== undefined && live === undefined) this.#told.set(key, told)
    this.#follow(key)
    if (told !== undefined) live?.tell(told)
  }

  /** @param key see `keyOfInstance` */
  remove(key: string): void {
    this.#wanted.delete(key)
    this.#told.delete(key)
    this.#follow(key)
  }

  /** Whether an instance is registered. @param key see `keyOfInstance` */
  has(key: string): boolean {
    return this.#wanted.has(key)
  }

  /** What is known of all instances, whether or not the store can be asked. */
  get status(): readonly AnnouncementStatus[] {
    return [...this.#live.values()].map(({ status }) => status)
  }

  /** Somebody waits for its addresses to go. */
  get isUnlisting(): boolean {
    return this.#closed || this.#override?.status === 'draining'
  }

  get undrained(): readonly ServiceInstance[] {
    return [...this.#live.values()].flatMap(({ service, status }) =>
      status.status === 'draining' ? [] : [{ ...service.instance, id: status.id }],
    )
  }

  /** Takes new connections away from an instance, or gives them back; resolves with its status when the store says so. @throws RegisterError as `find`. */
  async drain(name: string, id: string | undefined, drained: boolean): Promise<AnnouncementStatus> {
    const found = this.#find(name, id)
    const key = keyOfInstance(found.service.instance)
    if (drained) this.#rememberDrain(key)
    else this.#drained.delete(key)
    await (drained ? found.drain() : found.undrain())
    return found.status
  }

  /** What the supervisor of the program says of all instances. Undefined: their own checks decide. */
  override(override: StatusOverride | undefined): void {
    this.#override = override
    for (const announcement of this.#live.values()) announcement.override(override)
  }

  /** Compares all with the store now. */
  resync(): void {
    for (const announcement of this.#live.values()) announcement.resync()
  }

  /** Resolves when the store holds all that is registered now. */
  async settled(): Promise<void> {
    await Promise.all([...this.#live.values()].map((announcement) => announcement.settled()))
  }

  /** Ends everything; resolves within the time for it, true when nothing of ours is left in the store. @param crash see `Announcement.close` */
  async close(deregister: boolean, crash?: string): Promise<boolean> {
    this.#closed = true
    this.#stopWatching()
    this.#wanted.clear()
    const live = [...this.#live.values()]
    this.#live.clear()
    const done = await Promise.all([
      ...this.#closing.values(),
      ...live.map((announcement) => announcement.close(deregister, this.#shutdownMs, crash)),
    ])
    return done.every((each) => each)
  }

  #rememberDrain(key: string): void {
    for (const oldest of this.#drained) {
      if (this.#drained.size < DRAINS_MAX) break
      this.#drained.delete(oldest)
    }
    this.#drained.add(key)
  }

  #find(name: string, id: string | undefined): Announcement {
    const found = [...this.#live.values()].filter(({ status: instance }) => {
      return instance.name === name && (id === undefined || instance.id === id || formatAddress(instance) === id)
    })
    const [only] = found
    if (only !== undefined && found.length === 1) return only
    const what = id === undefined ? `"${name}"` : `"${id}" of "${name}"`
    const why =
      only === undefined ? `no instance ${what} here` : `${found.length} instances of ${what} here: add the id`
    throw new RegisterError('MUSTER_REGISTER_NO_AGENT', why)
  }

  /** Brings one instance to what is wanted of it. Under one id nothing begins before its predecessor is gone. */
  #follow(key: string): void {
    if (this.#closing.has(key) || this.#closed) return
    const service = this.#wanted.get(key)
    const live = this.#live.get(key)
    if (service === undefined) {
      if (live === undefined) return
      this.#live.delete(key)
      const closing = live.close(true, this.#shutdownMs)
      this.#closing.set(key, closing)
      void closing.finally(() => {
        this.#closing.delete(key)
        this.#follow(key)
      })
    } else if (live === undefined) {
      this.#live.set(
        key,
        new Announcement(service, this.#around, this.#drained.has(key), this.#told.get(key), this.#override),
      )
      this.#told.delete(key)
    } else if (JSON.stringify(live.service) !== JSON.stringify(service)) live.change(service)
  }
}
