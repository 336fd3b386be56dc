/**
 * One registered instance. It runs the instance's checks, reports the worst result to an agent of `register/`, and notices when the
 * instance has been critical for too long.
 */

import { metaDirectory } from '../../catalog/layouts/services.ts'
import { formatAddress } from '../../catalog/names.ts'
import { parseRecord } from '../../catalog/record.ts'
import { backoffMs, pause } from '../../platform/backoff.ts'
import { publicReason } from '../../platform/public-reason.ts'
import { TIMER_MS_MAX } from '../../platform/sleeper.ts'
import type { CheckResult } from '../register/checks/result.ts'
import { isPermanentRejection } from '../register/outage-log.ts'
import type { Semaphore } from '../register/semaphore.ts'
import { keyOfInstance } from '../register/service.ts'
import type { Definition } from './definition.ts'
import { type Logins, SETTINGS } from './logins.ts'
import { type CheckStatus, RunningCheck } from './running-check.ts'
import type { SavedRegistration } from './saved-registrations.ts'

export const CRITICAL_LIMITS = {
  /** As in Consul, a shorter `DeregisterCriticalServiceAfter` is raised to this. Programs rely on that to get through their start. */
  criticalMsMin: 60_000,
  /** For a check without that field. A program that is unhealthy over a weekend must not be forgotten. */
  criticalMsDefault: 72 * 3_600_000,
}

const BACKOFF_MS_MAX = 2_000
const NO_CHECKS: CheckResult = { status: 'passing', reason: publicReason`it has no check` }

export interface LocalInstanceContext extends Readonly<typeof CRITICAL_LIMITS> {
  readonly logins: Logins
  readonly probeSemaphore: Semaphore
  /** Called when `saved` has changed without a request, and has to be written again. */
  onChanged(instance: LocalInstance): void
  onCriticalTooLong(instance: LocalInstance): void
  /** Called if the cluster denies the permission for an instance that was accepted during an outage. */
  onDenied(instance: LocalInstance): void
}

export class LocalInstance {
  readonly definition: Definition
  readonly checks: readonly RunningCheck[]
  /** The state that outlasts a restart. */
  saved: SavedRegistration
  readonly #context: LocalInstanceContext
  /** Identifies the instance within its agent. */
  readonly #key: string
  readonly #stopped = new AbortController()
  #resuming: Promise<void> | undefined
  /** The earliest time of a removal. Undefined until the checks have started. */
  #removableAtMs: number | undefined
  #removalTimer: NodeJS.Timeout | undefined

  constructor(saved: SavedRegistration, definition: Definition, context: LocalInstanceContext) {
    this.saved = saved
    this.definition = definition
    this.#context = context
    this.#key = keyOfInstance(definition.service.instance)
    this.checks = definition.checks.map((check) => new RunningCheck(check, () => this.#publish()))
  }

  /** Why the store refuses the instance's keys, as after its token was revoked. Undefined if it does not. */
  get storeRefusal(): string | undefined {
    const status = this.#context.logins.find(this.saved.login)?.statusOf(this.#key)
    return status?.store === 'refused' ? status.error : undefined
  }

  /** Whether both write the same keys with the same login, so that one can take over from the other without a gap. */
  sharesKeysWith(other: LocalInstance): boolean {
    return this.#key === other.#key && this.saved.login === other.saved.login
  }

  /** @param previous An earlier registration with this id. If the address is the same, each check keeps its status. */
  start(previous?: LocalInstance): void {
    const inherited = previous !== undefined && previous.#address === this.#address ? previous.checks : []
    const statusOf = (id: string) => inherited.find(({ definition }) => definition.id === id)?.result?.status
    this.#startChecks(({ definition }) => statusOf(definition.id) ?? definition.initialStatus)
  }

  /** Starts after a restart of the proxy, with the status that the store still has. So a short restart changes nothing for callers. */
  resume(): void {
    this.#resuming = this.#readStoredStatus().then((status) => {
      if (!this.#stopped.signal.aborted) this.#startChecks(() => status)
    })
  }

  setMaintenance(maintenance: string | undefined): void {
    this.saved = { ...this.saved, maintenance }
    this.#publish()
  }

  /** Resolves when the store has the current state. Stays pending while the store is unreachable. */
  async untilStored(): Promise<void> {
    await this.#resuming
    await this.#context.logins.find(this.saved.login)?.untilSettled(this.#key)
  }

  /** Stops the checks, and leaves the keys in the store. */
  stop(): void {
    this.#stopped.abort()
    clearTimeout(this.#removalTimer)
    for (const check of this.checks) check.stop()
  }

  /** Stops the checks, and removes the keys. Stays pending while the store is unreachable. */
  deregister(): Promise<void> {
    this.stop()
    return this.#context.logins.remove(this.saved.login, this.#key)
  }

  get #address(): string {
    return formatAddress(this.definition.service.instance)
  }

  #startChecks(statusOf: (check: RunningCheck) => CheckStatus): void {
    const { probeSemaphore, criticalMsMin } = this.#context
    for (const check of this.checks) check.start(statusOf(check), probeSemaphore)
    // An instance may have been critical for long before a restart. Its checks still need time to pass.
    this.#removableAtMs = Date.now() + Math.max(criticalMsMin, ...this.definition.checks.map(({ ttlMs = 0 }) => ttlMs))
    this.#publish()
    if (this.saved.isUnconfirmed) void this.#confirm()
  }

  /** Asks for the login's permission until the cluster answers. */
  async #confirm(): Promise<void> {
    const { logins, onChanged, onDenied } = this.#context
    const { signal } = this.#stopped
    for (let failures = 1; !signal.aborted; failures++) {
      const permission = await logins.permission(this.saved.login, 'write', this.definition.service.instance)
      if (permission === 'denied') return onDenied(this)
      if (permission === 'granted') {
        this.saved = { ...this.saved, isUnconfirmed: undefined }
        return onChanged(this)
      }
      await pause(backoffMs(failures, BACKOFF_MS_MAX), signal)
    }
  }

  #publish(): void {
    if (this.#removableAtMs === undefined || this.#stopped.signal.aborted) return
    const withStatus = (status: CheckStatus) => this.checks.filter(({ result }) => result?.status === status)
    const critical = withStatus('critical')
    const [worst] = [...critical, ...withStatus('warning'), ...this.checks]
    const agent = this.#context.logins.agentFor(this.saved.login)
    agent.setDrained(this.#key, this.saved.maintenance !== undefined)
    agent.add(this.definition.service, worst?.result ?? NO_CHECKS)
    this.#scheduleRemoval(critical, this.#removableAtMs)
  }

  #scheduleRemoval(critical: readonly RunningCheck[], removableAtMs: number): void {
    const { criticalMsMin, criticalMsDefault, onChanged, onCriticalTooLong } = this.#context
    const criticalSinceMs = critical.length === 0 ? undefined : (this.saved.criticalSinceMs ?? Date.now())
    if (criticalSinceMs !== this.saved.criticalSinceMs) {
      this.saved = { ...this.saved, criticalSinceMs }
      onChanged(this)
    }
    clearTimeout(this.#removalTimer)
    if (criticalSinceMs === undefined) return
    const afterMs = Math.min(...critical.map(({ definition }) => definition.deregisterAfterMs ?? criticalMsDefault))
    const delayMs = Math.max(removableAtMs, criticalSinceMs + Math.max(criticalMsMin, afterMs)) - Date.now()
    this.#removalTimer = setTimeout(() => onCriticalTooLong(this), Math.min(delayMs, TIMER_MS_MAX))
  }

  /** Retries until the store responds. A record that has expired counts as critical, since the program may have died meanwhile. */
  async #readStoredStatus(): Promise<CheckStatus> {
    const { instance, fallbackId = instance.id } = this.definition.service
    const { signal } = this.#stopped
    const directory = metaDirectory(SETTINGS.prefix, instance.name)
    for (let failures = 1; !signal.aborted; failures++) {
      try {
        const store = this.#context.logins.storeFor(this.saved.login)
        const keys = await Promise.all([instance.id, fallbackId].map((id) => store.read(`${directory}/${id}`, signal)))
        const records = keys.map((key) => parseRecord('', '', key?.value ?? ''))
        const { status } = records.find((record) => record && formatAddress(record) === this.#address) ?? {}
        return status === 'passing' || status === 'warning' ? status : 'critical'
      } catch (error) {
        if (isPermanentRejection(error)) break
        await pause(backoffMs(failures, BACKOFF_MS_MAX), signal)
      }
    }
    return 'critical'
  }
}
