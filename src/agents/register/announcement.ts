/**
 * One service of this machine, registered as it is: healthy, unhealthy, or draining.
 *
 * Owns: the status that follows from checks and drains, why and since when, and taking out what was critical for too long. Leaves to
 * others: the store (registration), looking (checks).
 */
import { CRASH_SECONDS, toCrashRecord } from '../../catalog/crash.ts'
import { LOCAL_DRAIN } from '../../catalog/drain.ts'
import { keysOf } from '../../catalog/layouts/keys.ts'
import type { InstanceStatus, ServiceInstance } from '../../catalog/record.ts'
import { type Diagnosis, isSameDiagnosis } from '../../platform/public-reason.ts'
import type { CheckResult } from './checks/check.ts'
import { Checker } from './checks/checker.ts'
import { checkName } from './checks/reason.ts'
import type { AgentContext } from './context.ts'
import type { StoreState } from './ports.ts'
import { wasHealthyBefore } from './previous-registration.ts'
import { Registration } from './registration.ts'
import { describeInstance, type Service } from './service.ts'
import { StoredDrain } from './stored-drain.ts'

/** What is known of an announcement now, whether or not the store can be asked. */
export interface AnnouncementStatus {
  readonly name: string
  readonly id: string
  readonly host: string
  readonly port: number
  readonly status: InstanceStatus
  /** RFC 3339. */
  readonly since: string
  readonly tags: readonly string[]
  /** What its check has found, or why the store asks for a drain; empty: nothing yet. */
  readonly reason: string
  readonly store: StoreState
  /** Seconds since the store agreed; null: it never did. */
  readonly agreedSecondsAgo: number | null
  /** Why the store is away; empty: it is not. */
  readonly error: string
}

/** A status that counts instead of the instance's own health. */
export type StatusOverride = Pick<ServiceInstance, 'status' | 'reason' | 'check'>

export class Announcement {
  readonly #around: AgentContext
  #registration: Registration
  #storedDrain: StoredDrain
  #service: Service
  /** The service's, or its fallback id. */
  #id: string
  #override: StatusOverride | undefined
  #checker: Checker | undefined
  #health: CheckResult['status']
  /** Of the last check. Undefined: there is none yet. */
  #diagnosis: Diagnosis | undefined
  /** Through the agent's socket or the library. */
  #drained = false
  /** Critical for longer than `deregisterAfter`. */
  #outOfTime = false
  #timer: NodeJS.Timeout | undefined
  #status: InstanceStatus
  #since = nowText()
  /** What the store was told last; undefined: nothing yet. */
  #told: string | undefined
  #closed = false
  readonly #over = new AbortController()
  #closing: Promise<boolean> | undefined
  #looking: Promise<void> | undefined
  #isTakingOver = false
  /** The store did not say what an earlier agent has left. Only a check may then call the instance critical. */
  #mayBeListed = false

  /**
   * @param drained whether new connections are kept away from the beginning
   * @param told its health, where somebody else has found that already
   */
  constructor(service: Service, around: AgentContext, drained = false, told?: CheckResult, override?: StatusOverride) {
    this.#override = override
    this.#around = around
    this.#service = service
    this.#id = service.instance.id
    this.#health = told?.status ?? service.initialStatus
    this.#diagnosis = told
    this.#drained = drained
    this.#status = drained ? 'draining' : (override?.status ?? this.#health)
    const collision = { looksFirst: service.replacesOtherAddress !== true, move: () => this.#useFallbackId() }
    this.#registration = new Registration(around, service.fallbackId === undefined ? undefined : collision)
    this.#storedDrain = new StoredDrain(service.instance, around, () => this.#update())
    if (around.takesOver === true && around.looksFirst !== true && service.check?.initialStatus === 'critical') {
      this.#looking = this.#takeOver()
      return
    }
    this.#begin()
    if (around.looksFirst !== true) return
    this.#looking = this.#checker?.firstLook.then(() => {
      this.#looking = undefined
      this.#update()
    })
  }

  get service(): Service {
    return this.#service
  }

  get #instance(): ServiceInstance {
    return { ...this.#service.instance, id: this.#id }
  }

  get status(): AnnouncementStatus {
    const { name, id, host, port, tags } = this.#instance
    const { agreedMsAgo, error = this.#storedDrain.error } = this.#registration
    const { state } = this.#registration
    const store = state === 'pending' && error !== undefined ? 'away' : state
    const reason = this.#storedDrain.reason ?? this.#override?.reason ?? this.#diagnosis?.reason ?? ''
    return {
      ...{ name, id, host, port, status: this.#status, since: this.#since, tags, reason, store },
      agreedSecondsAgo: agreedMsAgo === undefined ? null : Math.floor(agreedMsAgo / 1000),
      error: error?.message ?? '',
    }
  }

  /** Resolves when the store holds what is the case now. Rejects when closed before. */
  async settled(): Promise<void> {
    await this.#looking
    if (!this.#storedDrain.isKnown) await this.#storedDrain.settled()
    if (this.#told === undefined) throw new Error('the registration was closed')
    const registration = this.#registration
    await registration.settled().catch((error: unknown) => {
      if (registration === this.#registration) throw error
    })
    if (registration !== this.#registration) await this.settled()
  }

  /** When an override ends, another process may serve the address. So the check has to pass anew. */
  override(override: StatusOverride | undefined): void {
    const { name, id } = this.#instance
    if (override === this.#override || this.#closed) return
    this.#override = override
    void this.#checker?.close()
    if (this.#service.check !== undefined) {
      this.#health = 'critical'
      this.#diagnosis = undefined
      if (override === undefined) this.#startChecker()
    }
    this.#update()
    this.#around.log.info({ name, id, status: this.#status, reason: override?.reason }, 'the status has changed')
  }

  /** No new connections from now on; resolves when the store says so. */
  drain(): Promise<void> {
    this.#drained = true
    this.#update()
    return this.settled()
  }

  /** Takes a drain back, also one that stands in the store; resolves when the store says so. */
  async undrain(): Promise<void> {
    this.#drained = false
    this.#update()
    await this.#storedDrain.remove()
    return this.settled()
  }

  /** Health as somebody else found it; for services that are checked elsewhere. */
  tell(result: CheckResult): void {
    if (this.#closed) return
    const { name, id } = this.#instance
    const fields = { name, id, status: result.status, reason: result.reason, output: result.output || undefined }
    if (result.status !== this.#health) this.#around.log.info(fields, 'health has changed')
    else if (result.status !== 'passing' && !isSameDiagnosis(result, this.#diagnosis)) {
      this.#around.log.info(fields, 'the check does not pass')
    }
    this.#health = result.status
    this.#diagnosis = result
    this.#update()
  }

  /** The same instance, described anew. A drain stays. */
  change(service: Service): void {
    const before = this.#service
    this.#service = service
    // It begins with what it is now.
    if (this.#isTakingOver) return
    if (
      JSON.stringify(service.check) !== JSON.stringify(before.check) ||
      service.checkedElsewhere !== before.checkedElsewhere
    ) {
      void this.#checker?.close()
      this.#checker = undefined
      // Another way to look at the same address makes it no worse: a healthy one would vanish until the first look.
      const staysGood = service.check !== undefined && this.#health !== 'critical' && isSamePlace(before, service)
      if (!staysGood) {
        this.#health = service.initialStatus
        this.#diagnosis = undefined
      }
      this.#begin()
    }
    this.#update()
  }

  resync(): void {
    this.#registration.resync()
    void this.#storedDrain.read()
  }

  /**
   * Ends checks and heartbeats and, unless told otherwise, takes the instance out of the store. Resolves within the time; true when
   * nothing of it is left there. The first call counts.
   * @param crash Why its program has ended. A record says so for a while.
   */
  close(deregister: boolean, timeoutMs: number, crash?: string): Promise<boolean> {
    this.#closing ??= this.#end(deregister, timeoutMs, crash)
    return this.#closing
  }

  async #end(deregister: boolean, timeoutMs: number, crash?: string): Promise<boolean> {
    const deadlineMs = performance.now() + timeoutMs
    this.#closed = true
    this.#over.abort()
    clearTimeout(this.#timer)
    const hasYielded = this.#registration.state === 'yielded'
    const [done] = await Promise.all([
      this.#registration.close(deregister, timeoutMs),
      this.#checker?.close(),
      this.#storedDrain.close(),
    ])
    if (hasYielded) return done
    const instance = this.#instance
    if (crash !== undefined) this.#around.log.warn({}, `${describeInstance(instance)} has crashed: ${crash}`)
    if (deregister && done && crash !== undefined) await this.#recordCrash(crash, deadlineMs)
    else if (deregister && done) this.#around.log.info({}, `deregistered ${describeInstance(instance)}`)
    else if (deregister)
      this.#around.log.warn({}, `could not deregister ${describeInstance(instance)}: its TTL will remove it`)
    return done
  }

  /** Only where no successor has registered meanwhile. */
  async #recordCrash(reason: string, deadlineMs: number): Promise<void> {
    const { store, settings, log } = this.#around
    const instance = toCrashRecord(this.#instance, reason, nowText())
    const signal = AbortSignal.timeout(Math.max(1, Math.ceil(deadlineMs - performance.now())))
    const layouts = settings.layouts.filter((layout) => layout === 'registrator')
    for (const { path, value } of keysOf(instance, layouts, { ...settings, exposedPort: instance.port })) {
      await store
        .claim(path, value, CRASH_SECONDS, signal)
        .catch(({ message }: Error) => log.warn({ reason: message }, 'cannot record the crash in the store'))
    }
  }

  #useFallbackId(): void {
    if (this.#closed) return
    void this.#registration.close(false, 0)
    void this.#storedDrain.close()
    this.#id = this.#service.fallbackId ?? this.#id
    this.#around.log.info({}, `another address has the default id: announcing ${describeInstance(this.#instance)}`)
    this.#told = undefined
    this.#registration = new Registration(this.#around)
    this.#storedDrain = new StoredDrain(this.#instance, this.#around, () => this.#update())
  }

  async #takeOver(): Promise<void> {
    this.#isTakingOver = true
    const { store, storeGate, settings } = this.#around
    const { instance, exposedPort } = this.#service
    const keys = keysOf(instance, settings.layouts, { ...settings, exposedPort })
    const wasHealthy = await storeGate
      .run(() => wasHealthyBefore(store, instance, keys, this.#over.signal))
      .catch(() => undefined)
    this.#mayBeListed = wasHealthy === undefined
    this.#isTakingOver = false
    this.#looking = undefined
    if (this.#closed) return
    this.#health = wasHealthy ? 'passing' : this.#service.initialStatus
    this.#begin()
    this.#update()
  }

  #begin(): void {
    const { check } = this.#service
    const status = this.#override?.status ?? this.#health
    this.#around.log.info({ status }, `announcing ${describeInstance(this.#instance)}`)
    if (check?.target.kind === 'http' && check.target.url.includes('#')) {
      this.#around.log.warn({}, 'the URL of the check has a "#", and what follows it is not sent: write %23 to send it')
    }
    if (this.#override === undefined) this.#startChecker()
    this.#watchTime()
  }

  #startChecker(): void {
    const { check } = this.#service
    if (check === undefined) return
    const initialStatus = this.#health === 'critical' ? 'critical' : 'passing'
    this.#checker = new Checker({ ...check, initialStatus }, this.#around.checkGate, (result) => this.tell(result))
  }

  #update(): void {
    if (this.#closed || this.#isTakingOver) return
    const status = this.#drainReason === undefined ? (this.#override?.status ?? this.#health) : 'draining'
    if (this.#health !== 'critical') this.#outOfTime = false
    // Also while it drains, and its status stays the same.
    this.#watchTime()
    if (status !== this.#status) this.#since = nowText()
    this.#status = status
    this.#tellStore()
  }

  /** Counts the time for which the instance may stay critical. */
  #watchTime(): void {
    const afterMs = this.#service.check?.deregisterAfterMs
    if (this.#health !== 'critical' || afterMs === undefined) {
      clearTimeout(this.#timer)
      this.#timer = undefined
    } else if (!this.#outOfTime)
      this.#timer ??= setTimeout(() => {
        this.#timer = undefined
        this.#outOfTime = true
        this.#around.log.warn({}, `${describeInstance(this.#instance)} was critical for too long: removing it`)
        this.#tellStore()
      }, afterMs)
  }

  /** Not before the store has said whether the instance is drained: it would get traffic for a moment after each restart. */
  #tellStore(): void {
    if (this.#looking !== undefined || !this.#storedDrain.isKnown) return
    if (this.#mayBeListed && this.#told === undefined && this.#status === 'critical' && !this.#diagnosis) return
    const { exposedPort } = this.#service
    const shown: ServiceInstance = { ...this.#instance, status: this.#status, since: this.#since, ...this.#why() }
    const wanted = this.#outOfTime ? undefined : shown
    const text = JSON.stringify([wanted, exposedPort])
    if (text === this.#told) return
    this.#told = text
    this.#registration.want(wanted, exposedPort)
    this.#around.onStatus?.()
  }

  get #drainReason(): string | undefined {
    return this.#storedDrain.reason ?? (this.#drained ? LOCAL_DRAIN : undefined)
  }

  #why(): Pick<ServiceInstance, 'reason' | 'check'> {
    if (this.#drainReason !== undefined) return { reason: this.#drainReason }
    if (this.#override !== undefined) return this.#override
    if (this.#status === 'passing' || this.#diagnosis === undefined) return {}
    const { check } = this.#service
    return { reason: this.#diagnosis.reason, ...(check === undefined ? {} : { check: checkName(check.target) }) }
  }
}

function isSamePlace({ instance: one }: Service, { instance: other }: Service): boolean {
  return one.host === other.host && one.port === other.port
}

/** Now, to the second. */
function nowText(): string {
  return new Date().toISOString().replace(/\.\d+Z$/, 'Z')
}
