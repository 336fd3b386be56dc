/**
 * `SERVICE_CHECK_…`: how a container asks to be checked. Pure.
 *
 * Owns: reading these values. What cannot be read is named and left out.
 */

import { RegisterError } from '../../catalog/errors.ts'
import { formatAddress, type HostPort, parseAddress } from '../../catalog/names.ts'
import { parseSeconds } from '../../platform/duration.ts'
import type { CheckOptions } from '../register/checks/check.ts'
import {
  type HttpCheckOptions,
  PEM_START,
  parseHeaderLines,
  resolveHttpTarget,
} from '../register/checks/http-target.ts'

export interface CheckRules {
  /** For services that have no check of their own; undefined: none. */
  readonly checkDefault: CheckOptions | undefined
  /** For checks that do not say it, seconds; undefined: never. */
  readonly deregisterAfter: number | undefined
  /** Whether containers may have the agent run commands. */
  readonly allowsCommands: boolean
}

/** What a container says, by the part of the name behind `SERVICE_`, in lower case. */
export type Metadata = Readonly<Record<string, string>>

/** Bounds of what containers may ask of the agent that checks all of them. Seconds. */
const INTERVAL_S = [1, 3_600] as const
const TIMEOUT_S = [0.1, 60] as const
const DEREGISTER_S_MAX = 86_400
const COUNT_MAX = 1_000
const SAID_CHARS_MAX = 80

/** The check that a service asks for itself; undefined: none, or none that can be done. @param notes takes what is left out, and why. */
export function checkOf(
  metadata: Metadata,
  own: HostPort,
  rules: CheckRules,
  notes: string[],
): CheckOptions | undefined {
  const target = targetOf(metadata, own, rules, notes)
  if (target === undefined) return undefined
  const times = {
    interval: bounded(metadata, 'check_interval', INTERVAL_S, notes),
    timeout: bounded(metadata, 'check_timeout', TIMEOUT_S, notes),
    deregisterAfter: bounded(metadata, 'check_deregister_after', [0, DEREGISTER_S_MAX], notes) ?? rules.deregisterAfter,
    rise: countIn(metadata, 'check_rise', notes),
    fall: countIn(metadata, 'check_fall', notes),
    initialStatus: initialStatusOf(metadata, notes),
  }
  return { ...target, ...Object.fromEntries(Object.entries(times).filter(([, value]) => value !== undefined)) }
}

/** Whether it names a check, even one that cannot be run. */
export function asksForCheck(metadata: Metadata): boolean {
  const kinds = ['http', 'https', 'tcp', 'cmd', 'script', 'ttl']
  return kinds.some((kind) => {
    const value = metadata[`check_${kind}`]?.trim() ?? ''
    return value !== '' && !(kind === 'tcp' && value === 'false')
  })
}

/** The status until something is known of its health; undefined: it does not say. */
export function initialStatusOf(metadata: Metadata, notes: string[]): 'passing' | 'critical' | undefined {
  const status = metadata['check_initial_status']?.trim().toLowerCase() ?? ''
  if (status === 'passing' || status === 'warning') return 'passing'
  if (status !== '' && status !== 'critical')
    notes.push(unread('check_initial_status', metadata, 'passing or critical'))
  return status === 'critical' ? 'critical' : undefined
}

/** The check for all, but of an address where nobody would answer it. */
export function defaultCheckOf({ checkDefault, deregisterAfter }: CheckRules, proto: string): CheckOptions | undefined {
  const isAtOwnAddress = checkDefault?.tcp === true || checkDefault?.http?.startsWith('/') === true
  if (checkDefault === undefined || (proto === 'udp' && isAtOwnAddress)) return undefined
  return deregisterAfter === undefined ? checkDefault : { ...checkDefault, deregisterAfter }
}

function targetOf(
  metadata: Metadata,
  own: HostPort,
  { allowsCommands }: CheckRules,
  notes: string[],
): CheckOptions | undefined {
  // An empty value takes back what the image asks for.
  const given = (key: string): string | undefined => metadata[key]?.trim() || undefined
  for (const scheme of ['http', 'https'] as const) {
    const path = given(`check_${scheme}`)
    if (path === undefined) continue
    const http = urlOf(scheme, formatAddress(own), path)
    if (/^https?:\/\//.test(http) && URL.canParse(http)) {
      return { http, ...httpOptionsOf(given, { http, own, allowsCommands }, notes) }
    }
    // It may hold a login, so it is not repeated.
    notes.push(`ignored: SERVICE_CHECK_${scheme.toUpperCase()} is neither a path nor a URL`)
  }
  const tcp = given('check_tcp')
  // Consul's users write anything for yes.
  if (tcp !== undefined && tcp !== 'false') {
    return { tcp: parseAddress(tcp.startsWith(':') ? `127.0.0.1${tcp}` : tcp) === undefined ? 'true' : tcp }
  }
  const command = given('check_cmd') ?? given('check_script')
  if (command !== undefined && allowsCommands) {
    return { cmd: command.replaceAll('$SERVICE_IP', own.host).replaceAll('$SERVICE_PORT', String(own.port)) }
  }
  if (command !== undefined) notes.push('ignored: its check is a command, which needs --allow-cmd-checks')
  if (given('check_ttl') !== undefined) notes.push('ignored: SERVICE_CHECK_TTL works only with Consul')
  return undefined
}

/** An option that cannot be used is left out by itself: the check stays, and fails if it needed that. */
function httpOptionsOf(
  given: (key: string) => string | undefined,
  { http, own, allowsCommands }: { readonly http: string; readonly own: HostPort; readonly allowsCommands: boolean },
  notes: string[],
): HttpCheckOptions {
  const method = (text: string): HttpCheckOptions => {
    // A container chooses the address too, and must not make the agent change something there.
    if (allowsCommands || /^(get|head|options)$/i.test(text)) return { method: text }
    throw refused('a method other than GET, HEAD or OPTIONS needs --allow-cmd-checks')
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
      throw refused('expected the certificate itself, in PEM: containers cannot name files of this machine')
    },
  }
  let options: HttpCheckOptions = {}
  for (const [key, read] of Object.entries(readers)) {
    const text = given(key)
    if (text === undefined) continue
    try {
      const more = { ...options, ...read(text) }
      resolveHttpTarget(http, more, own)
      options = more
    } catch (error) {
      if (!(error instanceof RegisterError)) throw error
      notes.push(`ignored: SERVICE_${key.toUpperCase()}: ${error.message}`)
    }
  }
  return options
}

function refused(why: string): RegisterError {
  return new RegisterError('MUSTER_REGISTER_BAD_SETTINGS', why)
}

function bounded(
  metadata: Metadata,
  key: string,
  [min, max]: readonly [number, number],
  notes: string[],
): number | undefined {
  if ((metadata[key] ?? '') === '') return undefined
  const given = parseSeconds(metadata[key] ?? '')
  if (given === undefined) notes.push(unread(key, metadata, 'a duration such as 15s'))
  if (given === undefined || (given >= min && given <= max)) return given
  const taken = Math.min(max, Math.max(min, given))
  notes.push(`SERVICE_${key.toUpperCase()} is ${given} s: using ${taken} s`)
  return taken
}

function countIn(metadata: Metadata, key: string, notes: string[]): number | undefined {
  const text = metadata[key]?.trim() ?? ''
  if (text === '') return undefined
  const count = /^\d+$/.test(text) ? Number(text) : 0
  if (count >= 1 && count <= COUNT_MAX) return count
  notes.push(unread(key, metadata, `1 to ${COUNT_MAX}`))
  return undefined
}

function unread(key: string, metadata: Metadata, expected: string): string {
  const said = JSON.stringify((metadata[key] ?? '').slice(0, SAID_CHARS_MAX))
  return `ignored: SERVICE_${key.toUpperCase()} is ${said}: expected ${expected}`
}

function urlOf(scheme: string, address: string, path: string): string {
  return path.includes('://') ? path : `${scheme}://${address}${path.startsWith('/') ? '' : '/'}${path}`
}
