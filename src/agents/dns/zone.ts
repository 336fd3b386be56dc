/**
 * What each name under our domains stands for, as records.
 *
 * Owns: the form of names (`web.service.muster`, `web.service.dc1.consul`, `0a000005.addr.muster`, `web.skydns.local`), which records a
 * type of question gets, answers that are kept until something changes. Leaves to others: services (`services.ts`), records
 * of SkyDNS (`skydns.ts`), names of other domains (`hosts.ts`), bytes of replies (`reply.ts`).
 */
import { isIP } from 'node:net'
import { type Endpoint, type Found, NOBODY, UNKNOWN } from './endpoint.ts'
import type { HiddenSkydns } from './hidden-skydns.ts'
import type { Folder } from './key-tree.ts'
import { RCODE } from './question.ts'
import { addressOfLabel, type DnsRecord, isDnsName, labelOfAddress, recordBytes, TYPE, txtStrings } from './record.ts'
import { RecordSet } from './record-set.ts'
import type { Answer } from './reply.ts'
import type { ServiceNames } from './services.ts'
import { findSkydns } from './skydns.ts'

/** While a name is asked for, what no watch shows of it is looked at so often. Milliseconds. */
const LOOK_MS = 5_000
/** Answers that are kept, and records in them; all are dropped when there are more. */
const ANSWERS_MAX = 10_000
const RECORDS_MAX = 200_000
/** Hosts that are looked up for one answer, elsewhere or among our own names. These may lead to each other, and in circles. */
const HOSTS_MAX = 64
/** What a record can hold. */
const DATA_BYTES_MAX = 65_535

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
  readonly skydns: () => Folder
  readonly hiddenSkydns: HiddenSkydns
  /** Store index; undefined: it is not known yet what stands there. */
  readonly index: () => number | undefined
  /** Addresses of a host elsewhere; undefined: nobody can be asked. Never rejects. */
  readonly lookUp: (host: string, family: 4 | 6) => Promise<readonly string[] | undefined>
}

type Family = 4 | 6

interface Kept {
  readonly answer: Answer
  readonly refresh: (() => void) | undefined
  lookAtMs: number
}

/** What a question is about. */
interface Asked {
  readonly name: string
  readonly domain: string
  readonly type: number
}

export class Zone {
  readonly #settings: ZoneSettings
  readonly #sources: ZoneSources
  readonly #answers = new Map<string, Kept>()
  /** Of each domain. */
  readonly #soas = new Map<string, { readonly index: number; readonly bytes: Buffer }>()
  #records = 0
  /** Changes so far. */
  #changes = 0

  constructor(settings: ZoneSettings, sources: ZoneSources) {
    this.#settings = settings
    this.#sources = sources
  }

  /** The domain of ours to which a name belongs; undefined: it is somebody else's. */
  domainOf(name: string): string | undefined {
    return this.#settings.domains.find((domain) => {
      if (!name.endsWith(domain)) return false
      return name.length === domain.length || name[name.length - domain.length - 1] === '.'
    })
  }

  /** Something in the store has changed. */
  forget(): void {
    this.#answers.clear()
    this.#records = 0
    this.#changes += 1
  }

  /** @param name in lower case. @param domain its own, of ours. */
  ask(name: string, domain: string, type: number): Answer | Promise<Answer> {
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
    const asked = { name, domain, type }
    const changes = this.#changes
    const answer = (found: Found | undefined): Answer | Promise<Answer> => {
      const made = this.#answerOf(asked, found)
      // Addresses of hosts elsewhere change without a word.
      if (made instanceof Promise) return made
      if (changes === this.#changes) this.#keep(key, made, found?.refresh)
      return made
    }
    const found = this.#find(name, domain)
    return found instanceof Promise ? found.then(answer) : answer(found)
  }

  #keep(key: string, answer: Answer, refresh: Kept['refresh']): void {
    // Names that do not exist are without number.
    if (answer.rcode !== RCODE.done) return
    this.#records += answer.sets.reduce((sum, { records }) => sum + records.length, 1)
    if (this.#records > RECORDS_MAX || this.#answers.size >= ANSWERS_MAX) this.forget()
    this.#answers.set(key, { answer, refresh, lookAtMs: performance.now() + LOOK_MS })
  }

  #find(name: string, domain: string): Found | undefined | Promise<Found | undefined> {
    const labels = name.split('.')
    const { skydns, hiddenSkydns } = this.#sources
    const sky = findSkydns(skydns(), labels, this.#settings.ttl)
    if (sky !== undefined && sky.endpoints.length > 0) return sky
    const found = this.#findService(name === domain ? [] : name.slice(0, -domain.length - 1).split('.'))
    if (found instanceof Promise) return found.then((late) => late ?? sky ?? hiddenSkydns.find(labels))
    return found ?? sky ?? hiddenSkydns.find(labels)
  }

  #findService(labels: readonly string[]): Found | undefined | Promise<Found | undefined> {
    const isPlaced = labels.at(-1) === this.#settings.datacenter
    const placed = isPlaced ? labels.slice(0, -1) : labels
    const kind = placed.at(-1)
    const rest = placed.slice(0, -1)
    if (kind === undefined) return NOBODY
    if (kind === 'addr') {
      const host = addressOfLabel(rest[0] ?? '')
      if (rest.length !== 1 || host === undefined) return rest.length === 0 ? NOBODY : undefined
      const { ttl } = this.#settings
      return { endpoints: [{ host, port: 0, priority: 0, weight: 1, ttl, texts: [], target: '' }], chooses: false }
    }
    if (kind === 'service') {
      // A name that has names below it exists: resolvers that ask part by part would stop at one that does not.
      const isAbove = rest.length === 0 || (rest.length === 1 && rest[0]?.startsWith('_') === true)
      return isAbove ? NOBODY : this.#sources.services.find(rest)
    }
    // As clients of SkyDNS write it.
    return isPlaced ? undefined : this.#sources.services.find(placed)
  }

  #answerOf(asked: Asked, found: Found | undefined): Answer | Promise<Answer> {
    if (found === undefined) return this.#nothing(RCODE.noName, asked)
    if (found === UNKNOWN) return { rcode: RCODE.failed, sets: [] }
    const { type, name, domain } = asked
    const answer = (records: readonly RecordSet[]): Answer => {
      const sets = records.filter((set) => set.records.length > 0)
      return sets.length === 0 ? this.#nothing(RCODE.done, asked) : { rcode: RCODE.done, sets }
    }
    if (type === TYPE.soa && name === domain) return answer([new RecordSet([{ bytes: this.#soa(domain) }])])
    if (type === TYPE.srv) return answer(this.#services(found, domain))
    if (type === TYPE.txt) return answer([texts(found)])
    if (type === TYPE.a || type === TYPE.aaaa || type === TYPE.cname) {
      const addresses = this.#addresses(found, type)
      return addresses instanceof Promise ? addresses.then(answer) : answer(addresses)
    }
    if (type !== TYPE.any) return answer([])
    // Whoever wants all gets one kind: large answers to small questions are what attackers look for. Source: RFC 8482.
    for (const each of [TYPE.a, TYPE.aaaa, TYPE.srv, TYPE.txt, TYPE.soa]) {
      const one = this.#answerOf({ ...asked, type: each }, found)
      if (one instanceof Promise || one.sets.length > 0) return one
    }
    return answer([])
  }

  #addresses({ endpoints, chooses }: Found, type: number): readonly RecordSet[] | Promise<readonly RecordSet[]> {
    const chosen = chooses ? firstChoice(endpoints) : endpoints
    const hosts = chosen.filter(({ host }) => isIP(host) === 0 && isDnsName(host))
    const [only] = hosts
    const alias = (host: Endpoint): DnsRecord => ({
      bytes: recordBytes({ type: 'CNAME', name: '.', ttl: host.ttl, data: host.host }),
    })
    if (type === TYPE.cname) return only !== undefined && chosen.length === 1 ? [new RecordSet([alias(only)])] : []
    const family = type === TYPE.a ? 4 : 6
    if (only === undefined) return [addressSet(chosen, family, chooses)]
    const seen = new Set<string>()
    const lookUps = hosts.map(async (each) => {
      const addresses = await this.#resolve(each.host, family, seen)
      return addresses?.map((host) => ({ ...each, host }))
    })
    return Promise.all(lookUps).then((looked) => {
      const known = looked.flatMap((each) => each ?? [])
      // A name may have one other name and nothing beside it, so several are told by their addresses.
      const isOurs = this.domainOf(only.host.toLowerCase()) !== undefined
      if (chosen.length === 1 && known.length === 0 && isOurs) return []
      if (chosen.length === 1) return [new RecordSet([alias(only)]), addressSet(known, family, false, only.host)]
      const all = addressSet([...chosen.filter(({ host }) => isIP(host) !== 0), ...known], family, chooses)
      if (all.records.length > 0 || looked.some((each) => each !== undefined)) return [all]
      return [new RecordSet([alias(hosts[Math.floor(Math.random() * hosts.length)] ?? only)])]
    })
  }

  /** Addresses of a host, of ours or elsewhere; undefined: nobody can be asked. @param seen hosts that were looked up for this answer. */
  async #resolve(host: string, family: Family, seen: Set<string>): Promise<readonly string[] | undefined> {
    const name = host.toLowerCase()
    const domain = this.domainOf(name)
    const isKnown = seen.has(name)
    if (isKnown ? domain !== undefined : seen.size === HOSTS_MAX) return []
    seen.add(name)
    if (domain === undefined) return this.#sources.lookUp(host, family)
    const found = (await this.#find(name, domain)) ?? NOBODY
    const chosen = found.chooses ? firstChoice(found.endpoints) : found.endpoints
    const lists = await Promise.all(
      chosen.map((one) => {
        const kind = isIP(one.host)
        return kind === 0 ? this.#resolve(one.host, family, seen) : kind === family ? [one.host] : []
      }),
    )
    return lists.flatMap((list) => list ?? [])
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
    if (family === 0 && !isDnsName(host)) return undefined
    const named = isDnsName(endpoint.target) ? endpoint.target : ''
    const target = family === 0 ? host : named || `${labelOfAddress(host)}.addr.${domain}`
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
    const data = { mname: `ns.dns.${domain}`, rname: `hostmaster.${domain}`, serial: index % 2 ** 32, minimum: ttl }
    const times = { refresh: 3600, retry: 600, expire: 86_400 }
    const bytes = recordBytes({ type: 'SOA', name: domain, ttl, data: { ...data, ...times } })
    this.#soas.set(domain, { index, bytes })
    return bytes
  }
}

/** Whom those get who cannot choose: the lowest priority, and nobody of weight 0 while there are others. */
function firstChoice(endpoints: readonly Endpoint[]): readonly Endpoint[] {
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
    if (isIP(endpoint.host) !== family || endpoint.host.includes('%')) continue
    weights.set(endpoint.host, (weights.get(endpoint.host) ?? 0) + endpoint.weight)
    ttl = Math.min(ttl, endpoint.ttl)
  }
  const type = family === 4 ? 'A' : 'AAAA'
  const records = Array.from(weights.keys(), (data) => ({ bytes: recordBytes({ type, name, ttl, data }) }))
  return new RecordSet(records, isWeighted ? [...weights.values()] : [])
}

function texts({ endpoints }: Found): RecordSet {
  const records = endpoints.flatMap((one) => {
    const data = txtStrings(one.texts)
    const bytes = data.reduce((sum, { length }) => sum + 1 + length, 0)
    return bytes === 0 || bytes > DATA_BYTES_MAX
      ? []
      : [{ bytes: recordBytes({ type: 'TXT', name: '.', ttl: one.ttl, data }) }]
  })
  return new RecordSet(records)
}
