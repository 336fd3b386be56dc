/**
 * A file of services in YAML, TOML or JSON.
 *
 * Owns: reading it and checking every field. Leaves to others: defaults and bounds (service), following changes (the command).
 *
 * ```yaml
 * services:
 *   - name: web
 *     port: 8080
 *     tags: [v2]
 *     check: { http: /health, interval: 5s }
 * ```
 */

import { TomlError } from 'smol-toml'
import { type Document, isPair, isScalar, Scalar, visit } from 'yaml'
import { RegisterError } from '../../catalog/errors.ts'
import { formatAddress, parseAddress } from '../../catalog/names.ts'
import { parseSeconds } from '../../platform/duration.ts'
import { JsonTokens } from '../../platform/json-tokens.ts'
import { readTextFile } from '../../platform/text-file.ts'
import { parseToml } from '../../platform/toml-text.ts'
import { readYaml } from '../../platform/yaml-text.ts'
import type { CheckOptions } from './checks/check.ts'
import { HTTP_OPTIONS, type HttpCheckOptions } from './checks/http-target.ts'
import { type AddressChoice, isChosen } from './own-address.ts'
import { keyOfInstance, type Service, type ServiceOptions, settleService } from './service.ts'

const SERVICES_MAX = 10_000
const JSON_TOKENS_MAX = 100 * SERVICES_MAX

/** Fields whose values are text for others to read. */
const WRITTEN: ReadonlySet<unknown> = new Set(['attrs', 'tags', 'headers'])

type Fields = Readonly<Record<string, unknown>>

/**
 * The services of a file, settled.
 *
 * @param ttl whole seconds
 * @param choice for those that say nothing of their address
 * @throws RegisterError `MUSTER_REGISTER_BAD_FILE`
 */
export async function readServices(
  path: string,
  ttl: number,
  hostName?: string,
  choice: AddressChoice = {},
): Promise<readonly Service[]> {
  try {
    const services = servicesIn(parse(path, readTextFile(path))).map((options) => {
      const isPlaced = options.host !== undefined || isChosen(options)
      return settleService(
        isPlaced ? options : { ...options, interface: choice.interface, subnet: choice.subnet },
        ttl,
        hostName,
      )
    })
    return withDistinctIds(services)
  } catch (error) {
    if (!(error instanceof Error)) throw error
    throw new RegisterError(
      'MUSTER_REGISTER_BAD_FILE',
      `cannot read the services in "${path}": ${error.message}`,
      error,
    )
  }
}

function parse(path: string, text: string): unknown {
  const name = path.toLowerCase()
  if (name.endsWith('.toml')) return readToml(text)
  if (name.endsWith('.json')) return readJson(text)
  // `<<: *common` is of YAML 1.1, and still what people write.
  const document = readYaml(text, { merge: true })
  keepAsWritten(document)
  return document.toJS()
}

/** The parser draws the place, over several lines. Those may hold the secret of a check, so its error is not kept as the cause. */
function readToml(text: string): unknown {
  try {
    return parseToml(text)
  } catch (error) {
    if (!(error instanceof TomlError)) throw error
    throw new Error(`line ${error.line}: ${error.message.split('\n', 1)}`)
  }
}

/** The same for JSON, whose parser quotes the text around the mistake. */
function readJson(text: string): unknown {
  if (new JsonTokens(text).exceed(JSON_TOKENS_MAX))
    throw new Error(`there are more than ${JSON_TOKENS_MAX} tokens; is it the right file? If so, split it`)
  try {
    return parseJson(text)
  } catch (error) {
    if (error instanceof RangeError) throw new Error('lists or maps are nested too deeply; is it the right file?')
    if (!(error instanceof SyntaxError)) throw error
    throw new Error(error.message.replace(/, (\.\.\.)?".*"(\.\.\.)? is not valid JSON$/s, ' in JSON'))
  }
}

function isWritten(node: unknown): boolean {
  return isPair(node) && isScalar(node.key) && WRITTEN.has(node.key.value)
}

/** YAML makes 1.1 of 1.10, 7 of 007, and true of True. */
function keepAsWritten(document: Document): void {
  visit(document, {
    Scalar: (_, { value, source }, path) => {
      const isOther = value === null || typeof value === 'number' || typeof value === 'boolean'
      // A new one: through an alias, the same one may have to be a number elsewhere.
      return isOther && source !== undefined && path.some(isWritten) ? new Scalar(source) : undefined
    },
  })
}

/** The same for JSON. */
function parseJson(text: string): unknown {
  const written = new WeakMap<object, Map<string, string>>()
  return JSON.parse(text, function (this: object, key: string, value: unknown, context?: { readonly source?: string }) {
    if (typeof value === 'number' && context?.source !== undefined) {
      written.set(this, (written.get(this) ?? new Map()).set(key, context.source))
    } else if (WRITTEN.has(key) && typeof value === 'object' && value !== null) {
      Object.assign(value, Object.fromEntries(written.get(value) ?? []))
    }
    return value
  })
}

function servicesIn(document: unknown): readonly ServiceOptions[] {
  const list = Array.isArray(document) ? document : isFields(document) ? document['services'] : undefined
  if (!Array.isArray(list)) throw new Error('expected a list "services"')
  if (list.length > SERVICES_MAX) throw new Error(`it has more than ${SERVICES_MAX} services`)
  return list.map((item, at) => {
    if (!isFields(item)) throw new Error(`services[${at}] is not a map of fields`)
    return serviceIn(item, `services[${at}]`)
  })
}

const SERVICE_FIELDS = [
  'name',
  'port',
  'host',
  'interface',
  'subnet',
  'id',
  'proto',
  'tags',
  'attrs',
  'weight',
  'priority',
  'text',
  'exposedPort',
]

function serviceIn(fields: Fields, where: string): ServiceOptions {
  refuseUnknown(fields, [...SERVICE_FIELDS, 'check'], where)
  const text = (name: string): string | undefined => typed(fields, name, 'string', where)
  const number = (name: string): number | undefined => typed(fields, name, 'number', where)
  const name = text('name')
  const port = number('port') ?? parseAddress(text('host') ?? '')?.port
  if (name === undefined || port === undefined) throw new Error(`${where} needs a name and a port`)
  const proto = text('proto')
  if (proto !== undefined && proto !== 'tcp' && proto !== 'udp') throw new Error(`${where}.proto must be tcp or udp`)
  const { check } = fields
  return {
    name,
    port,
    ...given({ host: text('host'), id: text('id'), proto, text: text('text') }),
    ...given({ interface: text('interface'), subnet: text('subnet') }),
    ...given({ weight: number('weight'), priority: number('priority'), exposedPort: number('exposedPort') }),
    ...given({ tags: tagsIn(fields['tags'], where), attrs: textsIn(fields['attrs'], `${where}.attrs`) }),
    ...(check === undefined ? {} : { check: checkIn(check, `${where}.check`) }),
  }
}

const CHECK_FIELDS = [
  ...['http', 'tcp', 'cmd', 'interval', 'timeout', 'rise', 'fall'],
  ...['initialStatus', 'initial-status', 'deregisterAfter', 'deregister-after'],
  ...HTTP_OPTIONS,
]

function checkIn(check: unknown, where: string): CheckOptions | string {
  if (typeof check === 'string') return check
  if (!isFields(check)) throw new Error(`${where} is not a check`)
  refuseUnknown(check, CHECK_FIELDS, where)
  const seconds = (name: string): number | undefined => secondsIn(check, name, where)
  const number = (name: string): number | undefined => typed(check, name, 'number', where)
  const { tcp } = check
  if (tcp !== undefined && typeof tcp !== 'string' && typeof tcp !== 'boolean')
    throw new Error(`${where}.tcp is not an address`)
  return {
    ...given({ http: typed(check, 'http', 'string', where), cmd: typed(check, 'cmd', 'string', where), tcp }),
    ...given({
      interval: seconds('interval'),
      timeout: seconds('timeout'),
      rise: number('rise'),
      fall: number('fall'),
    }),
    ...given({
      initialStatus: initialStatusIn(check, where),
      deregisterAfter: seconds('deregisterAfter') ?? seconds('deregister-after'),
    }),
    ...httpOptionsIn(check, where),
  }
}

function httpOptionsIn(check: Fields, where: string): HttpCheckOptions {
  const text = (name: string): string | undefined => typed(check, name, 'string', where)
  return given({
    ...{ method: text('method'), user: text('user'), serverName: text('serverName'), ca: text('ca') },
    headers: textsIn(check['headers'], `${where}.headers`),
    // A number, a text, or a list of them.
    status: check['status'] === undefined ? undefined : String(check['status']),
    skipVerify: typed(check, 'skipVerify', 'boolean', where),
  })
}

function initialStatusIn(check: Fields, where: string): 'passing' | 'critical' | undefined {
  const status = check['initialStatus'] ?? check['initial-status']
  if (status === undefined || status === 'passing' || status === 'critical') return status
  throw new Error(`${where}.initialStatus must be passing or critical`)
}

function secondsIn(fields: Fields, name: string, where: string): number | undefined {
  const value = fields[name]
  const seconds = typeof value === 'string' ? parseSeconds(value) : value
  if (seconds === undefined && value === undefined) return undefined
  if (typeof seconds !== 'number')
    throw new Error(`${where}.${name} is not a duration: expected seconds, or a value like 500ms, 15s or 2m`)
  return seconds
}

function tagsIn(tags: unknown, where: string): readonly string[] | undefined {
  if (tags === undefined) return undefined
  if (Array.isArray(tags) && tags.every((tag) => typeof tag === 'string')) return tags
  throw new Error(`${where}.tags is not a list of strings`)
}

function textsIn(map: unknown, where: string): Readonly<Record<string, string>> | undefined {
  if (map === undefined) return undefined
  if (!isFields(map)) throw new Error(`${where} is not a map`)
  return Object.fromEntries(
    Object.entries(map).map(([name, value]) => {
      if (typeof value === 'object' && value !== null) throw new Error(`${where}.${name} is not a string`)
      return [name, String(value ?? '')]
    }),
  )
}

function typed(fields: Fields, name: string, type: 'string', where: string): string | undefined
function typed(fields: Fields, name: string, type: 'number', where: string): number | undefined
function typed(fields: Fields, name: string, type: 'boolean', where: string): boolean | undefined
function typed(fields: Fields, name: string, type: string, where: string): unknown {
  const value = fields[name]
  if (value === undefined || typeof value === type) return value
  throw new Error(`${where}.${name} is not a ${type}`)
}

function refuseUnknown(fields: Fields, known: readonly string[], where: string): void {
  const unknown = Object.keys(fields).find((name) => !known.includes(name))
  if (unknown !== undefined)
    throw new Error(`${where} has the unknown field "${unknown}": expected some of ${known.join(', ')}`)
}

/** Without what is undefined. */
function given<T extends object>(fields: T): { [Name in keyof T]?: Exclude<T[Name], undefined> } {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as {
    [Name in keyof T]?: Exclude<T[Name], undefined>
  }
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function withDistinctIds(services: readonly Service[]): readonly Service[] {
  const byKey = new Map<string, Service>()
  for (const given of services) {
    const { fallbackId: id, ...rest } = given
    const first = byKey.get(keyOfInstance(given.instance))
    const collides =
      id !== undefined && first !== undefined && formatAddress(first.instance) !== formatAddress(given.instance)
    const service = collides ? { ...rest, instance: { ...rest.instance, id } } : given
    const key = keyOfInstance(service.instance)
    if (byKey.has(key)) throw new Error(`"${key}" is listed twice: give one of them another id`)
    byKey.set(key, service)
  }
  return [...byKey.values()]
}
