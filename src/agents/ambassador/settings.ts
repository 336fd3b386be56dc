/**
 * The ambassador's settings: defaults, validation, and parsing of `NAME=ADDR` arguments.
 */
import { type LookOptions, resolveLookup } from '../../catalog/instance-list.ts'
import { CodedError } from '../../platform/coded-error.ts'

/** The codes of an AmbassadorError. A code is never reused. */
export type AmbassadorErrorCode =
  /** An invalid listener argument, timeout or limit. */
  | 'MUSTER_AMBASSADOR_BAD_SETTINGS'
  /** Listening on an address failed. */
  | 'MUSTER_AMBASSADOR_LISTEN'

export class AmbassadorError extends CodedError<AmbassadorErrorCode> {
  override readonly name = 'AmbassadorError'
}

/** Where to listen. */
export interface ListenAddress {
  /** IPv6 without brackets. */
  readonly host: string
  /** 0 picks a free port. */
  readonly port: number
}

/** A service and the fixed address for it. */
export interface ListenerSettings {
  /** Undefined if the port serves all services, by the `Host` of each request. */
  readonly service: string | undefined
  readonly listen: ListenAddress
}

/** Stands for the service of a port that serves all, in messages and metrics. */
export const ALL_SERVICES = '*'

/** The load-balancing algorithm: weighted round robin, or least connections. */
export type BalanceAlgorithm = 'round-robin' | 'least'

export interface ForwardingOptions {
  /** `round-robin` by default. */
  readonly balance?: BalanceAlgorithm | undefined
  /** The timeout for connecting to one instance. Default: 2 s. */
  readonly connectMs?: number | undefined
  /** How long a connection waits if no instance accepts it. Default: 3 s. */
  readonly waitMs?: number | undefined
  /** How long connections stay open after their instance has left the list. Default: 1 min. 0 resets them at once. */
  readonly drainMs?: number | undefined
  /** The longest backoff for a failing instance. Default: 10 s. */
  readonly backoffMsMax?: number | undefined
  /** The most connections of one listener, and the most requests in flight to one service. Default: 4,096. */
  readonly connectionsMax?: number | undefined
}

export type ForwardingSettings = { readonly [Key in keyof ForwardingOptions]-?: NonNullable<ForwardingOptions[Key]> }

const LISTENERS_MAX = 100
const DAY_MS = 86_400_000
const LISTEN_HOST_DEFAULT = '127.0.0.1'

/** @throws AmbassadorError `MUSTER_AMBASSADOR_BAD_SETTINGS` */
export function resolveForwardingOptions(options: ForwardingOptions): ForwardingSettings {
  return {
    balance: options.balance ?? 'round-robin',
    connectMs: requireInRange('the time to connect', options.connectMs ?? 2_000, 1, DAY_MS),
    waitMs: requireInRange('the time to wait', options.waitMs ?? 3_000, 0, DAY_MS),
    drainMs: requireInRange('the time to drain', options.drainMs ?? 60_000, 0, DAY_MS),
    backoffMsMax: requireInRange('the longest rest', options.backoffMsMax ?? 10_000, 1, DAY_MS),
    connectionsMax: requireInRange('the number of connections', options.connectionsMax ?? 4_096, 1, 1_000_000),
  }
}

/**
 * Parses `NAME=ADDR` arguments.
 * @throws AmbassadorError `MUSTER_AMBASSADOR_BAD_SETTINGS`; RegisterError if a service name or the lookup options are invalid.
 */
export function parseListeners(args: readonly string[], lookup: LookOptions): readonly ListenerSettings[] {
  const listeners = args.map((arg) => {
    const at = arg.indexOf('=')
    if (at < 1) throw badSettingsError(`"${arg}" is not NAME=ADDRESS: for one service alone, add --listen`)
    const service = arg.slice(0, at)
    resolveLookup(service, lookup)
    return { service, listen: parseListenAddress(arg.slice(at + 1)) }
  })
  if (listeners.length === 0)
    throw badSettingsError('no service given: expected NAME with --listen, NAME=ADDRESS, or --http for all services')
  if (listeners.length > LISTENERS_MAX)
    throw badSettingsError(`${listeners.length} services are too many: expected at most ${LISTENERS_MAX}`)
  return listeners
}

/** Reads `HOST:PORT`, or `:PORT` and `PORT` for loopback. @throws AmbassadorError `MUSTER_AMBASSADOR_BAD_SETTINGS` */
export function parseListenAddress(text: string): ListenAddress {
  const [, v6, name, digits] = /^(?:(?:\[([0-9A-Fa-f:.%\w]+)\]|([^\s:[\]/]+))?:)?(\d{1,5})$/.exec(text) ?? []
  const port = Number(digits)
  if (digits === undefined || port > 65_535) throw badSettingsError(`"${text}" is not an address: expected HOST:PORT`)
  return { host: v6 ?? name ?? LISTEN_HOST_DEFAULT, port }
}

function requireInRange(what: string, number: number, min: number, max: number): number {
  if (Number.isInteger(number) && number >= min && number <= max) return number
  throw badSettingsError(`${what} is ${number}: expected a whole number from ${min} to ${max}`)
}

function badSettingsError(message: string): AmbassadorError {
  return new AmbassadorError('MUSTER_AMBASSADOR_BAD_SETTINGS', message)
}
