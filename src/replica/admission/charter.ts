/**
 * How members without a past agree on founding a cluster.
 *
 * Owns: the agreement on one charter, which is the random id of the founding and the disks of its founders. It is single-decree
 * Paxos in which nobody sends anything: each applicant shows its pledge and reads those of the others. A pledge has to be on the disk
 * before it is shown. Leaves to others: whether a cluster may be founded at all (`decide.ts`).
 */

import type { MemberId } from '../../raft/types.ts'
import type { RosterData } from '../membership/roster.ts'
import type { PledgeOn } from './paxos.ts'
import {
  bind,
  hasAccepted,
  hasPromised,
  isChosen,
  isMajority,
  latestPromise,
  nextBallot,
  valueToPropose,
} from './paxos.ts'

/** A ballot's `by` is the id of a disk, so that an emptied member never repeats one. */
export type Pledge = PledgeOn<{ readonly charter: RosterData }>

/** A member that waits to found a cluster, as the others see it. */
export interface Applicant {
  readonly clusterId: string
  readonly memberId: MemberId
  readonly disk: string
  readonly pledge: Pledge
}

/** The charter that stands for good, or the next pledge; undefined while it is up to the others. */
export type CharterStep = { readonly chosen: RosterData } | { readonly pledge: Pledge } | undefined

/**
 * @param others those of the other founders that have answered, each once.
 * @param size how many founders there are.
 * @param founding a random id, used if this member proposes a new charter.
 */
export function deliberate(self: Applicant, others: readonly Applicant[], size: number, founding: string): CharterStep {
  const all = [self, ...others]
  const fresh = { founding, disks: Object.fromEntries(all.map((one) => [one.memberId, one.disk])), hadOlder: false }
  if (size === 1) return { chosen: fresh }

  const accepted = all.flatMap(({ pledge }) => pledge.accepted ?? [])
  const chosen = accepted.find(({ ballot }) => isChosen(all, ballot, size))
  if (chosen !== undefined) return { chosen: chosen.charter }

  const latest = latestPromise(all)
  if (latest !== undefined) {
    if (hasAccepted(self, latest)) return undefined
    const offered = all.find((one) => hasAccepted(one, latest))?.pledge.accepted
    if (offered !== undefined || !hasPromised(self, latest)) return { pledge: bind(self.pledge, latest, offered) }
  }
  if (latest?.by === self.disk) {
    const promisers = all.filter((one) => hasPromised(one, latest))
    if (!isMajority(promisers, size)) return undefined
    return { pledge: bind(self.pledge, latest, valueToPropose(promisers, { charter: fresh })) }
  }
  const isLed = all.some(({ disk }) => disk === latest?.by)
  const isFirst = others.every(({ disk }) => self.disk < disk)
  if (isLed || !isFirst || !isMajority(all, size)) return undefined
  return { pledge: bind(self.pledge, nextBallot(all, self.disk)) }
}
