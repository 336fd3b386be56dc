/** The options of a rollout group: instances of `muster run`, `render` or `env` that apply a configuration change one after another. */

import { hostname } from 'node:os'
import process from 'node:process'
import { type Command, InvalidArgumentError } from 'commander'
import type { DebounceWait } from '../../../src/agents/feeds/duration.ts'
import { type HealthCheck, resolveCheck } from '../../../src/agents/register/checks/check.ts'
import { listCheckForms, usesInstanceAddress } from '../../../src/agents/register/checks/kinds.ts'
import type { GroupOptions } from '../../../src/agents/rollout/group.ts'
import type { Supervisor } from '../../../src/agents/supervisor/supervisor.ts'
import { REPORT_TTL_SECONDS } from '../../../src/rollout/records.ts'
import { parseGroupName } from '../config/group-name.ts'
import { addHealthOptions, type CheckFlags, checkOptionsOf } from '../services/check-flags.ts'
import { collectPaths, type KillFlags, parseDurationFlag } from './program-flags.ts'

export interface GroupFlags extends CheckFlags {
  /** The name of the rollout group. */
  readonly group?: string
  /** The name of this participant in `muster rollout status`. */
  readonly name?: string
  /** The fraction of participants that is updated at once after the canary, from 0 to 1. */
  readonly share?: number
  /** Paths below which changes are applied at once, without a rollout. */
  readonly live?: readonly string[]
  /** The settle time in milliseconds: how long the program must stay healthy before a change counts as good. */
  readonly settle?: number
  readonly startTimeout?: number
}

export const SETTLE_MS_DEFAULT = 10_000
const START_TIMEOUT_MS_DEFAULT = 30_000
/** Seconds. */
export const CHECK_DEFAULTS = { interval: 1, timeout: 5 } as const
const BATCH_FRACTION_DEFAULT = 0.25
const NAME_CHARS_MAX = 200

export const GROUP_HELP = `
With --group, a change is rolled out gradually to the running copies of the program: first to one, the canary, then to
--share of them at a time. A copy that fails rolls back, and that stops the rollout.
CHECK is ${listCheckForms(false)}. See muster rollout status.`

export function addGroupOptions(command: Command, defaultName = 'HOST:PID'): void {
  command
    .option(
      '--group <NAME>',
      'rollout group: the copies of a program that get a change one after another',
      parseGroupName,
    )
    .option('--name <NAME>', `name of this copy in muster rollout status (default: ${defaultName})`)
    .option(
      '--settle <DURATION>',
      'how long the program must stay healthy before a change counts as good (default: 10s)',
      parseDurationFlag,
    )
    .option('--share <PERCENT>', 'how many copies change at once, after the canary (default: 25%)', parseShare)
    .option('--live <PATH>', 'apply changes below this path at once, without a rollout; may be repeated', collectPaths)
    .option(
      '--start-timeout <DURATION>',
      'how long --check may take to pass; a slow starter gets up to 4 times as long (default: 30s)',
      parseDurationFlag,
    )
  addHealthOptions(command, '1s')
}

/** The part of the pipeline that takes turns with the other copies. */
export interface GroupPart extends Omit<GroupOptions, 'client' | 'supervisor' | 'log'> {
  /** For a program that gets traffic: how many copies must keep serving, and whether a change interrupts this one. */
  readonly limits?: { readonly minHealthy: number; readonly restarts: boolean }
}

/** Returns undefined without `--group`. @throws Error when other flags require `--group`. */
export function groupOf(flags: GroupFlags, wait: DebounceWait): GroupPart | undefined {
  const { group, name = `${hostname()}:${process.pid}`, share = BATCH_FRACTION_DEFAULT, live = [] } = flags
  if (group === undefined) {
    if ([flags.check, flags.name, flags.share, flags.live, flags.startTimeout].every((flag) => flag === undefined))
      return undefined
    throw new Error('--check, --name, --share, --live and --start-timeout need --group')
  }
  const settleMs = flags.settle ?? SETTLE_MS_DEFAULT
  return {
    group,
    name: name.slice(0, NAME_CHARS_MAX),
    batchFraction: share,
    live,
    settleMs,
    ttlSeconds: REPORT_TTL_SECONDS,
    wait,
  }
}

/** The supervisor's settings. Its check serves only rollouts, unless the caller overrides that. */
export function lifecycleOf(flags: Omit<GroupFlags, 'group'> & KillFlags): Partial<Supervisor['settings']> {
  return {
    check: flags.check === undefined ? 'none' : 'for rollouts',
    startTimeoutMs: flags.startTimeout ?? START_TIMEOUT_MS_DEFAULT,
    stopSignal: flags.killSignal,
    killTimeoutMs: flags.killTimeout,
    abandonTimeoutMs: flags.killTimeout,
  }
}

/** Builds the health check for a program whose port is unknown, so the check must have a full address. */
export function healthCheckOf(flags: CheckFlags): HealthCheck | undefined {
  const options = checkOptionsOf(flags)
  if (options === undefined) return undefined
  if (usesInstanceAddress(options))
    throw new Error('--check needs a whole address here, such as http://127.0.0.1:8080/health or tcp://127.0.0.1:8080')
  return resolveCheck({ ...CHECK_DEFAULTS, ...options }, { host: '127.0.0.1', port: 0 })
}

function parseShare(text: string): number {
  const percent = /^\d+(\.\d+)?%$/.test(text) ? Number.parseFloat(text) : 0
  if (percent > 0 && percent <= 100) return percent / 100
  throw new InvalidArgumentError('expected a percentage such as 25%')
}
