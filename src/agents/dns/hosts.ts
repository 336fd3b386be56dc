/**
 * Addresses of hosts elsewhere, for services that are registered by a name.
 *
 * Owns: asking the servers for other names, or else this machine; remembering what they said for as long as they allow. Leaves to others: who is asked for
 * (`zone.ts`), passing on questions of clients (`forward.ts`).
 */

import { Resolver } from 'node:dns/promises'
import { formatAddress } from '../../catalog/names.ts'
import { dnsCache } from '../../platform/dns-cache.ts'
import type { DnsAddress } from './settings.ts'

/** Names that are remembered; the oldest goes first. */
const HOSTS_MAX = 1_000
const TIMEOUT_MS = 2_000
/** What is not there, or comes without a TTL, is asked about again after so long. What may be remembered for longer is, too. Milliseconds. */
const NOTHING_MS = 5_000
const KEPT_MS_MAX = 300_000

interface Known {
  readonly addresses: Promise<readonly string[] | undefined>
  untilMs: number
}

export class Hosts {
  readonly #resolver: Resolver | undefined
  readonly #known = new Map<string, Known>()

  /** @param servers none: this machine's own resolver is asked, which knows `/etc/hosts` too. */
  constructor(servers: readonly DnsAddress[]) {
    if (servers.length === 0) return
    this.#resolver = new Resolver({ timeout: TIMEOUT_MS, tries: 2 })
    this.#resolver.setServers(servers.map((server) => formatAddress(server)))
  }

  /** The last answer stands while nobody answers; undefined: there is none. Never rejects. */
  lookUp(host: string, family: 4 | 6): Promise<readonly string[] | undefined> {
    const key = `${family} ${host.toLowerCase()}`
    const known = this.#known.get(key)
    if (known !== undefined && known.untilMs > performance.now()) return known.addresses
    const before = known?.addresses
    const asked: Known = {
      addresses: this.#ask(host, family, (untilMs) => (asked.untilMs = untilMs)).then((found) => found ?? before),
      untilMs: Infinity,
    }
    this.#known.delete(key)
    this.#known.set(key, asked)
    for (const oldest of this.#known.keys()) {
      if (this.#known.size <= HOSTS_MAX) break
      this.#known.delete(oldest)
    }
    return asked.addresses
  }

  close(): void {
    this.#resolver?.cancel()
  }

  async #ask(host: string, family: 4 | 6, keep: (untilMs: number) => void): Promise<readonly string[] | undefined> {
    try {
      if (this.#resolver === undefined) return await askMachine(host, family).finally(() => keep(soon()))
      const records =
        family === 4
          ? await this.#resolver.resolve4(host, { ttl: true })
          : await this.#resolver.resolve6(host, { ttl: true })
      const ttl = Math.min(...records.map((record) => record.ttl))
      keep(performance.now() + Math.min(KEPT_MS_MAX, ttl * 1000))
      return records.map(({ address }) => address)
    } catch (error) {
      keep(soon())
      const code = error instanceof Error && 'code' in error ? error.code : undefined
      return code === 'ENODATA' || code === 'ENOTFOUND' ? [] : undefined
    }
  }
}

/** The lookup cannot be cancelled, so only the waiting for it ends. A "no such name" that comes too late counts the next time. */
function askMachine(host: string, family: 4 | 6): Promise<readonly string[] | undefined> {
  return new Promise((done, failed) => {
    const timer = setTimeout(() => done(dnsCache.isGone(host) ? [] : undefined), 2 * TIMEOUT_MS).unref()
    dnsCache
      .lookUp(host)
      .then((found) => done(found.filter((one) => one.family === family).map(({ address }) => address)), failed)
      .finally(() => clearTimeout(timer))
  })
}

function soon(): number {
  return performance.now() + NOTHING_MS
}
