/**
 * Names of registered services: `web`, `v2.web` by tag, `ID.web`, `_web._tcp`. What stands behind them (`.service.muster`) is the
 * zone's.
 *
 * Owns: which service is meant by a name, which of its instances. DNS knows no upper case, so `cAdvisor` is found as `cadvisor`; and
 * `production/api` is `api.production`, as parts of names go from the smallest to the largest. Leaves to others: the instances (the source).
 *
 * Every name above an existing one exists. Resolvers ask label by label, and take "no such name" for all that is below it (RFC 8020).
 */
import { toDnsLabel } from '../../catalog/layouts/skydns2.ts'
import type { ReadBudget } from '../../catalog/read-budget.ts'
import type { ServiceInstance } from '../../catalog/record.ts'
import type { ServiceSource } from './dns-store.ts'
import { type Endpoint, type Found, NOBODY } from './endpoint.ts'

/** What an SRV record can say of priority and weight. Records of instances have whatever somebody wrote. */
const U16_MAX = 65_535
/** Names of services, and those above them. The table is made anew in one go when a service comes or goes. Later services are left out. */
const NAMES_MAX = 100_000
/** Services whose names differ only in case. */
const SPELLINGS_MAX = 16
/** No question can be longer. */
const NAME_CHARS_MAX = 253

type Instances = readonly ServiceInstance[]

/** One way to read a name. */
interface Reading {
  /** As the source calls them. Two that differ only in case are one here. */
  readonly services: readonly string[]
  /** Undefined: the name does not exist. Empty: it is only above one that does. */
  choose(instances: Instances): Instances | undefined
}

interface Names {
  readonly services: ReadonlyMap<string, readonly string[]>
  /** Those that have a service below them; the empty one too. */
  readonly above: ReadonlySet<string>
  readonly isWhole: boolean
}

export class ServiceNames {
  readonly #source: () => ServiceSource
  readonly #ttl: number
  readonly #onTooMany: () => void
  #names: Names | undefined

  /** @param ttl Seconds for which others may remember an answer. */
  constructor(source: () => ServiceSource, ttl: number, onTooMany: () => void) {
    this.#onTooMany = onTooMany
    this.#source = source
    this.#ttl = ttl
  }

  /** False: a name that is not found may be that of a service all the same. */
  get isWhole(): boolean {
    return this.#names?.isWhole !== false
  }

  /** Services have come or gone. */
  forget(): void {
    this.#names = undefined
  }

  /**
   * @param labels in lower case, with what follows the services' names left out; at least one.
   * @returns undefined: no such name.
   */
  find(labels: readonly string[], budget?: ReadBudget): Found | undefined | Promise<Found | undefined> {
    const source = this.#source()
    const readings = this.#readingsOf(labels)
    const names = readings.flatMap(({ services }) => services)
    const answer = (lists: readonly Instances[]): Found | undefined => {
      let exists = this.#isAbove(labels)
      for (const { services, choose } of readings) {
        const instances = services.flatMap((name) => lists[names.indexOf(name)] ?? [])
        // With nobody there it is not known which tags and ids the service has.
        const chosen = instances.length === 0 ? [] : choose(instances)
        if (chosen?.[0] !== undefined)
          return { endpoints: chosen.map(this.#endpointOf), chooses: true, services: names }
        exists ||= chosen !== undefined
      }
      return exists ? NOBODY : undefined
    }
    const lists = names.map((name) => source.instances(name, budget))
    return lists.some((list) => list instanceof Promise)
      ? Promise.all(lists).then(answer)
      : answer(lists as Instances[])
  }

  #readingsOf(labels: readonly string[]): readonly Reading[] {
    const readings: Reading[] = []
    const add = (name: readonly string[], choose: Reading['choose']): void => {
      const services = this.#all().services.get(name.join('.'))
      if (services !== undefined) readings.push({ services, choose })
    }
    const [first = '', second = '', ...rest] = labels
    // RFC 2782; Consul takes a tag for the protocol.
    if (first.startsWith('_') && second.startsWith('_')) {
      add([first.slice(1), ...rest], (instances) => ofKind(instances, second.slice(1)))
    }
    add(labels, (instances) => instances)
    for (let at = 1; at < labels.length; at += 1) {
      add(labels.slice(at), (instances) => called(instances, labels.slice(0, at).join('.')))
    }
    return readings
  }

  /** `production` is above `api.production`, and `_tcp.production` above `_api._tcp.production`. */
  #isAbove(labels: readonly string[]): boolean {
    const { above } = this.#all()
    return above.has(labels.join('.')) || (labels[0]?.startsWith('_') === true && above.has(labels.slice(1).join('.')))
  }

  readonly #endpointOf = ({ id, host, port, priority, weight, tags, text }: ServiceInstance): Endpoint => {
    // Attributes stay out: containers' come from their environment, and anybody may ask.
    const texts = [text, `id=${id}`, tags.length === 0 ? '' : `tags=${tags.join(',')}`].filter((each) => each !== '')
    const [asked, share] = [Math.min(priority, U16_MAX), Math.min(weight, U16_MAX)]
    return { host, port, priority: asked, weight: share, ttl: this.#ttl, texts, target: '' }
  }

  #all(): Names {
    if (this.#names !== undefined) return this.#names
    const services = new Map<string, string[]>()
    const above = new Set([''])
    let isWhole = true
    for (const service of this.#source().names()) {
      if (service.length > NAME_CHARS_MAX) continue
      isWhole = services.size + above.size < NAMES_MAX
      if (!isWhole) break
      const name = service.toLowerCase().split('/').reverse().join('.')
      services.set(name, [...(services.get(name) ?? []), service].sort().slice(0, SPELLINGS_MAX))
      for (let dot = name.indexOf('.'); dot >= 0; dot = name.indexOf('.', dot + 1)) above.add(name.slice(dot + 1))
    }
    if (!isWhole) this.#onTooMany()
    this.#names = { services, above, isWhole }
    return this.#names
  }
}

function ofKind(instances: Instances, kind: string): Instances | undefined {
  const chosen = instances.filter((one) => one.proto === kind || hasTag(one, kind))
  return chosen.length > 0 ? chosen : undefined
}

/** By id, or else by tag. */
function called(instances: Instances, which: string): Instances | undefined {
  const byId = instances.filter(({ id }) => id.toLowerCase() === which || toDnsLabel(id) === which)
  const chosen = byId.length > 0 ? byId : instances.filter((one) => hasTag(one, which))
  const isBelow = (word: string): boolean => word.toLowerCase().endsWith(`.${which}`)
  return chosen.length > 0 || instances.some(({ id, tags }) => isBelow(id) || tags.some(isBelow)) ? chosen : undefined
}

function hasTag({ tags }: ServiceInstance, which: string): boolean {
  return tags.some((tag) => tag.toLowerCase() === which)
}
