/**
 * Pure functions on the set of voters and learners: lookups, majorities, vote counting and applying one change.
 */
import assert from 'node:assert'
import type { Index, MemberId, Membership, MembershipChange } from './types.ts'
import { compareMemberIds } from './types.ts'

/** Builds a membership from ids in any order. Fails when one appears twice or there is no voter. */
export function makeMembership(voters: readonly MemberId[], learners: readonly MemberId[] = []): Membership {
  const membership = { voters: voters.toSorted(compareMemberIds), learners: learners.toSorted(compareMemberIds) }
  assert(new Set([...voters, ...learners]).size === voters.length + learners.length, 'a member is listed once')
  assert(voters.length > 0, 'a cluster has a voter')
  return membership
}

/** Whether there is a voter, and no member is listed twice. A snapshot from a damaged peer may violate this. */
export function isValidMembership({ voters, learners }: Membership): boolean {
  return voters.length > 0 && new Set([...voters, ...learners]).size === voters.length + learners.length
}

export function isVoter(membership: Membership, id: MemberId): boolean {
  return membership.voters.includes(id)
}

/** A voter or a learner. */
export function isMember(membership: Membership, id: MemberId): boolean {
  return membership.voters.includes(id) || membership.learners.includes(id)
}

/** How many of `voters` make a majority. */
export function majority(voters: number): number {
  return Math.floor(voters / 2) + 1
}

/**
 * The highest value that a majority of `values` has reached, one value for each voter. Sorts `values` in place: they are
 * few, and this runs for every acknowledgement.
 */
export function majorityIndex(values: Index[]): Index {
  assert(values.length > 0, 'computing a majority needs at least one voter')
  for (let i = 1; i < values.length; i++) {
    const value = values[i] as Index
    let at = i
    while (at > 0 && (values[at - 1] as Index) > value) {
      values[at] = values[at - 1] as Index
      at--
    }
    values[at] = value
  }
  return values[values.length - majority(values.length)] as Index
}

/** The state of an election. `open` means that it is not decided yet. */
export type VoteResult = 'won' | 'lost' | 'open'

/** Counts the votes. Replies from non-voters are ignored. */
export function tallyVotes(membership: Membership, votes: ReadonlyMap<MemberId, boolean>): VoteResult {
  let granted = 0
  let refused = 0
  for (const voter of membership.voters) {
    const vote = votes.get(voter)
    if (vote === true) granted++
    if (vote === false) refused++
  }
  const needed = majority(membership.voters.length)
  if (granted >= needed) return 'won'
  return membership.voters.length - refused < needed ? 'lost' : 'open'
}

/**
 * Returns the membership after `change`, or the same object if nothing changes. That is the case when adding an existing member (a voter
 * never becomes a learner that way), and when demoting or removing a non-member or the last voter. Every replica gets the same result.
 */
export function applyChange(membership: Membership, change: MembershipChange): Membership {
  const { id } = change
  switch (change.kind) {
    case 'addLearner':
      if (isMember(membership, id)) return membership
      return makeMembership(membership.voters, [...membership.learners, id])
    case 'addVoter':
      if (isVoter(membership, id)) return membership
      return makeMembership([...membership.voters, id], withoutId(membership.learners, id))
    case 'demote':
      if (membership.voters.length === 1 || !isVoter(membership, id)) return membership
      return makeMembership(withoutId(membership.voters, id), [...membership.learners, id])
    case 'remove':
      if (!isMember(membership, id)) return membership
      if (membership.voters.length === 1 && isVoter(membership, id)) return membership
      return makeMembership(withoutId(membership.voters, id), withoutId(membership.learners, id))
  }
}

function withoutId(ids: readonly MemberId[], id: MemberId): readonly MemberId[] {
  return ids.filter((other) => other !== id)
}
