/**
 * What a container says of its services, by registrator's rules. Pure.
 *
 * Owns: names, ids, tags and attributes from ports, environment and labels. Leaves to others: addresses (`addresses.ts`), checks
 * (`check-labels.ts`), settling them (service), asking the engine.
 *
 * `SERVICE_<KEY>` and `SERVICE_<port>_<KEY>` come from the environment and from labels. For a port wins over for all. Labels win over
 * the environment, most of which is the image's: who runs a container has to be able to say otherwise than who built it.
 *
 * The environment also holds the program's own secrets, such as `SERVICE_PASSWORD`, and attributes are public. So of the environment only
 * our settings count, and the variables that the operator names.
 */
import type { ServiceOptions } from '../register/service.ts'
import { type AddressRules, addressAt, type Port, portsOf } from './addresses.ts'
import { asksForCheck, type CheckRules, checkOf, defaultCheckOf, initialStatusOf } from './check-labels.ts'
import { type Container, healthOf } from './container.ts'

export interface ContainerRules extends AddressRules, CheckRules {
  /** Stands in ids. */
  readonly hostName: string
  /** Only containers that name their service. */
  readonly explicit: boolean
  /** For every service, separated by commas. */
  readonly tags: string
  /** What a container counts as while its HEALTHCHECK has no result, or its own check cannot be run; `critical`. */
  readonly initialStatus?: 'passing' | 'critical'
  /** Variables that become attributes, as `SERVICE_REGION`, also in their form for one port. Default: none. */
  readonly envAttrs?: readonly string[] | 'all' | undefined
}

const PREFIX = 'SERVICE_'
/** Keys that are no attributes. */
const SETTING = /^(?:name|id|tags|ignore|check_.*)$/s

/** What came of a container. */
export interface ContainerServices {
  readonly services: readonly ServiceOptions[]
  /** What is left out or taken otherwise, and why, for the log. */
  readonly notes: readonly string[]
}

/** @param linked the container whose network this one shares (`--net=container:…`), where that is so. */
export function servicesOf(
  container: Container,
  rules: ContainerRules,
  linked: Container | undefined,
): ContainerServices {
  const notes: string[] = []
  const ports = portsOf(container).filter(({ hostPort, exposed, isOwn }) => {
    if (rules.internal || isOwn || hostPort !== 0) return true
    notes.push(`not registered: port ${exposed} is not published`)
    return false
  })
  const services: ServiceOptions[] = []
  for (const port of ports) {
    const service = serviceAt(container, port, rules, { isGroup: ports.length > 1, linked, notes })
    if (service === undefined) continue
    if (services.some(({ name, id }) => name === service.name && id === service.id)) {
      notes.push(`not registered: port ${port.exposed} would be a second "${service.id}" of "${service.name}"`)
    } else services.push(service)
  }
  return { services, notes: [...new Set(notes)] }
}

interface Around {
  readonly isGroup: boolean
  readonly linked: Container | undefined
  readonly notes: string[]
}

function serviceAt(
  container: Container,
  port: Port,
  rules: ContainerRules,
  { isGroup, linked, notes }: Around,
): ServiceOptions | undefined {
  const { exposed, proto } = port
  const { all, forPort, withheld } = metadataOf(container, exposed, rules)
  const metadata = { ...all, ...forPort }
  const { name: given = '', id = '', tags = '', ignore = '' } = metadata
  if (ignore !== '') return undefined
  if (given === '' && rules.explicit) {
    notes.push(`not registered: port ${exposed} has no SERVICE_NAME`)
    return undefined
  }
  const own = addressAt(container, port, rules, linked)
  if (own === undefined) {
    notes.push(`not registered: port ${exposed} has no address`)
    return undefined
  }
  const image = container.Config?.Image ?? ''
  const suffix = isGroup && forPort['name'] === undefined ? `-${exposed}` : ''
  const attrs = Object.entries(metadata).filter(([key, value]) => value !== '' && !SETTING.test(key))
  if (withheld.length > 0)
    notes.push(`not published: ${withheld.join(', ')}. For attributes, use labels or name the variables in --env-attrs`)
  const containerName = (container.Name ?? container.Id.slice(0, 12)).replace(/^\//, '')
  const ownCheck = checkOf(metadata, own, rules, notes)
  // A check of its own comes first, then the image's, then the one for all.
  const hasHealthcheck = healthOf(container) !== undefined
  const check = ownCheck ?? (hasHealthcheck ? undefined : defaultCheckOf(rules, proto))
  // One that asks for a check and gets none keeps its initial status.
  const checkedElsewhere = check === undefined && (hasHealthcheck || asksForCheck(metadata))
  return {
    name: `${given || imageName(image)}${suffix}`,
    id: id === '' ? `${rules.hostName}:${containerName}:${exposed}${proto === 'udp' ? ':udp' : ''}` : id,
    ...{ ...own, proto, exposedPort: exposed, agent: rules.hostName, attrs: Object.fromEntries(attrs) },
    tags: [...splitTags(tags), ...splitTags(rules.tags), ...(proto === 'udp' ? ['udp'] : [])],
    ...(check === undefined ? {} : { check }),
    ...(checkedElsewhere
      ? { checkedElsewhere, initialStatus: initialStatusOf(metadata, notes) ?? rules.initialStatus ?? 'critical' }
      : { checkedElsewhere }),
    asWritten: true,
  }
}

interface ContainerMetadata {
  readonly all: Record<string, string>
  readonly forPort: Record<string, string>
  /** Names of the variables that were left out. */
  readonly withheld: string[]
}

function metadataOf({ Config }: Container, exposed: number, { envAttrs = [] }: ContainerRules): ContainerMetadata {
  const metadata: ContainerMetadata = { all: {}, forPort: {}, withheld: [] }
  const isNamed = (name: string): boolean =>
    envAttrs === 'all' || envAttrs.some((one) => one === name || one === PREFIX + keyOf(name).key.toUpperCase())
  const take = (name: string, value: string): void => {
    const { port, key } = keyOf(name)
    if (port === undefined) metadata.all[key] = value
    else if (port === String(exposed)) metadata.forPort[key] = value
  }
  for (const [name, value] of (Config?.Env ?? []).flatMap(splitPair)) {
    if (!name.startsWith(PREFIX)) continue
    if (SETTING.test(keyOf(name).key) || isNamed(name)) take(name, value)
    else metadata.withheld.push(name)
  }
  for (const [name, value] of Object.entries(Config?.Labels ?? {})) if (name.startsWith(PREFIX)) take(name, value)
  return metadata
}

/** `SERVICE_80_NAME` → port `80`, key `name`. */
function keyOf(name: string): { readonly port: string | undefined; readonly key: string } {
  const whole = name.slice(PREFIX.length).toLowerCase()
  const [, port, key = whole] = /^(\d+)_(.+)$/s.exec(whole) ?? []
  return { port, key }
}

/** What has no value says nothing. */
function splitPair(pair: string): readonly (readonly [string, string])[] {
  const at = pair.indexOf('=')
  return at < 0 ? [] : [[pair.slice(0, at), pair.slice(at + 1)]]
}

/** `registry:5000/team/web:v2@sha256:…` → `web`; of an image that is named by its digest alone, `web@sha256`. */
function imageName(image: string): string {
  return image.split('/').at(-1)?.split(':')[0] ?? ''
}

/** At commas that have no backslash before them; blanks belong to a tag. */
function splitTags(text: string): readonly string[] {
  return text
    .split(/(?<!\\),/)
    .map((tag) => tag.replaceAll('\\,', ','))
    .filter((tag) => tag !== '')
}
