/**
 * Publishes one local service instance in the store with its current status: healthy, unhealthy or draining.
 *
 * It derives the status from health checks and drains, and deregisters an instance that stays critical for too long. `registration.ts`
 * writes the keys, and `checks/` runs the checks.
 */
import { toCrashRecord } from '../../catalog/crash.ts'
import { LOCAL_DRAIN_REASON } from '../../catalog/drain.ts'
import { registrationKeysOf } from '../../catalog/layouts/keys.ts'
import type { InstanceStatus, ServiceInstance } from '../../catalog/record.ts'
import { isSameDiagnosis } from '../../platform/public-reason.ts'
import { Checker } from './checks/checker.ts'
import { checkName } from './checks/kinds.ts'
import { type CheckResult, failedCheckMessage } from './checks/result.ts'
import type { AgentContext } from './context.ts'
import { writeCrashRecord } from './crash-record.ts'
import type { LocalInstanceStatus } from './local-status.ts'
import { wasHealthyBefore } from './previous-registration.ts'
import { Registration } from './registration.ts'
import { describeInstance, type Service } from './service.ts'
import { StoredDrain } from './stored-drain.ts'

/** A status that takes precedence over the instance's own health. The supervisor of the service's program sets it. */
export interface StatusOverride extends Pick<ServiceInstance, 'status' | 'reason' | 'check'> {
  /** The program has not passed its check yet. Only the log tells this apart from a failure. */
  readonly isStarting?: boolean
}

export class InstancePublisher {
  readonly #context: AgentContext
  #registration: Registration
  #storedDrain: StoredDrain
  #service: Service
  /** The id in use: the service's own id, or its fallback id if an instance with another address has that one. */
  #id: string
  #override: StatusOverride | undefined
  #checker: Checker | undefined
  #health: CheckResult['status']
  /** The result of the last check. Undefined before the first one. */
  #diagnosis: CheckResult | undefined
  /** Whether the instance has passed a check, or an external check has reported on it, since it got its present process. */
  #hasVerdict: boolean
  /** Drained locally, through the control socket or the library. */
  #drained = false
  /** Critical for longer than `deregisterAfter`. */
  #criticalTooLong = false
  #deregisterTimer: NodeJS.Timeout | undefined
  #status: InstanceStatus
  #since = nowTimestamp()
  /** The serialized state last passed to the registration. Undefined before the first time. */
  #lastPublishedJson: string | undefined
  #closed = false
  readonly #shutdown = new AbortController()
  #closing: Promise<boolean> | undefined
  #initialCheck: Promise<void> | undefined
  #isInheritingHealth = false
  /** The previous agent's keys could not be read. Until a check has run, the instance is then not published as critical. */
  #isPreviousHealthUnknown = false

  /**
   * @param drained Whether the instance starts out drained.
   * @param health The result of an external health check, if there is one already.
   */
  constructor(
    service: Service,
    context: AgentContext,
    drained = false,
    health?: CheckResult,
    override?: StatusOverride,
  ) {
    this.#override = override
    this.#context = context
    this.#service = service
    this.#id = service.instance.id
    this.#health = health?.status ?? service.initialStatus
    this.#diagnosis = health
    this.#hasVerdict = health !== undefined
    this.#drained = drained
    this.#status = drained ? 'draining' : (override?.status ?? this.#health)
    const collision = {
      isCreateOnly: service.replacesOtherAddress !== true,
      useFallbackId: () => this.#useFallbackId(),
    }
    this.#registration = new Registration(context, service.fallbackId === undefined ? undefined : collision)
    this.#storedDrain = new StoredDrain(service.instance, context, () => this.#update())
    if (
      context.inheritsHealth === true &&
      context.waitsForFirstCheck !== true &&
      service.check?.initialStatus === 'critical'
    ) {
      this.#initialCheck = this.#inheritHealth()
      return
    }
    this.#start()
    if (context.waitsForFirstCheck !== true) return
    this.#initialCheck = this.#checker?.firstProbe.then(() => {
      this.#initialCheck = undefined
      this.#update()
    })
  }

  get service(): Service {
    return this.#service
  }

  get #instance(): ServiceInstance {
    return { ...this.#service.instance, id: this.#id }
  }

  /** Records have no status for a start, and their readers of any release expect `critical`. In a log that word means a fault. */
  #statusForLog(status: InstanceStatus): InstanceStatus | 'starting' {
    const isStarting = this.#override === undefined ? !this.#hasVerdict : this.#override.isStarting === true
    return status === 'critical' && isStarting ? 'starting' : status
  }

  get status(): LocalInstanceStatus {
    const { name, id, host, port, tags } = this.#instance
    const { msSinceInSync, error = this.#storedDrain.error } = this.#registration
    const { state } = this.#registration
    const store = state === 'pending' && error !== undefined ? 'away' : state
    const reason = this.#storedDrain.reason ?? this.#override?.reason ?? this.#diagnosis?.reason ?? ''
    return {
      name,
      id,
      host,
      port,
      status: this.#status,
      since: this.#since,
      tags,
      reason,
      store,
      agreedSecondsAgo: msSinceInSync === undefined ? null : Math.floor(msSinceInSync / 1000),
      error: error?.message ?? '',
    }
  }

  /** Resolves when the store has the current state. Rejects if the publisher is closed first. */
  async untilStored(): Promise<void> {
    await this.#initialCheck
    if (!this.#storedDrain.hasBeenRead) await this.#storedDrain.untilRead()
    if (this.#lastPublishedJson === undefined) throw new Error('the registration was closed')
    const registration = this.#registration
    await registration.untilStored().catch((error: unknown) => {
      if (registration === this.#registration) throw error
    })
    if (registration !== this.#registration) await this.untilStored()
  }

  /** Sets or clears the override. When it ends, another process may serve the address, so the health check has to pass again. */
  overrideStatus(overrideStatus: StatusOverride | undefined): void {
    const { name, id } = this.#instance
    if (overrideStatus === this.#override || this.#closed) return
    const before = this.#statusForLog(this.#status)
    this.#override = overrideStatus
    void this.#checker?.close()
    if (this.#service.check !== undefined) {
      this.#health = 'critical'
      this.#diagnosis = undefined
      this.#hasVerdict = false
      if (overrideStatus === undefined) this.#startChecker()
    }
    this.#update()
    const status = this.#statusForLog(this.#status)
    // The supervisor logs what a starting program is waiting for.
    if (status === 'starting' && before === 'starting') return
    const reason = status === 'starting' ? undefined : overrideStatus?.reason
    this.#context.log.info({ name, id, status, reason }, 'the status has changed')
  }

  /** Starts or ends a local drain. A drain in the store stays. */
  setDrained(drained: boolean): void {
    this.#drained = drained
    this.#update()
  }

  /** Drains the instance, so that it gets no new connections. Resolves once the store has the change. */
  drain(): Promise<void> {
    this.setDrained(true)
    return this.untilStored()
  }

  /** Cancels a local drain and a drain in the store. Resolves once the store has the change. */
  async undrain(): Promise<void> {
    this.setDrained(false)
    await this.#storedDrain.remove()
    return this.untilStored()
  }

  /** Applies the result of an external check. */
  reportHealth(result: CheckResult): void {
    this.#hasVerdict = true
    this.#applyHealth(result)
  }

  #applyHealth(result: CheckResult): void {
    if (this.#closed) return
    this.#hasVerdict ||= result.status !== 'critical' || this.#health !== 'critical'
    const { name, id } = this.#instance
    const status = this.#statusForLog(result.status)
    const fields = { name, id, status, reason: result.reason, output: result.output || undefined }
    if (result.status !== this.#health) this.#context.log.info(fields, 'health has changed')
    else if (result.status !== 'passing' && !isSameDiagnosis(result, this.#diagnosis)) {
      this.#context.log.info(fields, failedCheckMessage(status === 'starting'))
    }
    this.#health = result.status
    this.#diagnosis = result
    this.#update()
  }

  /** Updates the definition of the same instance. A drain stays in effect. */
  updateService(service: Service): void {
    const before = this.#service
    this.#service = service
    // `#inheritHealth` will start with the new definition.
    if (this.#isInheritingHealth) return
    if (
      JSON.stringify(service.check) !== JSON.stringify(before.check) ||
      service.checkedElsewhere !== before.checkedElsewhere
    ) {
      void this.#checker?.close()
      this.#checker = undefined
      // A healthy instance stays healthy if only its check changes. Otherwise it would vanish until the new check has run.
      const staysHealthy = service.check !== undefined && this.#health !== 'critical' && isSameAddress(before, service)
      if (!staysHealthy) {
        this.#health = service.initialStatus
        this.#diagnosis = undefined
        this.#hasVerdict = false
      }
      this.#start()
    }
    this.#update()
  }

  resync(): void {
    this.#registration.resync()
    void this.#storedDrain.read()
  }

  /**
   * Stops checks and heartbeats and, with `deregister`, removes the instance from the store. Resolves within `timeoutMs`, to true if none
   * of its keys is left. Later calls return the result of the first.
   * @param crashReason Why the instance's program crashed. It is kept in a record for a while.
   */
  close(deregister: boolean, timeoutMs: number, crashReason?: string): Promise<boolean> {
    this.#closing ??= this.#close(deregister, timeoutMs, crashReason)
    return this.#closing
  }

  async #close(deregister: boolean, timeoutMs: number, crashReason?: string): Promise<boolean> {
    const deadlineMs = performance.now() + timeoutMs
    this.#closed = true
    this.#shutdown.abort()
    clearTimeout(this.#deregisterTimer)
    const hasYielded = this.#registration.state === 'yielded'
    const [done] = await Promise.all([
      this.#registration.close(deregister, timeoutMs),
      this.#checker?.close(),
      this.#storedDrain.close(),
    ])
    if (hasYielded) return done
    const instance = this.#instance
    if (crashReason !== undefined)
      this.#context.log.warn({}, `${describeInstance(instance)} has crashed: ${crashReason}`)
    if (deregister && done && crashReason !== undefined)
      await writeCrashRecord(this.#context, toCrashRecord(instance, crashReason, nowTimestamp()), deadlineMs)
    else if (deregister && done) this.#context.log.info({}, `deregistered ${describeInstance(instance)}`)
    else if (deregister)
      this.#context.log.warn({}, `could not deregister ${describeInstance(instance)}: its TTL will remove it`)
    return done
  }

  #useFallbackId(): void {
    if (this.#closed) return
    void this.#registration.close(false, 0)
    void this.#storedDrain.close()
    this.#id = this.#service.fallbackId ?? this.#id
    this.#context.log.info({}, `the default id is in use: registering ${describeInstance(this.#instance)}`)
    this.#lastPublishedJson = undefined
    this.#registration = new Registration(this.#context)
    this.#storedDrain = new StoredDrain(this.#instance, this.#context, () => this.#update())
  }

  async #inheritHealth(): Promise<void> {
    this.#isInheritingHealth = true
    const { store, storeSemaphore, settings } = this.#context
    const { instance, exposedPort } = this.#service
    const keys = registrationKeysOf(instance, settings.layouts, { ...settings, exposedPort })
    const wasHealthy = await storeSemaphore
      .run(() => wasHealthyBefore(store, instance, keys, this.#shutdown.signal))
      .catch(() => undefined)
    this.#isPreviousHealthUnknown = wasHealthy === undefined
    this.#isInheritingHealth = false
    this.#initialCheck = undefined
    if (this.#closed) return
    this.#health = wasHealthy ? 'passing' : this.#service.initialStatus
    this.#start()
    this.#update()
  }

  #start(): void {
    const { check } = this.#service
    const status = this.#statusForLog(this.#override?.status ?? this.#health)
    this.#context.log.info({ status }, `registering ${describeInstance(this.#instance)}`)
    if (check?.target.kind === 'http' && check.target.url.includes('#')) {
      this.#context.log.warn(
        {},
        'the URL of the check has a "#", and what follows it is not sent: write %23 to send it',
      )
    }
    if (this.#override === undefined) this.#startChecker()
    this.#updateCriticalTimer()
  }

  #startChecker(): void {
    const { check } = this.#service
    if (check === undefined) return
    const initialStatus = this.#health === 'critical' ? 'critical' : 'passing'
    this.#checker = new Checker({ ...check, initialStatus }, this.#context.checkSemaphore, (result) =>
      this.#applyHealth(result),
    )
  }

  #update(): void {
    if (this.#closed || this.#isInheritingHealth) return
    const status = this.#drainReason === undefined ? (this.#override?.status ?? this.#health) : 'draining'
    if (this.#health !== 'critical') this.#criticalTooLong = false
    // Do this even during a drain, when the published status does not change.
    this.#updateCriticalTimer()
    if (status !== this.#status) this.#since = nowTimestamp()
    this.#status = status
    this.#publish()
  }

  /** Starts or clears the timer that deregisters an instance after `deregisterAfter` of being critical. */
  #updateCriticalTimer(): void {
    const afterMs = this.#service.check?.deregisterAfterMs
    if (this.#health !== 'critical' || afterMs === undefined) {
      clearTimeout(this.#deregisterTimer)
      this.#deregisterTimer = undefined
    } else if (!this.#criticalTooLong)
      this.#deregisterTimer ??= setTimeout(() => {
        this.#deregisterTimer = undefined
        this.#criticalTooLong = true
        this.#context.log.warn({}, `${describeInstance(this.#instance)} was critical for too long: removing it`)
        this.#publish()
      }, afterMs)
  }

  /**
   * Passes the state to the registration, but only once the stored drain has been read. Otherwise a drained instance would briefly get
   * traffic after each restart.
   */
  #publish(): void {
    if (this.#initialCheck !== undefined || !this.#storedDrain.hasBeenRead) return
    if (
      this.#isPreviousHealthUnknown &&
      this.#lastPublishedJson === undefined &&
      this.#status === 'critical' &&
      !this.#diagnosis
    )
      return
    const { exposedPort } = this.#service
    const instance: ServiceInstance = {
      ...this.#instance,
      status: this.#status,
      since: this.#since,
      ...this.#statusReason(),
    }
    const desired = this.#criticalTooLong ? undefined : instance
    const text = JSON.stringify([desired, exposedPort])
    if (text === this.#lastPublishedJson) return
    this.#lastPublishedJson = text
    this.#registration.setDesired(desired, exposedPort)
    this.#context.onStatus?.()
  }

  get #drainReason(): string | undefined {
    return this.#storedDrain.reason ?? (this.#drained ? LOCAL_DRAIN_REASON : undefined)
  }

  #statusReason(): Pick<ServiceInstance, 'reason' | 'check'> {
    if (this.#drainReason !== undefined) return { reason: this.#drainReason }
    if (this.#override !== undefined) {
      const { isStarting: _, ...stored } = this.#override
      return stored
    }
    if (this.#status === 'passing' || this.#diagnosis === undefined) return {}
    const { reason, check = this.#service.check && checkName(this.#service.check.target) } = this.#diagnosis
    return { reason, ...(check === undefined ? {} : { check }) }
  }
}

function isSameAddress({ instance: one }: Service, { instance: other }: Service): boolean {
  return one.host === other.host && one.port === other.port
}

/** The current time in RFC 3339 format, in whole seconds. */
function nowTimestamp(): string {
  return new Date().toISOString().replace(/\.\d+Z$/, 'Z')
}
