/**
 * Sends a probe from the proxy to a member, to check that it serves and which cluster it belongs to. `failover.ts` acts on the result.
 */
import type { Dispatcher } from 'undici'
import { type ClusterIdentity, parseIdentityHeaders } from '../../platform/cluster-identity.ts'
import { PROXY_CHAIN_HEADER } from './headers.ts'

export interface ProbeResult {
  readonly status: number
  readonly identity: ClusterIdentity
}

/**
 * Resolves to undefined if there is no response in time.
 *
 * @param proxyId keeps this proxy from forwarding the probe, if the URL leads back to it.
 */
export function probe(
  member: Dispatcher,
  path: string,
  proxyId: string,
  timeoutMs: number,
): Promise<ProbeResult | undefined> {
  const signal = AbortSignal.timeout(timeoutMs)
  return member.request({ method: 'GET', path, headers: [PROXY_CHAIN_HEADER, proxyId], signal }).then(
    ({ statusCode, headers, body }) => {
      body.dump().catch(() => {})
      return { status: statusCode, identity: parseIdentityHeaders(headers) }
    },
    () => undefined,
  )
}
