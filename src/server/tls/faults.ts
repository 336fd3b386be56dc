/** Why others would refuse this member's certificate. */
import type { Material } from './certificates.ts'
import { coversHost, isAmong, isSignedBy } from './chain.ts'

const PURPOSES = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' }

/**
 * What does not depend on the time. Each completes "the certificate …".
 *
 * @param hosts those that this member advertises with https.
 * @param dials it is shown as a client's certificate too.
 */
export function faultsOf(
  { leaf, chain, anchors, peerCheck }: Material,
  hosts: readonly string[],
  dials: boolean,
): readonly string[] {
  if (leaf === undefined) return []
  const faults = hosts.filter((host) => !coversHost(leaf, host)).map((host) => `is not valid for ${host}`)
  const isAnchored = chain.some((one) => isAmong(one, anchors) || anchors.some((ca) => isSignedBy(one, ca)))
  if (anchors.length > 0 && !isAnchored) faults.push('is not signed by any CA that this member trusts')
  for (const purpose of dials ? (['server', 'client'] as const) : (['server'] as const)) {
    if (leaf.keyUsage?.includes(PURPOSES[purpose]) === false) faults.push(`lacks the extended key usage ${purpose}Auth`)
  }
  const refusal = peerCheck?.(leaf)
  return refusal === undefined ? faults : [...faults, `is refused, because ${refusal}`]
}
