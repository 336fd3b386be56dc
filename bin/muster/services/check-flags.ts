/**
 * The health check options of `muster register` and other commands. `src/agents/register/checks/` validates their values.
 */

import type { Command } from 'commander'
import type { CheckOptions } from '../../../src/agents/register/checks/check.ts'
import { type HttpCheckOptions, parseHeaderLines } from '../../../src/agents/register/checks/http-target.ts'
import { parseCheckText } from '../../../src/agents/register/checks/kinds.ts'
import { RegisterError } from '../../../src/catalog/errors.ts'
import { wholeNumber } from '../cli/connection.ts'
import { collectRepeated, parseTimeUpToDayMs } from '../cli/go-values.ts'

export interface CheckFlags {
  readonly check?: string
  /** Milliseconds, like the other durations here. */
  readonly checkInterval?: number
  readonly checkTimeout?: number
  /** The number of consecutive successes after which the check counts as passing. */
  readonly rise?: number
  /** The number of consecutive failures after which the check counts as critical. */
  readonly fall?: number
  readonly initialStatus?: string
  readonly deregisterAfter?: number
  readonly checkMethod?: string
  readonly checkHeader?: readonly string[]
  readonly checkUser?: string
  readonly checkStatus?: string
  readonly checkServerName?: string
  readonly checkCa?: string
  readonly checkSkipVerify?: boolean
}

const COUNT_MAX = 1_000

/** Adds all check options. */
export function addCheckOptions(command: Command): Command {
  return addHealthOptions(command, '10s')
    .option('--initial-status <STATUS>', 'status before the first check: passing or critical (default: critical)')
    .option(
      '--deregister-after <DURATION>',
      'deregister the instance completely once it has been critical for this long',
      parseTimeUpToDayMs,
    )
}

/** Adds the check options that also apply without a registration. */
export function addHealthOptions(command: Command, intervalDefault: string): Command {
  return command
    .option('--check <CHECK>', 'health check; see below')
    .option('--check-interval <DURATION>', `time between checks (default: ${intervalDefault})`, parseTimeUpToDayMs)
    .option('--check-timeout <DURATION>', 'how long one check may take (default: 5s)', parseTimeUpToDayMs)
    .option('--check-method <METHOD>', 'method of an HTTP check (default: GET)')
    .option(
      '--check-header <HEADER>',
      'header of an HTTP or gRPC check, as "Name: value"; may be repeated',
      collectRepeated,
    )
    .option('--check-user <USER:PASSWORD>', 'Basic authentication for an HTTP check')
    .option('--check-status <STATUSES>', 'HTTP statuses that pass, as in 204 or 200-299,401 (default: 200-399)')
    .option('--check-server-name <NAME>', 'name that the certificate of an HTTPS or gRPC check must have')
    .option('--check-ca <FILE>', "CA that signed that certificate (default: this machine's CAs)")
    .option('--check-skip-verify', 'accept any certificate in an HTTPS or gRPC check')
    .option(
      '--rise <N>',
      'successes in a row before the check counts as passing (default: 1)',
      wholeNumber(1, COUNT_MAX),
    )
    .option(
      '--fall <N>',
      'failures in a row before the check counts as critical (default: 2)',
      wholeNumber(1, COUNT_MAX),
    )
}

/** Returns undefined without `--check`. @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` */
export function checkOptionsOf(flags: CheckFlags): CheckOptions | undefined {
  const { check, checkInterval, checkTimeout, rise, fall, initialStatus, deregisterAfter } = flags
  const http = httpOptionsOf(flags)
  if (check === undefined) {
    if (Object.keys(http).length === 0) return undefined
    throw badSettingsError(
      'the options of an HTTP or gRPC check need --check; in a file of services they are fields of "check"',
    )
  }
  if (initialStatus !== undefined && initialStatus !== 'passing' && initialStatus !== 'critical') {
    throw badSettingsError('--initial-status must be passing or critical')
  }
  return {
    ...parseCheckText(check),
    ...http,
    ...(checkInterval === undefined ? {} : { interval: checkInterval / 1000 }),
    ...(checkTimeout === undefined ? {} : { timeout: checkTimeout / 1000 }),
    ...(rise === undefined ? {} : { rise }),
    ...(fall === undefined ? {} : { fall }),
    ...(initialStatus === undefined ? {} : { initialStatus }),
    ...(deregisterAfter === undefined ? {} : { deregisterAfter: deregisterAfter / 1000 }),
  }
}

function httpOptionsOf(flags: CheckFlags): HttpCheckOptions {
  const { checkMethod: method, checkHeader, checkUser: user, checkStatus: status } = flags
  const { checkServerName: serverName, checkCa: ca, checkSkipVerify: skipVerify } = flags
  const all = {
    method,
    headers: checkHeader && parseHeaderLines(checkHeader),
    user,
    status,
    serverName,
    ca,
    skipVerify,
  }
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined))
}

function badSettingsError(message: string): RegisterError {
  return new RegisterError('MUSTER_REGISTER_BAD_SETTINGS', message)
}
