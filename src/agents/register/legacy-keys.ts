/**
 * An instance's keys as releases up to 0.1.0 wrote them, under a tidied name or in another place.
 *
 * Owns: finding out whether they are there, and keeping them up for one TTL beside the right ones, so that readers who have
 * learnt them lose nobody at once. Leaves to others: writing and removing (registration).
 */
import { keysOf, type PlacedKey } from '../../catalog/layouts/keys.ts'
import { parseRecord, type ServiceInstance } from '../../catalog/record.ts'
import type { RegistrationSettings } from '../../catalog/settings.ts'
import { ClientError } from '../../client/errors.ts'
import { Alarm } from '../../platform/alarm.ts'
import { backoffMs } from '../../platform/backoff.ts'
import type { AgentContext } from './context.ts'
import { Registration } from './registration.ts'
import { keyOfInstance, type Service } from './service.ts'

const BACK_OFF_MS_MAX = 5_000
const REMOVE_MS_MAX = 5_000

export class LegacyKeys {
  readonly #around: AgentContext
  readonly #settings: RegistrationSettings
  readonly #names: Service['legacyNames']
  /** See `keyOfInstance`. */
  readonly #own: string
  /** Those that it has there when it is healthy. */
  readonly keys: readonly PlacedKey[]
  readonly #alarm = new Alarm()
  readonly #over = new AbortController()
  readonly #running: Promise<void>
  #wanted: readonly [ServiceInstance | undefined, number]
  /** Until the status is known, nothing is written. */
  #isWanted = false
  #registration: Registration | undefined
  #removes = true
  #removeMs = REMOVE_MS_MAX

  private constructor(
    service: Service,
    around: AgentContext,
    settings: RegistrationSettings,
    keys: readonly PlacedKey[],
  ) {
    this.#around = around
    this.#settings = settings
    this.#names = service.legacyNames
    this.#own = keyOfInstance(service.instance)
    this.keys = keys
    this.#wanted = [service.instance, service.exposedPort]
    this.#running = this.#run()
  }

  /** Undefined where the keys are the same. */
  static of(service: Service, around: AgentContext): LegacyKeys | undefined {
    const { instance, legacyNames, exposedPort } = service
    const settings = { ...around.settings, ...around.settings.legacyLayout }
    const now = new Set(
      keysOf(instance, around.settings.layouts, { ...around.settings, exposedPort }).map(({ path }) => path),
    )
    const keys = keysOf({ ...instance, ...legacyNames }, settings.layouts, { ...settings, exposedPort })
    return keys.some(({ path }) => now.has(path)) ? undefined : new LegacyKeys(service, around, settings, keys)
  }

  /** Whether a key is, or may be, kept up here. */
  keeps(path: string): boolean {
    return !this.#over.signal.aborted && this.keys.some((key) => key.path === path)
  }

  /** As a registration's. */
  want(instance: ServiceInstance | undefined, exposedPort: number): void {
    this.#wanted = [instance, exposedPort]
    this.#isWanted = true
    this.#tell()
  }

  /** Ends early. @param deregister whether the keys are removed. */
  async close(deregister: boolean, timeoutMs: number): Promise<void> {
    this.#removes = deregister
    this.#removeMs = timeoutMs
    this.#over.abort()
    this.#alarm.poke()
    await this.#running
  }

  #tell(): void {
    const [instance, exposedPort] = this.#wanted
    if (this.#isWanted) this.#registration?.want(instance && { ...instance, ...this.#names }, exposedPort)
  }

  async #run(): Promise<void> {
    if (!(await this.#isThere())) return this.#over.abort()
    this.#around.log.info({ path: this.keys[0]?.path }, 'keeping the keys of an earlier release for one more TTL')
    this.#registration = new Registration({ ...this.#around, settings: this.#settings })
    this.#tell()
    const endMs = performance.now() + (this.#wanted[0]?.ttl ?? 0) * 1000
    while (!this.#over.signal.aborted && performance.now() < endMs) await this.#alarm.sleepUntil(endMs)
    await this.#registration.close(this.#removes, this.#removeMs)
    this.#over.abort()
  }

  async #isThere(): Promise<boolean> {
    const { signal } = this.#over
    for (let failures = 0; !signal.aborted; ) {
      try {
        return await this.#around.storeGate.run(() => this.#find(signal))
      } catch (error) {
        if (signal.aborted) return false
        if (!(error instanceof ClientError)) throw error
        // Whoever may not read there had no keys there.
        if (!error.retriable) return false
        failures++
        await this.#alarm.sleepUntil(performance.now() + backoffMs(failures, BACK_OFF_MS_MAX))
      }
    }
    return false
  }

  /** Looks for what an earlier release wrote of this very instance. */
  async #find(signal: AbortSignal): Promise<boolean> {
    const { agent } = this.#wanted[0] ?? { agent: '' }
    const { name, id } = this.#names
    // Another service may have that name.
    const key = keyOfInstance(this.#names)
    if (key !== this.#own && this.#around.isAnnounced?.(key) === true) return false
    for (const { path, tells } of this.keys) {
      if (tells !== true) continue
      const found = await this.#around.store.read(path, signal)
      if (found === undefined) continue
      const record = parseRecord(name, id, found.value)
      return record === undefined ? found.value !== '' : record.agent === agent
    }
    return false
  }
}
