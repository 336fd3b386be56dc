/** The flags for the supervised program that `muster run`, `env` and `render` share. */
import { InvalidArgumentError, Option } from 'commander'
import { type DebounceWait, DURATION_MAX, DURATION_MS_MAX, parseWait } from '../../../src/agents/feeds/duration.ts'
import { parseSignal } from '../../../src/agents/render/fields.ts'
import type { VariableSettings } from '../../../src/agents/run/configuration.ts'
import { keyPath } from '../cli/connection.ts'
import { parseTimeMs } from '../cli/go-values.ts'
import { type ScopeFlags, scopeOption } from './scope-flag.ts'

const WAIT_DEFAULT: DebounceWait = { minMs: 1_000, maxMs: 10_000 }

export interface KillFlags extends ScopeFlags {
  readonly killSignal: NodeJS.Signals
  readonly killTimeout: number
}

/** The options for stopping the supervised program. */
export function killOptions(seconds = 10): readonly Option[] {
  return [
    new Option('--kill-signal <SIGNAL>', 'signal that stops COMMAND')
      .argParser(parseSignalFlag)
      .default('SIGTERM', 'TERM'),
    new Option('--kill-timeout <DURATION>', 'when to kill COMMAND if it does not stop')
      .argParser(parseDurationFlag)
      .default(seconds * 1000, `${seconds}s`),
    scopeOption(),
  ]
}

export interface EnvironmentFlags {
  /** The prefixes that need not exist. */
  readonly allowMissing?: readonly string[]
  /** Pass only the variables made from keys, and no inherited environment variables. */
  readonly pristine?: boolean
  /** Convert variable names to upper case. */
  readonly upcase: boolean
  readonly wait: DebounceWait
}

export function environmentOptions(): readonly Option[] {
  return [
    new Option(
      '--allow-missing <PREFIX>',
      'start COMMAND even if this prefix does not exist; may be repeated',
    ).argParser(collectPaths),
    new Option('--pristine', 'pass only the keys, no other variables'),
    new Option('--no-upcase', 'do not convert names to upper case'),
    new Option('--wait <MIN[:MAX]>', 'wait for MIN without changes before restarting, but at most MAX')
      .argParser(parseWaitFlag)
      .default(WAIT_DEFAULT, '1s:10s'),
  ]
}

/** @throws Error when a value of `--allow-missing` is not one of the prefixes. */
export function variablesOf(
  { allowMissing = [], upcase, wait }: EnvironmentFlags,
  prefixes: readonly string[],
): VariableSettings {
  const unknownPrefix = allowMissing.find((prefix) => !prefixes.includes(prefix))
  if (unknownPrefix !== undefined)
    throw new Error(`--allow-missing ${unknownPrefix} is not one of the prefixes: ${prefixes.join(', ')}`)
  return { prefixes, optionalPrefixes: allowMissing, upcase, wait, splayMs: 0 }
}

/** A commander parser for a repeatable option whose value is a key path. */
export function collectPaths(path: string, before: readonly string[] = []): readonly string[] {
  return [...before, keyPath(path)]
}

export function parseDurationFlag(text: string): number {
  const ms = parseTimeMs(text)
  if (ms <= DURATION_MS_MAX) return ms
  throw new InvalidArgumentError(`expected a duration from 0 to ${DURATION_MAX}`)
}

export function parseWaitFlag(text: string): DebounceWait {
  const wait = parseWait(text)
  if (wait === undefined)
    throw new InvalidArgumentError(`expected a duration, or two like 2s:10s, up to ${DURATION_MAX}`)
  return wait
}

export function parseSignalFlag(text: string): NodeJS.Signals {
  const signal = parseSignal(text)
  if (signal === undefined) throw new InvalidArgumentError('expected a signal like HUP')
  return signal
}
