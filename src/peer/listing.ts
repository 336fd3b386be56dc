/**
 * Fetches and encodes the member list at `/members` on the peer port. A member uses it before it has joined a cluster.
 *
 * Ids in this list are 64-bit numbers. `replica/admission/` decides which peers to query and acts on the results.
 */

import type { IncomingHttpHeaders } from 'node:http'
import * as v from 'valibot'
import { dnsCache, LookupPendingError } from '../platform/dns-cache.ts'
import { parseWith, tryParseJson } from '../platform/schema.ts'
import type { ClusterListing, PeerProbeResult } from '../replica/admission/types.ts'
import { BOOTSTRAP_STATUS_HEADER, parseBootstrapStatus } from './bootstrap-status.ts'
import { callPeer } from './call.ts'
import { connectError } from './dial.ts'
import { PeerError } from './errors.ts'
import type { PeerListedMember, PeerTls } from './options.ts'
import { BINDING_TABLE, BINDINGS_HEADER, MEMBER_ID } from './schemas.ts'

/** The response header that carries the cluster id of a member list. */
export const CLUSTER_HEADER = 'x-etcd-cluster-id'

const URLS = v.nullish(v.array(v.string()), [])
const MEMBERS = v.array(v.object({ id: MEMBER_ID, name: v.nullish(v.string(), ''), peerURLs: URLS, clientURLs: URLS }))

/**
 * Fetches `/members` from `url`. The result has the member list (`listing`), the status of a member that waits to bootstrap (`applicant`),
 * or the reason for a failure (`silence`). Finishes within `timeoutMs` after the host name is resolved, or when `cancelSignal` aborts.
 * Never rejects.
 */
export async function probePeer(
  url: string,
  tls: PeerTls | undefined,
  timeoutMs: number,
  cancelSignal?: AbortSignal,
): Promise<PeerProbeResult> {
  try {
    await dnsCache.preResolve(url, timeoutMs)
    const signal = AbortSignal.any([
      AbortSignal.timeout(timeoutMs),
      ...(cancelSignal === undefined ? [] : [cancelSignal]),
    ])
    const { status, headers, text } = await callPeer(url, tls, { method: 'GET', path: '/members', signal })
    if (status === 200) return { url, listing: readListing(url, headers, text) }
    if (BOOTSTRAP_STATUS_HEADER in headers)
      return { url, applicant: parseBootstrapStatus(String(headers[BOOTSTRAP_STATUS_HEADER])) }
    return { url, silence: `${url} answered with status ${status}, and no list of members` }
  } catch (error) {
    const failureReason = (error instanceof PeerError ? error : connectError(url, error as Error, tls)).message
    return { url, silence: failureReason, ...(error instanceof LookupPendingError && { isUnasked: true }) }
  }
}

/** Like `probePeer`, but rejects unless the peer returns a member list. */
export async function fetchListing(url: string, tls: PeerTls | undefined, timeoutMs: number): Promise<ClusterListing> {
  const result = await probePeer(url, tls, timeoutMs)
  if ('listing' in result) return result.listing
  throw new PeerError('MUSTER_PEER_UNREACHABLE', 'silence' in result ? result.silence : `${url} has no cluster yet`)
}

/** Parses a response from `url` that holds a member list. Throws if it is invalid. */
export function readListing(url: string, headers: IncomingHttpHeaders, text: string): ClusterListing {
  const clusterId = headers[CLUSTER_HEADER]
  const bindings = tryParseJson(BINDING_TABLE, headers[BINDINGS_HEADER])
  if (bindings === undefined && BINDINGS_HEADER in headers)
    throw new TypeError(`cannot use header "${BINDINGS_HEADER}"`)
  if (typeof clusterId === 'string') return { clusterId, members: parseMembers(text), ...(bindings && { bindings }) }
  throw new PeerError('MUSTER_PEER_UNREACHABLE', `${url} answered without saying which cluster it belongs to`)
}

/** Encodes a member list. Ids are decimal numbers of up to 64 bits, which JSON.stringify cannot write. */
export function listingBody(members: readonly PeerListedMember[]): Buffer {
  const items = members.map(({ id, name, peerURLs, clientURLs }) => {
    const rest = JSON.stringify({ peerURLs, name, clientURLs })
    return `{"id":${BigInt(`0x${id}`)},${rest.slice(1)}`
  })
  return Buffer.from(`[${items.join(',')}]\n`)
}

/** Converts ids to hex before parsing. The pattern cannot match inside a member's name, because quotes there are escaped. */
function parseMembers(text: string): readonly PeerListedMember[] {
  const inHex = text.replace(/"id":(\d{1,20})\b/g, (_, digits: string) => `"id":"${BigInt(digits).toString(16)}"`)
  return parseWith(MEMBERS, JSON.parse(inHex), 'members')
}
