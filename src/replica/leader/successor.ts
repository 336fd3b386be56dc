/**
 * Chooses the target of a leadership transfer.
 */
import type { FollowerStatus, RaftStatus } from '../../raft/raft.ts'
import type { MemberId } from '../../raft/types.ts'

/** Returns the recently active voter with the longest log. Undefined if there is none, or this member is not the leader. */
export function successorOf(status: RaftStatus): MemberId | undefined {
  if (status.role !== 'leader') return undefined
  let successor: FollowerStatus | undefined
  for (const follower of status.progress) {
    if (!follower.recentActive || !status.membership.voters.includes(follower.id)) continue
    if (successor === undefined || follower.matchIndex > successor.matchIndex) successor = follower
  }
  return successor?.id
}
