/**
 * Parses the JSON bodies of Consul's agent API.
 *
 * Like Consul, it ignores the case of field names and the underscores in them. Clients send null, zero or an empty value for a field that
 * is not set. Unknown fields are ignored, but a feature that muster lacks is refused: the program would run without it and never know.
 */

import * as v from 'valibot'
import { parseDurationMs } from '../../platform/duration.ts'
import { COUNT, isRecord, parseWith, RECORD, recordOf } from '../../platform/schema.ts'
import { Refusal } from './refusal.ts'

const CHECKS_MAX = 16

function isUnset(value: unknown): boolean {
  return !value || (typeof value === 'object' && Object.keys(value).length === 0)
}

/** An object as Go decodes it. The output has the names of `entries`, and lacks the fields that are not set. */
function goStruct<Entries extends v.ObjectEntries>(entries: Entries) {
  const fold = (name: string): string => name.replaceAll('_', '').toLowerCase()
  const names = new Map(Object.keys(entries).map((name) => [fold(name), name]))
  const normalize = (fields: Readonly<Record<string, unknown>>): Record<string, unknown> =>
    Object.fromEntries(
      Object.entries(fields).flatMap(([name, value]) => (isUnset(value) ? [] : [[names.get(fold(name)), value]])),
    )
  return v.pipe(RECORD, v.transform(normalize), v.object(entries))
}

function unsupported(advice: string) {
  return v.optional(v.never(advice))
}

const TEXT = v.optional(v.string())
const FLAG = v.optional(v.boolean())
const STATUS = v.picklist(['passing', 'warning', 'critical'])
/** In milliseconds. Go writes a duration either as text or as nanoseconds. */
const DURATION = v.optional(
  v.pipe(
    v.union([v.string(), COUNT], 'expected a duration such as 10s'),
    v.transform((given) => (typeof given === 'number' ? given / 1e6 : parseDurationMs(given))),
    v.number('expected a duration such as 10s'),
  ),
)

const NO_COMMANDS = unsupported('the proxy runs no commands: use "muster register"')
const OTHER_KIND = unsupported('not supported: use HTTP, TCP, GRPC or TTL')
const NO_MESH = 'muster has no service mesh: leave it out'
const NO_TENANTS = v.optional(v.literal('default', 'muster has only "default": leave it out'))

const CHECK = goStruct({
  CheckID: TEXT,
  Name: TEXT,
  Notes: TEXT,
  Status: v.optional(STATUS),
  HTTP: TEXT,
  TCP: TEXT,
  GRPC: TEXT,
  TTL: DURATION,
  Interval: DURATION,
  Timeout: DURATION,
  DeregisterCriticalServiceAfter: DURATION,
  SuccessBeforePassing: v.optional(COUNT),
  FailuresBeforeCritical: v.optional(COUNT),
  Method: TEXT,
  Header: v.optional(recordOf(v.string(), v.array(v.string()))),
  GRPCUseTLS: FLAG,
  TLSServerName: TEXT,
  TLSSkipVerify: FLAG,
  Script: NO_COMMANDS,
  Args: NO_COMMANDS,
  ScriptArgs: NO_COMMANDS,
  DockerContainerID: NO_COMMANDS,
  UDP: OTHER_KIND,
  H2PING: OTHER_KIND,
  OSService: OTHER_KIND,
  AliasNode: OTHER_KIND,
  AliasService: OTHER_KIND,
  Body: unsupported('a check sends no body: leave it out'),
  TCPUseTLS: unsupported('a TCP check only connects: leave it out'),
})

const SERVICE = goStruct({
  Name: v.string(),
  ID: TEXT,
  Address: TEXT,
  Port: v.number(),
  Tags: v.optional(v.array(v.string()), []),
  Meta: v.optional(recordOf(v.string(), v.string()), {}),
  TaggedAddresses: v.optional(recordOf(v.string(), goStruct({ Address: v.string(), Port: v.optional(COUNT, 0) }))),
  Weights: v.optional(goStruct({ Passing: v.optional(COUNT) })),
  Check: v.optional(CHECK),
  Checks: v.optional(v.pipe(v.array(CHECK), v.maxLength(CHECKS_MAX, `at most ${CHECKS_MAX} are allowed`)), []),
  Kind: unsupported(NO_MESH),
  // An empty `SidecarService` asks for a sidecar with all defaults.
  Connect: v.optional(v.custom((fields) => isRecord(fields) && !Object.values(fields).some(Boolean), NO_MESH)),
  Namespace: NO_TENANTS,
  Partition: NO_TENANTS,
})

const CHECK_UPDATE = goStruct({ Status: STATUS, Output: v.optional(v.string(), '') })

export type ServiceBody = v.InferOutput<typeof SERVICE>
export type CheckBody = v.InferOutput<typeof CHECK>

/** @throws Refusal */
export function parseServiceBody(text: string): ServiceBody {
  return parseBody(SERVICE, text)
}

/** @throws Refusal */
export function parseCheckUpdate(text: string): v.InferOutput<typeof CHECK_UPDATE> {
  return parseBody(CHECK_UPDATE, text)
}

function parseBody<T>(schema: v.GenericSchema<unknown, T>, text: string): T {
  try {
    return parseWith(v.pipe(v.string(), v.parseJson({}, 'the body is not JSON'), schema), text)
  } catch (error) {
    throw error instanceof RangeError ? new Refusal('invalid', error.message) : error
  }
}
