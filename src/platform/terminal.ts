/** How this process related to a terminal when it started. */
import { closeSync, openSync } from 'node:fs'
import process from 'node:process'
import { isatty } from 'node:tty'

export const IS_ON_TERMINAL = [0, 1, 2].some(isatty)

/**
 * Node.js resets ignored signals before any code runs. So `nohup` can be recognized only by its other effect: the process was started from
 * a terminal, and none of its standard streams is on it.
 */
export const IS_UNDER_NOHUP = !IS_ON_TERMINAL && hasControllingTerminal()

/** A process that does not use a terminal has no reason to end with one. */
export function ignoreHangupOffTerminal(): void {
  if (!IS_ON_TERMINAL) process.on('SIGHUP', () => {})
}

function hasControllingTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', 'r'))
    return true
  } catch {
    return false
  }
}
