/**
 * Decides what a member does next while its data directory is not bound to a member id: bootstrap, join, rejoin, wait or fail.
 *
 * The decision is a pure function of the member's own state and one round of probes. Any probe may be out of date. So a member starts only
 * when a binding table names its data directory (`disk`), and a lack of responses is never taken as a first start. `join-loop.ts` acts on
 * the decision. `types.ts` explains the stored field names and the probe results.
 */
import type { MemberId } from '../../raft/types.ts'
import { type BindingTableData, isSameIncarnation } from '../membership/binding-table.ts'
import { type BootstrapStatus, paxosStep } from './bootstrap-config.ts'
import {
  type AdmissionRejection,
  alreadyBootstrappedRejection,
  checkInitialCluster,
  memberRemovedRejection,
  NO_PEER_RESPONDED,
  restoredAloneRejection,
} from './rejections.ts'
import {
  type ClusterListing,
  type JoiningMember,
  type JoinProgress,
  type JoinRequest,
  type PeerProbeResult,
  sameUrls,
} from './types.ts'

/** The data directory is bound to `memberId`, so the member can start. `listing` is undefined if it has just bootstrapped the cluster. */
export interface MemberBinding {
  readonly kind: 'bound'
  readonly memberId: MemberId
  readonly bindings: BindingTableData
  readonly listing: ClusterListing | undefined
}

/** A join request, and the URL of the member to send it to. */
export interface AddressedJoinRequest {
  readonly url: string
  readonly joinRequest: JoinRequest
}

export type AdmissionDecision =
  | MemberBinding
  | AdmissionRejection
  /** Save the new join progress to disk, then probe again. */
  | { readonly kind: 'saveProgress'; readonly progress: JoinProgress }
  /** Send the requests in order until one succeeds. */
  | { readonly kind: 'sendRequests'; readonly requests: readonly AddressedJoinRequest[] }
  | { readonly kind: 'wait'; readonly reasons: readonly string[] }

/** A running member of this member's cluster, and the entry in its member list that corresponds to this member. */
interface RunningPeer {
  readonly url: string
  readonly listing: ClusterListing
  readonly listedSelf: ClusterListing['members'][number] | undefined
}

const NO_SECOND_CLUSTER =
  'an initial member holds data, so this one founds no empty cluster. Add it to that cluster with muster member add. To start over instead, ' +
  'stop all members and empty their data directories'
const ALL_LOST = 'if all members have lost their data, stop them and use muster snapshot restore'

/** @param incarnation A random id for the new cluster, used if this member proposes to bootstrap one. */
export function decideAdmission(
  joiner: JoiningMember,
  progress: JoinProgress,
  probes: readonly PeerProbeResult[],
  incarnation: string,
): AdmissionDecision {
  const listings = probes.flatMap((probe) => ('listing' in probe ? [probe] : []))
  const peers = listings
    .map(({ url, listing }) => ({ url, listing, listedSelf: findSelfIn(listing, joiner, progress) }))
    .filter((peer) => isOurCluster(peer, joiner, progress))
  const knownCluster = joiner.state === 'new' ? joiner.identity?.clusterId : undefined
  // Saved to disk, because the member that revealed the cluster may be restarting during the next probe.
  const isFounded = peers.length > 0 || listings.some(({ listing }) => listing.bindings?.isForced === true)
  if (isFounded && knownCluster !== undefined && knownCluster !== progress.knownCluster) {
    return { kind: 'saveProgress', progress: { ...progress, knownCluster } }
  }
  if (peers.length > 0) return decideJoin(joiner, progress, peers)
  if (joiner.state === 'existing') {
    if (probes.some((probe) => 'isUnasked' in probe)) return { kind: 'wait', reasons: waitReasons(probes, joiner) }
    if (joiner.mayRejoin)
      return { kind: 'wait', reasons: [...waitReasons(probes, joiner), ...(listings.length === 0 ? [ALL_LOST] : [])] }
    const last = listings.at(-1)
    return (last === undefined ? undefined : checkInitialCluster(joiner, last.listing)) ?? NO_PEER_RESPONDED
  }
  const self = bootstrapStatusOf(joiner, progress)
  if (joiner.state === 'new' && (self === undefined || listings.length > 0)) {
    return { kind: 'wait', reasons: [...waitReasons(probes, joiner), NO_SECOND_CLUSTER] }
  }
  if (self === undefined) return { kind: 'wait', reasons: waitReasons(probes, joiner) }
  return decideBootstrap(joiner, progress, self, probes, incarnation)
}

/** The status to publish to the other initial members. Undefined if this member takes no part in a bootstrap. */
export function bootstrapStatusOf(
  { state, identity }: JoiningMember,
  { disk, pledged, knownCluster }: JoinProgress,
): BootstrapStatus | undefined {
  if (knownCluster === identity?.clusterId) return undefined
  if (identity === undefined || (state !== 'new' && state !== 'restored')) return undefined
  return { ...identity, disk, pledge: pledged?.clusterId === identity.clusterId ? pledged.pledge : {} }
}

function findSelfIn(
  { members, bindings }: ClusterListing,
  joiner: JoiningMember,
  { disk }: JoinProgress,
): RunningPeer['listedSelf'] {
  return (
    members.find(({ id }) => bindings?.disks[id] === disk) ??
    members.find(({ id }) => id === joiner.identity?.memberId) ??
    members.find(({ peerURLs }) => sameUrls(joiner.peerUrls, peerURLs)) ??
    members.find(({ peerURLs }) => sameUrls(joiner.advertisedUrls, peerURLs))
  )
}

function isOurCluster(
  { listing, listedSelf }: RunningPeer,
  { state, identity, incarnation }: JoiningMember,
  { disk }: JoinProgress,
): boolean {
  const { clusterId, bindings } = listing
  if (
    incarnation !== undefined &&
    bindings !== undefined &&
    !isSameIncarnation({ founding: incarnation, hadOlder: false }, bindings)
  ) {
    return false
  }
  if (clusterId === identity?.clusterId) return true
  // The flags do not give the id of a cluster that was restored, or whose members have changed.
  const isListed = listedSelf !== undefined || memberIdOfDisk(bindings, disk) !== undefined
  return isListed && (state === 'new' || identity === undefined)
}

function decideBootstrap(
  joiner: JoiningMember,
  progress: JoinProgress,
  self: BootstrapStatus,
  probes: readonly PeerProbeResult[],
  incarnation: string,
): AdmissionDecision {
  const statuses = probes.flatMap((probe) => ('applicant' in probe ? [probe.applicant] : []))
  const sameCluster = statuses.filter(
    ({ clusterId, memberId }) => clusterId === self.clusterId && memberId !== self.memberId,
  )
  const others = [...new Map(sameCluster.map((other) => [other.memberId, other])).values()]
  // With `rejoin`, an empty directory may be a lost one, and a member that does not respond may hold the only copy of the data.
  const hasMetAll = self.pledge.promised !== undefined || others.length + 1 === joiner.initialCluster.length
  if (joiner.mayRejoin && !hasMetAll) return { kind: 'wait', reasons: waitReasons(probes, joiner) }
  const step = paxosStep(self, others, joiner.initialCluster.length, incarnation)
  if (step === undefined) return { kind: 'wait', reasons: waitReasons(probes, joiner) }
  if ('pledge' in step) {
    const pledged = { clusterId: self.clusterId, pledge: step.pledge }
    return { kind: 'saveProgress', progress: { ...progress, pledged } }
  }
  if (step.chosen.disks[self.memberId] === self.disk) {
    return { kind: 'bound', memberId: self.memberId, bindings: step.chosen, listing: undefined }
  }
  const reason = 'the cluster was founded without this disk, and none of the members that founded it answers'
  return { kind: 'wait', reasons: [reason, ...waitReasons(probes, joiner)] }
}

function decideJoin(joiner: JoiningMember, progress: JoinProgress, peers: readonly RunningPeer[]): AdmissionDecision {
  const { disk } = progress
  for (const { listing, listedSelf } of peers) {
    const { bindings } = listing
    if (listedSelf !== undefined && bindings?.disks[listedSelf.id] === disk)
      return { kind: 'bound', memberId: listedSelf.id, bindings, listing }
  }
  const isTaken = (id: MemberId): boolean => wasBoundElsewhere(id, joiner, progress, peers)
  const unbound = peers.filter(({ listedSelf }) => listedSelf !== undefined && !isTaken(listedSelf.id))
  // With `rejoin`, `--initial-cluster` only says where to ask: it may have been written before the members changed.
  const mismatches = unbound.map(({ listing }) =>
    joiner.state === 'existing' && !joiner.mayRejoin ? checkInitialCluster(joiner, listing) : undefined,
  )
  const claimable = unbound.filter((_, at) => mismatches[at] === undefined)
  const isRetry = !joiner.mayRejoin && mayRetry(joiner, progress, peers)
  const replaceKind = isRetry ? 'retry' : 'replace'
  const requests = peers.flatMap((peer) => {
    const kind = claimable.includes(peer) ? 'claim' : unbound.includes(peer) ? undefined : replaceKind
    return kind === undefined ? [] : joinRequestsTo(kind, peer, joiner, progress)
  })
  const claims = requests.filter(({ joinRequest }) => joinRequest.kind === 'claim')
  if (claims.length === 0 && !isRetry) {
    const rejection = mismatches.findLast((one) => one !== undefined) ?? rejectionIfNoFreeId(joiner, peers, isTaken)
    if (rejection !== undefined) return rejection
  }
  const allowed = joiner.mayRejoin || isRetry ? requests : claims
  if (allowed.length === 0) return { kind: 'wait', reasons: peers.map(explainNotAdmitted) }
  return { kind: 'sendRequests', requests: [...claims, ...allowed.filter((request) => !claims.includes(request))] }
}

function explainNotAdmitted({ url, listing }: RunningPeer): string {
  if (listing.bindings !== undefined) return 'the members that answer have not heard of this one yet'
  return `${url} cannot admit a member: it runs etcd or a release before 1.3.0, or is still taking over from etcd`
}

/** Whether another data directory was ever bound to `id`. One peer that reports this is enough, however far behind it is. */
function wasBoundElsewhere(
  id: MemberId,
  joiner: JoiningMember,
  { replaces }: JoinProgress,
  peers: readonly RunningPeer[],
): boolean {
  const hadData = joiner.state === 'lost' || joiner.state === 'damaged'
  if (id === replaces || (hadData && id === joiner.identity?.memberId)) return true
  // Data from etcd, or from before binding tables, name no data directory. There the evidence is the client URLs, which a member publishes
  // when it first serves.
  return peers.some(
    ({ listing: { members, bindings } }) =>
      bindings?.disks[id] !== undefined || members.some((member) => member.id === id && member.clientURLs.length > 0),
  )
}

/** A first start that failed after it was bound to an id may be retried with an empty directory, without the operator's permission. */
function mayRetry({ state }: JoiningMember, { disk }: JoinProgress, peers: readonly RunningPeer[]): boolean {
  if (state !== 'new' && state !== 'existing') return false
  if (peers.some(({ listedSelf }) => listedSelf !== undefined && listedSelf.clientURLs.length > 0)) return false
  return peers.some(
    ({ listing: { bindings }, listedSelf }) =>
      (listedSelf === undefined ? memberIdOfDisk(bindings, disk) : bindings?.disks[listedSelf.id]) !== undefined,
  )
}

/** The error of a member that finds no free member id. Undefined if it may request a new one. */
function rejectionIfNoFreeId(
  joiner: JoiningMember,
  peers: readonly RunningPeer[],
  isTaken: (id: MemberId) => boolean,
): AdmissionRejection | undefined {
  if (joiner.mayRejoin) return undefined
  const listedIds = peers.flatMap(({ listedSelf }) => listedSelf?.id ?? [])
  const lost = listedIds.find(isTaken)
  if (lost !== undefined)
    return joiner.state === 'restored' ? restoredAloneRejection(lost) : alreadyBootstrappedRejection(lost)
  return listedIds.length === 0 ? memberRemovedRejection(peers[0]?.url) : undefined
}

function joinRequestsTo(
  kind: JoinRequest['kind'],
  { url, listing, listedSelf }: RunningPeer,
  joiner: JoiningMember,
  { disk, replaces }: JoinProgress,
): readonly AddressedJoinRequest[] {
  const { clusterId, bindings } = listing
  // After an interrupted replacement, the binding table names a data directory whose id is not in the member list.
  const memberId = listedSelf?.id ?? memberIdOfDisk(bindings, disk) ?? replaces ?? joiner.identity?.memberId
  if (memberId === undefined || bindings === undefined) return []
  const peerUrls = listedSelf?.peerURLs ?? joiner.peerUrls
  const joinRequest = { clusterId, founding: bindings.founding, memberId, disk, peerUrls }
  return [{ url, joinRequest: { kind: joiner.state === 'damaged' ? 'confirm' : kind, ...joinRequest } }]
}

function memberIdOfDisk(bindings: BindingTableData | undefined, disk: string): MemberId | undefined {
  return Object.entries(bindings?.disks ?? {}).find(([, known]) => known === disk)?.[0] as MemberId | undefined
}

/** Explains for the log why these probe results allow no progress. */
function waitReasons(
  probes: readonly PeerProbeResult[],
  { identity, peerUrls, state }: JoiningMember,
): readonly string[] {
  const reasons = probes.map((probe) => {
    if ('silence' in probe) return probe.silence
    const { url } = probe
    if ('applicant' in probe) {
      const isSameCluster = identity === undefined || probe.applicant.clusterId === identity.clusterId
      return isSameCluster
        ? `${url} has no cluster yet either`
        : `${url} waits to found another cluster: compare the flags`
    }
    const { clusterId } = probe.listing
    if (identity === undefined)
      return `no member of cluster ${clusterId} has the peer URLs ${peerUrls.join(', ')}: add one with muster member add`
    if (clusterId === identity.clusterId) return `${url} belongs to another founding of cluster ${clusterId}`
    return `${url} belongs to another cluster (MUSTER_PEER_CLUSTER: cluster id differs: it is ${identity.clusterId} here and ${clusterId} there)`
  })
  // A member that has not started yet says nothing about the file that it was restored from.
  const hasMetOtherCluster = probes.some(
    (probe) => 'listing' in probe || ('applicant' in probe && probe.applicant.clusterId !== identity?.clusterId),
  )
  return state === 'restored' && hasMetOtherCluster
    ? [...reasons, 'all members must be restored from one file, with the same --index-ahead']
    : reasons
}
