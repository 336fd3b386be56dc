/**
 * A proxy's own questions to a member: does it serve, and whose is it?
 *
 * Owns: the request and its limit of time. Leaves to others: when to ask, and what follows (`failover.ts`).
 */
import type { Dispatcher } from 'undici'
import { type ClusterIdentity, parseIdentityHeaders } from '../../platform/cluster-identity.ts'
import { PASSED_HEADER } from './headers.ts'

export interface Probed {
  readonly status: number
  readonly identity: ClusterIdentity
}

/**
 * Undefined: no answer came in time.
 *
 * @param proxyId so that a probe is not passed on by this proxy, if the URL leads back to it.
 */
export function probe(member: Dispatcher, path: string, proxyId: string, msMax: number): Promise<Probed | undefined> {
  return new Promise((done) => {
    const signal = AbortSignal.timeout(msMax)
    // undici heeds the signal only once it has a connection.
    signal.addEventListener('abort', () => done(undefined))
    member.request({ method: 'GET', path, headers: [PASSED_HEADER, proxyId], signal }).then(
      ({ statusCode, headers, body }) => {
        body.dump().catch(() => {})
        done({ status: statusCode, identity: parseIdentityHeaders(headers) })
      },
      () => done(undefined),
    )
  })
}
