/**
 * The members of an etcd cluster agree on the one whose data go on.
 *
 * Owns: one attempt to agree, by the rules of Paxos (`replica/admission/paxos.ts`). So there
 * is never a second founder, whoever is down, late or killed in between. The choice is made as Raft elects (paper, 5.4.1): the last entry of
 * the founder's log is not behind that of any of a majority, so it has everything that etcd acknowledged. Pure. Leaves to others:
 * keeping promises, and reaching the others (`takeover-cluster.ts`).
 */

import type { TakeoverChoice, TakeoverRequest, TakeoverStatus } from '../../peer/etcd-takeover.ts'
import type { MemberId } from '../../raft/types.ts'
import { hasPromised, isChosen, isMajority, nextBallot, valueToPropose } from '../../replica/admission/paxos.ts'

/** Carries a request to a member, this one too. Undefined: there was no answer. */
export type Ask = (id: MemberId, request: TakeoverRequest) => Promise<TakeoverStatus | undefined>

/**
 * One attempt. Undefined: it came to nothing, and may be made again.
 *
 * @param seen Where others stood a moment ago.
 * @throws RangeError when a choice from earlier does not have all that is known to be acknowledged.
 */
export async function agree(
  own: TakeoverStatus,
  seen: readonly TakeoverStatus[],
  ask: Ask,
): Promise<TakeoverChoice | undefined> {
  const ballot = nextBallot([own, ...seen], own.memberId)
  const askAll = async (ids: readonly MemberId[], request: TakeoverRequest): Promise<readonly TakeoverStatus[]> => {
    const answers = await Promise.all(ids.map((id) => ask(id, request)))
    return answers.filter((answer) => answer !== undefined && isLike(own, answer)) as readonly TakeoverStatus[]
  }
  // Its own promise comes first, so that a next life takes another number.
  if (!(await askAll([own.memberId], { ballot })).some((answer) => hasPromised(answer, ballot))) return undefined
  const promises = (await askAll(own.voters, { ballot })).filter((answer) => hasPromised(answer, ballot))
  if (!isMajority(promises, own.voters.length)) return undefined
  const best = farthest(promises)
  const { founder, index } = valueToPropose(promises, { founder: best.memberId, index: best.index })
  const choice = { founder, index }
  if (promises.some(({ commitIndex }) => commitIndex > choice.index)) {
    throw new RangeError(`member ${choice.founder} was chosen, and lacks what was acknowledged since`)
  }
  const ids = promises.map(({ memberId }) => memberId)
  return isChosen(await askAll(ids, { ballot, choice }), ballot, own.voters.length) ? choice : undefined
}

/** The one whose log ends last; of equal ones always the same. */
export function farthest(standings: readonly TakeoverStatus[]): TakeoverStatus {
  return standings.reduce((best, each) => {
    const order = each.term - best.term || each.index - best.index || (each.memberId > best.memberId ? 1 : -1)
    return order > 0 ? each : best
  })
}

/**
 * Whether both count majorities of the same members. etcd changes one at a time, so majorities before and after a change have a member in
 * common, which knows of it or not.
 */
export function isLike(own: TakeoverStatus, other: TakeoverStatus): boolean {
  return own.clusterId === other.clusterId && [...own.voters].sort().join() === [...other.voters].sort().join()
}
