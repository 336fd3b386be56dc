/**
 * The environment that the programs which muster starts inherit.
 *
 * In an application's image, `scripts/package/launcher.c` hides variables such as NODE_OPTIONS and LD_PRELOAD from muster's own Node.js.
 * They stay hidden in `process.env`, because Node.js reads some of them late, and again when it re-executes itself.
 */
import process from 'node:process'

const HIDDEN_PREFIX = /^_MUSTER_HIDDEN_/

/** This process's environment as its parent gave it. */
export function inheritedEnv(): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(process.env).map(([name, value]) => [name.replace(HIDDEN_PREFIX, ''), value]),
  )
}
