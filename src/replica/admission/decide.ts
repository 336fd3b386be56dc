/**
 * What a member without a seat does next: found, join, rejoin, wait or refuse.
 *
 * Owns: the decision, from what the member knows and one round of answers. Any answer may be out of date. So a disk begins only where
 * a roster names it, and silence is never taken for a first start. Leaves to others: acting on it (`seek.ts`).
 */
import type { MemberId } from '../../raft/types.ts'
import { isSameFounding, type RosterData } from '../membership/roster.ts'
import { type Applicant, deliberate } from './charter.ts'
import { misfit, NOBODY_ANSWERS, type Refusal, removed, restoredAlone, taken } from './refusals.ts'
import { type Answer, type Application, type ClusterListing, type SeatWish, type Seeker, sameUrls } from './seeker.ts'

/** This disk has its seat. Without a listing it has just founded the cluster. */
export interface Seated {
  readonly kind: 'begin'
  readonly memberId: MemberId
  readonly roster: RosterData
  readonly listing: ClusterListing | undefined
}

/** A wish, and the member that is asked. */
export interface Request {
  readonly url: string
  readonly wish: SeatWish
}

export type Decision =
  | Seated
  | Refusal
  /** Keep this on the disk, then look again. */
  | { readonly kind: 'pledge'; readonly application: Application }
  /** Ask one after the other until one has done it. */
  | { readonly kind: 'ask'; readonly requests: readonly Request[] }
  | { readonly kind: 'wait'; readonly reasons: readonly string[] }

/** A running member of this member's cluster, and the seat in its list that would be ours. */
interface Sighting {
  readonly url: string
  readonly listing: ClusterListing
  readonly seat: ClusterListing['members'][number] | undefined
}

const NO_SECOND_CLUSTER =
  'an initial member holds data, so this one founds no empty cluster. Add it to that cluster with muster member add. To start over instead, ' +
  'stop all members and empty their data directories'

/** @param founding a random id, used if this member proposes to found a cluster. */
export function decide(
  seeker: Seeker,
  application: Application,
  answers: readonly Answer[],
  founding: string,
): Decision {
  const listings = answers.flatMap((answer) => ('listing' in answer ? [answer] : []))
  const sightings = listings
    .map(({ url, listing }) => ({ url, listing, seat: seatIn(listing, seeker, application) }))
    .filter((sighting) => isOurs(sighting, seeker, application))
  const knownCluster = seeker.state === 'new' ? seeker.identity?.clusterId : undefined
  // Whoever shows that there were data may be restarting when this member looks again.
  const hasPast =
    listings.some(({ listing }) => listing.roster?.isForced === true) ||
    sightings.some(({ seat }) => seat !== undefined && seat.clientURLs.length > 0)
  if (hasPast && knownCluster !== undefined && knownCluster !== application.knownCluster) {
    return { kind: 'pledge', application: { ...application, knownCluster } }
  }
  if (sightings.length > 0) return amongRunning(seeker, application, sightings)
  if (seeker.state === 'existing') {
    if (answers.some((answer) => 'isUnasked' in answer)) return { kind: 'wait', reasons: reasonsOf(answers, seeker) }
    const last = listings.at(-1)
    return (last === undefined ? undefined : misfit(seeker, last.listing)) ?? NOBODY_ANSWERS
  }
  const self = applicantOf(seeker, application)
  if (seeker.state === 'new' && (self === undefined || listings.length > 0)) {
    return { kind: 'wait', reasons: [...reasonsOf(answers, seeker), NO_SECOND_CLUSTER] }
  }
  if (self === undefined) return { kind: 'wait', reasons: reasonsOf(answers, seeker) }
  return amongApplicants(seeker, application, self, answers, founding)
}

/** What the other founders see of this member; undefined where it founds nothing. */
export function applicantOf(
  { state, identity }: Seeker,
  { disk, pledged, knownCluster }: Application,
): Applicant | undefined {
  if (knownCluster === identity?.clusterId) return undefined
  if (identity === undefined || (state !== 'new' && state !== 'restored')) return undefined
  return { ...identity, disk, pledge: pledged?.clusterId === identity.clusterId ? pledged.pledge : {} }
}

function seatIn({ members, roster }: ClusterListing, seeker: Seeker, { disk }: Application): Sighting['seat'] {
  return (
    members.find(({ id }) => roster?.disks[id] === disk) ??
    members.find(({ id }) => id === seeker.identity?.memberId) ??
    members.find(({ peerURLs }) => sameUrls(seeker.peerUrls, peerURLs)) ??
    members.find(({ peerURLs }) => sameUrls(seeker.flaggedUrls, peerURLs))
  )
}

function isOurs({ listing, seat }: Sighting, { state, identity, founding }: Seeker, { disk }: Application): boolean {
  const { clusterId, roster } = listing
  if (founding !== undefined && roster !== undefined && !isSameFounding({ founding, hadOlder: false }, roster)) {
    return false
  }
  if (clusterId === identity?.clusterId) return true
  // The flags do not give the id of a cluster that was restored, or whose members have changed.
  const isListed = seat !== undefined || idOfDisk(roster, disk) !== undefined
  return isListed && (state === 'new' || identity === undefined)
}

function amongApplicants(
  seeker: Seeker,
  application: Application,
  self: Applicant,
  answers: readonly Answer[],
  founding: string,
): Decision {
  const seen = answers.flatMap((answer) => ('applicant' in answer ? [answer.applicant] : []))
  const peers = seen.filter(({ clusterId, memberId }) => clusterId === self.clusterId && memberId !== self.memberId)
  const others = [...new Map(peers.map((peer) => [peer.memberId, peer])).values()]
  const step = deliberate(self, others, seeker.initialCluster.length, founding)
  if (step === undefined) return { kind: 'wait', reasons: reasonsOf(answers, seeker) }
  if ('pledge' in step) {
    const pledged = { clusterId: self.clusterId, pledge: step.pledge }
    return { kind: 'pledge', application: { ...application, pledged } }
  }
  if (step.chosen.disks[self.memberId] === self.disk) {
    return { kind: 'begin', memberId: self.memberId, roster: step.chosen, listing: undefined }
  }
  const reason = 'the cluster was founded without this disk, and none of the members that founded it answers'
  return { kind: 'wait', reasons: [reason, ...reasonsOf(answers, seeker)] }
}

function amongRunning(seeker: Seeker, application: Application, sightings: readonly Sighting[]): Decision {
  const { disk } = application
  for (const { listing, seat } of sightings) {
    const { roster } = listing
    if (seat !== undefined && roster?.disks[seat.id] === disk)
      return { kind: 'begin', memberId: seat.id, roster, listing }
  }
  const isTaken = (id: MemberId): boolean => wasTaken(id, seeker, application, sightings)
  const open = sightings.filter(({ seat }) => seat !== undefined && !isTaken(seat.id))
  const misfits = open.map(({ listing }) => (seeker.state === 'existing' ? misfit(seeker, listing) : undefined))
  const free = open.filter((_, at) => misfits[at] === undefined)
  const isRetry = !seeker.mayRejoin && mayRetry(seeker, application, sightings)
  const renewal = isRetry ? 'retry' : 'replace'
  const requests = sightings.flatMap((sighting) => {
    const kind = free.includes(sighting) ? 'claim' : open.includes(sighting) ? undefined : renewal
    return kind === undefined ? [] : requestOf(kind, sighting, seeker, application)
  })
  const claims = requests.filter(({ wish }) => wish.kind === 'claim')
  if (claims.length === 0 && !isRetry) {
    const refusal = misfits.findLast((one) => one !== undefined) ?? withoutSeat(seeker, sightings, isTaken)
    if (refusal !== undefined) return refusal
  }
  const asked = seeker.mayRejoin || isRetry ? requests : claims
  if (asked.length === 0) return { kind: 'wait', reasons: sightings.map(whyNoSeat) }
  return { kind: 'ask', requests: [...claims, ...asked.filter((request) => !claims.includes(request))] }
}

function whyNoSeat({ url, listing }: Sighting): string {
  if (listing.roster !== undefined) return 'the members that answer have not heard of this one yet'
  return `${url} cannot admit a member: it runs etcd or a release before 1.3.0, or is still taking over from etcd`
}

/** Whether another disk has had that seat. Who has once said so is right, however far it lags. */
function wasTaken(id: MemberId, seeker: Seeker, { replaces }: Application, sightings: readonly Sighting[]): boolean {
  const hadData = seeker.state === 'lost' || seeker.state === 'damaged'
  if (id === replaces || (hadData && id === seeker.identity?.memberId)) return true
  // Data from etcd or from before rosters name no disk. There the client URLs show it, which a member publishes when it first serves.
  return sightings.some(
    ({ listing: { members, roster } }) =>
      roster?.disks[id] !== undefined || members.some((member) => member.id === id && member.clientURLs.length > 0),
  )
}

/** A first start that failed after it got its seat may be made again with an empty directory. Nobody has to allow that. */
function mayRetry({ state }: Seeker, { disk }: Application, sightings: readonly Sighting[]): boolean {
  if (state !== 'new' && state !== 'existing') return false
  if (sightings.some(({ seat }) => seat !== undefined && seat.clientURLs.length > 0)) return false
  return sightings.some(
    ({ listing: { roster }, seat }) =>
      (seat === undefined ? idOfDisk(roster, disk) : roster?.disks[seat.id]) !== undefined,
  )
}

/** Why a member ends that finds no free seat; undefined where it may ask for a new one. */
function withoutSeat(
  seeker: Seeker,
  sightings: readonly Sighting[],
  isTaken: (id: MemberId) => boolean,
): Refusal | undefined {
  if (seeker.mayRejoin) return undefined
  const seats = sightings.flatMap(({ seat }) => seat?.id ?? [])
  const lost = seats.find(isTaken)
  if (lost !== undefined) return seeker.state === 'restored' ? restoredAlone(lost) : taken(lost)
  return seats.length === 0 ? removed(sightings[0]?.url) : undefined
}

function requestOf(
  kind: SeatWish['kind'],
  { url, listing, seat }: Sighting,
  seeker: Seeker,
  { disk, replaces }: Application,
): readonly Request[] {
  const { clusterId, roster } = listing
  // A roster names a disk that is in no list when its replacement was cut short.
  const memberId = seat?.id ?? idOfDisk(roster, disk) ?? replaces ?? seeker.identity?.memberId
  if (memberId === undefined || roster === undefined) return []
  const peerUrls = seat?.peerURLs ?? seeker.peerUrls
  const wish = { clusterId, founding: roster.founding, memberId, disk, peerUrls }
  return [{ url, wish: { kind: seeker.state === 'damaged' ? 'confirm' : kind, ...wish } }]
}

function idOfDisk(roster: RosterData | undefined, disk: string): MemberId | undefined {
  return Object.entries(roster?.disks ?? {}).find(([, known]) => known === disk)?.[0] as MemberId | undefined
}

/** Why these answers are of no use. */
function reasonsOf(answers: readonly Answer[], { identity, peerUrls, state }: Seeker): readonly string[] {
  const reasons = answers.map((answer) => {
    if ('silence' in answer) return answer.silence
    const { url } = answer
    if ('applicant' in answer) {
      const isAlike = identity === undefined || answer.applicant.clusterId === identity.clusterId
      return isAlike ? `${url} has no cluster yet either` : `${url} waits to found another cluster: compare the flags`
    }
    const { clusterId } = answer.listing
    if (identity === undefined) return `no member of cluster ${clusterId} has the peer URLs ${peerUrls.join(', ')}`
    if (clusterId === identity.clusterId) return `${url} belongs to another founding of cluster ${clusterId}`
    return `${url} belongs to another cluster (MUSTER_PEER_CLUSTER: cluster id differs: it is ${identity.clusterId} here and ${clusterId} there)`
  })
  return state === 'restored'
    ? [...reasons, 'all members must be restored from one file, with the same --index-ahead']
    : reasons
}
