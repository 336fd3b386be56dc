/** Tells the cluster that this proxy has refused a registration, so that `muster status` can show it. */

import { PROXY_CHAIN_HEADER } from './headers.ts'
import type { ProxyContext } from './proxied-request.ts'

const TIMEOUT_MS = 2_000

/**
 * Sends the first member that answers a registration with only the service's name. A member refuses it and counts it. It has no port, so
 * another proxy in between would not accept it either. Never rejects.
 */
export async function reportRefusal(
  { dispatcherFor, proxyId }: ProxyContext,
  urls: readonly string[],
  name: string,
  caller: string,
): Promise<void> {
  const headers = { 'x-forwarded-for': caller, [PROXY_CHAIN_HEADER]: proxyId }
  const request = { method: 'PUT', path: '/v1/agent/service/register', headers, body: JSON.stringify({ Name: name }) }
  for (const url of urls) {
    try {
      const { body } = await dispatcherFor(url).request({ ...request, signal: AbortSignal.timeout(TIMEOUT_MS) })
      return await body.dump()
    } catch {
      // The proxy's log has the refusal, even if no member hears of it.
    }
  }
}
