/**
 * Asking at a peer port who is in the cluster, before one is in it.
 *
 * Owns: the request, its limits, the list's bytes, whose ids are numbers of 64 bits. Leaves to others: whom to ask, and what
 * follows from the answer (`replica/admission/`).
 */

import type { IncomingHttpHeaders } from 'node:http'
import * as v from 'valibot'
import { dnsCache, LookupPending } from '../platform/dns-cache.ts'
import { parseWith, tryParseJson } from '../platform/schema.ts'
import type { ClusterListing, PeerProbeResult } from '../replica/admission/types.ts'
import { APPLICANT_HEADER, parseApplicant } from './applicant.ts'
import { callPeer } from './call.ts'
import { connectError } from './dial.ts'
import { PeerError } from './errors.ts'
import type { ListedMember, PeerTls } from './options.ts'
import { MEMBER_ID, ROSTER, ROSTER_HEADER } from './schemas.ts'

/** Names the cluster in an answer that lists its members. */
export const CLUSTER_HEADER = 'x-etcd-cluster-id'

const URLS = v.nullish(v.array(v.string()), [])
const MEMBERS = v.array(v.object({ id: MEMBER_ID, name: v.nullish(v.string(), ''), peerURLs: URLS, clientURLs: URLS }))

/** Asks at `url`, and ends within `timeoutMs` once its name is known, or when `over` does. Never rejects. */
export async function lookAt(
  url: string,
  tls: PeerTls | undefined,
  timeoutMs: number,
  over?: AbortSignal,
): Promise<PeerProbeResult> {
  try {
    await dnsCache.prepare(url, timeoutMs)
    const signal = AbortSignal.any([AbortSignal.timeout(timeoutMs), ...(over === undefined ? [] : [over])])
    const { status, headers, text } = await callPeer(url, tls, { method: 'GET', path: '/members', signal })
    if (status === 200) return { url, listing: readListing(url, headers, text) }
    if (APPLICANT_HEADER in headers) return { url, applicant: parseApplicant(String(headers[APPLICANT_HEADER])) }
    return { url, silence: `${url} answered with status ${status}, and no list of members` }
  } catch (error) {
    const silence = (error instanceof PeerError ? error : connectError(url, error as Error, tls)).message
    return { url, silence, ...(error instanceof LookupPending && { isUnasked: true }) }
  }
}

/** The same for whoever needs a list. Rejects when there is none. */
export async function fetchListing(url: string, tls: PeerTls | undefined, timeoutMs: number): Promise<ClusterListing> {
  const answer = await lookAt(url, tls, timeoutMs)
  if ('listing' in answer) return answer.listing
  throw new PeerError('MUSTER_PEER_UNREACHABLE', 'silence' in answer ? answer.silence : `${url} has no cluster yet`)
}

/** Reads an answer of `url` that holds a list. Throws when it makes no sense. */
export function readListing(url: string, headers: IncomingHttpHeaders, text: string): ClusterListing {
  const clusterId = headers[CLUSTER_HEADER]
  const roster = tryParseJson(ROSTER, headers[ROSTER_HEADER])
  if (roster === undefined && ROSTER_HEADER in headers) throw new TypeError(`cannot use header "${ROSTER_HEADER}"`)
  if (typeof clusterId === 'string') return { clusterId, members: parseMembers(text), ...(roster && { roster }) }
  throw new PeerError('MUSTER_PEER_UNREACHABLE', `${url} answered without saying which cluster it belongs to`)
}

/** The body that lists `members`: ids are decimal numbers of up to 64 bits, which JSON.stringify cannot write. */
export function listingBody(members: readonly ListedMember[]): Buffer {
  const items = members.map(({ id, name, peerURLs, clientURLs }) => {
    const rest = JSON.stringify({ peerURLs, name, clientURLs })
    return `{"id":${BigInt(`0x${id}`)},${rest.slice(1)}`
  })
  return Buffer.from(`[${items.join(',')}]\n`)
}

/** A name cannot be mistaken for an id: its quotes are escaped. */
function parseMembers(text: string): readonly ListedMember[] {
  const inHex = text.replace(/"id":(\d{1,20})\b/g, (_, digits: string) => `"id":"${BigInt(digits).toString(16)}"`)
  return parseWith(MEMBERS, JSON.parse(inHex), 'members')
}
