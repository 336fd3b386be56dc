/**
 * Parses durations in Go's syntax, plus days of 24 hours: `500ms`, `1.5h`, `2h45m`, `30d`. All flags, files, labels and parameters use this
 * parser.
 */

const UNITS_MS: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  μs: 1e-3,
  ms: 1,
  s: 1e3,
  m: 6e4,
  h: 36e5,
  d: 864e5,
}
const PART = /(\d+(?:\.\d*)?|\.\d+)([nuµμm]?s|m|h|d)/gy

/**
 * Returns undefined if the text is not a duration. @param bareUnit The unit of a number without one. If missing, only `0` may omit its
 * unit.
 */
export function parseDurationMs(text: string, bareUnit?: 's'): number | undefined {
  if (text === '0') return 0
  const full = /^\d+(\.\d+)?$/.test(text) ? text + (bareUnit ?? '') : text
  const parts = [...full.matchAll(PART)]
  if (full === '' || parts.map(([part]) => part).join('') !== full) return undefined
  const ms = parts.reduce((sum, [, number, unit = '']) => sum + Number(number) * (UNITS_MS[unit] as number), 0)
  // Round to the nanosecond, so that 1.1h is a whole number of seconds.
  return Number(ms.toFixed(6))
}

/** Parses a duration into seconds. A number without a unit is in seconds. */
export function parseSeconds(text: string): number | undefined {
  const ms = parseDurationMs(text.trim(), 's')
  return ms && ms / 1000
}
