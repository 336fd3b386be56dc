/**
 * Resolves and caches host names for all connections of this process.
 *
 * Each name has at most one lookup in flight, and keeps its last good result. A lookup cannot be cancelled, and occupies a thread of the
 * pool that also writes to the disk. libuv gives lookups two of its four threads. Names that were slow share one of those, so the other
 * stays free.
 *
 * After "no such name", a service instance's address is dropped, since an unrelated host may get that address unnoticed. A member's address
 * is kept: the server there reports its cluster id, and one mistake in a DNS zone must not cost the quorum and every registration.
 */
import dns, { type LookupAddress } from 'node:dns'
import { isIP, type LookupFunction } from 'node:net'

/** A result is reused for all connections that are made within this time. */
const CACHE_MS = 500
/** A lookup that takes longer is slow, and callers fall back to the last good result if there is one. */
const SLOW_MS = 250
/**
 * The shortest timeout that a resolver can have. A lookup that takes this long counts as timed out, and is reported for
 * `REPORT_TIMEOUTS_MS`.
 */
const TIMED_OUT_MS = 1_000
const REPORT_TIMEOUTS_MS = 10 * 60_000
/** Beyond this many names, the oldest entry is evicted. */
const NAMES_MAX = 1_000
/** Node.js also uses this code for a name without addresses. */
const NO_SUCH_NAME = 'ENOTFOUND'

type LookupAddresses = readonly LookupAddress[]

interface DnsCacheEntry {
  lastGood?: LookupAddresses
  lastGoodAtMs: number
  /** The last response was that the name does not exist. A timeout does not count as a response. */
  isNxDomain?: boolean
  isSlow: boolean
  /** When a look-up last took so long that a name server must have timed out. */
  timedOutAtMs?: number
  pending?: Promise<LookupAddresses> | undefined
}

/** The caller timed out, but the lookup continues. */
export class LookupPendingError extends Error {}

export class DnsCache {
  readonly #resolve: (host: string) => Promise<LookupAddresses>
  readonly #entries = new Map<string, DnsCacheEntry>()
  #slowQueue: Promise<unknown> = Promise.resolve()

  constructor(resolve = (host: string): Promise<LookupAddresses> => dns.promises.lookup(host, { all: true })) {
    this.#resolve = resolve
  }

  /** The number of names whose lookups have timed out recently. */
  get timedOutCount(): number {
    const sinceMs = performance.now() - REPORT_TIMEOUTS_MS
    return [...this.#entries.values()].filter(({ timedOutAtMs = sinceMs }) => timedOutAtMs > sinceMs).length
  }

  /** Returns fresh addresses if they arrive quickly, and otherwise the last good ones. Rejects only if the name has never resolved. */
  async addressesOf(host: string): Promise<LookupAddresses> {
    const entry = this.#entryOf(host)
    const { lastGood } = entry
    if (lastGood !== undefined && performance.now() - entry.lastGoodAtMs < CACHE_MS) return lastGood
    const pending = this.resolveUncached(host)
    if (lastGood === undefined) return pending
    const found = await resultWithin(
      entry.isSlow ? 0 : SLOW_MS,
      pending.catch(() => lastGood),
    )
    entry.isSlow ||= found === undefined && entry.pending !== undefined
    return found ?? lastGood
  }

  /** Like `addressesOf`, but rejects after a "no such name" response until the name resolves again. */
  async addressesOfInstance(host: string): Promise<LookupAddresses> {
    const found = await (this.isNxDomain(host) ? this.resolveUncached(host) : this.addressesOf(host))
    if (!this.isNxDomain(host)) return found
    throw Object.assign(new Error(`getaddrinfo ${NO_SUCH_NAME} ${host}`), { code: NO_SUCH_NAME })
  }

  isNxDomain(host: string): boolean {
    return this.#entries.get(host)?.isNxDomain === true
  }

  /** Queries the system resolver, without falling back to cached addresses. */
  resolveUncached(host: string): Promise<LookupAddresses> {
    const entry = this.#entryOf(host)
    if (entry.pending !== undefined) return entry.pending
    entry.pending = (entry.isSlow ? this.#slowQueue : Promise.resolve()).then(() => this.#resolveNow(host, entry))
    if (entry.isSlow) this.#slowQueue = entry.pending.catch(() => {})
    return entry.pending
  }

  /**
   * Resolves when a connection to the URL will not have to wait for DNS. Call it before starting a connect timeout.
   *
   * @param waitMsMax Rejects after this time. The lookup continues, and serves the next attempt.
   */
  async preResolve(url: string, waitMsMax?: number): Promise<void> {
    const host = new URL(url).hostname
    if (host.startsWith('[') || isIP(host) !== 0) return
    const pending = this.addressesOf(host)
    if (await (waitMsMax === undefined ? pending : resultWithin(waitMsMax, pending))) return
    throw new LookupPendingError(`the look-up of ${host} has not finished: check the name servers`)
  }

  /** The `lookup` option for sockets to members. */
  readonly lookup: LookupFunction = toLookupFunction((host) => this.addressesOf(host))
  /** The `lookup` option for health checks and traffic to service instances. */
  readonly lookupInstance: LookupFunction = toLookupFunction((host) => this.addressesOfInstance(host))

  async #resolveNow(host: string, entry: DnsCacheEntry): Promise<LookupAddresses> {
    const beganMs = performance.now()
    try {
      entry.lastGood = await this.#resolve(host)
      entry.lastGoodAtMs = performance.now()
      entry.isNxDomain = false
      return entry.lastGood
    } catch (error) {
      entry.isNxDomain ||= (error as NodeJS.ErrnoException).code === NO_SUCH_NAME
      throw error
    } finally {
      entry.isSlow = performance.now() - beganMs > SLOW_MS
      if (performance.now() - beganMs >= TIMED_OUT_MS) entry.timedOutAtMs = performance.now()
      entry.pending = undefined
    }
  }

  #entryOf(host: string): DnsCacheEntry {
    const entry = this.#entries.get(host) ?? { lastGoodAtMs: 0, isSlow: false }
    const [oldest = host] = this.#entries.set(host, entry).keys()
    if (this.#entries.size > NAMES_MAX) this.#entries.delete(oldest)
    return entry
  }
}

export const dnsCache = new DnsCache()

function toLookupFunction(addressesOf: (host: string) => Promise<LookupAddresses>): LookupFunction {
  return (host, { all }, done) => {
    addressesOf(host).then(
      (found) => (all === true ? done(null, [...found]) : done(null, found[0]?.address ?? '', found[0]?.family)),
      (error: Error) => done(error, ''),
    )
  }
}

/** Resolves with undefined if `work` takes longer than `ms`. The work is not cancelled. */
export function resultWithin<T>(ms: number, work: Promise<T>): Promise<T | undefined> {
  return new Promise((done, failed) => {
    const timer = setTimeout(() => done(undefined), ms)
    work.then(done, failed).finally(() => clearTimeout(timer))
  })
}
