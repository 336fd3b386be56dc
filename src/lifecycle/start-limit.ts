/**
 * How long a new process may take to pass its check. Nobody sets `--start-timeout` before a slow start has failed, so the limit adapts to
 * the program.
 */

/** The limit for a program whose usual start is unknown, as a multiple of the start timeout. A start after a reboot is often the slowest. */
const TIMEOUTS_MAX = 4
/** A start may take this many times as long as the last one that succeeded. */
const SLOWDOWN_MAX = 2

/** @param lastStartMs The duration of the last successful start, if there was one. */
export function startLimitMs(startTimeoutMs: number, lastStartMs = Number.POSITIVE_INFINITY): number {
  return Math.min(Math.max(SLOWDOWN_MAX * lastStartMs, startTimeoutMs), TIMEOUTS_MAX * startTimeoutMs)
}
