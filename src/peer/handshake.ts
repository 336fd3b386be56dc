/**
 * The handshake that precedes every stream between two members: its headers, protocol versions, validation and rejections.
 *
 * Protocol versions match the cluster's feature levels (`store/commands/feature-level.ts`), and all use the frames of `codec.ts`. A member
 * offers no version below its cluster's feature level. The handshake also carries the binding table, which binds each member id to one data
 * directory.
 */
import type { IncomingHttpHeaders } from 'node:http'
import * as v from 'valibot'
import { tryParseJson } from '../platform/schema.ts'
import type { MemberId } from '../raft/types.ts'
import { memberId } from '../raft/types.ts'
import type { BindingTableData } from '../replica/membership/binding-table.ts'
import type { PeerErrorCode } from './errors.ts'
import type { PeerIdentity } from './options.ts'
import { BINDING_TABLE, BINDINGS_HEADER, MEMBER_ID } from './schemas.ts'

/** The oldest protocol version that this build speaks. */
const PROTOCOL_OLDEST = 3

/** Paths of the peer listener and the name of the upgraded protocol. */
export const STREAM_PATH = '/muster/v1/peer/stream'
export const SNAPSHOT_PATH = '/muster/v1/peer/snapshot'
export const STREAM_PROTOCOL = 'muster-raft'
/** The content type of a snapshot body. */
export const SNAPSHOT_TYPE = 'application/vnd.muster.snapshot'
/** Carries the InstallSnapshot message of a snapshot stream: `codec.ts`, in base64. */
export const SNAPSHOT_MESSAGE_HEADER = 'muster-message'

const HEADER = {
  protocol: 'muster-protocol',
  cluster: 'muster-cluster-id',
  from: 'muster-from',
  to: 'muster-to',
  heartbeat: 'muster-heartbeat-ms',
  election: 'muster-election-ms',
} as const

/** The sender's peer URLs, separated by commas. The header is optional. */
const URLS_HEADER = 'muster-peer-urls'
const URLS_LENGTH_MAX = 2000
/** The response header with the highest feature level that the sender agrees to. */
const LEVEL_HEADER = 'muster-level'

const RELEASE_TOO_OLD =
  'that member runs a release before 1.3.0. Upgrade it to 1.3.0 first, or stop all members and start this release on their data'

/** Why a request from a peer was rejected. It is sent as the JSON body of the response. */
export interface PeerRejection {
  readonly status: number
  readonly code: PeerErrorCode
  /** Names the field, the value that the rejecting member has and the value that it received. */
  readonly message: string
}

/** The result of an incoming handshake that was accepted. */
export interface AcceptedHandshake {
  readonly from: MemberId
  /** The newest protocol version that both speak. */
  readonly protocol: number
  /**
   * The sender's peer URLs, if it belongs to our cluster but is not in our member list. It joined while we were down or partitioned, and
   * may be the leader that can update the list. (Raft accepts entries from any current leader, thesis 4.1.)
   */
  readonly unknownPeerUrls: readonly string[] | undefined
}

/** The membership checks that a handshake needs. They are called only with well-formed ids. */
export interface HandshakeMembership {
  isMember(id: MemberId): boolean
  isRemoved(id: MemberId): boolean
  /** Returns a rejection if the binding table of `from` conflicts with ours, so that none of its messages may be accepted. */
  checkBindings?(from: MemberId, bindings: BindingTableData): PeerRejection | undefined
  /** Called when a handshake of `from` is accepted, before any of its data are read. */
  onHandshake?(from: MemberId, bindings: BindingTableData, peerUrls: readonly string[]): void
}

/** The request headers with which `identity` connects to `to`. */
export function handshakeRequestHeaders(identity: PeerIdentity, to: MemberId): Record<string, string> {
  const { peerUrls = [], newPeerUrls = [], bindings } = identity
  const urls = [...peerUrls, ...newPeerUrls].join(',')
  return {
    ...(urls === '' || urls.length > URLS_LENGTH_MAX ? {} : { [URLS_HEADER]: urls }),
    [BINDINGS_HEADER]: JSON.stringify(bindings),
    [HEADER.protocol]: `${oldestProtocol(identity)}-${identity.featureLevels.supported}`,
    [HEADER.cluster]: identity.clusterId,
    [HEADER.from]: identity.memberId,
    [HEADER.to]: to,
    [HEADER.heartbeat]: String(identity.heartbeatMs),
    [HEADER.election]: String(identity.electionMs),
  }
}

/** The headers that accept a handshake. They carry the chosen protocol version and our identity. */
export function handshakeResponseHeaders(identity: PeerIdentity, handshake: AcceptedHandshake): Record<string, string> {
  return {
    [HEADER.protocol]: `${handshake.protocol}-${handshake.protocol}`,
    [HEADER.cluster]: identity.clusterId,
    [HEADER.from]: identity.memberId,
    [LEVEL_HEADER]: String(identity.featureLevels.agreed),
  }
}

/** Reads from a handshake response the highest feature level that its sender agrees to. */
export function agreedLevelIn(headers: IncomingHttpHeaders): number {
  return Number(headers[LEVEL_HEADER]) || 0
}

/** Validates the headers of an incoming handshake against this member's identity and membership. */
export function checkHandshakeRequest(
  headers: IncomingHttpHeaders,
  identity: PeerIdentity,
  membership: HandshakeMembership,
): AcceptedHandshake | PeerRejection {
  const text = (name: string): string | undefined => {
    const value = headers[name]
    return typeof value === 'string' ? value : undefined
  }
  for (const name of Object.values(HEADER)) {
    if (text(name) === undefined) return invalidHeader(name, undefined)
  }
  const protocol = commonProtocol(text(HEADER.protocol), identity)
  if (protocol === undefined) return invalidHeader(HEADER.protocol, text(HEADER.protocol))
  if (protocol > 0 && protocol < PROTOCOL_OLDEST)
    return { status: 409, code: 'MUSTER_PEER_PROTOCOL', message: RELEASE_TOO_OLD }
  if (protocol < oldestProtocol(identity)) {
    const ours = `${oldestProtocol(identity)}-${identity.featureLevels.supported}`
    const { message, ...rejection } = settingMismatch(
      409,
      'MUSTER_PEER_PROTOCOL',
      'protocol version',
      ours,
      text(HEADER.protocol),
    )
    return { ...rejection, message: `${message}; upgrade the member with the lower one` }
  }
  if (text(HEADER.cluster) !== identity.clusterId) {
    return settingMismatch(409, 'MUSTER_PEER_CLUSTER', 'cluster id', identity.clusterId, text(HEADER.cluster))
  }
  if (text(HEADER.to) !== identity.memberId) {
    return settingMismatch(409, 'MUSTER_PEER_WRONG_MEMBER', 'member id', identity.memberId, text(HEADER.to))
  }
  const { success: isId, output: from } = v.safeParse(MEMBER_ID, text(HEADER.from))
  if (!isId) return invalidHeader(HEADER.from, text(HEADER.from))
  if (from === identity.memberId) {
    return settingMismatch(409, 'MUSTER_PEER_WRONG_MEMBER', 'own member id', identity.memberId, from)
  }
  const bindings = tryParseJson(BINDING_TABLE, text(BINDINGS_HEADER))
  if (bindings === undefined) return invalidHeader(BINDINGS_HEADER, text(BINDINGS_HEADER))
  // Checked before the member list, because a member of another cluster incarnation (a separate bootstrap) must not be notified that it was
  // removed.
  const mismatch = membership.checkBindings?.(from, bindings)
  if (mismatch !== undefined) return mismatch
  if (membership.isRemoved(from)) {
    return { status: 410, code: 'MUSTER_PEER_REMOVED', message: `member ${from} was removed from this cluster` }
  }
  const unknownPeerUrls = membership.isMember(from) ? undefined : parseUrls(text(URLS_HEADER))
  if (unknownPeerUrls === undefined && !membership.isMember(from)) {
    return {
      status: 403,
      code: 'MUSTER_PEER_UNKNOWN',
      message: `${from} is not a known member of this cluster`,
    }
  }
  if (text(HEADER.heartbeat) !== String(identity.heartbeatMs)) {
    return settingMismatch(
      409,
      'MUSTER_PEER_SETTINGS',
      'heartbeat-interval',
      `${identity.heartbeatMs} ms`,
      `${text(HEADER.heartbeat)} ms`,
    )
  }
  if (text(HEADER.election) !== String(identity.electionMs)) {
    return settingMismatch(
      409,
      'MUSTER_PEER_SETTINGS',
      'election-timeout',
      `${identity.electionMs} ms`,
      `${text(HEADER.election)} ms`,
    )
  }
  membership.onHandshake?.(from, bindings, parseUrls(text(URLS_HEADER)) ?? [])
  return { from, protocol, unknownPeerUrls }
}

/** Returns the sender of a request that `checkHandshakeRequest` has accepted. */
export function senderOf(headers: IncomingHttpHeaders): MemberId {
  return memberId(String(headers[HEADER.from]))
}

/** Checks that the member which accepted our handshake is the one that we dialled. Returns undefined if it is. */
export function checkHandshakeResponse(
  headers: IncomingHttpHeaders,
  identity: PeerIdentity,
  to: MemberId,
): PeerRejection | undefined {
  const protocol = headers[HEADER.protocol]
  if ((commonProtocol(protocol, identity) ?? 0) < oldestProtocol(identity))
    return invalidHeader(HEADER.protocol, String(protocol))
  if (headers[HEADER.cluster] !== identity.clusterId) {
    return settingMismatch(
      409,
      'MUSTER_PEER_CLUSTER',
      'cluster id',
      identity.clusterId,
      String(headers[HEADER.cluster]),
    )
  }
  if (headers[HEADER.from] !== to) {
    return settingMismatch(409, 'MUSTER_PEER_WRONG_MEMBER', 'member id', to, String(headers[HEADER.from]))
  }
  return undefined
}

const REJECTION_CODE = v.picklist([
  'MUSTER_PEER_BAD_HANDSHAKE',
  'MUSTER_PEER_PROTOCOL',
  'MUSTER_PEER_CLUSTER',
  'MUSTER_PEER_FOUNDING',
  'MUSTER_PEER_DISK',
  'MUSTER_PEER_WRONG_MEMBER',
  'MUSTER_PEER_SETTINGS',
  'MUSTER_PEER_UNKNOWN',
  'MUSTER_PEER_REMOVED',
  'MUSTER_PEER_REJOIN_REFUSED',
  'MUSTER_PEER_SNAPSHOT_BUSY',
  'MUSTER_PEER_SNAPSHOT_REFUSED',
])

export function rejectionBody(rejection: PeerRejection): string {
  return JSON.stringify({ code: rejection.code, message: rejection.message })
}

/** Parses an error response. Anything other than a muster rejection becomes `MUSTER_PEER_UNREACHABLE`. */
export function parseRejection(status: number, body: string): PeerRejection {
  const rejection = tryParseJson(v.object({ code: REJECTION_CODE, message: v.string() }), body)
  if (rejection !== undefined) return { status, code: rejection.code, message: rejection.message.slice(0, 500) }
  return {
    status,
    code: 'MUSTER_PEER_UNREACHABLE',
    message: `answered with status ${status}, which is not a muster handshake`,
  }
}

function oldestProtocol({ featureLevels }: PeerIdentity): number {
  return Math.max(featureLevels.inUse, PROTOCOL_OLDEST)
}

/**
 * Returns the newest version in the header's range that is not newer than ours, 0 if all are newer, or undefined if the header is
 * malformed.
 */
function commonProtocol(header: IncomingHttpHeaders[string], { featureLevels }: PeerIdentity): number | undefined {
  const [, oldest, newest] = /^([1-9]\d{0,5})-(\d{1,6})$/.exec(String(header))?.map(Number) ?? []
  if (oldest === undefined || newest === undefined || oldest > newest) return undefined
  return oldest > featureLevels.supported ? 0 : Math.min(newest, featureLevels.supported)
}

/** Parses comma-separated URLs. Returns undefined if they are invalid. */
export function parseUrls(header: string | undefined): readonly string[] | undefined {
  if (header === undefined || header.length > URLS_LENGTH_MAX) return undefined
  const urls = header.split(',')
  const areValid = urls.every((url) => /^https?:\/\/[^/?#@\s]+$/.test(url) && URL.canParse(url))
  return areValid ? urls : undefined
}

function invalidHeader(header: string, found: string | undefined): PeerRejection {
  const message =
    found === undefined ? `header "${header}" is missing` : `cannot use header "${header}: ${found.slice(0, 80)}"`
  return { status: 400, code: 'MUSTER_PEER_BAD_HANDSHAKE', message }
}

function settingMismatch(
  status: number,
  code: PeerErrorCode,
  field: string,
  ours: string,
  theirs: string | undefined,
): PeerRejection {
  return { status, code, message: `${field} differs: it is ${ours} here and ${String(theirs).slice(0, 80)} there` }
}
