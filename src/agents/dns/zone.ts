/**
 * Resolves the names in our domains to DNS records, and caches the answers until the store changes.
 *
 * Names have the forms `web.service.muster`, `web.service.dc1.consul`, `0a000005.addr.muster` and `web.skydns.local`. The lookups
 * themselves are in `services.ts` and `skydns.ts`.
 */
import { isIP } from 'node:net'
import { networkInterfaces } from 'node:os'
import { hasZone, isHost } from '../../catalog/names.ts'
import { ReadBudget } from '../../catalog/read-budget.ts'
import { AddressResolver, type AddressSources, cnameRecordSet, cnameTargetOf } from './addresses.ts'
import type { ReadScheduler } from './dns-store.ts'
import { type DnsEndpoint, INDETERMINATE, type NameMatch, NO_ENDPOINTS } from './endpoint.ts'
import type { HiddenSkydns } from './hidden-skydns.ts'
import { RCODE } from './question.ts'
import {
  addressOfLabel,
  type DnsRecord,
  encodeRecord,
  isDnsName,
  labelOfAddress,
  RECORD_TYPE,
  txtStrings,
} from './record.ts'
import { RecordSet } from './record-set.ts'
import type { DnsAnswer } from './reply.ts'
import type { ServiceNames } from './services.ts'
import { isWildcardAddress } from './settings.ts'
import { findSkydns, type SkydnsDirectory } from './skydns.ts'

/** How often hidden directories (such as `_tcp`), which no watch covers, are reloaded while their name is being queried. */
const REFRESH_INTERVAL_MS = 5_000
/** The limits of the answer cache. The whole cache is cleared when either is exceeded. */
const ANSWERS_MAX = 10_000
const CACHE_BYTES_MAX = 16 * 1024 * 1024
/** The approximate memory overhead of an answer, a record set, a record and an additional record. */
const OVERHEAD_BYTES = { answer: 600, set: 400, record: 16, extra: 200 } as const
/** The size limit of a record's data (RDLENGTH). */
const DATA_BYTES_MAX = 65_535
/** The name of this server below each domain, as in SkyDNS. */
const SERVER_NAME = 'ns.dns'

export interface ZoneSettings {
  /** In lower case, without a dot at the end. */
  readonly domains: readonly string[]
  readonly datacenter: string
  /** Seconds. */
  readonly ttl: number
}

export interface ZoneSources {
  readonly services: ServiceNames
  /** Returns the contents of `/skydns`. */
  readonly skydns: () => SkydnsDirectory
  readonly scheduler: ReadScheduler | undefined
  readonly hiddenSkydns: HiddenSkydns
  /** Returns the store index, or undefined until the data has been loaded. */
  readonly index: () => number | undefined
  readonly lookUp: AddressSources['resolveExternal']
}

interface CachedAnswer {
  readonly answer: DnsAnswer
  readonly services: NameMatch['services']
  readonly refresh: NameMatch['refresh']
  refreshAtMs: number
}

/** A query for a name in one of our domains. */
export interface ZoneQuery {
  /** In lower case. */
  readonly name: string
  /** The configured domain that contains the name. */
  readonly domain: string
  readonly type: number
}

export class Zone {
  readonly #settings: ZoneSettings
  readonly #sources: ZoneSources
  readonly #addresses: AddressResolver
  readonly #answers = new Map<string, CachedAnswer>()
  /** The cached SOA record of each domain. */
  readonly #soas = new Map<string, { readonly index: number; readonly bytes: Buffer }>()
  #cachedBytes = 0
  /** Counts invalidations, so that an answer computed before a change is not cached. */
  #generation = 0

  constructor(settings: ZoneSettings, sources: ZoneSources) {
    this.#settings = settings
    this.#sources = sources
    this.#addresses = new AddressResolver({
      isAuthoritative: (name) => this.domainOf(name) !== undefined,
      findInZone: (name) => this.#find(name, this.domainOf(name) ?? ''),
      resolveExternal: sources.lookUp,
    })
  }

  /** Returns the configured domain that contains the name, or undefined if there is none. */
  domainOf(name: string): string | undefined {
    return this.#settings.domains.find((domain) => {
      if (!name.endsWith(domain)) return false
      return name.length === domain.length || name[name.length - domain.length - 1] === '.'
    })
  }

  /**
   * Drops cached answers after a change in the store.
   * @param changed If given, only instances of these services changed, and the answers for other services stay cached. In a large fleet
   * some service is always changing.
   */
  invalidate(changed?: ReadonlySet<string>): void {
    for (const [key, { answer, services }] of this.#answers) {
      if (changed !== undefined && services?.some((name) => changed.has(name)) === false) continue
      this.#answers.delete(key)
      this.#cachedBytes -= bytesOf(answer)
    }
    this.#generation += 1
  }

  /** @param ownAddress The local address that received the query. */
  resolve(query: ZoneQuery, ownAddress: string): DnsAnswer | Promise<DnsAnswer> {
    const { name, domain, type } = query
    const key = `${type} ${name}`
    const cached = this.#answers.get(key)
    if (cached !== undefined) {
      if (cached.refresh !== undefined && performance.now() > cached.refreshAtMs) {
        cached.refreshAtMs = performance.now() + REFRESH_INTERVAL_MS
        cached.refresh()
      }
      return cached.answer
    }
    if (this.#sources.index() === undefined) return { rcode: RCODE.SERVFAIL, sets: [] }
    // This answer depends on the queried address, so it is not cached.
    if (name === `${SERVER_NAME}.${domain}`) return this.#answerOf(query, this.#findNameServer(name, ownAddress))
    const generation = this.#generation
    const answer = (found: NameMatch | undefined): DnsAnswer | Promise<DnsAnswer> => {
      const built = this.#answerOf(query, found)
      // The addresses of external hosts change without notice, so such answers are not cached.
      if (built instanceof Promise) return built
      if (generation === this.#generation) this.#cacheAnswer(key, built, found)
      return built
    }
    const found = this.#find(name, domain)
    return found instanceof Promise ? found.then(answer) : answer(found)
  }

  #cacheAnswer(key: string, answer: DnsAnswer, found: NameMatch | undefined): void {
    // The number of nonexistent names is unbounded.
    if (answer.rcode !== RCODE.NOERROR) return
    const bytes = bytesOf(answer)
    if (this.#cachedBytes + bytes > CACHE_BYTES_MAX || this.#answers.size >= ANSWERS_MAX) this.invalidate()
    const previous = this.#answers.get(key)
    this.#cachedBytes += bytes - (previous === undefined ? 0 : bytesOf(previous.answer))
    // A negative answer contains the store index as its SOA serial, so any change invalidates it.
    const services = answer.sets.length === 0 ? undefined : found?.services
    this.#answers.set(key, {
      answer,
      services,
      refresh: found?.refresh,
      refreshAtMs: performance.now() + REFRESH_INTERVAL_MS,
    })
  }

  #find(name: string, domain: string): NameMatch | undefined | Promise<NameMatch | undefined> {
    const { scheduler, services } = this.#sources
    const work = (budget?: ReadBudget): NameMatch | undefined | Promise<NameMatch | undefined> => {
      // If the lookup was incomplete, return SERVFAIL: resolvers would cache a negative answer for a name that may exist.
      const checkComplete = (found: NameMatch | undefined): NameMatch | undefined => {
        const isUnsure = budget?.isExhausted === true || (found === undefined && !services.isComplete)
        return isUnsure && !found?.endpoints.length ? INDETERMINATE : found
      }
      const found = this.#findWithin(name, domain, budget)
      return found instanceof Promise ? found.then(checkComplete) : checkComplete(found)
    }
    return scheduler === undefined ? work() : scheduler.schedule(work, INDETERMINATE)
  }

  #findWithin(
    name: string,
    domain: string,
    budget?: ReadBudget,
  ): NameMatch | undefined | Promise<NameMatch | undefined> {
    const labels = name.split('.')
    const { skydns, hiddenSkydns } = this.#sources
    const skydnsMatch = findSkydns(skydns(), labels, this.#settings.ttl, budget)
    if (skydnsMatch !== undefined && skydnsMatch.endpoints.length > 0) return skydnsMatch
    const found = this.#findService(name === domain ? [] : name.slice(0, -domain.length - 1).split('.'), budget)
    const withSkydnsFallback = (
      service: NameMatch | undefined,
    ): NameMatch | undefined | Promise<NameMatch | undefined> => {
      // `_tcp` is an ancestor of service names, but may also have hidden SkyDNS records.
      if (service === NO_ENDPOINTS && name.startsWith('_'))
        return Promise.resolve(hiddenSkydns.find(labels, budget)).then(orNoEndpoints)
      return (
        service ??
        skydnsMatch ??
        (this.#isAncestorOfOwnName(name, domain) ? NO_ENDPOINTS : hiddenSkydns.find(labels, budget))
      )
    }
    return found instanceof Promise ? found.then(withSkydnsFallback) : withSkydnsFallback(found)
  }

  /** Returns this server's address, unless SkyDNS records list the name servers. */
  #findNameServer(name: string, ownAddress: string): NameMatch {
    const skydnsMatch = findSkydns(this.#sources.skydns(), name.split('.'), this.#settings.ttl, new ReadBudget())
    if (skydnsMatch?.endpoints.some(({ host }) => isIP(host) !== 0) === true) return skydnsMatch
    return this.#singleHostMatch(isWildcardAddress(ownAddress) ? machineAddress(ownAddress) : ownAddress)
  }

  #singleHostMatch(host: string): NameMatch {
    const { ttl } = this.#settings
    return { endpoints: [{ host, port: 0, priority: 0, weight: 1, ttl, texts: [], target: '' }], usesPriorities: false }
  }

  /** Whether the name is an ancestor of this server's name, of the datacenter's name or of another configured domain. */
  #isAncestorOfOwnName(name: string, domain: string): boolean {
    const { domains, datacenter } = this.#settings
    return [`${SERVER_NAME}.${domain}`, `${datacenter}.${domain}`, ...domains].some((own) => own.endsWith(`.${name}`))
  }

  #findService(labels: readonly string[], budget?: ReadBudget): NameMatch | undefined | Promise<NameMatch | undefined> {
    const datacenterLabels = this.#settings.datacenter.split('.')
    const hasDatacenter = labels.slice(-datacenterLabels.length).join('.') === this.#settings.datacenter
    const relative = hasDatacenter ? labels.slice(0, -datacenterLabels.length) : labels
    const kind = relative.at(-1)
    const rest = relative.slice(0, -1)
    if (kind === undefined) return NO_ENDPOINTS
    if (kind === 'addr') {
      const host = addressOfLabel(rest[0] ?? '')
      if (rest.length !== 1 || host === undefined) return rest.length === 0 ? NO_ENDPOINTS : undefined
      return this.#singleHostMatch(host)
    }
    if (kind === 'service') return rest.length === 0 ? NO_ENDPOINTS : this.#sources.services.find(rest, budget)
    // SkyDNS clients omit the `service` label.
    return hasDatacenter ? undefined : this.#sources.services.find(relative, budget)
  }

  #answerOf(query: ZoneQuery, found: NameMatch | undefined): DnsAnswer | Promise<DnsAnswer> {
    if (found === undefined) return this.#negativeAnswer(RCODE.NXDOMAIN, query)
    if (found === INDETERMINATE) return { rcode: RCODE.SERVFAIL, sets: [] }
    const { type, name, domain } = query
    const answer = (records: readonly RecordSet[]): DnsAnswer => {
      const sets = records.filter((set) => set.count > 0)
      return sets.length === 0 ? this.#negativeAnswer(RCODE.NOERROR, query) : { rcode: RCODE.NOERROR, sets }
    }
    const family = type === RECORD_TYPE.a ? 4 : type === RECORD_TYPE.aaaa ? 6 : undefined
    const alias = name === domain || name === `${SERVER_NAME}.${domain}` ? undefined : cnameTargetOf(found, name)
    if (alias !== undefined) {
      if (family === undefined) return answer([cnameRecordSet(alias)])
      return this.#addresses.aliasTargetRecords(alias, family).then((set) => answer([cnameRecordSet(alias), set]))
    }
    if (type === RECORD_TYPE.ns && name === domain) return answer([this.#nameServers(domain)])
    if (type === RECORD_TYPE.soa && name === domain) return answer([new RecordSet([{ bytes: this.#soa(domain) }])])
    if (type === RECORD_TYPE.srv) return answer(this.#srvRecordSets(found, domain))
    if (type === RECORD_TYPE.txt) return answer([txtRecordSet(found)])
    if (family !== undefined) {
      const set = this.#addresses.addressRecords(found, family)
      if (!(set instanceof Promise)) return answer([set])
      return set.then((resolved) => (resolved === undefined ? { rcode: RCODE.SERVFAIL, sets: [] } : answer([resolved])))
    }
    if (type !== RECORD_TYPE.any) return answer([])
    // An ANY query gets only one record type, to prevent amplification attacks. Source: RFC 8482.
    for (const each of [RECORD_TYPE.a, RECORD_TYPE.aaaa, RECORD_TYPE.srv, RECORD_TYPE.txt, RECORD_TYPE.soa]) {
      const one = this.#answerOf({ ...query, type: each }, found)
      if (one instanceof Promise || one.sets.length > 0) return one
    }
    return answer([])
  }

  #nameServers(domain: string): RecordSet {
    const { ttl } = this.#settings
    return new RecordSet([{ bytes: encodeRecord({ type: 'NS', name: '.', ttl, data: `${SERVER_NAME}.${domain}` }) }])
  }

  /** Returns one record set per priority, the lowest number first. */
  #srvRecordSets({ endpoints }: NameMatch, domain: string): readonly RecordSet[] {
    const groups = Map.groupBy(endpoints, ({ priority }) => priority)
    const inOrder = [...groups].toSorted(([one], [other]) => one - other)
    return inOrder.map(([, group]) => {
      const records = group.flatMap((endpoint) => this.#srvRecord(endpoint, domain) ?? [])
      return new RecordSet(records, records.length === group.length ? group.map(({ weight }) => weight) : [])
    })
  }

  #srvRecord(endpoint: DnsEndpoint, domain: string): DnsRecord | undefined {
    const { host, port, priority, weight, ttl } = endpoint
    const family = isIP(host)
    if (family === 0 ? !(isDnsName(host) && isHost(host)) : hasZone(host)) return undefined
    const named = isDnsName(endpoint.target) ? endpoint.target : ''
    const target = named || (family === 0 ? host : `${labelOfAddress(host)}.addr.${domain}`)
    const bytes = encodeRecord({ type: 'SRV', name: '.', ttl, data: { priority, weight, port, target } })
    if (family === 0) return { bytes }
    return { bytes, additional: encodeRecord({ type: family === 4 ? 'A' : 'AAAA', name: target, ttl, data: host }) }
  }

  #negativeAnswer(rcode: number, { domain }: ZoneQuery): DnsAnswer {
    return { rcode, sets: [], authority: this.#soa(domain) }
  }

  /** The serial number is the store's index. */
  #soa(domain: string): Buffer {
    const index = this.#sources.index() ?? 0
    const known = this.#soas.get(domain)
    if (known?.index === index) return known.bytes
    const { ttl } = this.#settings
    const data = {
      mname: `${SERVER_NAME}.${domain}`,
      rname: `hostmaster.${domain}`,
      serial: index % 2 ** 32,
      minimum: ttl,
    }
    const times = { refresh: 3600, retry: 600, expire: 86_400 }
    const bytes = encodeRecord({ type: 'SOA', name: domain, ttl, data: { ...data, ...times } })
    this.#soas.set(domain, { index, bytes })
    return bytes
  }
}

function bytesOf({ sets }: DnsAnswer): number {
  const { answer, set, record, extra } = OVERHEAD_BYTES
  return sets.reduce<number>(
    (sum, { bytes, count, additionals }) => sum + set + bytes + count * record + additionals.length * extra,
    answer,
  )
}

function orNoEndpoints(found: NameMatch | undefined): NameMatch {
  return found === undefined || found === INDETERMINATE ? NO_ENDPOINTS : found
}

/** The fallback when the queried address is unknown: the machine's first address of that family, preferring one that is not loopback. */
function machineAddress(wildcard: string): string {
  const own = Object.values(networkInterfaces()).flatMap((list) => list ?? [])
  const candidates = own.filter(({ address, scopeid = 0 }) => isIP(address) === isIP(wildcard) && scopeid === 0)
  return (candidates.find(({ internal }) => !internal) ?? candidates[0])?.address ?? ''
}

function txtRecordSet({ endpoints }: NameMatch): RecordSet {
  const records = endpoints.flatMap((one) => {
    const data = txtStrings(one.texts)
    const bytes = data.reduce((sum, { length }) => sum + 1 + length, 0)
    return bytes === 0 || bytes > DATA_BYTES_MAX
      ? []
      : [{ bytes: encodeRecord({ type: 'TXT', name: '.', ttl: one.ttl, data }) }]
  })
  // An answer is truncated at the first record that does not fit, so put the shortest first.
  return new RecordSet(records.sort((one, other) => one.bytes.length - other.bytes.length))
}
