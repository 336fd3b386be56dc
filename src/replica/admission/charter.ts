/**
 * How members without a past agree on founding a cluster.
 *
 * Owns: the agreement on one charter, which is the random id of the founding and the disks of its founders. It is single-decree
 * Paxos in which nobody sends anything: each applicant shows its pledge and reads those of the others. A pledge has to be on the disk
 * before it is shown. Leaves to others: whether a cluster may be founded at all (`decide.ts`).
 */
import type { MemberId } from '../../raft/types.ts'
import type { RosterData } from '../roster.ts'

/** The number of an attempt. `by` is the id of a disk, so that an emptied member never repeats one. */
export interface Ballot {
  readonly round: number
  readonly by: string
}

export interface Pledge {
  /** It accepts nothing of an earlier attempt. */
  readonly promised?: Ballot
  readonly accepted?: { readonly ballot: Ballot; readonly charter: RosterData }
}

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
  const isMajority = (some: readonly Applicant[]): boolean => some.length > size / 2
  const fresh = { founding, disks: Object.fromEntries(all.map((one) => [one.memberId, one.disk])), hadOlder: false }
  if (size === 1) return { chosen: fresh }

  const acceptedOf = (some: readonly Applicant[]) =>
    some.flatMap(({ pledge }) => pledge.accepted ?? []).sort((a, b) => compare(b.ballot, a.ballot))
  const chosen = acceptedOf(all).find(({ ballot }) =>
    isMajority(all.filter(({ pledge }) => compare(pledge.accepted?.ballot, ballot) === 0)),
  )
  if (chosen !== undefined) return { chosen: chosen.charter }

  const latest = all.flatMap(({ pledge }) => pledge.promised ?? []).sort((a, b) => compare(b, a))[0]
  const offered = acceptedOf(all).find(({ ballot }) => compare(ballot, latest) === 0)
  if (offered !== undefined) {
    const isNews = compare(self.pledge.accepted?.ballot, latest) !== 0
    return isNews ? { pledge: { promised: offered.ballot, accepted: offered } } : undefined
  }
  if (latest !== undefined && compare(latest, self.pledge.promised) > 0) {
    return { pledge: { ...self.pledge, promised: latest } }
  }
  if (latest?.by === self.disk) {
    const promisers = all.filter(({ pledge }) => compare(pledge.promised, latest) === 0)
    if (!isMajority(promisers)) return undefined
    // What a majority may have accepted before is in use, perhaps by a member that is down now.
    const charter = acceptedOf(promisers)[0]?.charter ?? fresh
    return { pledge: { promised: latest, accepted: { ballot: latest, charter } } }
  }
  const isLed = all.some(({ disk }) => disk === latest?.by)
  const isFirst = others.every(({ disk }) => self.disk < disk)
  if (isLed || !isFirst || !isMajority(all)) return undefined
  return { pledge: { ...self.pledge, promised: { round: (latest?.round ?? 0) + 1, by: self.disk } } }
}

/** No ballot comes before all others. */
function compare(a: Ballot | undefined, b: Ballot | undefined): number {
  const [left, right] = [a?.by ?? '', b?.by ?? '']
  return (a?.round ?? 0) - (b?.round ?? 0) || (left < right ? -1 : left > right ? 1 : 0)
}
