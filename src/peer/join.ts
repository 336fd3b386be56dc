/**
 * Client and route for join requests, with which a joining member requests that a member id be bound to its data directory. On the wire,
 * `disk` is the id of that directory, and `founding` the random id of the cluster incarnation (one bootstrap of the cluster).
 *
 * The request is in a header, which a web page cannot send without a CORS preflight. `replica/admission/decide.ts` decides when to send
 * one, and `replica/admission/join-handler.ts` whether to grant it.
 */
import type { FastifyInstance } from 'fastify'
import * as v from 'valibot'
import { tryParseJson } from '../platform/schema.ts'
import type { JoinRequest, JoinResponse } from '../replica/admission/types.ts'
import { callPeer } from './call.ts'
import { type PeerRejection, parseRejection, parseUrls, rejectionBody } from './handshake.ts'
import type { PeerIdentity, PeerTls } from './options.ts'
import { ID, MEMBER_ID } from './schemas.ts'

const JOIN_PATH = '/muster/v1/peer/seat'
const JOIN_REQUEST_HEADER = 'muster-wish'
const JOIN_REQUEST = v.object({
  kind: v.picklist(['claim', 'replace', 'retry', 'confirm']),
  clusterId: ID,
  /** The cluster incarnation id. */
  founding: v.string(),
  memberId: MEMBER_ID,
  /** The random id of the joining member's data directory. */
  disk: ID,
  peerUrls: v.pipe(
    v.array(v.string()),
    v.check((urls) => parseUrls(urls.join(','))?.length === urls.length),
  ),
})

/** Registers the route. */
export function serveJoinRequests(
  app: FastifyInstance,
  admit: (joinRequest: JoinRequest) => Promise<JoinResponse>,
  { clusterId }: PeerIdentity,
): void {
  const handle = async (header: unknown): Promise<PeerRejection | undefined> => {
    const joinRequest = tryParseJson(JOIN_REQUEST, header)
    if (joinRequest === undefined) {
      return { status: 400, code: 'MUSTER_PEER_BAD_HANDSHAKE', message: `cannot use header "${JOIN_REQUEST_HEADER}"` }
    }
    if (joinRequest.clusterId !== clusterId) {
      const message = `cluster id differs: it is ${clusterId} here and ${joinRequest.clusterId} there`
      return { status: 409, code: 'MUSTER_PEER_CLUSTER', message }
    }
    const result = await admit(joinRequest)
    if (result.kind === 'retryLater') return { status: 503, code: 'MUSTER_PEER_REJOIN_REFUSED', message: result.reason }
    if (result.kind === 'done') return undefined
    return {
      status: 410,
      code: 'MUSTER_PEER_REMOVED',
      message: `member ${joinRequest.memberId} was removed from this cluster`,
    }
  }
  app.post(JOIN_PATH, async (request, reply) => {
    const rejection = await handle(request.headers[JOIN_REQUEST_HEADER])
    reply.header('content-type', 'application/json')
    return rejection === undefined ? reply.send('{}') : reply.code(rejection.status).send(rejectionBody(rejection))
  })
}

/** Rejects if there is no response before `signal` aborts. */
export async function sendJoinRequest(
  url: string,
  joinRequest: JoinRequest,
  tls: PeerTls | undefined,
  signal: AbortSignal,
): Promise<JoinResponse> {
  const headers = { [JOIN_REQUEST_HEADER]: JSON.stringify(joinRequest) }
  const { status, text } = await callPeer(url, tls, { method: 'POST', path: JOIN_PATH, headers, signal })
  if (status === 200) return { kind: 'done' }
  const { code, message } = parseRejection(status, text)
  return code === 'MUSTER_PEER_REMOVED'
    ? { kind: 'removed' }
    : { kind: 'retryLater', reason: `${url} refused: ${message}` }
}
