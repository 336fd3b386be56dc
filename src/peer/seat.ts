/**
 * Asking a running member for a seat in its cluster.
 *
 * Owns: the request and its answer, on both sides. The wish stands in a header: a page in a browser cannot send that unasked. Leaves
 * to others: who asks (`replica/admission/decide.ts`), who gets a seat (`replica/admission/join-handler.ts`).
 */
import type { FastifyInstance } from 'fastify'
import * as v from 'valibot'
import { tryParseJson } from '../platform/schema.ts'
import type { JoinRequest, JoinResponse } from '../replica/admission/types.ts'
import { callPeer } from './call.ts'
import { parseRefusal, parseUrls, type Refusal, refusalBody } from './handshake.ts'
import type { PeerIdentity, PeerTls } from './options.ts'
import { ID, MEMBER_ID } from './schemas.ts'

const SEAT_PATH = '/muster/v1/peer/seat'
const WISH_HEADER = 'muster-wish'
const WISH = v.object({
  kind: v.picklist(['claim', 'replace', 'retry', 'confirm']),
  clusterId: ID,
  founding: v.string(),
  memberId: MEMBER_ID,
  disk: ID,
  peerUrls: v.pipe(
    v.array(v.string()),
    v.check((urls) => parseUrls(urls.join(','))?.length === urls.length),
  ),
})

/** Registers the route. */
export function serveSeats(
  app: FastifyInstance,
  give: (wish: JoinRequest) => Promise<JoinResponse>,
  { clusterId }: PeerIdentity,
): void {
  const answer = async (header: unknown): Promise<Refusal | undefined> => {
    const wish = tryParseJson(WISH, header)
    if (wish === undefined) {
      return { status: 400, code: 'MUSTER_PEER_BAD_HANDSHAKE', message: `cannot use header "${WISH_HEADER}"` }
    }
    if (wish.clusterId !== clusterId) {
      const message = `cluster id differs: it is ${clusterId} here and ${wish.clusterId} there`
      return { status: 409, code: 'MUSTER_PEER_CLUSTER', message }
    }
    const given = await give(wish)
    if (given.kind === 'notNow') return { status: 503, code: 'MUSTER_PEER_REJOIN_REFUSED', message: given.reason }
    if (given.kind === 'done') return undefined
    return {
      status: 410,
      code: 'MUSTER_PEER_REMOVED',
      message: `member ${wish.memberId} was removed from this cluster`,
    }
  }
  app.post(SEAT_PATH, async (request, reply) => {
    const refusal = await answer(request.headers[WISH_HEADER])
    reply.header('content-type', 'application/json')
    return refusal === undefined ? reply.send('{}') : reply.code(refusal.status).send(refusalBody(refusal))
  })
}

/** Rejects when there is no answer before `signal` ends. */
export async function askForSeat(
  url: string,
  wish: JoinRequest,
  tls: PeerTls | undefined,
  signal: AbortSignal,
): Promise<JoinResponse> {
  const headers = { [WISH_HEADER]: JSON.stringify(wish) }
  const { status, text } = await callPeer(url, tls, { method: 'POST', path: SEAT_PATH, headers, signal })
  if (status === 200) return { kind: 'done' }
  const { code, message } = parseRefusal(status, text)
  return code === 'MUSTER_PEER_REMOVED' ? { kind: 'removed' } : { kind: 'notNow', reason: `${url} refused: ${message}` }
}
