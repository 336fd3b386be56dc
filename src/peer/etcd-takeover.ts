/**
 * The peer protocol of members that take over from etcd: they still have etcd's data, and no muster cluster yet.
 *
 * This file has the client, the server and the wire format. All request parameters are in headers, which a web page cannot send without a
 * CORS preflight. The Paxos logic and its result are in `server/start/takeover-paxos.ts` and `server/start/takeover-cluster.ts`.
 */

import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http'
import * as v from 'valibot'
import { messageOf } from '../platform/coded-error.ts'
import { COUNT, parseWith } from '../platform/schema.ts'
import { type MemberId, memberId } from '../raft/types.ts'
import type { AcceptorState, Ballot } from '../replica/admission/paxos.ts'
import type { ClusterListing } from '../replica/admission/types.ts'
import { BootstrapListener } from './bootstrap-listener.ts'
import { callPeer } from './call.ts'
import { PeerError } from './errors.ts'
import { CLUSTER_HEADER, listingBody, readListing } from './listing.ts'
import type { PeerListedMember, PeerTls } from './options.ts'
import { acceptorStateSchema, MEMBER_ID } from './schemas.ts'

export const TAKEOVER_PATH = '/muster/v1/peer/founding'
/** The response header in which a running member reports its applied index. */
export const APPLIED_HEADER = 'muster-applied-index'
const BALLOT_HEADER = 'muster-ballot'
const CHOICE_HEADER = 'muster-founder'

/** The value that the members agree on: the member whose data the new cluster starts from (`founder`), and the last index of its log. */
export interface TakeoverChoice {
  readonly founder: MemberId
  readonly index: number
}

/** A member's Paxos acceptor state. It must be as durable as a Raft vote. */
export type TakeoverAcceptorState = AcceptorState<TakeoverChoice, MemberId>

/** The status of a member that has etcd's data. `pledge` is its Paxos acceptor state. */
const TAKEOVER_STATUS = v.object({
  clusterId: v.string(),
  memberId: MEMBER_ID,
  voters: v.pipe(v.array(MEMBER_ID), v.readonly()),
  /** Term and index of the last entry of its log. */
  term: COUNT,
  index: COUNT,
  /** The highest index that it knew to be committed. */
  commitIndex: COUNT,
  pledge: acceptorStateSchema(MEMBER_ID, { founder: MEMBER_ID, index: COUNT }),
})
export type TakeoverStatus = Readonly<v.InferOutput<typeof TAKEOVER_STATUS>>

/** A Paxos prepare request if `choice` is absent, otherwise an accept request. */
export interface TakeoverRequest {
  readonly ballot: Ballot<MemberId>
  readonly choice?: TakeoverChoice
}

/** A member that has finished the takeover and runs as a muster member. */
export interface TakeoverFinishedPeer {
  readonly listing: ClusterListing
  readonly appliedIndex: number
}

/** The local member, as the takeover listener uses it. */
export interface TakeoverParticipant {
  /** The members of the etcd cluster. */
  readonly members: readonly PeerListedMember[]
  status(): TakeoverStatus
  /** Resolves with the status after the request. Its acceptor state shows whether the member agreed. */
  handleRequest(request: TakeoverRequest): Promise<TakeoverStatus>
}

/** Creates the peer listener of a member that waits for the others. */
export function createTakeoverListener(member: TakeoverParticipant, tls: PeerTls | undefined): BootstrapListener {
  return new BootstrapListener((request, response) => void respond(member, request, response), tls)
}

async function respond(
  member: TakeoverParticipant,
  { url, method, headers }: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { members, status } = member
  const { clusterId } = status()
  response.setHeader(CLUSTER_HEADER, clusterId)
  response.setHeader('content-type', 'application/json')
  // A member without data requests this, and learns from it that the cluster already has data.
  if (url === '/members' && method === 'GET') response.end(listingBody(members))
  else if (url === TAKEOVER_PATH && method === 'GET') response.end(JSON.stringify(status()))
  else if (url === TAKEOVER_PATH && method === 'POST') {
    try {
      response.end(JSON.stringify(await member.handleRequest(readRequest(headers))))
    } catch (error) {
      response.writeHead(400).end(JSON.stringify({ message: messageOf(error) }))
    }
  } else response.writeHead(404).end('{"message":"this member has not begun yet"}')
}

/** Sends `request` to the member at `url`, or fetches its status if `request` is undefined. Rejects if there is no valid response. */
export async function callTakeoverPeer(
  url: string,
  request: TakeoverRequest | undefined,
  tls: PeerTls | undefined,
  timeoutMs: number,
): Promise<TakeoverStatus | TakeoverFinishedPeer> {
  const { status, headers, text } = await callPeer(url, tls, {
    path: TAKEOVER_PATH,
    method: request === undefined ? 'GET' : 'POST',
    headers: request === undefined ? {} : headersOf(request),
    signal: AbortSignal.timeout(timeoutMs),
  })
  if (status !== 200) throw new PeerError('MUSTER_PEER_UNREACHABLE', `${url} is served by an etcd, or not ready`)
  const applied = headers[APPLIED_HEADER]
  if (applied === undefined) return parseWith(TAKEOVER_STATUS, JSON.parse(text))
  return { listing: readListing(url, headers, text), appliedIndex: parseWith(COUNT, Number(applied)) }
}

function headersOf({ ballot, choice }: TakeoverRequest): Record<string, string> {
  const ballotHeaders = { [BALLOT_HEADER]: `${ballot.round} ${ballot.by}` }
  return choice === undefined
    ? ballotHeaders
    : { ...ballotHeaders, [CHOICE_HEADER]: `${choice.index} ${choice.founder}` }
}

/** Throws when the headers are invalid. */
function readRequest({ [BALLOT_HEADER]: ballot, [CHOICE_HEADER]: choice }: IncomingHttpHeaders): TakeoverRequest {
  const [round, by] = readPair(ballot)
  if (choice === undefined) return { ballot: { round, by } }
  const [index, founder] = readPair(choice)
  return { ballot: { round, by }, choice: { founder, index } }
}

function readPair(header: string | readonly string[] | undefined): readonly [number, MemberId] {
  const [number, id] = String(header).split(' ')
  return [parseWith(COUNT, Number(number)), memberId(String(id))]
}
