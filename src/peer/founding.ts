/**
 * What members say to each other at the peer port while they still have the data of an etcd cluster, and no cluster of muster's.
 *
 * Owns: the request and its answers, on both sides; the listener of a member that waits. Everything that is asked stands in headers: a
 * page in a browser cannot send them unasked. Leaves to others: what a member promises, and what follows (`server/start/takeover-paxos.ts`,
 * `server/start/takeover-cluster.ts`).
 */

import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http'
import * as v from 'valibot'
import { messageOf } from '../platform/coded-error.ts'
import { COUNT, parseWith } from '../platform/schema.ts'
import { type MemberId, memberId } from '../raft/types.ts'
import type { AcceptorState, Ballot } from '../replica/admission/paxos.ts'
import type { ClusterListing } from '../replica/admission/types.ts'
import { callPeer } from './call.ts'
import { PeerError } from './errors.ts'
import { CLUSTER_HEADER, listingBody, readListing } from './listing.ts'
import type { ListedMember, PeerTls } from './options.ts'
import { MEMBER_ID, pledgeSchema } from './schemas.ts'
import { WaitingPort } from './waiting-port.ts'

export const FOUNDING_PATH = '/muster/v1/peer/founding'
/** Of the answer of a member that runs: how far its log is applied. */
export const APPLIED_HEADER = 'muster-applied-index'
const BALLOT_HEADER = 'muster-ballot'
const CHOICE_HEADER = 'muster-founder'

/** The member whose data go on, and how far its log goes. */
export interface Choice {
  readonly founder: MemberId
  readonly index: number
}

/** What a member has promised. It has to keep it as well as a vote. */
export type Pledge = AcceptorState<Choice, MemberId>

/** A member that has the data of an etcd. */
const STANDING = v.object({
  clusterId: v.string(),
  memberId: MEMBER_ID,
  voters: v.pipe(v.array(MEMBER_ID), v.readonly()),
  /** Of the last entry of its log. */
  term: COUNT,
  index: COUNT,
  /** Up to here it knew that a majority has the log. */
  commitIndex: COUNT,
  pledge: pledgeSchema(MEMBER_ID, { founder: MEMBER_ID, index: COUNT }),
})
export type Standing = Readonly<v.InferOutput<typeof STANDING>>

/** Without a choice it asks for a promise, with one for consent. */
export interface FoundingRequest {
  readonly ballot: Ballot<MemberId>
  readonly choice?: Choice
}

/** A member that has gone on as a muster already. */
export interface RunningMember {
  readonly listing: ClusterListing
  readonly appliedIndex: number
}

/** The member behind the listener. */
export interface WaitingMember {
  /** The members of the etcd cluster. */
  readonly members: readonly ListedMember[]
  standing(): Standing
  /** Where it stands afterwards: the pledge says whether it agreed. */
  hear(request: FoundingRequest): Promise<Standing>
}

/** The peer port of a member that waits for the others. */
export function foundingPort(member: WaitingMember, tls: PeerTls | undefined): WaitingPort {
  return new WaitingPort((request, response) => void respond(member, request, response), tls)
}

async function respond(
  member: WaitingMember,
  { url, method, headers }: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { members, standing } = member
  const { clusterId } = standing()
  response.setHeader(CLUSTER_HEADER, clusterId)
  response.setHeader('content-type', 'application/json')
  // Who asks for this has no data, and learns here that the cluster has some.
  if (url === '/members' && method === 'GET') response.end(listingBody(members))
  else if (url === FOUNDING_PATH && method === 'GET') response.end(JSON.stringify(standing()))
  else if (url === FOUNDING_PATH && method === 'POST') {
    try {
      response.end(JSON.stringify(await member.hear(readRequest(headers))))
    } catch (error) {
      response.writeHead(400).end(JSON.stringify({ message: messageOf(error) }))
    }
  } else response.writeHead(404).end('{"message":"this member has not begun yet"}')
}

/** Asks the member at `url` where it stands, or for what `request` says. Rejects when there is no answer, or none that makes sense. */
export async function askFounding(
  url: string,
  request: FoundingRequest | undefined,
  tls: PeerTls | undefined,
  timeoutMs: number,
): Promise<Standing | RunningMember> {
  const { status, headers, text } = await callPeer(url, tls, {
    path: FOUNDING_PATH,
    method: request === undefined ? 'GET' : 'POST',
    headers: request === undefined ? {} : headersOf(request),
    signal: AbortSignal.timeout(timeoutMs),
  })
  if (status !== 200) throw new PeerError('MUSTER_PEER_UNREACHABLE', `${url} is served by an etcd, or not ready`)
  const applied = headers[APPLIED_HEADER]
  if (applied === undefined) return parseWith(STANDING, JSON.parse(text))
  return { listing: readListing(url, headers, text), appliedIndex: parseWith(COUNT, Number(applied)) }
}

function headersOf({ ballot, choice }: FoundingRequest): Record<string, string> {
  const asked = { [BALLOT_HEADER]: `${ballot.round} ${ballot.by}` }
  return choice === undefined ? asked : { ...asked, [CHOICE_HEADER]: `${choice.index} ${choice.founder}` }
}

/** Throws when the headers are invalid. */
function readRequest({ [BALLOT_HEADER]: ballot, [CHOICE_HEADER]: choice }: IncomingHttpHeaders): FoundingRequest {
  const [round, by] = readPair(ballot)
  if (choice === undefined) return { ballot: { round, by } }
  const [index, founder] = readPair(choice)
  return { ballot: { round, by }, choice: { founder, index } }
}

function readPair(header: string | readonly string[] | undefined): readonly [number, MemberId] {
  const [number, id] = String(header).split(' ')
  return [parseWith(COUNT, Number(number)), memberId(String(id))]
}
