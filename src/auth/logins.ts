/**
 * Authenticates a password login: resolves an `Authorization` header to a user.
 *
 * Verified logins are cached, so that a password is not hashed on every request. Concurrent requests with the same login share one check.
 *
 * The cache key is a salted digest of the canonical header, never the password itself. An entry stores the hash that the password matched,
 * and is valid while the user still has that hash. All spellings of a header share one entry, and a canonical header is found without being
 * parsed.
 */
import { hash as digest, randomBytes } from 'node:crypto'
import { clientKeyOf } from './address.ts'
import { type BasicCredentials, formatBasic, parseBasic } from './basic.ts'
import { FairQueue, type FairQueueLimits } from './fair-queue.ts'
import { checkPassword, DUMMY_HASH, hashPassword } from './password.ts'
import type { AuthRecords, User } from './records.ts'

export interface LoginLimits extends FairQueueLimits {
  /** The size of the login cache. When it is full, the oldest login is evicted and has to be hashed again on its next use. */
  readonly cachedMax: number
  /** The most requests that may wait for authentication. Further requests get `busy`. */
  readonly requestsMax: number
  /** The most requests from one address that may wait for authentication. */
  readonly requestsPerAddressMax: number
}

export const LOGIN_LIMITS: LoginLimits = {
  runningMax: 2,
  waitingMax: 1000,
  waitingPerAddressMax: 100,
  cachedMax: 4096,
  requestsMax: 20_000,
  requestsPerAddressMax: 256,
}

/** The result of authentication. `busy` means that the password was not checked, because the queue is full. */
export type LoginResult = User | 'wrong' | 'busy'

interface CachedLogin {
  readonly user: string
  readonly hash: string
}

interface LoginWaiter {
  readonly isCancelled: () => boolean
  readonly done: (login: LoginResult) => void
}

/** The requests that wait for the same password check. */
interface PendingVerification {
  readonly address: string
  readonly waiting: LoginWaiter[]
}

/** Compares a password with a hash. Tests replace it to count the calls. */
export type PasswordChecker = (password: Buffer, hash: string, done: (matches: boolean) => void) => void

/** Verifies and caches the logins at one member. */
export class Logins {
  readonly #records: AuthRecords
  readonly #limits: LoginLimits
  readonly #check: PasswordChecker
  readonly #queue: FairQueue
  readonly #salt = randomBytes(32).toString('latin1')
  /** Verified logins by digest, oldest first. */
  readonly #cache = new Map<string, CachedLogin>()
  /** Requests whose login is being checked, by digest and client address. */
  readonly #pending = new Map<string, PendingVerification>()
  #requests = 0
  /** The number of waiting requests by address. An address is removed when its count reaches zero. */
  readonly #requestsByAddress = new Map<string, number>()

  constructor(records: AuthRecords, limits: LoginLimits = LOGIN_LIMITS, check: PasswordChecker = checkPassword) {
    this.#records = records
    this.#limits = limits
    this.#check = check
    this.#queue = new FairQueue(limits)
  }

  get cachedCount(): number {
    return this.#cache.size
  }

  /** Returns the user of a valid cached login, if the header is in canonical form. Never hashes or queues anything. */
  cachedUser(header: string): User | undefined {
    return this.#getCached(this.#keyOf(header))
  }

  /**
   * Authenticates an `Authorization` header.
   *
   * @param address The client's address. Each address gets one check at a time.
   * @param isCancelled Whether the caller no longer needs the result.
   * @param done Called once: synchronously if the login is cached or malformed, otherwise later. Not called if the request is cancelled by
   * then.
   */
  authenticate(header: string, address: string, isCancelled: () => boolean, done: (login: LoginResult) => void): void {
    const cachedLogin = this.cachedUser(header)
    if (cachedLogin !== undefined) {
      done(cachedLogin)
      return
    }
    const credentials = parseBasic(header)
    if (credentials === undefined) {
      done('wrong')
      return
    }
    const canonical = formatBasic(credentials)
    const key = this.#keyOf(canonical)
    const canonicalLogin = canonical === header ? undefined : this.#getCached(key)
    if (canonicalLogin !== undefined) done(canonicalLogin)
    else this.#enqueue(key, credentials, clientKeyOf(address), { isCancelled, done })
  }

  /** Hashes a new password through the fair queue. @param done Receives undefined if the queue is full or hashing fails. */
  hash(password: string, address: string, done: (hash: string | undefined) => void): void {
    const bytes = Buffer.from(password)
    const hashJob = (finished: () => void): void => {
      hashPassword(bytes, (error, hash) => {
        finished()
        done(error === null ? hash : undefined)
      })
    }
    if (!this.#queue.add(clientKeyOf(address), hashJob, () => done(undefined))) done(undefined)
  }

  #keyOf(header: string): string {
    return digest('sha256', this.#salt + header, 'latin1')
  }

  /** Returns the user of a cached login, if the entry is still valid. */
  #getCached(key: string): User | undefined {
    const cached = this.#cache.get(key)
    if (cached === undefined) return undefined
    const user = this.#records.user(cached.user)
    if (user !== undefined && user.hash === cached.hash) return user
    this.#cache.delete(key)
    return undefined
  }

  #enqueue(key: string, { user, password }: BasicCredentials, address: string, waiting: LoginWaiter): void {
    const addressRequests = this.#requestsByAddress.get(address) ?? 0
    if (this.#requests >= this.#limits.requestsMax || addressRequests >= this.#limits.requestsPerAddressMax) {
      waiting.done('busy')
      return
    }
    // The same login from another address is queued separately, so that an address with a long queue does not delay other addresses.
    const pendingKey = `${key} ${address}`
    const pending = this.#pending.get(pendingKey)
    if (pending !== undefined) {
      this.#adjustRequestCount(address, 1)
      pending.waiting.push(waiting)
      return
    }
    this.#pending.set(pendingKey, { address, waiting: [waiting] })
    this.#adjustRequestCount(address, 1)
    const verify = (finished: () => void): void => this.#verify(key, pendingKey, user, password, finished)
    const refuse = (): void => this.#complete(pendingKey, 'busy')
    if (!this.#queue.add(address, verify, refuse)) refuse()
  }

  #verify(key: string, pendingKey: string, name: string, password: Buffer, finished: () => void): void {
    if (this.#pending.get(pendingKey)?.waiting.every(({ isCancelled }) => isCancelled()) !== false) {
      this.#complete(pendingKey, 'wrong')
      setImmediate(finished)
      return
    }
    // The login may have been verified for another address while this check was queued.
    const cachedLogin = this.#getCached(key)
    if (cachedLogin !== undefined) {
      this.#complete(pendingKey, cachedLogin)
      setImmediate(finished)
      return
    }
    const hash = this.#records.user(name)?.hash ?? ''
    this.#check(password, hash || DUMMY_HASH, (matches) => {
      const user = this.#records.user(name)
      // The password changed during the check, so the result is stale.
      if (user !== undefined && user.hash !== hash) {
        this.#verify(key, pendingKey, name, password, finished)
        return
      }
      finished()
      if (matches && user !== undefined) this.#addToCache(key, { user: name, hash })
      this.#complete(pendingKey, matches && user !== undefined ? user : 'wrong')
    })
  }

  #addToCache(key: string, login: CachedLogin): void {
    const oldest = this.#cache.size >= this.#limits.cachedMax ? this.#cache.keys().next().value : undefined
    if (oldest !== undefined) this.#cache.delete(oldest)
    this.#cache.set(key, login)
  }

  #complete(pendingKey: string, login: LoginResult): void {
    const pending = this.#pending.get(pendingKey)
    if (pending === undefined) return
    const { address, waiting } = pending
    this.#pending.delete(pendingKey)
    this.#adjustRequestCount(address, -waiting.length)
    for (const { isCancelled, done } of waiting) if (!isCancelled()) done(login)
  }

  #adjustRequestCount(address: string, change: number): void {
    this.#requests += change
    const newCount = (this.#requestsByAddress.get(address) ?? 0) + change
    if (newCount === 0) this.#requestsByAddress.delete(address)
    else this.#requestsByAddress.set(address, newCount)
  }
}
