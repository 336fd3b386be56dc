/**
 * Polls until a condition is true, with a deadline.
 *
 * Tests use this instead of sleeping for a fixed time.
 */
import { setTimeout as wait } from 'node:timers/promises'

/** The pause between looks grows, because each look takes CPU from what it waits for. */
const LOOK_MS = { min: 5, max: 50 }

/** A timeout that outlasts every test. Code that wrongly waits for it fails its test, however fast or slow the machine is. */
export const NEVER_MS = 3_600_000

/**
 * Looks again and again until `look` gives something other than undefined or false, and returns that.
 *
 * @param what goes into the error: "waited 10000 ms for WHAT"
 * @param look may throw or reject: that counts as "not yet", and the last reason goes into the error
 */
export async function eventually<T>(
  what: string,
  look: () => T | undefined | false | Promise<T | undefined | false>,
  msMax = 30_000,
): Promise<T> {
  const deadlineMs = performance.now() + msMax
  let last: unknown
  for (let pauseMs = LOOK_MS.min; ; pauseMs = Math.min(pauseMs * 1.2, LOOK_MS.max)) {
    try {
      const seen = await look()
      if (seen !== undefined && seen !== false) return seen
      last = undefined
    } catch (error) {
      last = error
    }
    if (performance.now() > deadlineMs) throw new Error(`waited ${msMax} ms for ${what}`, { cause: last })
    await wait(pauseMs)
  }
}
