/**
 * Which instances stay listed though they have stopped renewing. Pure.
 *
 * An unconfirmed instance is a last resort: it keeps its address only while its service has no confirmed one. The leader decides that here,
 * and every reader just finds the addresses that are left.
 */
import type { Census, SilentInstance } from './renewals.ts'

/** Fewer instances may well die together. */
const LAPSED_MIN = 3
/** Unless they are all that a service has. */
const WHOLE_SERVICE_MIN = 2
/**
 * Once a service has a confirmed instance again, the others have a TTL to follow, and at most this. Their agents retry at different moments,
 * and the first to get through could not carry all traffic.
 */
const FOLLOW_MS_MAX = 15_000

/** Whether most instances of these services have lately stopped renewing, without deregistering. */
export function isMassExpiry(services: readonly Census[]): boolean {
  let [lapsed, confirmed] = [0, 0]
  for (const census of services) {
    lapsed += census.overdue.length + census.newlyHeld + census.expired
    confirmed += census.renewing
  }
  return lapsed >= LAPSED_MIN && lapsed > confirmed
}

/**
 * It does not wait until the last instance is overdue, since the first would expire soon after. A hold that turns out needless is released
 * when the instance's own TTL ends.
 *
 * @param oldestIndex Of the members. An older address came from a backup, and its instance may have left long ago.
 */
export function toHold(census: Census, isFleetSilent: boolean, oldestIndex: number): readonly SilentInstance[] {
  if (isHeardFrom(census)) return []
  const { overdue, held, newlyHeld, late } = census
  const areMany = overdue.length + newlyHeld + late >= WHOLE_SERVICE_MIN || isFleetSilent || isMassExpiry([census])
  // Otherwise each renewal that slips through an outage would cost the service an instance. New ids do not count: a crash loop would pile them up.
  const isCutOffAgain = ({ lease }: SilentInstance): boolean => lease.wasHeld && held.length > 0
  return overdue.filter((one) => (areMany || isCutOffAgain(one)) && one.address.modifiedIndex > oldestIndex)
}

/** No key goes before its own TTL has ended. */
export function toRelease(census: Census, clockMs: number): readonly SilentInstance[] {
  if (!isHeardFrom(census)) return []
  return census.held.filter(
    ({ lease }) => clockMs >= lease.ownDeadlineMs && census.confirmedForMs >= Math.min(FOLLOW_MS_MAX, lease.ttlMs),
  )
}

function isHeardFrom({ renewing, late, others }: Census): boolean {
  return renewing > late || others > 0
}
