/**
 * A `Resolver` that uses the machine's DNS configuration. Host names go through the system resolver, so `/etc/hosts` applies.
 */

import { Resolver as DnsResolver } from 'node:dns/promises'
import { isIP } from 'node:net'
import { dnsCache } from '../../platform/dns-cache.ts'
import type { Resolver } from './srv.ts'

/** @param servers DNS servers for tests. If empty, the machine's servers and the system resolver are used. */
export function systemResolver(servers: readonly string[] = []): Resolver {
  const resolver = new DnsResolver()
  if (servers.length > 0) resolver.setServers(servers)
  return {
    srv: async (service) => {
      const records = await resolver.resolveSrv(service)
      return records.map(({ name, port }) => ({ host: name.replace(/\.$/, ''), port }))
    },
    addresses: async (host) => {
      if (isIP(host) !== 0) return [host]
      if (servers.length > 0) return resolver.resolve4(host)
      return (await dnsCache.resolveUncached(host)).map(({ address }) => address)
    },
  }
}
