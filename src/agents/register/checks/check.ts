/**
 * The definition of a health check: its types, defaults, validation and text syntax.
 *
 * `http-check.ts`, `tcp-check.ts` and `command-check.ts` run the probes, and `rise-fall.ts` turns their results into a status.
 */
import { RegisterError } from '../../../catalog/errors.ts'
import { type HostPort, parseAddress } from '../../../catalog/names.ts'
import type { Diagnosis } from '../../../platform/public-reason.ts'
import { HTTP_OPTIONS, type HttpCheckOptions, type HttpTarget, resolveHttpTarget } from './http-target.ts'

/** The result of one probe. */
export interface CheckResult extends Diagnosis {
  readonly status: 'passing' | 'warning' | 'critical'
}

export type CheckTarget =
  | HttpTarget
  | { readonly kind: 'tcp'; readonly host: string; readonly port: number }
  | { readonly kind: 'cmd'; readonly command: string }

/** A validated health check with all defaults applied. */
export interface HealthCheck {
  readonly target: CheckTarget
  readonly intervalMs: number
  readonly timeoutMs: number
  /** Consecutive successes that make a critical instance pass. */
  readonly rise: number
  /** Consecutive failures that make a passing instance critical. */
  readonly fall: number
  /** The status before the first probe. */
  readonly initialStatus: 'passing' | 'critical'
  /** An instance that stays critical this long is deregistered, and its record is removed. Undefined means never. */
  readonly deregisterAfterMs: number | undefined
}

/** A check as users write it. Exactly one of `http`, `tcp` and `cmd`. */
export interface CheckOptions extends HttpCheckOptions {
  /** A URL, or a path at the instance's address. 2xx and 3xx pass, and 429 is a warning. */
  readonly http?: string
  /** `host:port`, or `true` or empty for the instance's address. Passes if the connection is accepted. */
  readonly tcp?: string | boolean
  /** A shell command. Passes with exit status 0. */
  readonly cmd?: string
  /** Seconds between probes. Default: 10. */
  readonly interval?: number
  /** Seconds for one probe. Default: 5, or the interval if that is shorter. */
  readonly timeout?: number
  /** Consecutive successes that make a critical instance pass. Default: 1. */
  readonly rise?: number
  /** Consecutive failures that make a passing instance critical. Default: 2. */
  readonly fall?: number
  /** The status before the first probe. Default: `critical`. */
  readonly initialStatus?: 'passing' | 'critical'
  /** Seconds of being critical after which the instance is deregistered. Default: never. */
  readonly deregisterAfter?: number
}

const INTERVAL_S_DEFAULT = 10
const TIMEOUT_S_DEFAULT = 5
const COUNT_MAX = 1_000
const SECONDS_MAX = 86_400

/** Parses the command-line form of a check: `http://…`, `https://…`, `/path`, `tcp`, `tcp://host:port` or `cmd:…`. */
export function parseCheckText(text: string): CheckOptions {
  if (/^https?:\/\//.test(text) || text.startsWith('/')) return { http: text }
  if (text === 'tcp') return { tcp: true }
  if (text.startsWith('tcp://')) return { tcp: text.slice('tcp://'.length) }
  if (text.startsWith('cmd:')) return { cmd: text.slice('cmd:'.length) }
  // Quote only the start, because the rest may contain a secret.
  const [start] = /^[\w.-]{0,40}(?::\/\/)?/.exec(text) ?? []
  throw badSettingsError(
    `"${start}${start === text ? '' : '…'}" is not a check: expected http://…, /path, tcp, tcp://host:port or cmd:…`,
  )
}

/**
 * Validates a check and applies the defaults.
 * @param instanceAddress The target if the check names no address.
 * @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS`
 */
export function resolveCheck(options: CheckOptions, instanceAddress: HostPort): HealthCheck {
  const interval = requireSeconds('interval', options.interval ?? INTERVAL_S_DEFAULT, 0.01, SECONDS_MAX)
  const timeout = options.timeout ?? Math.min(TIMEOUT_S_DEFAULT, interval)
  const { deregisterAfter } = options
  return {
    target: targetOf(options, instanceAddress),
    intervalMs: interval * 1000,
    timeoutMs: requireSeconds('timeout', timeout, 0.01, SECONDS_MAX) * 1000,
    rise: requireCount('rise', options.rise ?? 1),
    fall: requireCount('fall', options.fall ?? 2),
    initialStatus: options.initialStatus ?? 'critical',
    deregisterAfterMs:
      deregisterAfter === undefined
        ? undefined
        : requireSeconds('deregister-after', deregisterAfter, 0, SECONDS_MAX) * 1000,
  }
}

function targetOf(options: CheckOptions, instanceAddress: HostPort): CheckTarget {
  const { http, tcp, cmd } = options
  const given = [http !== undefined, tcp !== undefined && tcp !== false, cmd !== undefined]
  if (given.filter(Boolean).length !== 1) throw badSettingsError('a check needs exactly one of http, tcp and cmd')
  if (http !== undefined) return resolveHttpTarget(http, options, instanceAddress)
  const stray = HTTP_OPTIONS.find((name) => options[name] !== undefined)
  if (stray !== undefined) throw badSettingsError(`"${stray}" is for HTTP checks, and this check is not one`)
  if (cmd !== undefined) {
    if (cmd.trim() === '') throw badSettingsError('the command of a check is empty')
    return { kind: 'cmd', command: cmd }
  }
  if (tcp === true || tcp === '' || tcp === 'true')
    return { kind: 'tcp', host: instanceAddress.host, port: instanceAddress.port }
  const address = parseAddress(String(tcp).startsWith(':') ? `127.0.0.1${tcp}` : String(tcp))
  if (address === undefined) throw badSettingsError(`"${tcp}" is not HOST:PORT`)
  return { kind: 'tcp', ...address }
}

function requireSeconds(name: string, seconds: number, min: number, max: number): number {
  if (seconds >= min && seconds <= max) return seconds
  throw badSettingsError(`${name} of a check is ${seconds} seconds: expected ${min} to ${max}`)
}

function requireCount(name: string, count: number): number {
  if (Number.isInteger(count) && count >= 1 && count <= COUNT_MAX) return count
  throw badSettingsError(`${name} of a check is ${count}: expected 1 to ${COUNT_MAX}`)
}

function badSettingsError(message: string): RegisterError {
  return new RegisterError('MUSTER_REGISTER_BAD_SETTINGS', message)
}
