/**
 * Values of options as Go's flags take them, because old command lines have them so: `1m30s`, `0x10`.
 *
 * Owns: their bounds, and the messages for other text. For commander.
 */

import { InvalidArgumentError } from 'commander'
import { parseDurationMs } from '../../../src/platform/duration.ts'

/** A timer would fire at once beyond 24 days. */
const SPAN_MS_MAX = 86_400_000

/** Milliseconds of a duration such as `300ms`, `1.5h`, `2h45m`, `0`. @throws InvalidArgumentError on anything else, and below 0. */
export function durationMs(text: string): number {
  const ms = parseDurationMs(text.replace(/^[-+]/, ''))
  if (ms === undefined) throw new InvalidArgumentError('parse error')
  if (text.startsWith('-') && ms > 0) throw new InvalidArgumentError('a duration is not negative')
  return ms
}

/** As `durationMs`, for options of ours: a number without a unit is seconds. @throws InvalidArgumentError on anything else. */
export function timeMs(text: string): number {
  return parseDurationMs(text, 's') ?? durationMs(text)
}

/** As `timeMs`, up to a day. @throws InvalidArgumentError on anything else. */
export function spanMs(text: string): number {
  const ms = timeMs(text)
  if (ms <= SPAN_MS_MAX) return ms
  throw new InvalidArgumentError('expected 0s to 24h')
}

/** A whole number: decimal, `0x…`, `0o…` or `0…`, `0b…`, with `_` between digits. @throws InvalidArgumentError on anything else. */
export function integer(text: string): number {
  const match = /^([-+]?)(0[xX]_?[\da-fA-F_]+|0[bB]_?[01_]+|0[oO]_?[0-7_]+|0[0-7_]*|[1-9][\d_]*)$/.exec(text)
  if (match === null || /__|_$/.test(text)) throw new InvalidArgumentError('parse error')
  const digits = (match[2] as string).replaceAll('_', '')
  const number = Number(/^0[0-7]+$/.test(digits) ? `0o${digits}` : digits)
  if (!Number.isSafeInteger(number)) throw new InvalidArgumentError('value out of range')
  return match[1] === '-' ? -number : number
}

/** Lets a parser of whole seconds take a unit too. A bare number means what it always did, as `010` does in Go. */
export function withUnit(parse: (text: string) => number): (text: string) => number {
  return (text) => {
    const ms = parseDurationMs(text)
    return parse(ms === undefined ? text : String(ms / 1000))
  }
}

/** For a flag that may be repeated. */
export function collect(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, text]
}
