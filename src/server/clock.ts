/**
 * The real implementation of the `Clock` interface. Pure modules receive either this clock or a fake.
 */
import type { Clock } from '../replica/ports.ts'

/** Monotonic time from `performance.now()` and wall time from the system. */
export const systemClock: Clock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
}
