/**
 * The registration agent, which manages all service instances that one process registers.
 *
 * It runs one `InstancePublisher` for each desired service, allows one publisher per id at a time, and limits concurrency. The caller
 * supplies the services, from files, containers or the command line. A `key` in this file is an instance's `name/id`, not a key in the
 * store.
 */

import { RegisterError } from '../../catalog/errors.ts'
import { formatAddress } from '../../catalog/names.ts'
import type { ServiceInstance } from '../../catalog/record.ts'
import type { RegistrationSettings } from '../../catalog/settings.ts'
import type { AgentLog } from '../log.ts'
import type { CheckResult } from './checks/result.ts'
import type { AgentContext } from './context.ts'
import { DrainWatch, type FollowDirectories } from './drain-watch.ts'
import { SharedHeartbeat } from './heartbeat.ts'
import { InstancePublisher, type StatusOverride } from './instance-publisher.ts'
import type { LocalInstanceStatus } from './local-status.ts'
import { OutageLog } from './outage-log.ts'
import { watchAddresses } from './own-address.ts'
import type { KeyStore } from './ports.ts'
import { Semaphore } from './semaphore.ts'
import { keyOfInstance, type Service, withUpdatedAddress } from './service.ts'

/** The most instances that one agent registers. Further ones are refused with a warning in the log. */
export const INSTANCES_MAX = 10_000
/**
 * The most instances with a store request in flight. Servers batch requests, so concurrency is cheap. On a slow network or a busy machine
 * it is the only way to keep hundreds alive: 64 at half a second each are 128 refreshes a second.
 */
export const STORE_REQUESTS_MAX = 64
/**
 * The limit until the store responds. Each request needs a connection, and a timeout closes it. With little CPU, 64 TLS handshakes at once
 * would all time out, and so would their retries.
 */
const STORE_REQUESTS_INITIAL = 8
/** The most probes in progress. */
export const CHECKS_MAX = 32
/** The most drains remembered, including those of removed instances. Beyond that the oldest is dropped. */
const DRAINS_MAX = 10_000

export interface RegisterAgentOptions {
  readonly store: KeyStore
  readonly settings: RegistrationSettings
  readonly log: AgentLog
  /** If omitted, drains in the store are read once at startup and not watched. */
  readonly followDirectories?: FollowDirectories | undefined
  /** The timeout for deregistering one instance, or all instances at shutdown. */
  readonly shutdownMs: number
  /** Do not register an instance until its first health check has finished. */
  readonly waitsForFirstCheck?: boolean
  /** An instance that a previous agent left registered as healthy stays healthy until a check fails. */
  readonly inheritsHealth?: boolean
}

export class Agent {
  /** Called when an instance has a new status, before it is written to the store. */
  onStatus: () => void = () => {}
  readonly #context: AgentContext
  readonly #shutdownMs: number
  readonly #desired = new Map<string, Service>()
  readonly #publishers = new Map<string, InstancePublisher>()
  readonly #closing = new Map<string, Promise<boolean>>()
  /** Reported health of instances that wait for the previous publisher with the same id to close. */
  readonly #pendingHealth = new Map<string, CheckResult>()
  /** Keys of drained instances, so that an instance that is added again starts out drained. */
  readonly #drained = new Set<string>()
  readonly #stopWatchingAddresses = watchAddresses(() => {
    for (const service of this.#desired.values()) {
      const moved = withUpdatedAddress(service, this.#context.log)
      if (moved !== undefined) this.add(moved)
    }
  })
  #override: StatusOverride | undefined
  #closed = false

  constructor({
    store,
    settings,
    log,
    followDirectories,
    shutdownMs,
    waitsForFirstCheck = false,
    inheritsHealth = false,
  }: RegisterAgentOptions) {
    const storeSemaphore = new Semaphore(STORE_REQUESTS_MAX, STORE_REQUESTS_INITIAL)
    const checkSemaphore = new Semaphore(CHECKS_MAX)
    const outageLog = new OutageLog(log)
    const drains = followDirectories && new DrainWatch(followDirectories, store, settings.refreshMs)
    const heartbeat = new SharedHeartbeat(store, settings.refreshMs)
    const shared = { store, settings, log, heartbeat, storeSemaphore, checkSemaphore, outageLog, drains }
    this.#context = { ...shared, waitsForFirstCheck, inheritsHealth, onStatus: () => this.onStatus() }
    this.#shutdownMs = shutdownMs
  }

  /**
   * Replaces a set of services. New ones are registered, changed ones are updated in place, and the rest of `before` is removed.
   * @param before The keys (see `keyOfInstance`) of the services to replace. Default: all.
   */
  replace(services: readonly Service[], before: readonly string[] = [...this.#desired.keys()]): void {
    const keys = new Set(services.map(({ instance }) => keyOfInstance(instance)))
    for (const key of before) if (!keys.has(key)) this.remove(key)
    for (const service of services) this.add(service)
  }

  /** Registers a service, or updates the one with the same name and id. @param health The result of an external health check. */
  add(service: Service, health?: CheckResult): void {
    const key = keyOfInstance(service.instance)
    if (this.#desired.size >= INSTANCES_MAX && !this.#desired.has(key)) {
      this.#context.log.warn({ key }, `not registered: this agent has ${INSTANCES_MAX} instances already`)
      return
    }
    this.#desired.set(key, service)
    const live = this.#publishers.get(key)
    // Store the health before the first write, so that an unhealthy instance is never published as healthy.
    if (health !== undefined && live === undefined) this.#pendingHealth.set(key, health)
    this.#reconcile(key)
    if (health !== undefined) live?.reportHealth(health)
  }

  /** @param key see `keyOfInstance` */
  remove(key: string): void {
    this.#desired.delete(key)
    this.#pendingHealth.delete(key)
    this.#reconcile(key)
  }

  /** Whether an instance is registered. @param key see `keyOfInstance` */
  has(key: string): boolean {
    return this.#desired.has(key)
  }

  /** The local status of all instances. It is available even while the store is unreachable. */
  get status(): readonly LocalInstanceStatus[] {
    return [...this.#publishers.values()].map(({ status }) => status)
  }

  /** @param key see `keyOfInstance` */
  statusOf(key: string): LocalInstanceStatus | undefined {
    return this.#publishers.get(key)?.status
  }

  /** Whether no instance is registered or being removed. */
  get isEmpty(): boolean {
    return this.#desired.size === 0 && this.#closing.size === 0
  }

  /** True while the agent is closing, or its supervisor is draining all instances. */
  get isRemovingAddresses(): boolean {
    return this.#closed || this.#override?.status === 'draining'
  }

  get undrainedInstances(): readonly ServiceInstance[] {
    return [...this.#publishers.values()].flatMap(({ service, status }) =>
      status.status === 'draining' ? [] : [{ ...service.instance, id: status.id }],
    )
  }

  /**
   * Drains or undrains an instance. Resolves with its status once the store has the change.
   * @throws RegisterError unless exactly one instance matches.
   */
  async drain(name: string, id: string | undefined, drained: boolean): Promise<LocalInstanceStatus> {
    const found = this.#find(name, id)
    this.setDrained(keyOfInstance(found.service.instance), drained)
    await (drained ? found.drain() : found.undrain())
    return found.status
  }

  /** Starts or ends a local drain, also of an instance that has yet to be added. @param key see `keyOfInstance` */
  setDrained(key: string, drained: boolean): void {
    if (drained) this.#rememberDrain(key)
    else this.#drained.delete(key)
    this.#publishers.get(key)?.setDrained(drained)
  }

  /**
   * Sets a status for all instances, on behalf of the supervisor that runs the service's program. With undefined, their own checks decide
   * again.
   */
  overrideStatus(overrideStatus: StatusOverride | undefined): void {
    this.#override = overrideStatus
    for (const publisher of this.#publishers.values()) publisher.overrideStatus(overrideStatus)
  }

  /** Compares the keys of all instances with the store now. */
  resync(): void {
    for (const publisher of this.#publishers.values()) publisher.resync()
  }

  /** Resolves when the store has the current state of all instances. */
  async untilStored(): Promise<void> {
    await Promise.all([...this.#publishers.values()].map((publisher) => publisher.untilStored()))
  }

  /** Resolves when the store has the current state of one instance, or the agent has stopped trying. @param key see `keyOfInstance` */
  async untilSettled(key: string): Promise<void> {
    await this.#closing.get(key)
    await Promise.allSettled([this.#publishers.get(key)?.untilStored()])
  }

  /**
   * Closes all publishers within `shutdownMs`. Resolves to true if none of their keys is left in the store.
   * @param crashReason See `InstancePublisher.close`.
   */
  async close(deregister: boolean, crashReason?: string): Promise<boolean> {
    this.#closed = true
    this.#stopWatchingAddresses()
    this.#desired.clear()
    const live = [...this.#publishers.values()]
    this.#publishers.clear()
    const done = await Promise.all([
      ...this.#closing.values(),
      ...live.map((publisher) => publisher.close(deregister, this.#shutdownMs, crashReason)),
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

  #find(name: string, id: string | undefined): InstancePublisher {
    const matches = [...this.#publishers.values()].filter(({ status: instance }) => {
      return instance.name === name && (id === undefined || instance.id === id || formatAddress(instance) === id)
    })
    const [only] = matches
    if (only !== undefined && matches.length === 1) return only
    const what = id === undefined ? `"${name}"` : `"${id}" of "${name}"`
    const why =
      only === undefined ? `no instance ${what} here` : `${matches.length} instances of ${what} here: add the id`
    throw new RegisterError('MUSTER_REGISTER_NO_AGENT', why)
  }

  /** Starts, updates or closes one instance's publisher. A new one waits until the previous one with that id has closed. */
  #reconcile(key: string): void {
    if (this.#closing.has(key) || this.#closed) return
    const service = this.#desired.get(key)
    const live = this.#publishers.get(key)
    if (service === undefined) {
      if (live === undefined) return
      this.#publishers.delete(key)
      const closing = live.close(true, this.#shutdownMs)
      this.#closing.set(key, closing)
      void closing.finally(() => {
        this.#closing.delete(key)
        this.#reconcile(key)
      })
    } else if (live === undefined) {
      this.#publishers.set(
        key,
        new InstancePublisher(
          service,
          this.#context,
          this.#drained.has(key),
          this.#pendingHealth.get(key),
          this.#override,
        ),
      )
      this.#pendingHealth.delete(key)
    } else if (JSON.stringify(live.service) !== JSON.stringify(service)) live.updateService(service)
  }
}
