/**
 * One request that renews the keys of all instances of an agent.
 *
 * Owns: when it is sent, and whether the store takes it. Leaves to others: keys that have expired (`recovery.ts`); a key with another value, and
 * all heartbeats where the store has no such request (each registration).
 *
 * A renewal creates nothing and changes no value, so it need not wait in line with the writes of a registration.
 */

import { addAbortListener } from 'node:events'
import { crc32 } from 'node:zlib'
import { RENEWED_KEYS_MAX } from '../../api.ts'
import type { PlacedKey } from '../../catalog/layouts/keys.ts'
import { ClientError } from '../../client/errors.ts'
import { backoffMs, exponentialDelayMs, pause } from '../../platform/backoff.ts'
import type { KeyStore } from './ports.ts'
import { type Recoverable, recover } from './recovery.ts'

const BACK_OFF_MS_MAX = 5_000
/** A store that does not take the request is asked again within this time, since it may have been upgraded. */
const PROBE_MS_MAX = 60_000

/** A registration, as the heartbeat sees it. */
export interface Renewable extends Recoverable {
  /** Whole seconds. */
  readonly ttl: number
  /** Those that stand in the store, and need renewing. */
  readonly aliveKeys: readonly PlacedKey[]
  renewed(): void
  /** The store could not be asked. The heartbeat tries again. */
  missed(error: ClientError): void
}

export class Heartbeat {
  /** False: each registration refreshes its own keys. */
  isShared: boolean
  /** The last request got no answer. */
  isFailing = false
  readonly #store: KeyStore
  readonly #refreshMs: number
  readonly #joined = new Set<Renewable>()
  #over: AbortController | undefined
  #hasWorked = false
  #recovery: Promise<void> | undefined

  constructor(store: KeyStore, refreshMs: number) {
    this.#store = store
    this.#refreshMs = refreshMs
    this.isShared = store.renew !== undefined
  }

  /** @returns what ends it. With the last registration nothing runs any more. */
  join(registration: Renewable): () => void {
    this.#joined.add(registration)
    if (this.#over === undefined && this.#store.renew !== undefined) {
      this.#over = new AbortController()
      void this.#run(this.#over.signal)
    }
    return () => {
      if (!this.#joined.delete(registration) || this.#joined.size > 0) return
      this.#over?.abort()
      this.#over = undefined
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
    // Agents that begin together do not beat together. Each keeps its moment, or an outage would line them all up.
    const firstMs = performance.now() + spreadMs(refreshMs)
    let dueMs = firstMs
    for (let failures = 0; ; ) {
      await pause(dueMs - performance.now(), signal)
      if (signal.aborted) return
      try {
        await this.#renewAll(signal)
        failures = 0
        this.isFailing = false
        // A timer may run out a little early.
        dueMs = firstMs + refreshMs * (Math.floor((Math.max(dueMs + 1, performance.now()) - firstMs) / refreshMs) + 1)
      } catch (error) {
        if (signal.aborted) return
        if (!(error instanceof ClientError)) throw error
        failures += 1
        dueMs = performance.now() + this.#failed(error, failures)
      }
    }
  }

  async #renewAll(signal: AbortSignal): Promise<void> {
    for (const { ttl, keysOf } of this.#requests()) {
      const paths = [...keysOf.values()].flat().map(({ path }) => path)
      const checksums = (await this.#store.renew?.(paths, ttl, signal))?.values()
      this.#hasWorked = true
      this.isShared = true
      const lost = new Map<Recoverable, readonly string[]>()
      for (const [registration, keys] of keysOf) {
        const found = keys.map(() => checksums?.next().value ?? null)
        const gone = keys.filter((_, at) => found[at] === null).map(({ path }) => path)
        if (keys.some((key, at) => isOverwritten(key, found[at] ?? null))) registration.refreshAlone()
        else if (gone.length > 0) lost.set(registration, gone)
        else registration.renewed()
      }
      if (lost.size === 0) continue
      this.#recovery = recover(this.#store, lost, ttl, signal)
      await this.#recovery
    }
  }

  /** One, unless there are too many keys for that. */
  *#requests(): Generator<{ readonly ttl: number; readonly keysOf: ReadonlyMap<Renewable, readonly PlacedKey[]> }> {
    for (const [ttl, all] of Map.groupBy(this.#joined, (registration) => registration.ttl)) {
      let keysOf = new Map<Renewable, readonly PlacedKey[]>()
      let count = 0
      for (const registration of all) {
        const keys = registration.aliveKeys
        if (count + keys.length > RENEWED_KEYS_MAX) {
          yield { ttl, keysOf }
          keysOf = new Map()
          count = 0
        }
        if (keys.length > 0) keysOf.set(registration, keys)
        count += keys.length
      }
      if (count > 0) yield { ttl, keysOf }
    }
  }

  /** @returns the milliseconds until the next attempt. */
  #failed(error: ClientError, failures: number): number {
    // A cluster in trouble must not get twenty requests in place of each. But only one that has taken the request is known to have it.
    this.isFailing = this.isShared && this.#hasWorked && error.retriable
    if (this.isFailing) {
      for (const registration of this.#joined) if (registration.aliveKeys.length > 0) registration.missed(error)
      return backoffMs(failures, Math.min(BACK_OFF_MS_MAX, this.#refreshMs / 2))
    }
    if (this.isShared) {
      this.isShared = false
      for (const registration of this.#joined) registration.refreshAlone()
    }
    return exponentialDelayMs(failures, PROBE_MS_MAX, this.#refreshMs)
  }
}

/** The time until a first heartbeat, so that many that begin together are spread over the interval. */
export function spreadMs(refreshMs: number): number {
  return refreshMs * (0.3 + 0.7 * Math.random())
}

function isOverwritten({ kind, value }: PlacedKey, checksum: number | null): boolean {
  return checksum !== null && kind === 'own' && checksum !== crc32(value)
}
