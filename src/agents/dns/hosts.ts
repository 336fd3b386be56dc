/**
 * Resolves external host names, for services that are registered with a host name instead of an address.
 *
 * Uses the upstream servers, or the system resolver if there are none, and caches the results for their TTL.
 */

import { Resolver } from 'node:dns/promises'
import { formatAddress } from '../../catalog/names.ts'
import { dnsCache } from '../../platform/dns-cache.ts'
import type { DnsAddress } from './settings.ts'

/** The most names cached. The oldest is evicted first. */
const HOSTS_MAX = 1_000
const TIMEOUT_MS = 2_000
/** How long negative results and results without a TTL are cached. Other results are cached for at most `CACHE_MS_MAX`. */
const CACHE_MS_DEFAULT = 5_000
const CACHE_MS_MAX = 300_000

interface CachedLookup {
  readonly addresses: Promise<readonly string[] | undefined>
  expiresAtMs: number
}

export class HostResolver {
  readonly #resolver: Resolver | undefined
  readonly #cache = new Map<string, CachedLookup>()

  /** @param servers If empty, the system resolver is used, which also reads `/etc/hosts`. */
  constructor(servers: readonly DnsAddress[]) {
    if (servers.length === 0) return
    this.#resolver = new Resolver({ timeout: TIMEOUT_MS, tries: 2 })
    this.#resolver.setServers(servers.map((server) => formatAddress(server)))
  }

  /** If no server responds, returns the previous result, or undefined if there is none. Never rejects. */
  lookUp(host: string, family: 4 | 6): Promise<readonly string[] | undefined> {
    const key = `${family} ${host.toLowerCase()}`
    const cached = this.#cache.get(key)
    if (cached !== undefined && cached.expiresAtMs > performance.now()) return cached.addresses
    const previous = cached?.addresses
    const lookup: CachedLookup = {
      addresses: this.#resolve(host, family, (expiresAtMs) => (lookup.expiresAtMs = expiresAtMs)).then(
        (found) => found ?? previous,
      ),
      expiresAtMs: Infinity,
    }
    this.#cache.delete(key)
    this.#cache.set(key, lookup)
    for (const oldest of this.#cache.keys()) {
      if (this.#cache.size <= HOSTS_MAX) break
      this.#cache.delete(oldest)
    }
    return lookup.addresses
  }

  close(): void {
    this.#resolver?.cancel()
  }

  async #resolve(
    host: string,
    family: 4 | 6,
    setExpiry: (expiresAtMs: number) => void,
  ): Promise<readonly string[] | undefined> {
    try {
      if (this.#resolver === undefined)
        return await resolveWithSystem(host, family).finally(() => setExpiry(defaultExpiry()))
      const records =
        family === 4
          ? await this.#resolver.resolve4(host, { ttl: true })
          : await this.#resolver.resolve6(host, { ttl: true })
      const ttl = Math.min(...records.map((record) => record.ttl))
      setExpiry(performance.now() + Math.min(CACHE_MS_MAX, ttl * 1000))
      return records.map(({ address }) => address)
    } catch (error) {
      setExpiry(defaultExpiry())
      const code = error instanceof Error && 'code' in error ? error.code : undefined
      return code === 'ENODATA' || code === 'ENOTFOUND' ? [] : undefined
    }
  }
}

/**
 * The lookup cannot be cancelled, so a timeout only ends the wait. A "no such name" result that arrives too late is used by the next
 * lookup.
 */
function resolveWithSystem(host: string, family: 4 | 6): Promise<readonly string[] | undefined> {
  return new Promise((done, failed) => {
    const timer = setTimeout(() => done(dnsCache.isNxDomain(host) ? [] : undefined), 2 * TIMEOUT_MS).unref()
    dnsCache
      .resolveUncached(host)
      .then((found) => done(found.filter((one) => one.family === family).map(({ address }) => address)), failed)
      .finally(() => clearTimeout(timer))
  })
}

function defaultExpiry(): number {
  return performance.now() + CACHE_MS_DEFAULT
}
