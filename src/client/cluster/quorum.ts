/** Counts a cluster's votes in an answer of `/muster/v1/cluster`. It is pure, so that `muster status` and the console give the same advice. */

/** A follower that lags by more entries is reported. Under load it is always a few hundred behind. */
export const LAG_ENTRIES_MAX = 5_000

export interface PolledMember {
  readonly id: string
  readonly name: string
  readonly isLearner?: boolean
  /** `silent` if the member that was asked cannot reach it. */
  readonly answers?: string
}

export interface Quorum {
  readonly voters: number
  readonly reachable: number
  readonly needed: number
  /** The names of the voters that cannot be reached. */
  readonly missing: readonly string[]
}

export function majorityOf(voters: number): number {
  return Math.floor(voters / 2) + 1
}

/** A member that has not started has no name. */
export function memberNameOf({ name, id }: Pick<PolledMember, 'id' | 'name'>): string {
  return name === '' ? id : name
}

export function quorumOf(members: readonly PolledMember[]): Quorum {
  const voters = members.filter(({ isLearner }) => isLearner !== true)
  const missing = voters
    .filter(({ answers }) => answers === 'silent')
    .map(memberNameOf)
    .sort(new Intl.Collator('en', { numeric: true }).compare)
  const reachable = voters.length - missing.length
  return { voters: voters.length, reachable, needed: majorityOf(voters.length), missing }
}

export function describeQuorum({ voters, reachable, needed }: Quorum): string {
  return `${reachable} of ${voters} voting members can be reached, and ${needed} are needed`
}

/**
 * Says which members to start. It never advises removing one, because a removal needs a majority too.
 * @returns undefined if there is a leader, or there are enough members to elect one.
 */
export function lostMajorityAdvice(leader: string | null, members: readonly PolledMember[]): string | undefined {
  const quorum = quorumOf(members)
  if (leader !== null || quorum.reachable >= quorum.needed || quorum.voters === 0) return undefined
  const names = new Intl.ListFormat('en-GB').format(quorum.missing)
  return `The majority is lost, so writes fail: ${describeQuorum(quorum)}. Start ${names}.`
}
