/**
 * Asking for a new place in the cluster where one of the two members runs a release without rosters. Others use `seat.ts`.
 *
 * Owns: the request and its answer, on both sides. Everything is said in headers: a page in a browser cannot send them unasked.
 * Leaves to others: who asks whom (`replica/admission/`), who gets a place (`server/recovery/rejoin.ts`). Releases that do not know the
 * request answer 404.
 */
import type { IncomingHttpHeaders } from 'node:http'
import { type MemberId, memberId } from '../raft/types.ts'
import { openClient } from './dial.ts'
import { PeerError } from './errors.ts'
import { parseRefusal, type Refusal } from './handshake.ts'
import { LISTING_BYTES_MAX, type Listing, readListing } from './listing.ts'
import type { PeerIdentity, PeerTls } from './options.ts'

export const REJOIN_PATH = '/muster/v1/peer/rejoin'
/** Of the answer: the id of the new place. */
export const PLACE_HEADER = 'muster-place'

const HEADER = { cluster: 'muster-cluster-id', from: 'muster-from', again: 'muster-again' } as const

/** What such a member asks for. */
export interface RejoinWish {
  readonly clusterId: string
  /** The id under which it can go on no more. */
  readonly memberId: MemberId
  /**
   * It may have asked before without hearing the answer. So it is no news that its old id was removed; of one that never asked it means
   * that an operator did not want it any more.
   */
  readonly isAgain: boolean
}

/** The id of a place that nobody has ever voted under; or why there is none. */
export type RejoinAnswer = { readonly place: MemberId } | Refusal

/** A place, and the cluster that it is in. */
export interface Place {
  readonly memberId: MemberId
  readonly listing: Listing
}

/** The acceptor's side: reads a wish, which has to be for our cluster. */
export function readWish(headers: IncomingHttpHeaders, { clusterId }: PeerIdentity): RejoinWish | Refusal {
  const { [HEADER.cluster]: cluster, [HEADER.from]: from, [HEADER.again]: again } = headers
  try {
    const wish = { clusterId, memberId: memberId(String(from)), isAgain: again === 'true' }
    if (cluster === clusterId) return wish
  } catch {
    return { status: 400, code: 'MUSTER_PEER_BAD_HANDSHAKE', message: `header "${HEADER.from}" names no member` }
  }
  const theirs = String(cluster).slice(0, 80)
  return {
    status: 409,
    code: 'MUSTER_PEER_CLUSTER',
    message: `cluster id differs: it is ${clusterId} here and ${theirs} there`,
  }
}

/**
 * Asks the member at `url` for a new place. Rejects with a PeerError when there is none, or no answer within `timeoutMs`; undefined when
 * that member is of a release that gives none.
 */
export async function askForPlace(
  url: string,
  wish: RejoinWish,
  tls: PeerTls | undefined,
  timeoutMs: number,
): Promise<Place | undefined> {
  const client = openClient(url, tls, LISTING_BYTES_MAX)
  try {
    const { statusCode, headers, body } = await client.request({
      path: REJOIN_PATH,
      method: 'POST',
      headers: { [HEADER.cluster]: wish.clusterId, [HEADER.from]: wish.memberId, [HEADER.again]: String(wish.isAgain) },
      signal: AbortSignal.timeout(timeoutMs),
    })
    const text = await body.text()
    if (statusCode === 404) return undefined
    if (statusCode === 200) {
      return { memberId: memberId(String(headers[PLACE_HEADER])), listing: readListing(url, headers, text) }
    }
    const { code, message } = parseRefusal(statusCode, text)
    throw new PeerError(code, `${url} refused: ${message}`)
  } finally {
    await client.destroy().catch(() => {})
  }
}
