/**
 * Builds the A, AAAA and CNAME records of a name. Selects endpoints by priority and weight, and resolves endpoints whose host is a name.
 *
 * A name with a CNAME may have no other records (RFC 1034, 3.6.2): a resolver that has seen the CNAME queries its target for SRV records
 * too. So only a SkyDNS record that has nothing but a host name becomes a CNAME. Every other host name is resolved to addresses.
 */
import { isIP } from 'node:net'
import { hasZone } from '../../catalog/names.ts'
import { resultWithin } from '../../platform/dns-cache.ts'
import type { DnsEndpoint, NameMatch } from './endpoint.ts'
import { encodeRecord, isDnsName } from './record.ts'
import { RecordSet } from './record-set.ts'

/** The most host names resolved for one answer. Names in our own zone may refer to each other, even in cycles. */
const HOSTS_MAX = 64
/** How long an answer that already has other addresses waits for a slow host lookup. */
const SLOW_HOST_MS = 1_000

export type Family = 4 | 6

export interface AddressSources {
  isAuthoritative(name: string): boolean
  /** Looks up a name in our own zone. */
  findInZone(name: string): NameMatch | undefined | Promise<NameMatch | undefined>
  /** Resolves an external host. Returns undefined if no server responds. Never rejects. */
  resolveExternal(host: string, family: Family): Promise<readonly string[] | undefined>
}

/** Returns the CNAME target if the name is only an alias of another host name, otherwise undefined. */
export function cnameTargetOf({ endpoints, usesPriorities }: NameMatch, name: string): DnsEndpoint | undefined {
  const [only] = endpoints
  if (only === undefined || endpoints.length > 1 || usesPriorities || only.port !== 0 || only.texts.length > 0)
    return undefined
  return isHostName(only) && only.host.toLowerCase() !== name ? only : undefined
}

export function cnameRecordSet({ host, ttl }: DnsEndpoint): RecordSet {
  return new RecordSet([{ bytes: encodeRecord({ type: 'CNAME', name: '.', ttl, data: host }) }])
}

export class AddressResolver {
  readonly #sources: AddressSources

  constructor(sources: AddressSources) {
    this.#sources = sources
  }

  /** Returns undefined if all endpoints are host names and none of them can be resolved. */
  addressRecords(found: NameMatch, family: Family): RecordSet | Promise<RecordSet | undefined> {
    const chosen = selectEndpoints(found)
    const hosts = chosen.filter(isHostName)
    if (hosts.length === 0) return addressRecordSet(chosen, family, found.usesPriorities)
    const seen = new Set<string>()
    const resolved: (readonly DnsEndpoint[] | undefined)[] = []
    const recordsSoFar = (): RecordSet =>
      addressRecordSet([...chosen, ...resolved.flatMap((each) => each ?? [])], family, found.usesPriorities)
    const all = Promise.all(
      hosts.map(async (each, at) => (resolved[at] = await this.#resolveEndpoint(each, family, seen))),
    )
    return resultWithin(SLOW_HOST_MS, all).then(async () => {
      const partialRecords = recordsSoFar()
      if (partialRecords.count > 0) return partialRecords
      return (await all).some((each) => each !== undefined) ? recordsSoFar() : undefined
    })
  }

  /** Returns the address records of a CNAME's target, under the target's name. They save the client a query. */
  async aliasTargetRecords(alias: DnsEndpoint, family: Family): Promise<RecordSet> {
    return addressRecordSet((await this.#resolveEndpoint(alias, family, new Set())) ?? [], family, false, alias.host)
  }

  async #resolveEndpoint(
    endpoint: DnsEndpoint,
    family: Family,
    seen: Set<string>,
  ): Promise<readonly DnsEndpoint[] | undefined> {
    const addresses = await this.#resolve(endpoint.host, family, seen)
    return addresses?.toSorted().map((host) => ({ ...endpoint, host }))
  }

  /**
   * Resolves an internal or external host. Returns undefined if no server responds.
   * @param seen The hosts already looked up for this answer.
   */
  async #resolve(host: string, family: Family, seen: Set<string>): Promise<readonly string[] | undefined> {
    const name = host.toLowerCase()
    const isAuthoritative = this.#sources.isAuthoritative(name)
    if (seen.has(name) ? isAuthoritative : seen.size === HOSTS_MAX) return []
    seen.add(name)
    if (!isAuthoritative) return this.#sources.resolveExternal(host, family)
    const found = await this.#sources.findInZone(name)
    const lists = await Promise.all(
      (found === undefined ? [] : selectEndpoints(found)).map((one) => {
        const hostFamily = isIP(one.host)
        return hostFamily === 0 ? this.#resolve(one.host, family, seen) : hostFamily === family ? [one.host] : []
      }),
    )
    return lists.flatMap((list) => list ?? [])
  }
}

function isHostName({ host }: DnsEndpoint): boolean {
  return isIP(host) === 0 && isDnsName(host)
}

/**
 * Selects the endpoints for A and AAAA answers: those with the lowest priority number. Endpoints of weight 0 are used only if there are no
 * others.
 */
function selectEndpoints({ endpoints, usesPriorities }: NameMatch): readonly DnsEndpoint[] {
  if (!usesPriorities) return endpoints
  const weighted = endpoints.filter(({ weight }) => weight > 0)
  const candidates = weighted.length > 0 ? weighted : endpoints
  const lowest = candidates.reduce((least, { priority }) => Math.min(least, priority), Infinity)
  return candidates.filter(({ priority }) => priority === lowest)
}

/**
 * Builds one record per address, however many ports the address has.
 * @param name The records' owner name. Defaults to the queried name.
 */
function addressRecordSet(
  endpoints: readonly DnsEndpoint[],
  family: Family,
  isWeighted: boolean,
  name = '.',
): RecordSet {
  const weights = new Map<string, number>()
  let ttl = Infinity
  for (const endpoint of endpoints) {
    if (isIP(endpoint.host) !== family || hasZone(endpoint.host)) continue
    weights.set(endpoint.host, (weights.get(endpoint.host) ?? 0) + endpoint.weight)
    ttl = Math.min(ttl, endpoint.ttl)
  }
  const type = family === 4 ? 'A' : 'AAAA'
  const records = Array.from(weights.keys(), (data) => ({ bytes: encodeRecord({ type, name, ttl, data }) }))
  return new RecordSet(records, isWeighted ? [...weights.values()] : [])
}
