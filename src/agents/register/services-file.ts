/**
 * Reads and validates a file of services in YAML, TOML or JSON. `service.ts` applies the defaults.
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
import * as v from 'valibot'
import { type Document, isPair, isScalar, Scalar, visit } from 'yaml'
import { RegisterError } from '../../catalog/errors.ts'
import { formatAddress, parseAddress } from '../../catalog/names.ts'
import { parseSeconds } from '../../platform/duration.ts'
import { JsonTokens } from '../../platform/json-tokens.ts'
import { isRecord, parseWith, recordOf, strictObject } from '../../platform/schema.ts'
import { readTextFile } from '../../platform/text-file.ts'
import { parseToml } from '../../platform/toml-text.ts'
import { readYaml } from '../../platform/yaml-text.ts'
import type { CheckOptions } from './checks/check.ts'
import type { CheckKind } from './checks/kinds.ts'
import { type AddressFilter, hasAddressFilter } from './own-address.ts'
import { keyOfInstance, resolveService, type Service, type ServiceOptions } from './service.ts'

const SERVICES_MAX = 10_000
const JSON_TOKENS_MAX = 100 * SERVICES_MAX

/** Fields whose values are kept exactly as written, even if they look like numbers or booleans. */
const VERBATIM_FIELDS: ReadonlySet<unknown> = new Set(['attrs', 'tags', 'headers'])

const STRING = v.exactOptional(v.string())
const NUMBER = v.exactOptional(v.number())
const INVALID_DURATION_MESSAGE = 'expected a duration: seconds, or a value like 500ms, 15s or 2m'
const SECONDS = v.exactOptional(
  v.union(
    [v.number(), v.pipe(v.string(), v.transform(parseSeconds), v.number(INVALID_DURATION_MESSAGE))],
    INVALID_DURATION_MESSAGE,
  ),
)
const STATUS = v.exactOptional(v.picklist(['passing', 'critical']))
const SCALAR = v.nullable(v.union([v.string(), v.number(), v.boolean()], 'expected a string'), '')
const STRINGS = v.exactOptional(recordOf(v.string(), v.pipe(SCALAR, v.toString())))

const CHECK_KINDS = {
  http: STRING,
  tcp: v.exactOptional(v.union([v.string(), v.boolean()], 'expected an address')),
  grpc: v.exactOptional(v.union([v.string(), v.boolean()], 'expected true, HOST:PORT or /SERVICE')),
  cmd: STRING,
} satisfies Record<CheckKind, v.GenericSchema>

const CHECK = v.pipe(
  strictObject({
    ...CHECK_KINDS,
    interval: SECONDS,
    timeout: SECONDS,
    rise: NUMBER,
    fall: NUMBER,
    initialStatus: STATUS,
    'initial-status': STATUS,
    deregisterAfter: SECONDS,
    'deregister-after': SECONDS,
    method: STRING,
    headers: STRINGS,
    user: STRING,
    // A number, a string, or a list of them.
    status: v.exactOptional(v.pipe(v.unknown(), v.toString())),
    serverName: STRING,
    ca: STRING,
    skipVerify: v.exactOptional(v.boolean()),
  }),
  v.transform(
    ({ 'initial-status': initialStatus, 'deregister-after': deregisterAfter, ...check }): CheckOptions => ({
      ...(initialStatus !== undefined && { initialStatus }),
      ...(deregisterAfter !== undefined && { deregisterAfter }),
      ...check,
    }),
  ),
)

const SERVICE = strictObject({
  name: STRING,
  port: NUMBER,
  host: STRING,
  interface: STRING,
  subnet: STRING,
  id: STRING,
  proto: v.exactOptional(v.picklist(['tcp', 'udp'])),
  tags: v.exactOptional(v.array(v.string())),
  attrs: STRINGS,
  weight: NUMBER,
  priority: NUMBER,
  text: STRING,
  exposedPort: NUMBER,
  check: v.exactOptional(v.lazy((check) => (typeof check === 'string' ? v.string() : CHECK))),
})

/**
 * Reads the services of a file and applies the defaults.
 *
 * @param ttl Whole seconds.
 * @param addressFilter Applies to services without a host, interface or subnet.
 * @throws RegisterError `MUSTER_REGISTER_BAD_FILE`
 */
export async function readServices(
  path: string,
  ttl: number,
  hostName?: string,
  addressFilter: AddressFilter = {},
): Promise<readonly Service[]> {
  try {
    const services = servicesIn(parse(path, readTextFile(path))).map((options) => {
      const hasOwnAddress = options.host !== undefined || hasAddressFilter(options)
      return resolveService(
        hasOwnAddress ? options : { ...options, interface: addressFilter.interface, subnet: addressFilter.subnet },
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
  // Merge keys (`<<: *common`) belong to YAML 1.1, but are still widely used.
  const document = readYaml(text, { merge: true })
  keepScalarsVerbatim(document)
  return document.toJS()
}

/** The parser's error quotes nearby lines, which may contain a check's secret. So only its first line is kept, and no cause. */
function readToml(text: string): unknown {
  try {
    return parseToml(text)
  } catch (error) {
    if (!(error instanceof TomlError)) throw error
    throw new Error(`line ${error.line}: ${error.message.split('\n', 1)}`)
  }
}

/** Parses JSON. The source text that a syntax error quotes is removed, since it may contain a secret. */
function readJson(text: string): unknown {
  if (new JsonTokens(text).hasMoreThan(JSON_TOKENS_MAX))
    throw new Error(`there are more than ${JSON_TOKENS_MAX} tokens; is it the right file? If so, split it`)
  try {
    return parseJson(text)
  } catch (error) {
    if (error instanceof RangeError) throw new Error('lists or maps are nested too deeply; is it the right file?')
    if (!(error instanceof SyntaxError)) throw error
    throw new Error(error.message.replace(/, (\.\.\.)?".*"(\.\.\.)? is not valid JSON$/s, ' in JSON'))
  }
}

function isVerbatimField(node: unknown): boolean {
  return isPair(node) && isScalar(node.key) && VERBATIM_FIELDS.has(node.key.value)
}

/** Keeps the source text of scalars in verbatim fields. YAML would turn 1.10 into 1.1, 007 into 7, and True into true. */
function keepScalarsVerbatim(document: Document): void {
  visit(document, {
    Scalar: (_, { value, source }, path) => {
      const isNonString = value === null || typeof value === 'number' || typeof value === 'boolean'
      // Replace the node instead of changing it, because an alias may use it as a number elsewhere.
      return isNonString && source !== undefined && path.some(isVerbatimField) ? new Scalar(source) : undefined
    },
  })
}

/** Parses JSON, and keeps the source text of numbers in verbatim fields. */
function parseJson(text: string): unknown {
  const numberSources = new WeakMap<object, Map<string, string>>()
  return JSON.parse(text, function (this: object, key: string, value: unknown, context?: { readonly source?: string }) {
    if (typeof value === 'number' && context?.source !== undefined) {
      numberSources.set(this, (numberSources.get(this) ?? new Map()).set(key, context.source))
    } else if (VERBATIM_FIELDS.has(key) && typeof value === 'object' && value !== null) {
      Object.assign(value, Object.fromEntries(numberSources.get(value) ?? []))
    }
    return value
  })
}

function servicesIn(document: unknown): readonly ServiceOptions[] {
  const list = Array.isArray(document) ? document : isRecord(document) ? document['services'] : undefined
  if (!Array.isArray(list)) throw new Error('expected a list "services"')
  if (list.length > SERVICES_MAX) throw new Error(`it has more than ${SERVICES_MAX} services`)
  return list.map((item, at) => {
    const fields = parseWith(SERVICE, item, `services[${at}]`)
    const { name, port = parseAddress(fields.host ?? '')?.port } = fields
    if (name === undefined || port === undefined) throw new Error(`services[${at}] needs a name and a port`)
    return { ...fields, name, port }
  })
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
