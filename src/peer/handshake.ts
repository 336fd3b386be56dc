/**
 * The handshake: what two members tell each other before the first byte of a stream, and why they may refuse.
 *
 * Owns: header names, protocol versions, the comparison, the JSON of a refusal. Leaves to others: sockets and membership.
 *
 * Protocol versions match the levels of a cluster (`store/commands/feature-level.ts`), and all have the frames of `codec.ts`. A member offers none
 * below its cluster's level.
 */
import type { IncomingHttpHeaders } from 'node:http'
import * as v from 'valibot'
import { tryParseJson } from '../platform/schema.ts'
import type { MemberId } from '../raft/types.ts'
import { memberId } from '../raft/types.ts'
import type { BindingTableData } from '../replica/membership/binding-table.ts'
import type { PeerErrorCode } from './errors.ts'
import type { PeerIdentity } from './options.ts'
import { MEMBER_ID, ROSTER, ROSTER_HEADER } from './schemas.ts'

/** The protocol versions that this build speaks. */
const PROTOCOL_OLDEST = 3
const PROTOCOL_NEWEST = 4

/** Paths of the peer listener and the name of the upgraded protocol. */
export const STREAM_PATH = '/muster/v1/peer/stream'
export const SNAPSHOT_PATH = '/muster/v1/peer/snapshot'
export const STREAM_PROTOCOL = 'muster-raft'
/** Of the body of a snapshot. */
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

/** Where the sender is to be reached: URLs with commas between. Not everybody sends it. */
const URLS_HEADER = 'muster-peer-urls'
const URLS_LENGTH_MAX = 2000
/** In a consent: the highest level that its sender agrees to. */
const LEVEL_HEADER = 'muster-level'

const TOO_OLD =
  'that member runs a release before 1.3.0. Upgrade it to 1.3.0 first, or stop all members and start this release on their data'

/** Why a handshake failed; the JSON body of the answer. */
export interface Refusal {
  readonly status: number
  readonly code: PeerErrorCode
  /** Names the field, what the refusing member has and what it was sent. */
  readonly message: string
}

/** A handshake that we accept. */
export interface Greeting {
  readonly from: MemberId
  /** The newest protocol version that both speak. */
  readonly protocol: number
  /**
   * Of a member of our cluster that we do not know: where it is to be reached. It came while we were down or cut off, and
   * may be the leader that could tell us. (Raft takes entries from whoever leads, thesis 4.1.)
   */
  readonly guestUrls: readonly string[] | undefined
}

/** Whom we know; asked only about well-formed ids. */
export interface Membership {
  isMember(id: MemberId): boolean
  isRemoved(id: MemberId): boolean
  /** Why nothing of `from` may count. */
  objectionTo?(from: MemberId, roster: BindingTableData): Refusal | undefined
  /** A handshake of `from` was accepted. Called before anything that came with it is read. */
  greeted?(from: MemberId, roster: BindingTableData, peerUrls: readonly string[]): void
}

/** The headers with which `identity` asks to reach `to`. */
export function greetingHeaders(identity: PeerIdentity, to: MemberId): Record<string, string> {
  const { peerUrls = [], movedTo = [], roster } = identity
  const urls = [...peerUrls, ...movedTo].join(',')
  return {
    ...(urls === '' || urls.length > URLS_LENGTH_MAX ? {} : { [URLS_HEADER]: urls }),
    [ROSTER_HEADER]: JSON.stringify(roster),
    [HEADER.protocol]: `${oldestProtocol(identity)}-${PROTOCOL_NEWEST}`,
    [HEADER.cluster]: identity.clusterId,
    [HEADER.from]: identity.memberId,
    [HEADER.to]: to,
    [HEADER.heartbeat]: String(identity.heartbeatMs),
    [HEADER.election]: String(identity.electionMs),
  }
}

/** The headers of our consent: which version it is going to be, and who we are. */
export function consentHeaders(identity: PeerIdentity, greeting: Greeting): Record<string, string> {
  return {
    [HEADER.protocol]: `${greeting.protocol}-${greeting.protocol}`,
    [HEADER.cluster]: identity.clusterId,
    [HEADER.from]: identity.memberId,
    [LEVEL_HEADER]: String(identity.levels.agreed),
  }
}

/** The highest level that the sender of a consent agrees to. */
export function agreedLevelIn(headers: IncomingHttpHeaders): number {
  return Number(headers[LEVEL_HEADER]) || 0
}

/** The acceptor's side: compares a stranger's headers with what we are. */
export function checkGreeting(
  headers: IncomingHttpHeaders,
  identity: PeerIdentity,
  membership: Membership,
): Greeting | Refusal {
  const text = (name: string): string | undefined => {
    const value = headers[name]
    return typeof value === 'string' ? value : undefined
  }
  for (const name of Object.values(HEADER)) {
    if (text(name) === undefined) return bad(name, undefined)
  }
  const protocol = commonProtocol(text(HEADER.protocol))
  if (protocol === undefined) return bad(HEADER.protocol, text(HEADER.protocol))
  if (protocol > 0 && protocol < PROTOCOL_OLDEST) return { status: 409, code: 'MUSTER_PEER_PROTOCOL', message: TOO_OLD }
  if (protocol < oldestProtocol(identity)) {
    const ours = `${oldestProtocol(identity)}-${PROTOCOL_NEWEST}`
    const { message, ...refusal } = refuse(409, 'MUSTER_PEER_PROTOCOL', 'protocol version', ours, text(HEADER.protocol))
    return { ...refusal, message: `${message}; upgrade the member with the lower one` }
  }
  if (text(HEADER.cluster) !== identity.clusterId) {
    return refuse(409, 'MUSTER_PEER_CLUSTER', 'cluster id', identity.clusterId, text(HEADER.cluster))
  }
  if (text(HEADER.to) !== identity.memberId) {
    return refuse(409, 'MUSTER_PEER_WRONG_MEMBER', 'member id', identity.memberId, text(HEADER.to))
  }
  const { success: isId, output: from } = v.safeParse(MEMBER_ID, text(HEADER.from))
  if (!isId) return bad(HEADER.from, text(HEADER.from))
  if (from === identity.memberId) {
    return refuse(409, 'MUSTER_PEER_WRONG_MEMBER', 'own member id', identity.memberId, from)
  }
  const roster = tryParseJson(ROSTER, text(ROSTER_HEADER))
  if (roster === undefined) return bad(ROSTER_HEADER, text(ROSTER_HEADER))
  // Before all that the list says: a member of another founding must not be told that it was removed.
  const objection = membership.objectionTo?.(from, roster)
  if (objection !== undefined) return objection
  if (membership.isRemoved(from)) {
    return { status: 410, code: 'MUSTER_PEER_REMOVED', message: `member ${from} was removed from this cluster` }
  }
  const guestUrls = membership.isMember(from) ? undefined : parseUrls(text(URLS_HEADER))
  if (guestUrls === undefined && !membership.isMember(from)) {
    return {
      status: 403,
      code: 'MUSTER_PEER_UNKNOWN',
      message: `${from} is not a known member of this cluster`,
    }
  }
  if (text(HEADER.heartbeat) !== String(identity.heartbeatMs)) {
    return refuse(
      409,
      'MUSTER_PEER_SETTINGS',
      'heartbeat-interval',
      `${identity.heartbeatMs} ms`,
      `${text(HEADER.heartbeat)} ms`,
    )
  }
  if (text(HEADER.election) !== String(identity.electionMs)) {
    return refuse(
      409,
      'MUSTER_PEER_SETTINGS',
      'election-timeout',
      `${identity.electionMs} ms`,
      `${text(HEADER.election)} ms`,
    )
  }
  membership.greeted?.(from, roster, parseUrls(text(URLS_HEADER)) ?? [])
  return { from, protocol, guestUrls }
}

/** Of a request that `checkGreeting` has accepted. */
export function senderOf(headers: IncomingHttpHeaders): MemberId {
  return memberId(String(headers[HEADER.from]))
}

/** The dialler's side: checks that the one who consents is the member that we meant. Undefined when it is. */
export function checkConsent(headers: IncomingHttpHeaders, identity: PeerIdentity, to: MemberId): Refusal | undefined {
  const protocol = headers[HEADER.protocol]
  if ((commonProtocol(protocol) ?? 0) < oldestProtocol(identity)) return bad(HEADER.protocol, String(protocol))
  if (headers[HEADER.cluster] !== identity.clusterId) {
    return refuse(409, 'MUSTER_PEER_CLUSTER', 'cluster id', identity.clusterId, String(headers[HEADER.cluster]))
  }
  if (headers[HEADER.from] !== to) {
    return refuse(409, 'MUSTER_PEER_WRONG_MEMBER', 'member id', to, String(headers[HEADER.from]))
  }
  return undefined
}

const CODE = v.picklist([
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

/** The JSON body of a refusal. */
export function refusalBody(refusal: Refusal): string {
  return JSON.stringify({ code: refusal.code, message: refusal.message })
}

/** Reads an answer that is no consent. What is no refusal of ours becomes `MUSTER_PEER_UNREACHABLE`. */
export function parseRefusal(status: number, body: string): Refusal {
  const refusal = tryParseJson(v.object({ code: CODE, message: v.string() }), body)
  if (refusal !== undefined) return { status, code: refusal.code, message: refusal.message.slice(0, 500) }
  return {
    status,
    code: 'MUSTER_PEER_UNREACHABLE',
    message: `answered with status ${status}, which is not a muster handshake`,
  }
}

function oldestProtocol({ levels }: PeerIdentity): number {
  return Math.max(levels.inUse, PROTOCOL_OLDEST)
}

/** The newest version in the header's range that is not beyond ours. 0: all are beyond. Undefined: it is no range. */
function commonProtocol(header: IncomingHttpHeaders[string]): number | undefined {
  const [, oldest, newest] = /^([1-9]\d{0,5})-(\d{1,6})$/.exec(String(header))?.map(Number) ?? []
  if (oldest === undefined || newest === undefined || oldest > newest) return undefined
  return oldest > PROTOCOL_NEWEST ? 0 : Math.min(newest, PROTOCOL_NEWEST)
}

/** Reads URLs with commas between; undefined when they make no sense. */
export function parseUrls(header: string | undefined): readonly string[] | undefined {
  if (header === undefined || header.length > URLS_LENGTH_MAX) return undefined
  const urls = header.split(',')
  const isEach = urls.every((url) => /^https?:\/\/[^/?#@\s]+$/.test(url) && URL.canParse(url))
  return isEach ? urls : undefined
}

function bad(header: string, found: string | undefined): Refusal {
  const what =
    found === undefined ? `header "${header}" is missing` : `cannot use header "${header}: ${found.slice(0, 80)}"`
  return { status: 400, code: 'MUSTER_PEER_BAD_HANDSHAKE', message: what }
}

function refuse(status: number, code: PeerErrorCode, field: string, have: string, sent: string | undefined): Refusal {
  return { status, code, message: `${field} differs: it is ${have} here and ${String(sent).slice(0, 80)} there` }
}
