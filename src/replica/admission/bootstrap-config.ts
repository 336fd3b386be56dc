/**
 * Lets the initial members of a new cluster agree on one bootstrap config: a random id for this bootstrap of the cluster (its incarnation),
 * and the ids of their data directories.
 *
 * This is single-decree Paxos without messages: each member publishes its acceptor state and polls those of the others. A state must be on
 * disk before it is published. `decide.ts` decides whether a cluster may be bootstrapped at all.
 *
 * In stored and sent data, `pledge` is the acceptor state, `charter` the bootstrap config and `founding` the incarnation.
 */

import type { MemberId } from '../../raft/types.ts'
import type { BindingTableData } from '../membership/binding-table.ts'
import type { AcceptorState } from './paxos.ts'
import {
  hasAccepted,
  hasPromised,
  isChosen,
  isMajority,
  latestPromise,
  nextBallot,
  promiseOrAccept,
  valueToPropose,
} from './paxos.ts'

/** A ballot's `by` is the id of a data directory, so that a member whose data were wiped never reuses a ballot. */
export type BootstrapAcceptorState = AcceptorState<{ readonly charter: BindingTableData }>

/** The status that a member publishes while it waits to bootstrap a cluster. `disk` is the id of its data directory. */
export interface BootstrapStatus {
  readonly clusterId: string
  readonly memberId: MemberId
  readonly disk: string
  /** The member's Paxos acceptor state. */
  readonly pledge: BootstrapAcceptorState
}

/** The chosen bootstrap config, or this member's next acceptor state. Undefined while it has to wait for the others. */
export type BootstrapStep =
  { readonly chosen: BindingTableData } | { readonly pledge: BootstrapAcceptorState } | undefined

/**
 * Computes this member's next Paxos step.
 *
 * @param others The statuses of the other initial members that responded, without duplicates.
 * @param memberCount The number of initial members.
 * @param incarnation A random id, used if this member proposes a new bootstrap config.
 */
export function paxosStep(
  self: BootstrapStatus,
  others: readonly BootstrapStatus[],
  memberCount: number,
  incarnation: string,
): BootstrapStep {
  const all = [self, ...others]
  const newConfig = {
    founding: incarnation,
    disks: Object.fromEntries(all.map((member) => [member.memberId, member.disk])),
    hadOlder: false,
  }
  if (memberCount === 1) return { chosen: newConfig }

  const accepted = all.flatMap(({ pledge }) => pledge.accepted ?? [])
  const chosen = accepted.find(({ ballot }) => isChosen(all, ballot, memberCount))
  if (chosen !== undefined) return { chosen: chosen.charter }

  const latest = latestPromise(all)
  if (latest !== undefined) {
    if (hasAccepted(self, latest)) return undefined
    const acceptedValue = all.find((member) => hasAccepted(member, latest))?.pledge.accepted
    if (acceptedValue !== undefined || !hasPromised(self, latest))
      return { pledge: promiseOrAccept(self.pledge, latest, acceptedValue) }
  }
  if (latest?.by === self.disk) {
    const promisers = all.filter((member) => hasPromised(member, latest))
    if (!isMajority(promisers, memberCount)) return undefined
    return { pledge: promiseOrAccept(self.pledge, latest, valueToPropose(promisers, { charter: newConfig })) }
  }
  const isProposerPresent = all.some(({ disk }) => disk === latest?.by)
  const hasLowestDiskId = others.every(({ disk }) => self.disk < disk)
  if (isProposerPresent || !hasLowestDiskId || !isMajority(all, memberCount)) return undefined
  return { pledge: promiseOrAccept(self.pledge, nextBallot(all, self.disk)) }
}
