/**
 * Derives service names, ids, tags and attributes from a container's ports, environment and labels, by Registrator's rules.
 *
 * `SERVICE_<KEY>` and `SERVICE_<port>_<KEY>` come from the environment and from labels. The form with a port takes precedence. Labels
 * override the environment, which mostly comes from the image, so that the operator can override the image's author.
 *
 * The environment also holds secrets such as `SERVICE_PASSWORD`, and attributes are public. So only known settings and the variables that
 * the operator lists are read from it.
 */
import type { ServiceOptions } from '../register/service.ts'
import { type AddressRules, addressAt, type ContainerPort, portsOf } from './addresses.ts'
import { type CheckRules, checkOf, declaresCheck, defaultCheckOf, initialStatusOf } from './check-labels.ts'
import { type Container, healthOf } from './container.ts'

export interface ContainerRules extends AddressRules, CheckRules {
  /** Used in default ids. */
  readonly hostName: string
  /** Register only containers that set a service name. */
  readonly explicit: boolean
  /** Comma-separated tags that are added to every service. */
  readonly tags: string
  /** The status of a container while its HEALTHCHECK has no result, or its own check cannot be run. Default: `critical`. */
  readonly initialStatus?: 'passing' | 'critical'
  /** Variables that become attributes, such as `SERVICE_REGION`, including their per-port form. Default: none. */
  readonly envAttrs?: readonly string[] | 'all' | undefined
}

const PREFIX = 'SERVICE_'
/** Keys that are settings rather than attributes. */
const SETTING = /^(?:name|id|tags|ignore|check_.*)$/s

/** The services derived from a container. */
export interface ContainerServices {
  readonly services: readonly ServiceOptions[]
  /** Log messages about values that were ignored or adjusted. */
  readonly notes: readonly string[]
}

/** @param networkOwner The container whose network this one shares (`--net=container:…`), if any. */
export function servicesOf(
  container: Container,
  rules: ContainerRules,
  networkOwner: Container | undefined,
): ContainerServices {
  const notes: string[] = []
  const ports = portsOf(container).filter(({ hostPort, exposed, isDirect }) => {
    if (rules.internal || isDirect || hostPort !== 0) return true
    notes.push(`not registered: port ${exposed} is not published`)
    return false
  })
  const services: ServiceOptions[] = []
  for (const port of ports) {
    const service = serviceAt(container, port, rules, { hasSeveralPorts: ports.length > 1, networkOwner, notes })
    if (service === undefined) continue
    if (services.some(({ name, id }) => name === service.name && id === service.id)) {
      notes.push(`not registered: port ${port.exposed} would be a second "${service.id}" of "${service.name}"`)
    } else services.push(service)
  }
  return { services, notes: [...new Set(notes)] }
}

interface PortContext {
  readonly hasSeveralPorts: boolean
  readonly networkOwner: Container | undefined
  readonly notes: string[]
}

function serviceAt(
  container: Container,
  port: ContainerPort,
  rules: ContainerRules,
  { hasSeveralPorts, networkOwner, notes }: PortContext,
): ServiceOptions | undefined {
  const { exposed, proto } = port
  const { forAllPorts, forPort, withheld } = metadataOf(container, exposed, rules)
  const metadata = { ...forAllPorts, ...forPort }
  const { name: givenName = '', id = '', tags = '', ignore = '' } = metadata
  if (ignore !== '') return undefined
  if (givenName === '' && rules.explicit) {
    notes.push(`not registered: port ${exposed} has no SERVICE_NAME`)
    return undefined
  }
  const address = addressAt(container, port, rules, networkOwner)
  if (address === undefined) {
    notes.push(`not registered: port ${exposed} has no address`)
    return undefined
  }
  const image = container.Config?.Image ?? ''
  const suffix = hasSeveralPorts && forPort['name'] === undefined ? `-${exposed}` : ''
  const attrs = Object.entries(metadata).filter(([key, value]) => value !== '' && !SETTING.test(key))
  if (withheld.length > 0)
    notes.push(`not published: ${withheld.join(', ')}. For attributes, use labels or name the variables in --env-attrs`)
  const containerName = (container.Name ?? container.Id.slice(0, 12)).replace(/^\//, '')
  const ownCheck = checkOf(metadata, address, rules, notes)
  // Precedence: the service's own check, then the image's HEALTHCHECK, then the default check.
  const hasHealthcheck = healthOf(container) !== undefined
  const check = ownCheck ?? (hasHealthcheck ? undefined : defaultCheckOf(rules, proto))
  // A service that declares an unusable check keeps its initial status.
  const checkedElsewhere = check === undefined && (hasHealthcheck || declaresCheck(metadata))
  return {
    name: `${givenName || imageName(image)}${suffix}`,
    id: id === '' ? `${rules.hostName}:${containerName}:${exposed}${proto === 'udp' ? ':udp' : ''}` : id,
    ...address,
    proto,
    exposedPort: exposed,
    agent: rules.hostName,
    attrs: Object.fromEntries(attrs),
    tags: [...splitTags(tags), ...splitTags(rules.tags), ...(proto === 'udp' ? ['udp'] : [])],
    ...(check === undefined ? {} : { check }),
    ...(checkedElsewhere
      ? { checkedElsewhere, initialStatus: initialStatusOf(metadata, notes) ?? rules.initialStatus ?? 'critical' }
      : { checkedElsewhere }),
    asWritten: true,
  }
}

interface ContainerMetadata {
  readonly forAllPorts: Record<string, string>
  readonly forPort: Record<string, string>
  /** Names of the variables that were left out. */
  readonly withheld: string[]
}

function metadataOf({ Config }: Container, exposed: number, { envAttrs = [] }: ContainerRules): ContainerMetadata {
  const metadata: ContainerMetadata = { forAllPorts: {}, forPort: {}, withheld: [] }
  const isListedAsAttr = (name: string): boolean =>
    envAttrs === 'all' ||
    envAttrs.some((one) => one === name || one === PREFIX + parseVariableName(name).key.toUpperCase())
  const addEntry = (name: string, value: string): void => {
    const { port, key } = parseVariableName(name)
    if (port === undefined) metadata.forAllPorts[key] = value
    else if (port === String(exposed)) metadata.forPort[key] = value
  }
  for (const [name, value] of (Config?.Env ?? []).flatMap(splitPair)) {
    if (!name.startsWith(PREFIX)) continue
    if (SETTING.test(parseVariableName(name).key) || isListedAsAttr(name)) addEntry(name, value)
    else metadata.withheld.push(name)
  }
  for (const [name, value] of Object.entries(Config?.Labels ?? {})) if (name.startsWith(PREFIX)) addEntry(name, value)
  return metadata
}

/** `SERVICE_80_NAME` → port `80`, key `name`. */
function parseVariableName(name: string): { readonly port: string | undefined; readonly key: string } {
  const whole = name.slice(PREFIX.length).toLowerCase()
  const [, port, key = whole] = /^(\d+)_(.+)$/s.exec(whole) ?? []
  return { port, key }
}

/** Splits `NAME=value`. A variable without `=` is ignored. */
function splitPair(pair: string): readonly (readonly [string, string])[] {
  const at = pair.indexOf('=')
  return at < 0 ? [] : [[pair.slice(0, at), pair.slice(at + 1)]]
}

/** `registry:5000/team/web:v2@sha256:…` gives `web`. An image with a digest but no tag gives `web@sha256`. */
function imageName(image: string): string {
  return image.split('/').at(-1)?.split(':')[0] ?? ''
}

/** Splits at commas that are not escaped with a backslash. Spaces are kept. */
function splitTags(text: string): readonly string[] {
  return text
    .split(/(?<!\\),/)
    .map((tag) => tag.replaceAll('\\,', ','))
    .filter((tag) => tag !== '')
}
