/**
 * Decides which instances to hold, so that they stay listed although they have stopped renewing, and which to release. Pure.
 *
 * An instance is confirmed while it renews its TTL, and unconfirmed while it is held. An unconfirmed instance is a last resort: it keeps
 * its address only while its service has no confirmed instance. The leader decides this, so readers need no filtering.
 */
import type { LapsedInstance, RenewalStats } from './renewals.ts'

/** The minimum number of instances that must stop renewing for a mass expiry. Fewer instances may plausibly die at the same time. */
const MASS_EXPIRY_INSTANCES_MIN = 3
/** The lower minimum that applies when a service has no confirmed instance left. */
const WHOLE_SERVICE_INSTANCES_MIN = 2
/**
 * Once a service has a confirmed instance again, the held instances get one TTL to renew, but at most this long. Their agents retry at
 * different times, and the first instance to recover could not carry all the traffic.
 */
const RELEASE_GRACE_MS_MAX = 15_000

/** Whether most instances of these services have recently stopped renewing, without deregistering. */
export function isMassExpiry(services: readonly RenewalStats[]): boolean {
  let lapsed = 0
  let confirmed = 0
  for (const stats of services) {
    lapsed += stats.overdue.length + stats.newlyHeld + stats.expired
    confirmed += stats.renewing
  }
  return lapsed >= MASS_EXPIRY_INSTANCES_MIN && lapsed > confirmed
}

/**
 * Returns the overdue instances that should be held. It does not wait until the last instance is overdue, since the first would expire soon
 * after. A hold that proves unnecessary is released when the instance's own TTL ends.
 *
 * @param isFleetExpiring Most instances of all services together have stopped renewing.
 * @param oldestIndex The oldest store index in the member list. An older address key came from a backup, and its instance may be long gone.
 */
export function instancesToHold(
  stats: RenewalStats,
  isFleetExpiring: boolean,
  oldestIndex: number,
): readonly LapsedInstance[] {
  if (hasConfirmedInstance(stats)) return []
  const { overdue, held, newlyHeld, nearlyOverdue } = stats
  const isWidespread =
    overdue.length + newlyHeld + nearlyOverdue >= WHOLE_SERVICE_INSTANCES_MIN ||
    isFleetExpiring ||
    isMassExpiry([stats])
  // Hold a previously held instance again. Otherwise each renewal that gets through during an outage would cost the service an instance.
  // New ids do not qualify, since a crash loop would accumulate them.
  const isRepeatOutage = ({ lease }: LapsedInstance): boolean => lease.wasHeld && held.length > 0
  // A nearly overdue instance counts towards the holds of others. So hold it too once it is overdue, even if their own TTLs have ended.
  const heldDeadlineMs = held.reduce((latest, { lease }) => Math.max(latest, lease.unheldDeadlineMs), 0)
  const stoppedWithHeld = ({ lease }: LapsedInstance): boolean =>
    held.length > 0 && lease.nearlyOverdueAfterMs < heldDeadlineMs
  return overdue.filter(
    (instance) =>
      (isWidespread || stoppedWithHeld(instance) || isRepeatOutage(instance)) &&
      instance.address.modifiedIndex > oldestIndex,
  )
}

/** Returns the held instances to remove, now that their service has a confirmed instance. No key is removed before its own TTL has ended. */
export function instancesToRelease(stats: RenewalStats, clockMs: number): readonly LapsedInstance[] {
  if (!hasConfirmedInstance(stats)) return []
  return stats.held.filter(
    ({ lease }) =>
      clockMs >= lease.unheldDeadlineMs && stats.confirmedForMs >= Math.min(RELEASE_GRACE_MS_MAX, lease.ttlMs),
  )
}

function hasConfirmedInstance({ renewing, nearlyOverdue, confirmedWithoutLease }: RenewalStats): boolean {
  return renewing > nearlyOverdue || confirmedWithoutLease > 0
}
