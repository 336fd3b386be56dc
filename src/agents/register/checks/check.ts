/**
 * The definition of a health check: its timing, thresholds, defaults and validation.
 *
 * `kinds.ts` has what differs between kinds of checks, and `rise-fall.ts` turns the results of probes into a status.
 */
import type { HostPort } from '../../../catalog/names.ts'
import { badCheckError } from './errors.ts'
import type { HttpCheckOptions } from './http-target.ts'
import { type CheckTarget, type KindOptions, resolveTarget } from './kinds.ts'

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
  /** For a supervisor's TCP check: a program that has answered HTTP must answer again after a change. */
  readonly learnsHttp?: boolean
}

/** A check as users write it. It has exactly one of the fields of `KindOptions`. */
export interface CheckOptions extends KindOptions, HttpCheckOptions {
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
    target: resolveTarget(options, instanceAddress),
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

function requireSeconds(name: string, seconds: number, min: number, max: number): number {
  if (seconds >= min && seconds <= max) return seconds
  throw badCheckError(`${name} of a check is ${seconds} seconds: expected ${min} to ${max}`)
}

function requireCount(name: string, count: number): number {
  if (Number.isInteger(count) && count >= 1 && count <= COUNT_MAX) return count
  throw badCheckError(`${name} of a check is ${count}: expected 1 to ${COUNT_MAX}`)
}
