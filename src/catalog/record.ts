/**
 * The `ServiceInstance` type and its JSON record: defaults, limits, tolerant parsing, and serialization in a fixed field order.
 *
 * The record is a superset of a SkyDNS record, so the same text works in both key trees. `layouts/` defines the keys.
 */
import { RegisterError } from './errors.ts'
import { isPort } from './names.ts'

/** `critical` and `draining` instances get no new connections. */
export type InstanceStatus = 'passing' | 'warning' | 'critical' | 'draining'

/** A service instance, as registered and as returned by discovery. */
export interface ServiceInstance {
  /** The name of the service. */
  readonly name: string
  /** Unique within the service. */
  readonly id: string
  /** Address or host name; IPv6 without brackets. */
  readonly host: string
  /** 1 to 65535. */
  readonly port: number
  readonly proto: 'tcp' | 'udp'
  readonly tags: readonly string[]
  readonly attrs: Readonly<Record<string, string>>
  readonly status: InstanceStatus
  /** The time of the last status change, in RFC 3339 format. Empty if unknown. */
  readonly since: string
  /** Its share of the load among instances of equal priority. With 0 it gets no traffic. */
  readonly weight: number
  /** Instances with a lower number are used first. */
  readonly priority: number
  /** For SkyDNS: the TXT record. */
  readonly text: string
  /** Whole seconds for which the registration lasts without a heartbeat. */
  readonly ttl: number
  /** The host name of the registrator that registered it. Empty for `muster register`, or a program that registers itself. */
  readonly agent: string
  /** For an instance that was registered through Consul's API: the name of its machine. `id` begins with it and a colon. */
  readonly node?: string
  /** For such an instance: its further addresses, by name. muster only passes them on. */
  readonly taggedAddresses?: Readonly<Record<string, { readonly address: string; readonly port: number }>>
  /** Why it is not `passing`: how its check failed, or why it was drained. Never a check's output. Omitted if unknown. */
  readonly reason?: string
  /** The name of the check that gave the reason, without secrets. Omitted for a drain. */
  readonly check?: string
  /** The instance has stopped renewing, like most instances of its service, but a member keeps it listed (`--hold-mass-expiry`). */
  readonly unconfirmed?: true
}

/** The longest record. Longer ones are neither written nor read. */
const RECORD_CHARS_MAX = 64 * 1024
/** The longest reason or check name. */
export const REASON_CHARS_MAX = 256
const TAGS_MAX = 256
const ATTRS_MAX = 256
/** The largest integer that every client can decode. One larger number would make a whole list undecodable. */
const INT32_MAX = 2 ** 31 - 1
const WEIGHT_DEFAULT = 100
const PRIORITY_DEFAULT = 10
const STATUSES: readonly string[] = ['passing', 'warning', 'critical', 'draining'] satisfies readonly InstanceStatus[]

/** Whether new connections may go to an instance. */
export function isRoutable({ status }: Pick<ServiceInstance, 'status'>): boolean {
  return status === 'passing' || status === 'warning'
}

/** Builds an instance with defaults for omitted fields. @throws RegisterError `MUSTER_REGISTER_BAD_INSTANCE` if a field is invalid. */
export function makeInstance(
  given: Pick<ServiceInstance, 'name' | 'id' | 'host' | 'port' | 'ttl'> & Partial<ServiceInstance>,
): ServiceInstance {
  const instance: ServiceInstance = {
    name: given.name,
    id: given.id,
    host: given.host,
    port: given.port,
    proto: given.proto ?? 'tcp',
    tags: given.tags ?? [],
    attrs: given.attrs ?? {},
    status: given.status ?? 'passing',
    since: given.since ?? '',
    weight: given.weight ?? WEIGHT_DEFAULT,
    priority: given.priority ?? PRIORITY_DEFAULT,
    text: given.text ?? '',
    ttl: given.ttl,
    agent: given.agent ?? '',
    ...consulFieldsOf(given),
    ...reasonFieldsOf(given),
  }
  const { host, port, tags, attrs } = instance
  if (host === '' || /[\s/[\]]/.test(host)) throw invalidInstanceError(instance, `"${host}" is not a valid host`)
  if (!isPort(port)) throw invalidInstanceError(instance, `${port} is not a valid port: expected 1 to 65535`)
  if (tags.length > TAGS_MAX) throw invalidInstanceError(instance, `it has more than ${TAGS_MAX} tags`)
  if (Object.keys(attrs).length > ATTRS_MAX)
    throw invalidInstanceError(instance, `it has more than ${ATTRS_MAX} attributes`)
  for (const field of ['weight', 'priority'] as const) {
    const number = instance[field]
    if (!Number.isInteger(number) || number < 0 || number > 65_535)
      throw invalidInstanceError(instance, `${field} ${number} is not a whole number from 0 to 65535`)
  }
  if (renderRecord(instance).length > RECORD_CHARS_MAX)
    throw invalidInstanceError(instance, `its record is longer than ${RECORD_CHARS_MAX} characters`)
  return instance
}

function invalidInstanceError({ name, id }: ServiceInstance, why: string): RegisterError {
  return new RegisterError('MUSTER_REGISTER_BAD_INSTANCE', `cannot register "${id}" of "${name}": ${why}`)
}

/** The record's text. The order of its fields never changes, so equal instances have equal texts. */
export function renderRecord(instance: ServiceInstance): string {
  const { host, port, priority, weight, text, ttl, id, name, proto, tags, attrs, status, since, agent } = instance
  return JSON.stringify({
    host,
    port,
    priority,
    weight,
    text,
    ttl,
    id,
    name,
    proto,
    tags,
    attrs,
    status,
    since,
    agent,
    ...consulFieldsOf(instance),
    ...reasonFieldsOf(instance),
    v: 1,
  })
}

/**
 * Parses a record. Unknown fields are ignored, and missing ones get defaults. The name and id come from the key, not the record. Returns
 * undefined if the text is not JSON, or has no valid host and port.
 */
export function parseRecord(name: string, id: string, text: string): ServiceInstance | undefined {
  // Most other values are not JSON, and throwing an exception for each would slow down writes.
  if (text.length > RECORD_CHARS_MAX || !/^\s*\{/.test(text)) return undefined
  let fields: unknown
  try {
    fields = JSON.parse(text)
  } catch {
    return undefined
  }
  if (typeof fields !== 'object' || fields === null) return undefined
  const {
    host,
    port,
    proto,
    tags,
    attrs,
    status,
    since,
    weight,
    priority,
    text: txt,
    ttl,
    agent,
  } = fields as UntrustedFields
  if (typeof host !== 'string' || host === '' || !isPort(port)) return undefined
  return {
    name,
    id,
    host: textOf(host),
    port,
    proto: proto === 'udp' ? 'udp' : 'tcp',
    tags: Array.isArray(tags) ? tags.filter((tag) => typeof tag === 'string').map(textOf) : [],
    attrs: stringsOf(attrs),
    status: isStatus(status) ? status : 'passing',
    since: textOf(since),
    weight: nonNegativeIntOr(weight, WEIGHT_DEFAULT),
    priority: nonNegativeIntOr(priority, PRIORITY_DEFAULT),
    text: textOf(txt),
    ttl: nonNegativeIntOr(ttl, 0),
    agent: textOf(agent),
    ...consulFieldsOf(fields),
    ...reasonFieldsOf(fields),
  }
}

/** The `node` and `taggedAddresses` fields. Empty ones are omitted. */
function consulFieldsOf({ node, taggedAddresses }: UntrustedFields): Pick<ServiceInstance, 'node' | 'taggedAddresses'> {
  if (typeof node !== 'string' || node === '') return {}
  const tagged = Object.entries(typeof taggedAddresses === 'object' ? (taggedAddresses ?? {}) : {}).map(
    ([tag, each]) => [textOf(tag), { address: textOf(each?.address), port: nonNegativeIntOr(each?.port, 0) }],
  )
  return { node: textOf(node), ...(tagged.length > 0 && { taggedAddresses: Object.fromEntries(tagged) }) }
}

/** The `reason` and `check` fields. Empty ones are omitted, which keeps the record of a healthy instance short. */
function reasonFieldsOf({ reason, check }: UntrustedFields): Pick<ServiceInstance, 'reason' | 'check'> {
  return {
    ...(typeof reason === 'string' && reason !== '' ? { reason: textOf(reason.slice(0, REASON_CHARS_MAX)) } : {}),
    ...(typeof check === 'string' && check !== '' ? { check: textOf(check.slice(0, REASON_CHARS_MAX)) } : {}),
  }
}

/** Formats the check and its result, or the reason for a drain, as one line. Empty if there is neither. */
export function reasonText({ reason, check }: Pick<ServiceInstance, 'reason' | 'check'>): string {
  return [check, reason].filter((part) => part !== undefined).join(': ')
}

/** The fields of a parsed record before validation. */
type UntrustedFields = { readonly [Field in keyof ServiceInstance]?: unknown }

function isStatus(status: unknown): status is InstanceStatus {
  return typeof status === 'string' && STATUSES.includes(status)
}

function nonNegativeIntOr(number: unknown, fallback: number): number {
  return Number.isInteger(number) && (number as number) >= 0 ? Math.min(number as number, INT32_MAX) : fallback
}

/** Replaces lone surrogates. JSON can hold them, but strict parsers would reject the whole response. */
function textOf(field: unknown): string {
  return typeof field === 'string' ? field.toWellFormed() : ''
}

function stringsOf(fields: unknown): Readonly<Record<string, string>> {
  if (typeof fields !== 'object' || fields === null) return {}
  return Object.fromEntries(
    Object.entries(fields)
      .filter(([, value]) => typeof value === 'string')
      .map((entry) => entry.map(textOf)),
  )
}
