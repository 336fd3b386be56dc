/**
 * Evaluates the digests of several members at one index: which members differ, how long that result applies, and the message for the
 * operator. Pure.
 */
import { isDeepStrictEqual } from 'node:util'
import type { ComparisonResult } from '../../peer/comparison.ts'
import type { MemberId } from '../../raft/types.ts'

/** Groups the members by digest, with the largest group first. */
export function groupByDigest(index: number, digests: ReadonlyMap<MemberId, string>): ComparisonResult {
  const ids = [...digests.keys()].sort()
  const groups = Map.groupBy(ids, (id) => digests.get(id))
  return { index, groups: [...groups.values()].sort((a, b) => b.length - a.length) }
}

/**
 * Returns the members whose data are suspect. A majority of voters with equal data is trusted, since a majority acknowledged every write.
 * Without such a majority all members are suspect.
 */
export function suspectMembers({ groups }: ComparisonResult, voters: readonly MemberId[]): readonly MemberId[] {
  const [largest = [], ...others] = groups
  if (others.length === 0) return []
  const isMajority = largest.filter((id) => voters.includes(id)).length > voters.length / 2
  return (isMajority ? others : groups).flat()
}

/**
 * Chooses between the previous and the new result. Agreement does not clear a member that differed before and was not compared this time,
 * for example because it was down. A repeated mismatch keeps the index at which it was first found.
 */
export function effectiveResult(
  previous: ComparisonResult | undefined,
  current: ComparisonResult,
  voters: readonly MemberId[],
  isMember: (id: MemberId) => boolean,
): ComparisonResult {
  if (previous === undefined || previous.groups.length === 1) return current
  if (isDeepStrictEqual(previous.groups, current.groups)) return previous
  const compared = current.groups.flat()
  const isUnresolved = suspectMembers(previous, voters).some((id) => isMember(id) && !compared.includes(id))
  return current.groups.length === 1 && isUnresolved ? previous : current
}

/** Returns one sentence that describes the mismatch and how to fix it. */
export function describeMismatch(
  result: ComparisonResult,
  voters: readonly MemberId[],
  nameOf: (id: MemberId) => string,
): string {
  const all = result.groups.flat()
  const suspects = suspectMembers(result, voters)
  const intact = all.filter((id) => !suspects.includes(id))
  const names = (ids: readonly MemberId[]): string => ids.map(nameOf).sort().join(' and ')
  const where = `at index ${result.index} of the log`
  if (intact.length === 0) {
    return `${names(all)} hold different data ${where}, and no majority agrees: compare some keys on each of them, then remove the member that is wrong from the cluster and add it again with an empty data directory`
  }
  const [holds, it] = suspects.length === 1 ? ['holds', 'it'] : ['hold', 'them one after the other']
  return `${names(suspects)} ${holds} other data than ${names(intact)} ${where}: remove ${it} from the cluster and add ${it === 'it' ? 'it' : 'them'} again with an empty data directory`
}
