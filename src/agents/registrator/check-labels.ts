/**
 * Parses a container's `SERVICE_CHECK_…` labels and variables into check options. Invalid values are ignored with a note for the log.
 */

import { RegisterError } from '../../catalog/errors.ts'
import { formatAddress, type HostPort, parseAddress } from '../../catalog/names.ts'
import { parseSeconds } from '../../platform/duration.ts'
import type { CheckOptions } from '../register/checks/check.ts'
import { type HttpCheckOptions, parseHeaderLines } from '../register/checks/http-target.ts'
import { type CheckKind, resolveTarget, usesInstanceAddress } from '../register/checks/kinds.ts'
import { PEM_START } from '../register/checks/tls-options.ts'

export interface CheckRules {
  /** The check for services that have none of their own, if any. */
  readonly defaultCheck: CheckOptions | undefined
  /** The default `deregisterAfter` in seconds. Undefined means never. */
  readonly deregisterAfter: number | undefined
  /** Whether containers may define command checks, which the agent runs. */
  readonly allowsCommands: boolean
}

/** A container's `SERVICE_…` values, keyed by the lower-case name without that prefix. */
export type ServiceMetadata = Readonly<Record<string, string>>

/** Limits in seconds on what a container may configure, since one agent checks all containers. */
const INTERVAL_S_RANGE = [1, 3_600] as const
const TIMEOUT_S_RANGE = [0.1, 60] as const
const DEREGISTER_S_MAX = 86_400
const COUNT_MAX = 1_000
const QUOTED_CHARS_MAX = 80

interface LabelContext {
  /** The label that is being parsed. */
  readonly label: string
  /** Returns the value of another label. */
  readonly settingOf: (label: string) => string | undefined
  readonly address: HostPort
  readonly allowsCommands: boolean
  readonly notes: string[]
}

interface KindLabels {
  readonly names: readonly string[]
  /** Returns undefined if the label gives no usable check. */
  parse(value: string, context: LabelContext): CheckOptions | undefined
}

/** The labels that select each kind of check. The first usable one wins. */
const KIND_LABELS: Readonly<Record<CheckKind, KindLabels>> = {
  http: { names: ['check_http', 'check_https'], parse: parseHttpLabel },
  tcp: { names: ['check_tcp'], parse: parseTcpLabel },
  grpc: { names: ['check_grpc'], parse: parseGrpcLabel },
  cmd: { names: ['check_cmd', 'check_script'], parse: parseCommandLabel },
}

/** Returns the service's own check, or undefined if it has no usable one. @param notes Collects a message for each ignored value. */
export function checkOf(
  metadata: ServiceMetadata,
  address: HostPort,
  rules: CheckRules,
  notes: string[],
): CheckOptions | undefined {
  const target = targetOf(metadata, address, rules, notes)
  if (target === undefined) return undefined
  const settings = {
    interval: readClampedSeconds(metadata, 'check_interval', INTERVAL_S_RANGE, notes),
    timeout: readClampedSeconds(metadata, 'check_timeout', TIMEOUT_S_RANGE, notes),
    deregisterAfter:
      readClampedSeconds(metadata, 'check_deregister_after', [0, DEREGISTER_S_MAX], notes) ?? rules.deregisterAfter,
    rise: readCount(metadata, 'check_rise', notes),
    fall: readCount(metadata, 'check_fall', notes),
    initialStatus: initialStatusOf(metadata, notes),
  }
  return { ...target, ...Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined)) }
}

/** Whether the metadata declares a check, even one that cannot be run. */
export function declaresCheck(metadata: ServiceMetadata): boolean {
  const labels = [...Object.values(KIND_LABELS).flatMap(({ names }) => names), 'check_ttl']
  return labels.some((label) => {
    const value = metadata[label]?.trim() ?? ''
    return value !== '' && !(['check_tcp', 'check_grpc'].includes(label) && value === 'false')
  })
}

/** The status before the first health result. Undefined if the metadata does not set it. */
export function initialStatusOf(metadata: ServiceMetadata, notes: string[]): 'passing' | 'critical' | undefined {
  const status = metadata['check_initial_status']?.trim().toLowerCase() ?? ''
  if (status === 'passing' || status === 'warning') return 'passing'
  if (status !== '' && status !== 'critical')
    notes.push(invalidValueNote('check_initial_status', metadata, 'passing or critical'))
  return status === 'critical' ? 'critical' : undefined
}

/** The default check for a service. There is none if it would probe a UDP port over TCP or HTTP. */
export function defaultCheckOf({ defaultCheck, deregisterAfter }: CheckRules, proto: string): CheckOptions | undefined {
  if (defaultCheck === undefined || (proto === 'udp' && usesInstanceAddress(defaultCheck))) return undefined
  return deregisterAfter === undefined ? defaultCheck : { ...defaultCheck, deregisterAfter }
}

function targetOf(
  metadata: ServiceMetadata,
  address: HostPort,
  { allowsCommands }: CheckRules,
  notes: string[],
): CheckOptions | undefined {
  // An empty value cancels a setting of the image.
  const settingOf = (label: string): string | undefined => metadata[label]?.trim() || undefined
  for (const { names, parse } of Object.values(KIND_LABELS)) {
    for (const label of names) {
      const value = settingOf(label)
      const options =
        value === undefined ? undefined : parse(value, { label, settingOf, address, allowsCommands, notes })
      if (options !== undefined) return options
    }
  }
  if (settingOf('check_ttl') !== undefined) notes.push('ignored: SERVICE_CHECK_TTL works only with Consul')
  return undefined
}

function parseHttpLabel(path: string, context: LabelContext): CheckOptions | undefined {
  const { label, address, notes } = context
  const http = urlOf(label === 'check_https' ? 'https' : 'http', formatAddress(address), path)
  if (/^https?:\/\//.test(http) && URL.canParse(http)) return withRequestOptions({ http }, context)
  // The value may contain credentials, so it is not quoted.
  notes.push(`ignored: SERVICE_${label.toUpperCase()} is neither a path nor a URL`)
  return undefined
}

function parseTcpLabel(tcp: string): CheckOptions | undefined {
  if (tcp === 'false') return undefined
  // As with Consul, any other value that is not an address means true.
  return { tcp: parseAddress(tcp.startsWith(':') ? `127.0.0.1${tcp}` : tcp) === undefined ? 'true' : tcp }
}

function parseGrpcLabel(grpc: string, context: LabelContext): CheckOptions | undefined {
  const check = grpc === 'false' ? undefined : validCheck(context.label, () => ({ grpc }), context)
  return check && withRequestOptions(check, context)
}

function parseCommandLabel(
  command: string,
  { address, allowsCommands, notes }: LabelContext,
): CheckOptions | undefined {
  if (allowsCommands) {
    return { cmd: command.replaceAll('$SERVICE_IP', address.host).replaceAll('$SERVICE_PORT', String(address.port)) }
  }
  const note = 'ignored: its check is a command, which needs --allow-cmd-checks'
  if (!notes.includes(note)) notes.push(note)
  return undefined
}

/** Adds the options of an HTTP or gRPC request. An invalid option is dropped, but the check stays, and fails if it needed that option. */
function withRequestOptions(check: CheckOptions, context: LabelContext): CheckOptions {
  const { settingOf, allowsCommands } = context
  const method = (text: string): HttpCheckOptions => {
    // A container also chooses the URL, so it must not be able to make the agent send modifying requests.
    if (allowsCommands || /^(get|head|options)$/i.test(text)) return { method: text }
    throw badSettingsError('a method other than GET, HEAD or OPTIONS needs --allow-cmd-checks')
  }
  const readers: Readonly<Record<string, (text: string) => HttpCheckOptions>> = {
    check_http_method: method,
    check_https_method: method,
    check_headers: (text) => ({ headers: parseHeaderLines(text.split(/\r?\n/)) }),
    check_user: (user) => ({ user }),
    check_status: (status) => ({ status }),
    check_tls_server_name: (serverName) => ({ serverName }),
    check_tls_skip_verify: (text) => (/^(false|0|no)$/i.test(text) ? {} : { skipVerify: true }),
    check_tls_ca: (ca) => {
      if (ca.includes(PEM_START)) return { ca }
      throw badSettingsError('expected the certificate itself, in PEM: containers cannot name files of this machine')
    },
  }
  let options = check
  for (const [label, read] of Object.entries(readers)) {
    const text = settingOf(label)
    if (text !== undefined) options = validCheck(label, () => ({ ...options, ...read(text) }), context) ?? options
  }
  return options
}

/** Returns the check that `build` makes of a label. If it is not valid, notes why and returns undefined. */
function validCheck(
  label: string,
  build: () => CheckOptions,
  { address, notes }: LabelContext,
): CheckOptions | undefined {
  try {
    const check = build()
    resolveTarget(check, address)
    return check
  } catch (error) {
    if (!(error instanceof RegisterError)) throw error
    notes.push(`ignored: SERVICE_${label.toUpperCase()}: ${error.message}`)
    return undefined
  }
}

function badSettingsError(why: string): RegisterError {
  return new RegisterError('MUSTER_REGISTER_BAD_SETTINGS', why)
}

function readClampedSeconds(
  metadata: ServiceMetadata,
  key: string,
  [min, max]: readonly [number, number],
  notes: string[],
): number | undefined {
  if ((metadata[key] ?? '') === '') return undefined
  const settingOf = parseSeconds(metadata[key] ?? '')
  if (settingOf === undefined) notes.push(invalidValueNote(key, metadata, 'a duration such as 15s'))
  if (settingOf === undefined || (settingOf >= min && settingOf <= max)) return settingOf
  const clamped = Math.min(max, Math.max(min, settingOf))
  notes.push(`SERVICE_${key.toUpperCase()} is ${settingOf} s: using ${clamped} s`)
  return clamped
}

function readCount(metadata: ServiceMetadata, key: string, notes: string[]): number | undefined {
  const text = metadata[key]?.trim() ?? ''
  if (text === '') return undefined
  const count = /^\d+$/.test(text) ? Number(text) : 0
  if (count >= 1 && count <= COUNT_MAX) return count
  notes.push(invalidValueNote(key, metadata, `1 to ${COUNT_MAX}`))
  return undefined
}

function invalidValueNote(key: string, metadata: ServiceMetadata, expected: string): string {
  const quoted = JSON.stringify((metadata[key] ?? '').slice(0, QUOTED_CHARS_MAX))
  return `ignored: SERVICE_${key.toUpperCase()} is ${quoted}: expected ${expected}`
}

function urlOf(scheme: string, address: string, path: string): string {
  return path.includes('://') ? path : `${scheme}://${address}${path.startsWith('/') ? '' : '/'}${path}`
}
