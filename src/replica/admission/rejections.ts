/**
 * The errors with which a member fails to bootstrap or join. The messages are the same as etcd's where it has one.
 */
import type { MemberId } from '../../raft/types.ts'
import { type ClusterListing, type JoiningMember, sameUrls } from './types.ts'

export interface AdmissionRejection {
  readonly kind: 'rejected'
  readonly code:
    | 'MUSTER_JOIN_FAILED'
    | 'MUSTER_ALREADY_BOOTSTRAPPED'
    | 'MUSTER_MEMBER_REMOVED'
    | 'MUSTER_RESTORED_ALONE'
  readonly message: string
}

export const ROLLED_BACK_MESSAGE =
  'this member lacks writes that it has acknowledged, so the others refuse it: its data directory is an old copy, or its disk lost them'

export const NO_PEER_RESPONDED: AdmissionRejection = {
  kind: 'rejected',
  code: 'MUSTER_JOIN_FAILED',
  message: 'cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs',
}

/**
 * The message does not suggest deleting the data, which may be the last copy. @param reportedBy The peer that reported the removal, if any.
 */
export function memberRemovedRejection(reportedBy?: string): AdmissionRejection {
  const by = reportedBy === undefined ? '' : `, says ${reportedBy}`
  const message = `this member was removed from the cluster${by}: to use it again, add it as a new member with another data directory`
  return { kind: 'rejected', code: 'MUSTER_MEMBER_REMOVED', message }
}

/** The member id is already bound to another data directory. */
export function alreadyBootstrappedRejection(id: MemberId): AdmissionRejection {
  const message = `member ${id} has already been bootstrapped, as the others know, and its data are not in its data directory`
  return { kind: 'rejected', code: 'MUSTER_ALREADY_BOOTSTRAPPED', message }
}

/** The member was restored from a backup, but its id is already bound to another data directory. */
export function restoredAloneRejection(id: MemberId): AdmissionRejection {
  const message =
    `this member was restored from a backup, but its cluster runs already and knows another disk as member ${id}. ` +
    'To bring this member back, start it with another data directory and --damaged-data=rejoin. To go back to the backup, stop and restore all members'
  return { kind: 'rejected', code: 'MUSTER_RESTORED_ALONE', message }
}

/** Checks a joining member's `--initial-cluster` against the member list. Names are not compared, since a member that never ran has none. */
export function checkInitialCluster(
  { initialCluster, name }: JoiningMember,
  listing: ClusterListing,
): AdmissionRejection | undefined {
  const { members } = listing
  if (members.length !== initialCluster.length) return invalidPeerUrlsRejection(listing, 'member count is unequal')
  const matches = members.map(({ peerURLs }) => initialCluster.find(({ peerUrls }) => sameUrls(peerUrls, peerURLs)))
  const unmatched = members[matches.indexOf(undefined)]
  if (unmatched !== undefined) {
    const urls = `[${unmatched.peerURLs.join(' ')}]`
    const reason = 'last resolver error (no member of --initial-cluster has these URLs)'
    return invalidPeerUrlsRejection(
      listing,
      `PeerURLs: no match found for existing member (${unmatched.id}, ${urls}), ${reason}`,
    )
  }
  if (matches.some((member) => member?.name === name)) return undefined
  return invalidPeerUrlsRejection(listing, `no member of the cluster has the URLs of "${name}"`)
}

function invalidPeerUrlsRejection({ clusterId, members }: ClusterListing, reason: string): AdmissionRejection {
  const listed = members.map(({ id, name, peerURLs, clientURLs }) => {
    const urls = `PeerURLs:[${peerURLs.join(' ')}]`
    return `&{ID:${id} RaftAttributes:{${urls}} Attributes:{Name:${name} ClientURLs:[${clientURLs.join(' ')}]}}`
  })
  const cluster = `{ClusterID:${clusterId} Members:[${listed.join(' ')}] RemovedMemberIDs:[]}`
  return { kind: 'rejected', code: 'MUSTER_JOIN_FAILED', message: `error validating peerURLs ${cluster}: ${reason}` }
}
