/**
 * Why a member does not start.
 *
 * Owns: the sentences, which are etcd's where it has them, and what has to agree before a member joins.
 */
import type { MemberId } from '../../raft/types.ts'
import { type ClusterListing, type Seeker, sameUrls } from './seeker.ts'

export interface Refusal {
  readonly kind: 'refuse'
  readonly code:
    | 'MUSTER_JOIN_FAILED'
    | 'MUSTER_ALREADY_BOOTSTRAPPED'
    | 'MUSTER_MEMBER_REMOVED'
    | 'MUSTER_RESTORED_ALONE'
  readonly sentence: string
}

export const ROLLED_BACK =
  'this member lacks writes that it has acknowledged, so the others refuse it: its data directory is an old copy, or its disk lost them'

export const NOBODY_ANSWERS: Refusal = {
  kind: 'refuse',
  code: 'MUSTER_JOIN_FAILED',
  sentence: 'cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs',
}

/** Its data may be the last copy by now, so nobody is told to delete them. @param says who told it, if anybody did. */
export function removed(says?: string): Refusal {
  const by = says === undefined ? '' : `, says ${says}`
  const sentence = `this member was removed from the cluster${by}: to use it again, add it as a new member with another data directory`
  return { kind: 'refuse', code: 'MUSTER_MEMBER_REMOVED', sentence }
}

/** Another disk has had the seat. */
export function taken(id: MemberId): Refusal {
  const sentence = `member ${id} has already been bootstrapped, as the others know, and its data are not in its data directory`
  return { kind: 'refuse', code: 'MUSTER_ALREADY_BOOTSTRAPPED', sentence }
}

/** The same, of a member that holds a backup. */
export function restoredAlone(id: MemberId): Refusal {
  const sentence =
    `this member was restored from a backup, but its cluster runs already and knows another disk as member ${id}. ` +
    'To bring this member back, start it with another data directory and --damaged-data=rejoin. To go back to the backup, stop and restore all members'
  return { kind: 'refuse', code: 'MUSTER_RESTORED_ALONE', sentence }
}

/** What does not fit between the flags of a member that joins and the cluster. Names are not compared: one that never ran has none. */
export function misfit({ initialCluster, name }: Seeker, listing: ClusterListing): Refusal | undefined {
  const { members } = listing
  if (members.length !== initialCluster.length) return invalid(listing, 'member count is unequal')
  const flagged = members.map(({ peerURLs }) => initialCluster.find(({ peerUrls }) => sameUrls(peerUrls, peerURLs)))
  const stranger = members[flagged.indexOf(undefined)]
  if (stranger !== undefined) {
    const urls = `[${stranger.peerURLs.join(' ')}]`
    const reason = 'last resolver error (no member of --initial-cluster has these URLs)'
    return invalid(listing, `PeerURLs: no match found for existing member (${stranger.id}, ${urls}), ${reason}`)
  }
  if (flagged.some((member) => member?.name === name)) return undefined
  return invalid(listing, `no member of the cluster has the URLs of "${name}"`)
}

function invalid({ clusterId, members }: ClusterListing, reason: string): Refusal {
  const listed = members.map(({ id, name, peerURLs, clientURLs }) => {
    const urls = `PeerURLs:[${peerURLs.join(' ')}]`
    return `&{ID:${id} RaftAttributes:{${urls}} Attributes:{Name:${name} ClientURLs:[${clientURLs.join(' ')}]}}`
  })
  const cluster = `{ClusterID:${clusterId} Members:[${listed.join(' ')}] RemovedMemberIDs:[]}`
  return { kind: 'refuse', code: 'MUSTER_JOIN_FAILED', sentence: `error validating peerURLs ${cluster}: ${reason}` }
}
