/**
 * Keeps the keys of one instance in the store: writes, renews, compares and removes them, with backoff after failures. It registers again
 * if keys disappear. It yields (stops writing) to a later registration with the same id.
 *
 * A layout is the set of keys that one kind of reader expects, such as a JSON record and an address. The requests of one registration are
 * sequential. So within each layout, an address is never written before its record, and a removal never overtakes the write that it undoes.
 * A failure in one layout does not block the others.
 */

import { type RegistrationKey, registrationKeysOf } from '../../catalog/layouts/keys.ts'
import type { LayoutName } from '../../catalog/layouts/layout.ts'
import { isRoutable, type ServiceInstance } from '../../catalog/record.ts'
import type { RegistrationSettings } from '../../catalog/settings.ts'
import { ClientError } from '../../client/errors.ts'
import { backoffMs } from '../../platform/backoff.ts'
import { Sleeper } from '../../platform/sleeper.ts'
import type { AgentLog } from '../log.ts'
import type { RegistrationContext } from './context.ts'
import { initialDelayMs, type Renewable, type SharedHeartbeat } from './heartbeat.ts'
import { isPermanentRejection, type OutageLog } from './outage-log.ts'
import { hasOtherAddress, type OtherOwner, OwnershipChecker } from './ownership-checker.ts'
import type { IdCollisionHandler, RegistrationState } from './ports.ts'
import { hasKnownHealth } from './previous-registration.ts'
import { MISSING_MESSAGE, Refresher } from './refresher.ts'
import type { Semaphore } from './semaphore.ts'
import { WrittenKeys } from './written-keys.ts'

/** On close, how long requests in flight may continue before they are aborted. */
const CLOSE_GRACE_MS = 300
const BACKOFF_MS_MAX = 5_000

export class Registration implements Renewable {
  readonly #heartbeat: SharedHeartbeat
  readonly #settings: RegistrationSettings
  readonly #semaphore: Semaphore
  readonly #outageLog: OutageLog
  readonly #ownership: OwnershipChecker
  readonly #log: AgentLog
  readonly #collision: IdCollisionHandler | undefined
  readonly #sleeper = new Sleeper()
  readonly #shutdown = new AbortController()
  readonly #written: WrittenKeys
  readonly #refresher: Refresher
  #instance: ServiceInstance | undefined
  #exposedPort = 0
  #desired: readonly RegistrationKey[] = []
  #desiredVersion = 0
  #storedVersion = 0
  #storedWaiter: PromiseWithResolvers<void> | undefined
  #stopped = false
  /** Whether we have owned the id. If so, any other owner registered after us. */
  #hasOwnedId = false
  #hadKnownHealth = false
  #hasYielded = false
  #state: RegistrationState = 'pending'
  #error: Error | undefined
  #inSyncAtMs: number | undefined
  #failures = 0
  /** When to refresh. Infinite while the shared heartbeat renews the keys, and 0 if it has just requested a refresh. */
  #refreshAtMs = 0
  /** When to compare with the store. 0 if a comparison was requested. */
  #resyncAtMs = 0
  #running: Promise<void> | undefined

  /** @param collision If omitted, the later registration wins. */
  constructor(
    { store, settings, storeSemaphore, heartbeat, outageLog, log }: RegistrationContext,
    collision?: IdCollisionHandler,
  ) {
    this.#collision = collision
    this.#heartbeat = heartbeat
    this.#written = new WrittenKeys(store)
    this.#settings = settings
    this.#semaphore = storeSemaphore
    this.#outageLog = outageLog
    this.#ownership = new OwnershipChecker(store, settings.layouts)
    this.#refresher = new Refresher(store, this.#written, this.#ownership, log)
    this.#log = log
  }

  get state(): RegistrationState {
    return this.#state
  }

  /** The last error while the store is unreachable or refuses a key. Otherwise undefined. */
  get error(): Error | undefined {
    return this.#error
  }

  /** Milliseconds since the store last matched the desired keys. Undefined if it never did. */
  get msSinceInSync(): number | undefined {
    return this.#inSyncAtMs === undefined ? undefined : performance.now() - this.#inSyncAtMs
  }

  get ttl(): number {
    return this.#instance?.ttl ?? 0
  }

  get renewableKeys(): readonly RegistrationKey[] {
    return this.#written.renewable().map(({ key }) => key)
  }

  get stableKeys(): readonly RegistrationKey[] | undefined {
    const isBusy = this.#failures > 0 || this.#storedVersion !== this.#desiredVersion
    return isBusy || this.#stopped || this.#hasYielded ? undefined : this.#desired
  }

  onRenewed(): void {
    // While keys are changing, the loop will update the state itself.
    if (this.stableKeys !== undefined) this.#markInSync()
  }

  onRecovered(): void {
    this.#log.warn({ path: this.#desired[0]?.path }, MISSING_MESSAGE)
    // Permanent keys are not renewed, and are gone too if the store has come back empty.
    for (const key of this.#desired) if (key.kind === 'permanent') this.#written.markPending(key)
    this.#sleeper.wake()
    this.onRenewed()
  }

  onRenewalFailed(error: ClientError): void {
    this.#recordFailure(error)
  }

  refreshOwnKeys(): void {
    this.#refreshAtMs = 0
    this.#sleeper.wake()
  }

  /**
   * Sets the desired state. Undefined removes the instance. Returns at once; see `untilStored`. The name and id must not change between
   * calls.
   * @param exposedPort The port inside the container.
   */
  setDesired(instance: ServiceInstance | undefined, exposedPort = instance?.port): void {
    this.#instance = instance ?? this.#instance
    this.#exposedPort = exposedPort ?? this.#exposedPort
    this.#desired = instance === undefined ? [] : this.#keysOf(instance)
    this.#desiredVersion++
    this.#running ??= this.#run()
    // If the instance is unhealthy, compare now, because an earlier agent may have left its address in the store.
    if (instance !== undefined && !this.#hadKnownHealth && hasKnownHealth(instance)) {
      this.#hadKnownHealth = true
      if (!isRoutable(instance)) this.resync()
    }
    this.#sleeper.wake()
  }

  /**
   * Resolves once the store has the latest desired state, or a later registration has taken the id. Stays pending while the store is
   * unreachable. Rejects if the registration is closed first.
   */
  untilStored(): Promise<void> {
    if (this.#storedVersion === this.#desiredVersion) return Promise.resolve()
    if (this.#stopped) return Promise.reject(new Error('the registration is closed'))
    if (this.#storedWaiter === undefined) {
      this.#storedWaiter = Promise.withResolvers()
      this.#storedWaiter.promise.catch(() => {})
    }
    return this.#storedWaiter.promise
  }

  /** Compares with the store now. */
  resync(): void {
    this.#resyncAtMs = 0
    this.#sleeper.wake()
  }

  /**
   * Stops renewing and, with `deregister`, removes the written keys. Always resolves within `timeoutMs`, to true if none of our keys is
   * left.
   */
  async close(deregister: boolean, timeoutMs: number): Promise<boolean> {
    const deadlineMs = performance.now() + timeoutMs
    this.#stopped = true
    this.#sleeper.wake()
    const abortTimer = setTimeout(() => this.#shutdown.abort(), Math.min(CLOSE_GRACE_MS, timeoutMs))
    await this.#running
    clearTimeout(abortTimer)
    this.#storedWaiter?.reject(new Error('the registration was closed'))
    this.#state = 'closed'
    if (!deregister) return this.#written.size === 0
    this.#desired = []
    const signal = AbortSignal.timeout(Math.max(1, Math.ceil(deadlineMs - performance.now())))
    for (let tries = 1; this.#written.size > 0 && !signal.aborted; tries++) {
      try {
        const failures = await this.#semaphore.run(() => this.#reconcile(signal))
        this.#error = failures[0]
        // A refused removal will not succeed before the deadline either.
        if (failures.length > 0 && failures.every(isPermanentRejection)) break
      } catch (error) {
        if (!(error instanceof ClientError) && !signal.aborted) throw error
        this.#error = error as Error
      }
      if (this.#written.size === 0 || (this.#error as ClientError | undefined)?.code === 'MUSTER_CLIENT_CLOSED') break
      await new Sleeper().sleepUntil(Math.min(deadlineMs, performance.now() + backoffMs(tries, 500)))
    }
    return [...this.#written.values()].every(({ key }) => key.kind === 'permanent' || key.kind === 'serviceWide')
  }

  async #run(): Promise<void> {
    const { refreshMs, resyncMs } = this.#settings
    using _heartbeatMembership = { [Symbol.dispose]: this.#heartbeat.add(this) }
    this.#scheduleRefresh(performance.now() + initialDelayMs(refreshMs))
    this.#resyncAtMs = performance.now() + resyncMs * (0.5 + Math.random() / 2)
    while (!this.#stopped) {
      try {
        await this.#semaphore.run(() => this.#step())
        await this.#sleeper.sleepUntil(Math.min(this.#refreshAtMs, this.#resyncAtMs))
      } catch (error) {
        if (this.#stopped) return
        if (!(error instanceof ClientError)) throw error
        await this.#sleeper.sleepUntil(performance.now() + this.#backoffAfter(error))
      }
    }
  }

  /** One iteration: refreshes the keys if due, writes pending changes, and compares with the store if due. */
  async #step(): Promise<void> {
    if (this.#stopped) return
    const { signal } = this.#shutdown
    const version = this.#desiredVersion
    const nowMs = performance.now()
    // Refresh even while a change cannot be written, so that the existing keys do not expire.
    if (nowMs >= this.#refreshAtMs) {
      const { refreshMs } = this.#settings
      const nextMs = nowMs + (this.#refreshAtMs === 0 ? initialDelayMs(refreshMs) : refreshMs)
      const otherOwner = this.#hasYielded ? undefined : await this.#refresher.refresh(this.ttl, signal)
      if (otherOwner !== undefined) this.#yieldTo(otherOwner)
      if (this.#hasYielded) await this.#resumeIfOwnerGone(signal)
      this.#scheduleRefresh(nextMs)
    }
    let failures = await this.#reconcile(signal)
    if (nowMs >= this.#resyncAtMs) {
      if (!this.#hasYielded) await this.#compare(this.#resyncAtMs === 0, signal)
      this.#resyncAtMs = nowMs + this.#settings.resyncMs * (0.9 + Math.random() / 10)
      if (failures.length === 0) failures = await this.#reconcile(signal)
    }
    if (failures[0] !== undefined) throw failures[0]
    this.#failures = 0
    // This step may have sent no request, so it does not prove that the store is reachable.
    if (!this.#heartbeat.isFailing || this.renewableKeys.length === 0) this.#markInSync()
    if (version !== this.#desiredVersion) return
    this.#storedVersion = version
    this.#storedWaiter?.resolve()
    this.#storedWaiter = undefined
  }

  /**
   * Makes the store match the desired keys: removes surplus keys in reverse order, then writes missing ones in order. A layout stops at its
   * first failure, to keep its order, and the others continue. Returns the failures.
   */
  async #reconcile(signal: AbortSignal): Promise<readonly ClientError[]> {
    const desired = this.#desired
    const paths = new Set(desired.map(({ path }) => path))
    const surplus = [...this.#written.values()].reverse().filter(({ key }) => !paths.has(key.path))
    const isMissing = (key: RegistrationKey): boolean => this.#written.needsWrite(key)
    if (this.#hasYielded || (surplus.length === 0 && !desired.some(isMissing))) return []
    await this.#heartbeat.untilRecovered(signal)
    const otherOwner = await this.#findOtherOwner(desired, signal)
    if (otherOwner !== undefined) {
      this.#yieldTo(otherOwner)
      return []
    }
    const failures = new Map<LayoutName, ClientError>()
    if (surplus.length > 0) await this.#updateRecordFirst(desired, signal)
    for (const written of surplus) {
      const containsOurValue = (): Promise<boolean | undefined> => this.#containsOurValue(written.key, signal)
      await this.#tryInLayout(written.key, failures, () => this.#written.remove(written, containsOurValue, signal))
    }
    for (const key of desired) {
      // Stop if the desired keys have changed meanwhile, since the change may remove this address.
      if (desired !== this.#desired) break
      if (isMissing(key)) await this.#tryInLayout(key, failures, () => this.#write(key, signal))
    }
    return [...failures.values()]
  }

  async #findOtherOwner(desired: readonly RegistrationKey[], signal: AbortSignal): Promise<OtherOwner | undefined> {
    if (!this.#hasOwnedId)
      return this.#collision?.isCreateOnly ? this.#ownership.claim(desired, this.ttl, this.#written, signal) : undefined
    const keys = [...[...this.#written.values()].map(({ key }) => key), ...desired]
    return this.#ownership.findOtherOwner(new Map(keys.map((key) => [key.path, key])).values(), signal)
  }

  async #tryInLayout(
    { path, layout }: RegistrationKey,
    failures: Map<LayoutName, ClientError>,
    work: () => Promise<void>,
  ) {
    if (failures.has(layout)) return
    try {
      await work()
      this.#outageLog.recordKeyAccepted(path)
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
      failures.set(layout, error)
      if (isPermanentRejection(error)) this.#outageLog.recordKeyRefused(path, error)
    }
  }

  async #write(key: RegistrationKey, signal: AbortSignal): Promise<void> {
    this.#ownership.rememberValue(key)
    await this.#written.write(key, this.ttl, signal)
    if (this.#ownership.identifiesOwner(key)) this.#hasOwnedId = true
  }

  /**
   * Rewrites an existing record with the new status before the address is removed. Otherwise the instance would be missing from every list
   * in between, and Prometheus would drop it for a while. The address is removed even if this fails.
   */
  async #updateRecordFirst(desired: readonly RegistrationKey[], signal: AbortSignal): Promise<void> {
    const record = desired.find(({ layout, identifiesOwner }) => layout === 'registrator' && identifiesOwner === true)
    if (record === undefined || this.#written.get(record.path)?.confirmed !== true || !this.#written.needsWrite(record))
      return
    await this.#tryInLayout(record, new Map(), () => this.#write(record, signal))
  }

  #scheduleRefresh(atMs: number): void {
    this.#refreshAtMs = this.#heartbeat.usesBulkRenewal && !this.#hasYielded ? Number.POSITIVE_INFINITY : atMs
  }

  /** Reads every key that the instance may have, and marks those that differ for rewriting or removal. */
  async #compare(isRequested: boolean, signal: AbortSignal): Promise<void> {
    // Skip the keys that the shared heartbeat already compares on each renewal.
    const renewedPaths = new Set(
      this.#heartbeat.usesBulkRenewal && !isRequested ? this.renewableKeys.map(({ path }) => path) : [],
    )
    for (const key of this.#keysWhenHealthy().filter(({ path }) => !renewedPaths.has(path))) {
      try {
        const desired = this.#desired.find(({ path }) => path === key.path)
        const otherOwner = await this.#refresher.compare(
          key,
          desired,
          () => this.#containsOurValue(key, signal),
          signal,
        )
        if (otherOwner !== undefined) return this.#yieldTo(otherOwner)
      } catch (error) {
        if (!isPermanentRejection(error)) throw error
        this.#outageLog.recordKeyRefused(key.path, error)
      }
    }
  }

  #yieldTo(otherOwner: OtherOwner): void {
    this.#written.clear()
    this.#hasYielded = true
    this.#refreshAtMs = Math.min(this.#refreshAtMs, performance.now() + this.#settings.refreshMs)
    if (this.#collision !== undefined && hasOtherAddress(otherOwner, this.#keysWhenHealthy()))
      this.#collision.useFallbackId()
    else this.#log.warn(otherOwner, 'a later registration has this id: leaving it alone until it is gone')
  }

  async #resumeIfOwnerGone(signal: AbortSignal): Promise<void> {
    if (!(await this.#ownership.isFree(this.#keysWhenHealthy(), signal))) return
    this.#hasYielded = false
    this.#hasOwnedId = false
    this.#log.warn({ path: this.#keysWhenHealthy()[0]?.path }, 'the later registration is gone: registering again')
  }

  #containsOurValue({ path, layout }: RegistrationKey, signal: AbortSignal): Promise<boolean | undefined> {
    const ownerKey = this.#keysWhenHealthy().find((each) => each.identifiesOwner === true && each.layout === layout)
    return this.#ownership.containsOurValue(path, ownerKey, signal)
  }

  /** All the keys that the instance may have. */
  #keysWhenHealthy(): readonly RegistrationKey[] {
    return this.#keysOf({ ...(this.#instance as ServiceInstance), status: 'passing' })
  }

  #keysOf(instance: ServiceInstance): readonly RegistrationKey[] {
    const { layouts, prefix, domain } = this.#settings
    return registrationKeysOf(instance, layouts, { prefix, domain, exposedPort: this.#exposedPort })
  }

  #markInSync(): void {
    this.#outageLog.recordSuccess()
    this.#state = this.#hasYielded ? 'yielded' : 'registered'
    this.#error = undefined
    this.#inSyncAtMs = performance.now()
  }

  #recordFailure(error: ClientError): void {
    this.#outageLog.recordFailure(error)
    this.#state = isPermanentRejection(error) ? 'refused' : 'away'
    this.#error = error
  }

  #backoffAfter(error: ClientError): number {
    this.#failures++
    this.#recordFailure(error)
    return backoffMs(this.#failures, Math.min(BACKOFF_MS_MAX, this.#settings.refreshMs / 2))
  }
}
