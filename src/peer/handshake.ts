/**
 * The handshake: what two members tell each other before the first byte of a stream, and why they may refuse.
 *
 * Owns: header names, protocol versions, the comparison, the JSON of a refusal. Leaves to others: sockets and membership.
 *
 * Protocol versions:
 * - 1: frames of `codec.ts` as first released.
 * - 2: the same frames. Entries and snapshots may be of level 2 (`store/commands/level.ts`), and a cluster of that level speaks nothing older.
 * - 3: likewise for level 3.
 * - 4: likewise for level 4.
 */
import type { IncomingHttpHeaders } from 'node:http'
import type { MemberId } from '../raft/types.ts'
import { memberId } from '../raft/types.ts'
import type { RosterData } from '../replica/membership/roster.ts'
import type { PeerErrorCode } from './errors.ts'
import type { PeerIdentity } from './options.ts'
import { parseRoster, ROSTER_HEADER, rosterHeaders } from './roster-header.ts'

/** The newest protocol version that this build speaks. */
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
/** In a consent: the highest level that its sender agrees to. 1.0.0 does not send it. */
const LEVEL_HEADER = 'muster-level'
const LEVEL_FIRST = 1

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
  /** Why nothing of `from` may count. @param roster undefined: its release has none. */
  objectionTo?(from: MemberId, roster: RosterData | undefined): Refusal | undefined
  /** A handshake of `from` was accepted. Called before anything that came with it is read. */
  greeted?(from: MemberId, roster: RosterData | undefined, peerUrls: readonly string[]): void
}

/** The headers with which `identity` asks to reach `to`. */
export function greetingHeaders(identity: PeerIdentity, to: MemberId): Record<string, string> {
  const { peerUrls = [], movedTo = [], roster } = identity
  const urls = [...peerUrls, ...movedTo].join(',')
  return {
    ...(urls === '' || urls.length > URLS_LENGTH_MAX ? {} : { [URLS_HEADER]: urls }),
    ...rosterHeaders(roster),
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
    [LEVEL_HEADER]: String(identity.levels?.agreed ?? LEVEL_FIRST),
  }
}

/** The highest level that the sender of a consent agrees to. */
export function agreedLevelIn(headers: IncomingHttpHeaders): number {
  const level = Number(headers[LEVEL_HEADER])
  return Number.isSafeInteger(level) && level > LEVEL_FIRST ? level : LEVEL_FIRST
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
  const protocol = commonProtocol(text(HEADER.protocol) as string, identity)
  if (protocol === undefined) return bad(HEADER.protocol, text(HEADER.protocol))
  if (protocol === 0) {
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
  const from = parseId(text(HEADER.from) as string)
  if (from === undefined) return bad(HEADER.from, text(HEADER.from))
  if (from === identity.memberId) {
    return refuse(409, 'MUSTER_PEER_WRONG_MEMBER', 'own member id', identity.memberId, from)
  }
  const roster = parseRoster(text(ROSTER_HEADER))
  if (roster === undefined && ROSTER_HEADER in headers) return bad(ROSTER_HEADER, text(ROSTER_HEADER))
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

/** The dialler's side: checks that the one who consents is the member that we meant. Undefined when it is. */
export function checkConsent(headers: IncomingHttpHeaders, identity: PeerIdentity, to: MemberId): Refusal | undefined {
  const protocol = headers[HEADER.protocol]
  if (typeof protocol !== 'string' || !commonProtocol(protocol, identity)) return bad(HEADER.protocol, String(protocol))
  if (headers[HEADER.cluster] !== identity.clusterId) {
    return refuse(409, 'MUSTER_PEER_CLUSTER', 'cluster id', identity.clusterId, String(headers[HEADER.cluster]))
  }
  if (headers[HEADER.from] !== to) {
    return refuse(409, 'MUSTER_PEER_WRONG_MEMBER', 'member id', to, String(headers[HEADER.from]))
  }
  return undefined
}

const CODES: ReadonlySet<string> = new Set<PeerErrorCode>([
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
  try {
    const { code, message } = JSON.parse(body) as { code?: unknown; message?: unknown }
    if (typeof code === 'string' && CODES.has(code) && typeof message === 'string') {
      return { status, code: code as PeerErrorCode, message: message.slice(0, 500) }
    }
  } catch {
    // Not JSON: somebody else's server. Told below.
  }
  return {
    status,
    code: 'MUSTER_PEER_UNREACHABLE',
    message: `answered with status ${status}, which is not a muster handshake`,
  }
}

function oldestProtocol({ levels }: PeerIdentity): number {
  return levels?.inUse ?? LEVEL_FIRST
}

/** The newest common version, 0 when there is none, undefined when the header makes no sense. */
function commonProtocol(header: string, identity: PeerIdentity): number | undefined {
  const match = /^(\d{1,6})-(\d{1,6})$/.exec(header)
  if (match === null) return undefined
  const oldest = Number(match[1])
  const newest = Number(match[2])
  if (oldest > newest || oldest < 1) return undefined
  const common = Math.min(newest, PROTOCOL_NEWEST)
  return common < Math.max(oldest, oldestProtocol(identity)) ? 0 : common
}

function parseId(text: string): MemberId | undefined {
  try {
    return memberId(text)
  } catch {
    return undefined
  }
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
