/**
 * Resolves host names and SRV records for templates, using the system's resolver.
 */

import { resolveSrv } from 'node:dns/promises'
import { dnsCache } from '../../platform/dns-cache.ts'
import type { NameResolver } from './functions/host.ts'

/** Behaves like Go's resolver: addresses follow the system's own rules, and SRV targets end with a dot. */
export const SYSTEM_RESOLVER: NameResolver = {
  async addresses(host) {
    return (await dnsCache.resolveUncached(host)).map(({ address }) => address)
  },
  async services(name) {
    const records = await resolveSrv(name)
    return records.map(({ name: target, port, priority, weight }) => ({
      target: target.endsWith('.') ? target : `${target}.`,
      port,
      priority,
      weight,
    }))
  },
}
