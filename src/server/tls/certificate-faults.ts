/** Finds the reasons why other parties would reject this member's certificate. */
import type { TlsMaterial } from './certificates.ts'
import { coversHost, isTrustedBy } from './chain.ts'

const PURPOSES = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' }

/**
 * Returns the faults that do not depend on the time. Each completes the sentence "the certificate …".
 *
 * @param hosts the hosts that this member advertises with https.
 * @param isAlsoClientCert the certificate is also presented on outgoing connections.
 */
export function faultsOf(
  { leaf, chain, trustAnchors, peerCheck }: TlsMaterial,
  hosts: readonly string[],
  isAlsoClientCert: boolean,
): readonly string[] {
  if (leaf === undefined) return []
  const faults = hosts.filter((host) => !coversHost(leaf, host)).map((host) => `is not valid for ${host}`)
  if (trustAnchors.length > 0 && !isTrustedBy(chain, trustAnchors))
    faults.push('is not signed by any CA that this member trusts')
  for (const purpose of isAlsoClientCert ? (['server', 'client'] as const) : (['server'] as const)) {
    if (leaf.keyUsage?.includes(PURPOSES[purpose]) === false) faults.push(`lacks the extended key usage ${purpose}Auth`)
  }
  const rejection = peerCheck?.(leaf)
  return rejection === undefined ? faults : [...faults, `is refused, because ${rejection}`]
}
