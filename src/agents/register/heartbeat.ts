/**
 * Renews the keys of all instances of an agent with a single request.
 *
 * `recovery.ts` restores keys that have expired. A registration refreshes its own keys if one has an unexpected value, or if the store does
 * not support bulk renewal.
 *
 * A renewal creates nothing and changes no value, so it need not be serialized with the writes of a registration.
 */

import { addAbortListener } from 'node:events'
import { crc32 } from 'node:zlib'
import { RENEWED_KEYS_MAX } from '../../api.ts'
import type { RegistrationKey } from '../../catalog/layouts/keys.ts'
import { ClientError } from '../../client/errors.ts'
import { backoffMs, exponentialDelayMs, pause } from '../../platform/backoff.ts'
import type { KeyStore } from './ports.ts'
import { type Recoverable, restoreExpiredKeys } from './recovery.ts'

const BACKOFF_MS_MAX = 5_000
/** If the store rejects bulk renewal, it is tried again within this time, since the store may have been upgraded. */
const BULK_RETRY_MS_MAX = 60_000

/** The part of a registration that the heartbeat uses. */
export interface Renewable extends Recoverable {
  /** Whole seconds. */
  readonly ttl: number
  /** The keys that are in the store and need renewing. */
  readonly renewableKeys: readonly RegistrationKey[]
  onRenewed(): void
  /** Called when the store was unreachable. The heartbeat will retry. */
  onRenewalFailed(error: ClientError): void
}

export class SharedHeartbeat {
  /** True while bulk renewal is in use. Otherwise each registration refreshes its own keys. */
  usesBulkRenewal: boolean
  /** The last renewal failed with a retriable error. */
  isFailing = false
  readonly #store: KeyStore
  readonly #refreshMs: number
  readonly #registrations = new Set<Renewable>()
  #abortController: AbortController | undefined
  #hasRenewedInBulk = false
  #recovery: Promise<void> | undefined

  constructor(store: KeyStore, refreshMs: number) {
    this.#store = store
    this.#refreshMs = refreshMs
    this.usesBulkRenewal = store.renew !== undefined
  }

  /** @returns a function that removes the registration. The heartbeat stops when the last one is removed. */
  add(registration: Renewable): () => void {
    this.#registrations.add(registration)
    if (this.#abortController === undefined && this.#store.renew !== undefined) {
      this.#abortController = new AbortController()
      void this.#run(this.#abortController.signal)
    }
    return () => {
      if (!this.#registrations.delete(registration) || this.#registrations.size > 0) return
      this.#abortController?.abort()
      this.#abortController = undefined
      this.isFailing = false
    }
  }

  /** A registration waits for this before it changes keys. Otherwise a recovery could put back an address that it has just removed. */
  async untilRecovered(signal: AbortSignal): Promise<void> {
    if (this.#recovery === undefined) return
    const { promise, resolve } = Promise.withResolvers<unknown>()
    using _listener = addAbortListener(signal, resolve)
    this.#recovery.then(resolve, resolve)
    await promise
  }

  async #run(signal: AbortSignal): Promise<void> {
    const refreshMs = this.#refreshMs
    // Jitter spreads out agents that start together. Each agent then keeps its offset within the interval, or an outage would synchronize
    // them all.
    const firstMs = performance.now() + initialDelayMs(refreshMs)
    let dueMs = firstMs
    for (let failures = 0; ;) {
      await pause(dueMs - performance.now(), signal)
      if (signal.aborted) return
      try {
        await this.#renewAll(signal)
        failures = 0
        this.isFailing = false
        // A timer may fire slightly early.
        dueMs = firstMs + refreshMs * (Math.floor((Math.max(dueMs + 1, performance.now()) - firstMs) / refreshMs) + 1)
      } catch (error) {
        if (signal.aborted) return
        if (!(error instanceof ClientError)) throw error
        failures += 1
        dueMs = performance.now() + this.#handleFailure(error, failures)
      }
    }
  }

  async #renewAll(signal: AbortSignal): Promise<void> {
    for (const { ttl, keysByRegistration } of this.#batches()) {
      const paths = [...keysByRegistration.values()].flat().map(({ path }) => path)
      const checksums = (await this.#store.renew?.(paths, ttl, signal))?.values()
      this.#hasRenewedInBulk = true
      this.usesBulkRenewal = true
      const expiredByRegistration = new Map<Recoverable, readonly string[]>()
      for (const [registration, keys] of keysByRegistration) {
        const storedChecksums = keys.map(() => checksums?.next().value ?? null)
        const expiredPaths = keys.filter((_, at) => storedChecksums[at] === null).map(({ path }) => path)
        if (keys.some((key, at) => isOverwritten(key, storedChecksums[at] ?? null))) registration.refreshOwnKeys()
        else if (expiredPaths.length > 0) expiredByRegistration.set(registration, expiredPaths)
        else registration.onRenewed()
      }
      if (expiredByRegistration.size === 0) continue
      this.#recovery = restoreExpiredKeys(this.#store, expiredByRegistration, ttl, signal)
      await this.#recovery
    }
  }

  /** Groups the keys into renewal requests: one for each TTL, or more if there are too many keys. */
  *#batches(): Generator<{
    readonly ttl: number
    readonly keysByRegistration: ReadonlyMap<Renewable, readonly RegistrationKey[]>
  }> {
    for (const [ttl, registrations] of Map.groupBy(this.#registrations, (registration) => registration.ttl)) {
      let keysByRegistration = new Map<Renewable, readonly RegistrationKey[]>()
      let count = 0
      for (const registration of registrations) {
        const keys = registration.renewableKeys
        if (count + keys.length > RENEWED_KEYS_MAX) {
          yield { ttl, keysByRegistration }
          keysByRegistration = new Map()
          count = 0
        }
        if (keys.length > 0) keysByRegistration.set(registration, keys)
        count += keys.length
      }
      if (count > 0) yield { ttl, keysByRegistration }
    }
  }

  /** @returns the milliseconds until the next attempt. */
  #handleFailure(error: ClientError, failures: number): number {
    // Falling back to a request per key would overload a cluster in trouble. So retry, if bulk renewal has worked before.
    this.isFailing = this.usesBulkRenewal && this.#hasRenewedInBulk && error.retriable
    if (this.isFailing) {
      for (const registration of this.#registrations)
        if (registration.renewableKeys.length > 0) registration.onRenewalFailed(error)
      return backoffMs(failures, Math.min(BACKOFF_MS_MAX, this.#refreshMs / 2))
    }
    if (this.usesBulkRenewal) {
      this.usesBulkRenewal = false
      for (const registration of this.#registrations) registration.refreshOwnKeys()
    }
    return exponentialDelayMs(failures, BULK_RETRY_MS_MAX, this.#refreshMs)
  }
}

/** A random delay before the first heartbeat, which spreads agents that start together over the interval. */
export function initialDelayMs(refreshMs: number): number {
  return refreshMs * (0.3 + 0.7 * Math.random())
}

function isOverwritten({ kind, value }: RegistrationKey, checksum: number | null): boolean {
  return checksum !== null && kind === 'instance' && checksum !== crc32(value)
}
