/**
 * Transfers leadership before a member stops, so that a rolling restart does not wait for an election timeout. The replica picks the
 * transferee.
 */
import { setTimeout as wait } from 'node:timers/promises'
import type { Replica } from '../../replica/replica.ts'

const POLL_INTERVAL_MS = 5

/**
 * If this member is the leader and has a possible transferee, starts a transfer. Then waits for the new leader, so that writes pending here
 * can reach it. Resolves after `timeoutMs` at the latest.
 */
export async function transferLeadership(replica: Replica, timeoutMs: number): Promise<void> {
  if (!replica.transferLeadership()) return
  const deadlineMs = performance.now() + timeoutMs
  while (performance.now() < deadlineMs) {
    const { leader } = replica.roleView
    if (leader !== undefined && leader !== replica.id) return
    await wait(POLL_INTERVAL_MS)
  }
}
