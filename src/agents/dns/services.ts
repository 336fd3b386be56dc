/**
 * Maps DNS names to registered services and their instances: `web`, `v2.web` (by tag), `ID.web`, `_web._tcp`. The zone strips the suffix
 * (`.service.muster`) first.
 *
 * DNS ignores case, so `cAdvisor` is found as `cadvisor`. Labels go from most to least specific, so `production/api` is `api.production`.
 *
 * Every ancestor of an existing name exists too, because resolvers query label by label and apply NXDOMAIN to the whole subtree (RFC 8020).
 */
import { toDnsLabel } from '../../catalog/layouts/skydns2.ts'
import type { ReadBudget } from '../../catalog/read-budget.ts'
import type { ServiceInstance } from '../../catalog/record.ts'
import type { ServiceSource } from './dns-store.ts'
import { type DnsEndpoint, type NameMatch, NO_ENDPOINTS } from './endpoint.ts'

/** The largest priority and weight in an SRV record. Instance records may contain larger values. */
const U16_MAX = 65_535
/**
 * The most service names and ancestor names in the table. Further services are omitted. The table is rebuilt synchronously when a service
 * is added or removed.
 */
const NAMES_MAX = 100_000
/** The most services whose names differ only in case. */
const CASE_VARIANTS_MAX = 16
/** The longest name that a query can contain. */
const NAME_CHARS_MAX = 253

type Instances = readonly ServiceInstance[]

/** One way to parse a DNS name into a service and a filter for its instances. */
interface Interpretation {
  /** The service names as spelled in the store. Names that differ only in case are merged. */
  readonly services: readonly string[]
  /** Returns undefined if the name does not exist, and an empty list if it is only an ancestor of an existing name. */
  choose(instances: Instances): Instances | undefined
}

interface NameTable {
  readonly services: ReadonlyMap<string, readonly string[]>
  /** The names that have a service below them, including the empty name. */
  readonly ancestors: ReadonlySet<string>
  readonly isComplete: boolean
}

export class ServiceNames {
  readonly #source: () => ServiceSource
  readonly #ttl: number
  readonly #onTooMany: () => void
  #names: NameTable | undefined

  /** @param ttl How long resolvers may cache an answer, in seconds. */
  constructor(source: () => ServiceSource, ttl: number, onTooMany: () => void) {
    this.#onTooMany = onTooMany
    this.#source = source
    this.#ttl = ttl
  }

  /** False if services were omitted from the table. A name that is not found may then still exist. */
  get isComplete(): boolean {
    return this.#names?.isComplete !== false
  }

  /** Drops the name table. Call it when services have been added or removed. */
  invalidate(): void {
    this.#names = undefined
  }

  /**
   * @param labels At least one label, in lower case and without the suffix that follows the service name.
   * @returns Undefined if the name does not exist.
   */
  find(labels: readonly string[], budget?: ReadBudget): NameMatch | undefined | Promise<NameMatch | undefined> {
    const source = this.#source()
    const interpretations = this.#interpret(labels)
    const names = interpretations.flatMap(({ services }) => services)
    const toMatch = (lists: readonly Instances[]): NameMatch | undefined => {
      let exists = this.#isAncestor(labels)
      for (const { services, choose } of interpretations) {
        const instances = services.flatMap((name) => lists[names.indexOf(name)] ?? [])
        // Without instances, the service's tags and ids are unknown, so the name is assumed to exist.
        const chosen = instances.length === 0 ? [] : choose(instances)
        if (chosen?.[0] !== undefined)
          return { endpoints: chosen.map(this.#endpointOf), usesPriorities: true, services: names }
        exists ||= chosen !== undefined
      }
      return exists ? NO_ENDPOINTS : undefined
    }
    const lists = names.map((name) => source.instances(name, budget))
    return lists.some((list) => list instanceof Promise)
      ? Promise.all(lists).then(toMatch)
      : toMatch(lists as Instances[])
  }

  #interpret(labels: readonly string[]): readonly Interpretation[] {
    const interpretations: Interpretation[] = []
    const add = (name: readonly string[], choose: Interpretation['choose']): void => {
      const services = this.#table().services.get(name.join('.'))
      if (services !== undefined) interpretations.push({ services, choose })
    }
    const [first = '', second = '', ...rest] = labels
    // The RFC 2782 form. As in Consul, a tag may be used in place of the protocol.
    if (first.startsWith('_') && second.startsWith('_')) {
      add([first.slice(1), ...rest], (instances) => filterByProtocol(instances, second.slice(1)))
    }
    add(labels, (instances) => instances)
    for (let at = 1; at < labels.length; at += 1) {
      add(labels.slice(at), (instances) => filterByIdOrTag(instances, labels.slice(0, at).join('.')))
    }
    return interpretations
  }

  /** `production` is an ancestor of `api.production`, and `_tcp.production` of `_api._tcp.production`. */
  #isAncestor(labels: readonly string[]): boolean {
    const { ancestors } = this.#table()
    return (
      ancestors.has(labels.join('.')) ||
      (labels[0]?.startsWith('_') === true && ancestors.has(labels.slice(1).join('.')))
    )
  }

  readonly #endpointOf = ({ id, host, port, priority, weight, tags, text }: ServiceInstance): DnsEndpoint => {
    // Attributes are omitted: those of containers come from their environment, and DNS clients are not authenticated.
    const texts = [text, `id=${id}`, tags.length === 0 ? '' : `tags=${tags.join(',')}`].filter((each) => each !== '')
    const srvPriority = Math.min(priority, U16_MAX)
    const srvWeight = Math.min(weight, U16_MAX)
    return { host, port, priority: srvPriority, weight: srvWeight, ttl: this.#ttl, texts, target: '' }
  }

  #table(): NameTable {
    if (this.#names !== undefined) return this.#names
    const services = new Map<string, string[]>()
    const ancestors = new Set([''])
    let isComplete = true
    for (const service of this.#source().names()) {
      if (service.length > NAME_CHARS_MAX) continue
      isComplete = services.size + ancestors.size < NAMES_MAX
      if (!isComplete) break
      const name = service.toLowerCase().split('/').reverse().join('.')
      services.set(name, [...(services.get(name) ?? []), service].sort().slice(0, CASE_VARIANTS_MAX))
      for (let dot = name.indexOf('.'); dot >= 0; dot = name.indexOf('.', dot + 1)) ancestors.add(name.slice(dot + 1))
    }
    if (!isComplete) this.#onTooMany()
    this.#names = { services, ancestors, isComplete }
    return this.#names
  }
}

function filterByProtocol(instances: Instances, protocol: string): Instances | undefined {
  const chosen = instances.filter((one) => one.proto === protocol || hasTag(one, protocol))
  return chosen.length > 0 ? chosen : undefined
}

/** Selects instances by id, or by tag if no id matches. */
function filterByIdOrTag(instances: Instances, idOrTag: string): Instances | undefined {
  const byId = instances.filter(({ id }) => id.toLowerCase() === idOrTag || toDnsLabel(id) === idOrTag)
  const chosen = byId.length > 0 ? byId : instances.filter((one) => hasTag(one, idOrTag))
  const isSubdomain = (word: string): boolean => word.toLowerCase().endsWith(`.${idOrTag}`)
  return chosen.length > 0 || instances.some(({ id, tags }) => isSubdomain(id) || tags.some(isSubdomain))
    ? chosen
    : undefined
}

function hasTag({ tags }: ServiceInstance, idOrTag: string): boolean {
  return tags.some((tag) => tag.toLowerCase() === idOrTag)
}
