/**
 * Parses durations as Go and consul-template write them (`500ms`, `2s`, `1m30s`), and the `min:max` of a debounce.
 *
 * Durations are limited, because Node.js fires a longer timer immediately.
 */
import { parseDurationMs } from '../../platform/duration.ts'

/** The longest duration, in whole hours below 2^31 ms. This is its text for messages. */
export const DURATION_MAX = '596h'
export const DURATION_MS_MAX = 596 * 3_600_000

/** The ratio of the maximum to the minimum if only the minimum is given, as in consul-template. */
const WAIT_RATIO = 4

/** `minMs` is the quiet period to wait for after a change, and `maxMs` is the longest total delay. */
export interface DebounceWait {
  readonly minMs: number
  readonly maxMs: number
}

/** Returns milliseconds. A bare number is seconds. Returns undefined if the text is invalid or exceeds `DURATION_MAX`. */
export function parseDuration(text: string): number | undefined {
  const ms = parseDurationMs(text, 's')
  return ms !== undefined && ms <= DURATION_MS_MAX ? ms : undefined
}

/** Parses `min:max` or `min`. Returns undefined if the text is invalid or exceeds `DURATION_MAX`. */
export function parseWait(text: string): DebounceWait | undefined {
  const [minText = '', maxText] = text.split(':')
  const minMs = parseDuration(minText)
  const maxMs = maxText === undefined ? Math.min((minMs ?? 0) * WAIT_RATIO, DURATION_MS_MAX) : parseDuration(maxText)
  return minMs === undefined || maxMs === undefined || maxMs < minMs ? undefined : { minMs, maxMs }
}
