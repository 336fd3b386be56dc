/**
 * A clock for tests, which lets a test expire keys with a TTL without waiting for them.
 *
 * This is its public interface. The implementation is in `server/fast-forward-clock.ts`.
 */
import { FastForwardClock } from '../server/fast-forward-clock.ts'

/**
 * The TTL clock of a cluster. It runs in real time, and can also be advanced. Give the same clock to all servers of a cluster. Clients use
 * real time, so a session whose key has expired finds out with its next heartbeat.
 */
export interface TestClock {
  /**
   * Advances the clock. Resolves when every server with this clock has caught up, and all keys that are due have expired.
   *
   * @param ms Whole milliseconds, up to a hundred years.
   * @throws RangeError for any other number; an Error if no server runs with this clock, or some have no leader for half a minute; the
   * signal's reason.
   */
  advance(ms: number, options?: { readonly signal?: AbortSignal }): Promise<void>
}

/**
 * A clock for `startServer`.
 *
 * @example
 * const clock = testClock()
 * await using server = await startServer({ clock })
 * await server.client().set('/services/web/a', '10.0.0.1:80', { ttl: 30 })
 * await clock.advance(30_000)
 */
export function testClock(): TestClock {
  return new FastForwardClock()
}

/** The member options for a clock. @throws RangeError if the clock was not created by `testClock`. */
export function clockOptionsOf(clock: TestClock | undefined): { readonly testClock?: FastForwardClock } {
  if (clock === undefined) return {}
  if (!(clock instanceof FastForwardClock)) throw new RangeError('"clock" is one that testClock() made')
  return { testClock: clock }
}
