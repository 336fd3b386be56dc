/**
 * A lock that allows only one registrator per host name. Two would remove each other's service entries as stale.
 *
 * The lock is the key `<prefix>/_agents/<host name>`. After a `kill -9`, the next registrator has to wait for it to expire. Its TTL is a
 * third of the entries' TTL, so even an entry that was due for a heartbeat has a third of its TTL left when the lock becomes free.
 */
import { randomUUID } from 'node:crypto'
import { RegisterError } from '../../catalog/errors.ts'
import { ClientError } from '../../client/errors.ts'
import { backoffMs, pause } from '../../platform/backoff.ts'
import { Sleeper } from '../../platform/sleeper.ts'
import type { AgentLog } from '../log.ts'
import type { KeyStore } from '../register/ports.ts'

export interface HostLockOptions {
  readonly store: KeyStore
  /** The normalized path of the services directory. */
  readonly prefix: string
  readonly hostName: string
  /** The TTL of the service entries, in whole seconds. */
  readonly ttl: number
  readonly log: AgentLog
}

/** How often to try for the lock while its holder may be dead. */
const POLL_INTERVAL_MS = 250
/** Extra time beyond the previous holder's TTL, since expiry can be slightly late. */
const MARGIN_MS = 2_000
const BACKOFF_MS_MAX = 5_000
const CLOSE_MS_MAX = 1_000
/** The lock's TTL is the entries' TTL divided by this. Dividing again gives its refresh interval. */
const TTL_DIVISOR = 3

export class HostLock {
  readonly #options: HostLockOptions
  readonly #path: string
  readonly #value: string
  readonly #sleeper = new Sleeper()
  readonly #shutdown = new AbortController()
  /** The TTL of the lock, in whole seconds. */
  readonly #ttl: number
  #isHeld = false
  #running: Promise<void> | undefined

  constructor(options: HostLockOptions) {
    this.#options = options
    const { prefix, hostName, ttl } = options
    this.#ttl = Math.max(1, Math.floor(ttl / TTL_DIVISOR))
    this.#path = `${prefix === '/' ? '' : prefix}/_agents/${hostName}`
    const since = new Date().toISOString()
    this.#value = JSON.stringify({ id: randomUUID(), pid: process.pid, ttl: this.#ttl, since })
  }

  /** Whether we hold the lock now. Stale entries may be removed only by the holder. @throws ClientError; the signal's reason. */
  async isOurs(signal: AbortSignal): Promise<boolean> {
    return (await this.#options.store.read(this.#path, signal))?.value === this.#value
  }

  /**
   * Acquires the lock. Waits while the store is unreachable, and for the lock of a killed registrator to expire.
   * @throws RegisterError `MUSTER_REGISTER_DUPLICATE_AGENT` if another registrator keeps renewing it; the signal's reason.
   */
  async acquire(signal: AbortSignal): Promise<void> {
    const { store, hostName, log } = this.#options
    let deadlineMs: number | undefined
    for (let failures = 0; ;) {
      signal.throwIfAborted()
      try {
        if (await store.claim(this.#path, this.#value, this.#ttl, signal)) break
        failures = 0
        if (deadlineMs === undefined) {
          const held = (await store.read(this.#path, signal))?.value ?? ''
          deadlineMs = performance.now() + ttlOfLockValue(held, this.#ttl) * 1000 + MARGIN_MS
          log.info(
            { held },
            `another registrator uses the name "${hostName}": waiting to see whether it is still running`,
          )
        }
        if (performance.now() > deadlineMs) {
          const why = `another registrator runs as "${hostName}": stop it, or give this one another --hostname`
          throw new RegisterError('MUSTER_REGISTER_DUPLICATE_AGENT', why)
        }
        await pause(POLL_INTERVAL_MS, signal)
      } catch (error) {
        if (!(error instanceof ClientError)) throw error
        if (failures === 0) log.warn({ err: error }, 'the store is unreachable: trying again')
        failures++
        // Start the wait again, because TTLs do not run while the store cannot take refreshes.
        deadlineMs = undefined
        await pause(backoffMs(failures, BACKOFF_MS_MAX), signal)
      }
    }
    this.#isHeld = true
    this.#running = this.#keepAlive()
  }

  /** Releases the lock. Resolves quickly even if the store is unreachable. */
  async close(): Promise<void> {
    this.#shutdown.abort()
    this.#sleeper.wake()
    await this.#running
    if (this.#running === undefined) return
    await this.#options.store
      .removeIfValue(this.#path, this.#value, AbortSignal.timeout(CLOSE_MS_MAX))
      .catch((error: unknown) =>
        this.#options.log.debug({ err: error }, 'could not release the host lock; it will expire'),
      )
  }

  async #keepAlive(): Promise<void> {
    const { log } = this.#options
    const { signal } = this.#shutdown
    const refreshMs = (this.#ttl * 1000) / TTL_DIVISOR
    let failures = 0
    while (!signal.aborted) {
      const pauseMs = failures === 0 ? refreshMs : backoffMs(failures, refreshMs / 2)
      await this.#sleeper.sleepUntil(performance.now() + pauseMs)
      if (signal.aborted) return
      try {
        const wasHeld = this.#isHeld
        this.#isHeld = await this.#refresh(signal)
        if (wasHeld && !this.#isHeld)
          log.warn({ path: this.#path }, 'another registrator has taken this name: no longer removing stale entries')
        failures = 0
      } catch (error) {
        if (signal.aborted) return
        if (!(error instanceof ClientError)) throw error
        failures++
      }
    }
  }

  /** Refreshes the lock, or acquires it again if it is free. Returns whether we hold it. */
  async #refresh(signal: AbortSignal): Promise<boolean> {
    const { store } = this.#options
    // Refresh only our own lock. Another registrator's lock must expire when that registrator dies.
    if (!this.#isHeld && !(await this.isOurs(signal))) return store.claim(this.#path, this.#value, this.#ttl, signal)
    const found = await store.refresh(this.#path, this.#ttl, signal)
    if (found === undefined) return store.claim(this.#path, this.#value, this.#ttl, signal)
    if (found.clearedValue) await store.write(this.#path, this.#value, this.#ttl, signal)
    return found.clearedValue || found.value === this.#value
  }
}

function ttlOfLockValue(held: string, fallback: number): number {
  try {
    const { ttl } = JSON.parse(held) as { readonly ttl?: unknown }
    return typeof ttl === 'number' && ttl > 0 && ttl < 3600 ? ttl : fallback
  } catch {
    return fallback
  }
}
