/**
 * The A, AAAA and CNAME records of a name.
 *
 * Owns: who is chosen for clients that cannot choose, and what becomes of hosts that are names themselves. Leaves to others: which names
 * exist (`zone.ts`), hosts elsewhere (`hosts.ts`).
 *
 * A name with a CNAME may have nothing else (RFC 1034, 3.6.2): a resolver that has seen the CNAME asks its target for the SRV records too.
 * So only a record of SkyDNS that says nothing but a host is one. Every other host is looked up, and answered by its addresses.
 */
import { isIP } from 'node:net'
import { hasZone } from '../../catalog/names.ts'
import { resultWithin } from '../../platform/dns-cache.ts'
import type { Endpoint, Found } from './endpoint.ts'
import { isDnsName, recordBytes } from './record.ts'
import { RecordSet } from './record-set.ts'

/** Hosts that are looked up for one answer, elsewhere or among our own names. These may lead to each other, and in circles. */
const HOSTS_MAX = 64
/** An answer that has other addresses waits no longer for a host. Milliseconds. */
const SLOW_HOST_MS = 1_000

export type Family = 4 | 6

export interface AddressSources {
  isOurs(name: string): boolean
  /** What a name of ours stands for. */
  find(name: string): Found | undefined | Promise<Found | undefined>
  /** Addresses of a host elsewhere; undefined: nobody answers. Never rejects. */
  lookUp(host: string, family: Family): Promise<readonly string[] | undefined>
}

/** The other name that a name is nothing but an alias of; undefined: it is more than that. */
export function aliasOf({ endpoints, chooses }: Found, name: string): Endpoint | undefined {
  const [only] = endpoints
  if (only === undefined || endpoints.length > 1 || chooses || only.port !== 0 || only.texts.length > 0)
    return undefined
  return isHostName(only) && only.host.toLowerCase() !== name ? only : undefined
}

export function aliasSet({ host, ttl }: Endpoint): RecordSet {
  return new RecordSet([{ bytes: recordBytes({ type: 'CNAME', name: '.', ttl, data: host }) }])
}

export class Addresses {
  readonly #sources: AddressSources

  constructor(sources: AddressSources) {
    this.#sources = sources
  }

  /** Undefined: there are only host names, and nobody answers for them. */
  of(found: Found, family: Family): RecordSet | Promise<RecordSet | undefined> {
    const chosen = choose(found)
    const hosts = chosen.filter(isHostName)
    if (hosts.length === 0) return addressSet(chosen, family, found.chooses)
    const seen = new Set<string>()
    const looked: (readonly Endpoint[] | undefined)[] = []
    const soFar = (): RecordSet =>
      addressSet([...chosen, ...looked.flatMap((each) => each ?? [])], family, found.chooses)
    const all = Promise.all(hosts.map(async (each, at) => (looked[at] = await this.#placesOf(each, family, seen))))
    return resultWithin(SLOW_HOST_MS, all).then(async () => {
      const early = soFar()
      if (early.count > 0) return early
      return (await all).some((each) => each !== undefined) ? soFar() : undefined
    })
  }

  /** The records of an alias's target, under that name. They save the client a question. */
  async behind(alias: Endpoint, family: Family): Promise<RecordSet> {
    return addressSet((await this.#placesOf(alias, family, new Set())) ?? [], family, false, alias.host)
  }

  async #placesOf(endpoint: Endpoint, family: Family, seen: Set<string>): Promise<readonly Endpoint[] | undefined> {
    const addresses = await this.#resolve(endpoint.host, family, seen)
    return addresses?.toSorted().map((host) => ({ ...endpoint, host }))
  }

  /** Addresses of a host, of ours or elsewhere; undefined: nobody answers. @param seen hosts that were looked up for this answer. */
  async #resolve(host: string, family: Family, seen: Set<string>): Promise<readonly string[] | undefined> {
    const name = host.toLowerCase()
    const isOurs = this.#sources.isOurs(name)
    if (seen.has(name) ? isOurs : seen.size === HOSTS_MAX) return []
    seen.add(name)
    if (!isOurs) return this.#sources.lookUp(host, family)
    const found = await this.#sources.find(name)
    const lists = await Promise.all(
      (found === undefined ? [] : choose(found)).map((one) => {
        const kind = isIP(one.host)
        return kind === 0 ? this.#resolve(one.host, family, seen) : kind === family ? [one.host] : []
      }),
    )
    return lists.flatMap((list) => list ?? [])
  }
}

function isHostName({ host }: Endpoint): boolean {
  return isIP(host) === 0 && isDnsName(host)
}

/** Whom those get who cannot choose: the lowest priority, and nobody of weight 0 while there are others. */
function choose({ endpoints, chooses }: Found): readonly Endpoint[] {
  if (!chooses) return endpoints
  const willing = endpoints.filter(({ weight }) => weight > 0)
  const open = willing.length > 0 ? willing : endpoints
  const lowest = open.reduce((least, { priority }) => Math.min(least, priority), Infinity)
  return open.filter(({ priority }) => priority === lowest)
}

/** One record an address, however many ports it has. @param name of the records; that which is asked for when missing. */
function addressSet(endpoints: readonly Endpoint[], family: Family, isWeighted: boolean, name = '.'): RecordSet {
  const weights = new Map<string, number>()
  let ttl = Infinity
  for (const endpoint of endpoints) {
    if (isIP(endpoint.host) !== family || hasZone(endpoint.host)) continue
    weights.set(endpoint.host, (weights.get(endpoint.host) ?? 0) + endpoint.weight)
    ttl = Math.min(ttl, endpoint.ttl)
  }
  const type = family === 4 ? 'A' : 'AAAA'
  const records = Array.from(weights.keys(), (data) => ({ bytes: recordBytes({ type, name, ttl, data }) }))
  return new RecordSet(records, isWeighted ? [...weights.values()] : [])
}
