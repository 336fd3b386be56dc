/**
 * Commander parsers for option values in the syntax of Go's flags, such as `1m30s` and `0x10`, which existing etcdctl command lines use.
 */

import { InvalidArgumentError } from 'commander'
import { parseDurationMs } from '../../../src/platform/duration.ts'

/** The limit for durations. A timer with a delay of more than about 24 days would fire at once. */
const ONE_DAY_MS = 86_400_000

/** Parses a duration such as `300ms`, `1.5h`, `2h45m` or `0` to milliseconds. @throws InvalidArgumentError if it is invalid or negative. */
export function parseGoDurationMs(text: string): number {
  const ms = parseDurationMs(text.replace(/^[-+]/, ''))
  if (ms === undefined) throw new InvalidArgumentError('parse error')
  if (text.startsWith('-') && ms > 0) throw new InvalidArgumentError('a duration is not negative')
  return ms
}

/**
 * Like `parseGoDurationMs`, for muster's own options: a number without a unit means seconds. @throws InvalidArgumentError if it is invalid.
 */
export function parseTimeMs(text: string): number {
  return parseDurationMs(text, 's') ?? parseGoDurationMs(text)
}

/** Like `parseTimeMs`, but limited to one day. @throws InvalidArgumentError if it is invalid or too long. */
export function parseTimeUpToDayMs(text: string): number {
  const ms = parseTimeMs(text)
  if (ms <= ONE_DAY_MS) return ms
  throw new InvalidArgumentError('expected 0s to 24h')
}

/**
 * Parses an integer: decimal, `0x…`, `0o…` or `0…`, `0b…`, with optional `_` between digits. @throws InvalidArgumentError if it is invalid.
 */
export function parseGoInteger(text: string): number {
  const match = /^([-+]?)(0[xX]_?[\da-fA-F_]+|0[bB]_?[01_]+|0[oO]_?[0-7_]+|0[0-7_]*|[1-9][\d_]*)$/.exec(text)
  if (match === null || /__|_$/.test(text)) throw new InvalidArgumentError('parse error')
  const digits = (match[2] as string).replaceAll('_', '')
  const number = Number(/^0[0-7]+$/.test(digits) ? `0o${digits}` : digits)
  if (!Number.isSafeInteger(number)) throw new InvalidArgumentError('value out of range')
  return match[1] === '-' ? -number : number
}

/** Extends a parser of whole seconds to accept a unit. A bare number is passed on unchanged, so `010` keeps its Go meaning. */
export function allowTimeUnit(parse: (text: string) => number): (text: string) => number {
  return (text) => {
    const ms = parseDurationMs(text)
    return parse(ms === undefined ? text : String(ms / 1000))
  }
}

/** Collects the values of a flag that may be repeated. */
export function collectRepeated(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, text]
}
