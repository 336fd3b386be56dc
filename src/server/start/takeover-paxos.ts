/**
 * Uses Paxos (`replica/admission/paxos.ts`) to choose the member of an etcd cluster whose data the muster cluster continues from. Pure.
 *
 * Two members are never chosen, even if members are down, late or killed. The choice follows Raft's election restriction (paper, 5.4.1):
 * the chosen log is at least as up to date as those of a majority, so it has everything that etcd acknowledged. `takeover-cluster.ts`
 * persists promises and does the networking.
 */

import type { TakeoverChoice, TakeoverRequest, TakeoverStatus } from '../../peer/etcd-takeover.ts'
import type { MemberId } from '../../raft/types.ts'
import { hasPromised, isChosen, isMajority, nextBallot, valueToPropose } from '../../replica/admission/paxos.ts'

/** Sends a request to a member, which may be this one. Resolves to undefined if there is no reply. */
export type SendTakeoverRequest = (id: MemberId, request: TakeoverRequest) => Promise<TakeoverStatus | undefined>

/**
 * Makes one attempt. Returns the choice, whose `founder` is the member that bootstraps the cluster, or undefined if the attempt failed and
 * may be retried.
 *
 * @param polledStatuses The most recently polled states of the members.
 * @throws RangeError if an earlier choice lacks entries that are known to be acknowledged.
 */
export async function runPaxosRound(
  own: TakeoverStatus,
  polledStatuses: readonly TakeoverStatus[],
  send: SendTakeoverRequest,
): Promise<TakeoverChoice | undefined> {
  const ballot = nextBallot([own, ...polledStatuses], own.memberId)
  const sendToAll = async (ids: readonly MemberId[], request: TakeoverRequest): Promise<readonly TakeoverStatus[]> => {
    const replies = await Promise.all(ids.map((id) => send(id, request)))
    return replies.filter((reply) => reply !== undefined && hasSameVoters(own, reply)) as readonly TakeoverStatus[]
  }
  // Persist our own promise first, so that this member uses a higher ballot after a restart.
  if (!(await sendToAll([own.memberId], { ballot })).some((reply) => hasPromised(reply, ballot))) return undefined
  const promises = (await sendToAll(own.voters, { ballot })).filter((reply) => hasPromised(reply, ballot))
  if (!isMajority(promises, own.voters.length)) return undefined
  const best = mostUpToDate(promises)
  const { founder, index } = valueToPropose(promises, { founder: best.memberId, index: best.index })
  const choice = { founder, index }
  if (promises.some(({ commitIndex }) => commitIndex > choice.index)) {
    throw new RangeError(`member ${choice.founder} was chosen, and lacks what was acknowledged since`)
  }
  const ids = promises.map(({ memberId }) => memberId)
  return isChosen(await sendToAll(ids, { ballot, choice }), ballot, own.voters.length) ? choice : undefined
}

/** The member with the most up-to-date log. Ties are broken by member id. */
export function mostUpToDate(states: readonly TakeoverStatus[]): TakeoverStatus {
  return states.reduce((best, each) => {
    const order = each.term - best.term || each.index - best.index || (each.memberId > best.memberId ? 1 : -1)
    return order > 0 ? each : best
  })
}

/**
 * Whether both have the same cluster id and voters, and so count the same majorities. etcd changes one member at a time, so the majorities
 * before and after a change share a member, which has either the old or the new list.
 */
export function hasSameVoters(own: TakeoverStatus, other: TakeoverStatus): boolean {
  return own.clusterId === other.clusterId && [...own.voters].sort().join() === [...other.voters].sort().join()
}
