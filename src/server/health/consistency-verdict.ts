/**
 * What follows from the digests of several members at one index.
 *
 * Owns: who differs from whom, how long that holds, and the sentence for the operator. Pure.
 */
import { isDeepStrictEqual } from 'node:util'
import type { ComparisonResult } from '../../peer/comparison.ts'
import type { MemberId } from '../../raft/types.ts'

/** Members with equal digests together, the largest group first. */
export function judge(index: number, digests: ReadonlyMap<MemberId, string>): ComparisonResult {
  const ids = [...digests.keys()].sort()
  const groups = Map.groupBy(ids, (id) => digests.get(id))
  return { index, groups: [...groups.values()].sort((a, b) => b.length - a.length) }
}

/**
 * Those whose data are in doubt. More than half of the voters with equal data are right, since every write was acknowledged by as
 * many; without them anybody may be wrong.
 */
export function doubted({ groups }: ComparisonResult, voters: readonly MemberId[]): readonly MemberId[] {
  const [largest = [], ...others] = groups
  if (others.length === 0) return []
  const isMajority = largest.filter((id) => voters.includes(id)).length > voters.length / 2
  return (isMajority ? others : groups).flat()
}

/**
 * Which of two verdicts counts from now on. That all agree who were asked says nothing of a member that differed and was not asked,
 * being down for example. What was found again keeps the index at which it was found first.
 */
export function succeeding(
  before: ComparisonResult | undefined,
  now: ComparisonResult,
  voters: readonly MemberId[],
  isMember: (id: MemberId) => boolean,
): ComparisonResult {
  if (before === undefined || before.groups.length === 1) return now
  if (isDeepStrictEqual(before.groups, now.groups)) return before
  const asked = now.groups.flat()
  const isOpen = doubted(before, voters).some((id) => isMember(id) && !asked.includes(id))
  return now.groups.length === 1 && isOpen ? before : now
}

/** One sentence: what was found, and what to do. */
export function sentenceOf(
  verdict: ComparisonResult,
  voters: readonly MemberId[],
  nameOf: (id: MemberId) => string,
): string {
  const all = verdict.groups.flat()
  const doubtful = doubted(verdict, voters)
  const sound = all.filter((id) => !doubtful.includes(id))
  const names = (ids: readonly MemberId[]): string => ids.map(nameOf).sort().join(' and ')
  const where = `at index ${verdict.index} of the log`
  if (sound.length === 0) {
    return `${names(all)} hold different data ${where}, and no majority agrees: compare some keys on each of them, then remove the member that is wrong from the cluster and add it again with an empty data directory`
  }
  const [holds, it] = doubtful.length === 1 ? ['holds', 'it'] : ['hold', 'them one after the other']
  return `${names(doubtful)} ${holds} other data than ${names(sound)} ${where}: remove ${it} from the cluster and add ${it === 'it' ? 'it' : 'them'} again with an empty data directory`
}
