/**
 * What each name under our domains stands for, as records.
 *
 * Owns: the form of names (`web.service.muster`, `web.service.dc1.consul`, `0a000005.addr.muster`, `web.skydns.local`), which records a
 * type of question gets, answers that are kept until something changes. Leaves to others: services (`services.ts`), records
 * of SkyDNS (`skydns.ts`), addresses (`addresses.ts`), bytes of replies (`reply.ts`).
 */
import { isIP } from 'node:net'
import { networkInterfaces } from 'node:os'
import { hasZone, isHost } from '../../catalog/names.ts'
import { ReadBudget } from '../../catalog/read-budget.ts'
import { Addresses, type AddressSources, aliasOf, aliasSet } from './addresses.ts'
import type { Turns } from './dns-store.ts'
import { type Endpoint, type Found, NOBODY, UNKNOWN } from './endpoint.ts'
import type { HiddenSkydns } from './hidden-skydns.ts'
import { RCODE } from './question.ts'
import { addressOfLabel, type DnsRecord, isDnsName, labelOfAddress, recordBytes, TYPE, txtStrings } from './record.ts'
import { RecordSet } from './record-set.ts'
import type { Answer } from './reply.ts'
import type { ServiceNames } from './services.ts'
import { isAnyAddress } from './settings.ts'
import { findSkydns, type SkyFolder } from './skydns.ts'

/** While a name is asked for, what no watch shows of it is looked at so often. Milliseconds. */
const LOOK_MS = 5_000
/** Answers that are kept, and their memory; all are dropped when there is more. */
const ANSWERS_MAX = 10_000
const KEPT_BYTES_MAX = 16 * 1024 * 1024
/** Roughly the memory beside the bytes of an answer, of a set of records, and of what is told beside a record. */
const OVERHEAD_BYTES = { answer: 600, set: 400, record: 16, extra: 200 } as const
/** What a record can hold. */
const DATA_BYTES_MAX = 65_535
/** The name of this server below each domain, as in SkyDNS. */
const SERVER = 'ns.dns'

export interface ZoneSettings {
  /** In lower case, without a dot at the end. */
  readonly domains: readonly string[]
  readonly datacenter: string
  /** Seconds. */
  readonly ttl: number
}

export interface ZoneSources {
  readonly services: ServiceNames
  /** What stands below `/skydns`. */
  readonly skydns: () => SkyFolder
  readonly turns: Turns | undefined
  readonly hiddenSkydns: HiddenSkydns
  /** Store index; undefined: it is not known yet what stands there. */
  readonly index: () => number | undefined
  readonly lookUp: AddressSources['lookUp']
}

interface Kept {
  readonly answer: Answer
  readonly services: Found['services']
  readonly refresh: Found['refresh']
  lookAtMs: number
}

/** What a question is about. */
export interface Asked {
  /** In lower case. */
  readonly name: string
  /** Its own, of ours. */
  readonly domain: string
  readonly type: number
}

export class Zone {
  readonly #settings: ZoneSettings
  readonly #sources: ZoneSources
  readonly #addresses: Addresses
  readonly #answers = new Map<string, Kept>()
  /** Of each domain. */
  readonly #soas = new Map<string, { readonly index: number; readonly bytes: Buffer }>()
  #keptBytes = 0
  /** Changes so far. */
  #changes = 0

  constructor(settings: ZoneSettings, sources: ZoneSources) {
    this.#settings = settings
    this.#sources = sources
    this.#addresses = new Addresses({
      isOurs: (name) => this.domainOf(name) !== undefined,
      find: (name) => this.#find(name, this.domainOf(name) ?? ''),
      lookUp: sources.lookUp,
    })
  }

  /** The domain of ours to which a name belongs; undefined: it is somebody else's. */
  domainOf(name: string): string | undefined {
    return this.#settings.domains.find((domain) => {
      if (!name.endsWith(domain)) return false
      return name.length === domain.length || name[name.length - domain.length - 1] === '.'
    })
  }

  /** Something in the store has changed. @param changed It was only instances of these services. In a large fleet some always change. */
  forget(changed?: ReadonlySet<string>): void {
    for (const [key, { answer, services }] of this.#answers) {
      if (changed !== undefined && services?.some((name) => changed.has(name)) === false) continue
      this.#answers.delete(key)
      this.#keptBytes -= bytesOf(answer)
    }
    this.#changes += 1
  }

  /** @param ownAddress at which the question came in. */
  ask(asked: Asked, ownAddress: string): Answer | Promise<Answer> {
    const { name, domain, type } = asked
    const key = `${type} ${name}`
    const kept = this.#answers.get(key)
    if (kept !== undefined) {
      if (kept.refresh !== undefined && performance.now() > kept.lookAtMs) {
        kept.lookAtMs = performance.now() + LOOK_MS
        kept.refresh()
      }
      return kept.answer
    }
    if (this.#sources.index() === undefined) return { rcode: RCODE.failed, sets: [] }
    // It depends on the address that was asked, so it is not kept.
    if (name === `${SERVER}.${domain}`) return this.#answerOf(asked, this.#server(name, ownAddress))
    const changes = this.#changes
    const answer = (found: Found | undefined): Answer | Promise<Answer> => {
      const made = this.#answerOf(asked, found)
      // Addresses of hosts elsewhere change without a word.
      if (made instanceof Promise) return made
      if (changes === this.#changes) this.#keep(key, made, found)
      return made
    }
    const found = this.#find(name, domain)
    return found instanceof Promise ? found.then(answer) : answer(found)
  }

  #keep(key: string, answer: Answer, found: Found | undefined): void {
    // Names that do not exist are without number.
    if (answer.rcode !== RCODE.done) return
    const bytes = bytesOf(answer)
    if (this.#keptBytes + bytes > KEPT_BYTES_MAX || this.#answers.size >= ANSWERS_MAX) this.forget()
    const twin = this.#answers.get(key)
    this.#keptBytes += bytes - (twin === undefined ? 0 : bytesOf(twin.answer))
    // An answer without records shows the store's index.
    const services = answer.sets.length === 0 ? undefined : found?.services
    this.#answers.set(key, { answer, services, refresh: found?.refresh, lookAtMs: performance.now() + LOOK_MS })
  }

  #find(name: string, domain: string): Found | undefined | Promise<Found | undefined> {
    const { turns, services } = this.#sources
    const work = (budget?: ReadBudget): Found | undefined | Promise<Found | undefined> => {
      // Resolvers would remember that there is nothing, although it may be among what was left out.
      const checked = (found: Found | undefined): Found | undefined => {
        const isUnsure = budget?.isSpent === true || (found === undefined && !services.isWhole)
        return isUnsure && !found?.endpoints.length ? UNKNOWN : found
      }
      const found = this.#findWithin(name, domain, budget)
      return found instanceof Promise ? found.then(checked) : checked(found)
    }
    return turns === undefined ? work() : turns.take(work, UNKNOWN)
  }

  #findWithin(name: string, domain: string, budget?: ReadBudget): Found | undefined | Promise<Found | undefined> {
    const labels = name.split('.')
    const { skydns, hiddenSkydns } = this.#sources
    const sky = findSkydns(skydns(), labels, this.#settings.ttl, budget)
    if (sky !== undefined && sky.endpoints.length > 0) return sky
    const found = this.#findService(name === domain ? [] : name.slice(0, -domain.length - 1).split('.'), budget)
    const orElse = (service: Found | undefined): Found | undefined | Promise<Found | undefined> => {
      // `_tcp` is above services, and may have hidden records of SkyDNS all the same.
      if (service === NOBODY && name.startsWith('_'))
        return Promise.resolve(hiddenSkydns.find(labels, budget)).then(orNobody)
      return service ?? sky ?? (this.#isAboveOwn(name, domain) ? NOBODY : hiddenSkydns.find(labels, budget))
    }
    return found instanceof Promise ? found.then(orElse) : orElse(found)
  }

  /** This server, unless records of SkyDNS name the servers. */
  #server(name: string, ownAddress: string): Found {
    const sky = findSkydns(this.#sources.skydns(), name.split('.'), this.#settings.ttl, new ReadBudget())
    if (sky?.endpoints.some(({ host }) => isIP(host) !== 0) === true) return sky
    return this.#only(isAnyAddress(ownAddress) ? machineAddress(ownAddress) : ownAddress)
  }

  #only(host: string): Found {
    const { ttl } = this.#settings
    return { endpoints: [{ host, port: 0, priority: 0, weight: 1, ttl, texts: [], target: '' }], chooses: false }
  }

  /** Whether this server's name, a datacenter or another domain of ours is below a name. */
  #isAboveOwn(name: string, domain: string): boolean {
    const { domains, datacenter } = this.#settings
    return [`${SERVER}.${domain}`, `${datacenter}.${domain}`, ...domains].some((own) => own.endsWith(`.${name}`))
  }

  #findService(labels: readonly string[], budget?: ReadBudget): Found | undefined | Promise<Found | undefined> {
    const place = this.#settings.datacenter.split('.')
    const isPlaced = labels.slice(-place.length).join('.') === this.#settings.datacenter
    const placed = isPlaced ? labels.slice(0, -place.length) : labels
    const kind = placed.at(-1)
    const rest = placed.slice(0, -1)
    if (kind === undefined) return NOBODY
    if (kind === 'addr') {
      const host = addressOfLabel(rest[0] ?? '')
      if (rest.length !== 1 || host === undefined) return rest.length === 0 ? NOBODY : undefined
      return this.#only(host)
    }
    if (kind === 'service') return rest.length === 0 ? NOBODY : this.#sources.services.find(rest, budget)
    // As clients of SkyDNS write it.
    return isPlaced ? undefined : this.#sources.services.find(placed, budget)
  }

  #answerOf(asked: Asked, found: Found | undefined): Answer | Promise<Answer> {
    if (found === undefined) return this.#nothing(RCODE.noName, asked)
    if (found === UNKNOWN) return { rcode: RCODE.failed, sets: [] }
    const { type, name, domain } = asked
    const answer = (records: readonly RecordSet[]): Answer => {
      const sets = records.filter((set) => set.count > 0)
      return sets.length === 0 ? this.#nothing(RCODE.done, asked) : { rcode: RCODE.done, sets }
    }
    const family = type === TYPE.a ? 4 : type === TYPE.aaaa ? 6 : undefined
    const alias = name === domain || name === `${SERVER}.${domain}` ? undefined : aliasOf(found, name)
    if (alias !== undefined) {
      if (family === undefined) return answer([aliasSet(alias)])
      return this.#addresses.behind(alias, family).then((set) => answer([aliasSet(alias), set]))
    }
    if (type === TYPE.ns && name === domain) return answer([this.#nameServers(domain)])
    if (type === TYPE.soa && name === domain) return answer([new RecordSet([{ bytes: this.#soa(domain) }])])
    if (type === TYPE.srv) return answer(this.#services(found, domain))
    if (type === TYPE.txt) return answer([texts(found)])
    if (family !== undefined) {
      const set = this.#addresses.of(found, family)
      if (!(set instanceof Promise)) return answer([set])
      return set.then((late) => (late === undefined ? { rcode: RCODE.failed, sets: [] } : answer([late])))
    }
    if (type !== TYPE.any) return answer([])
    // Whoever wants all gets one kind: large answers to small questions are what attackers look for. Source: RFC 8482.
    for (const each of [TYPE.a, TYPE.aaaa, TYPE.srv, TYPE.txt, TYPE.soa]) {
      const one = this.#answerOf({ ...asked, type: each }, found)
      if (one instanceof Promise || one.sets.length > 0) return one
    }
    return answer([])
  }

  #nameServers(domain: string): RecordSet {
    const { ttl } = this.#settings
    return new RecordSet([{ bytes: recordBytes({ type: 'NS', name: '.', ttl, data: `${SERVER}.${domain}` }) }])
  }

  /** A set for each priority, the lowest first. */
  #services({ endpoints }: Found, domain: string): readonly RecordSet[] {
    const groups = Map.groupBy(endpoints, ({ priority }) => priority)
    const inOrder = [...groups].toSorted(([one], [other]) => one - other)
    return inOrder.map(([, group]) => {
      const records = group.flatMap((endpoint) => this.#serviceRecord(endpoint, domain) ?? [])
      return new RecordSet(records, records.length === group.length ? group.map(({ weight }) => weight) : [])
    })
  }

  #serviceRecord(endpoint: Endpoint, domain: string): DnsRecord | undefined {
    const { host, port, priority, weight, ttl } = endpoint
    const family = isIP(host)
    if (family === 0 ? !(isDnsName(host) && isHost(host)) : hasZone(host)) return undefined
    const named = isDnsName(endpoint.target) ? endpoint.target : ''
    const target = named || (family === 0 ? host : `${labelOfAddress(host)}.addr.${domain}`)
    const bytes = recordBytes({ type: 'SRV', name: '.', ttl, data: { priority, weight, port, target } })
    if (family === 0) return { bytes }
    return { bytes, extra: recordBytes({ type: family === 4 ? 'A' : 'AAAA', name: target, ttl, data: host }) }
  }

  #nothing(rcode: number, { domain }: Asked): Answer {
    return { rcode, sets: [], authority: this.#soa(domain) }
  }

  /** The serial number is the store's index. */
  #soa(domain: string): Buffer {
    const index = this.#sources.index() ?? 0
    const known = this.#soas.get(domain)
    if (known?.index === index) return known.bytes
    const { ttl } = this.#settings
    const data = { mname: `${SERVER}.${domain}`, rname: `hostmaster.${domain}`, serial: index % 2 ** 32, minimum: ttl }
    const times = { refresh: 3600, retry: 600, expire: 86_400 }
    const bytes = recordBytes({ type: 'SOA', name: domain, ttl, data: { ...data, ...times } })
    this.#soas.set(domain, { index, bytes })
    return bytes
  }
}

function bytesOf({ sets }: Answer): number {
  const { answer, set, record, extra } = OVERHEAD_BYTES
  return sets.reduce<number>(
    (sum, { bytes, count, extras }) => sum + set + bytes + count * record + extras.length * extra,
    answer,
  )
}

function orNobody(found: Found | undefined): Found {
  return found === undefined || found === UNKNOWN ? NOBODY : found
}

/** Where the system does not tell which address was asked: the first one of that family, loopback last. */
function machineAddress(any: string): string {
  const own = Object.values(networkInterfaces()).flatMap((list) => list ?? [])
  const fitting = own.filter(({ address, scopeid = 0 }) => isIP(address) === isIP(any) && scopeid === 0)
  return (fitting.find(({ internal }) => !internal) ?? fitting[0])?.address ?? ''
}

function texts({ endpoints }: Found): RecordSet {
  const records = endpoints.flatMap((one) => {
    const data = txtStrings(one.texts)
    const bytes = data.reduce((sum, { length }) => sum + 1 + length, 0)
    return bytes === 0 || bytes > DATA_BYTES_MAX
      ? []
      : [{ bytes: recordBytes({ type: 'TXT', name: '.', ttl: one.ttl, data }) }]
  })
  // An answer is cut at the first record that does not fit.
  return new RecordSet(records.sort((one, other) => one.bytes.length - other.bytes.length))
}
