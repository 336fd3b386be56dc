/** Applies `peers.json` in a member's folder from `muster init`. That file rejects some otherwise valid certificates on the peer port. */
import { X509Certificate } from 'node:crypto'
import type { PeerRules } from '../../member-folder/files.ts'
import { isSignedBy } from './chain.ts'

/** Why a certificate is refused; undefined if it is not. */
export type PeerCheck = (certificate: X509Certificate) => string | undefined

/**
 * Revokes by name and time, because a CRL would need the serial number of every certificate that a member ever had.
 *
 * @throws Error if the rules are malformed.
 */
export function peerCheckOf({ revoked, issuers }: PeerRules): PeerCheck {
  const revokedUntilMs = new Map(Object.entries(revoked).map(([name, time]) => [`CN=${name}`, Date.parse(time)]))
  if ([...revokedUntilMs.values()].some(Number.isNaN)) throw new RangeError('a time is malformed')
  const signers = issuers?.map((pem) => new X509Certificate(pem))
  return (certificate) => {
    const cutoffMs = revokedUntilMs.get(certificate.subject)
    if (cutoffMs !== undefined && certificate.validFromDate.getTime() <= cutoffMs)
      return `it belongs to a removed member (${certificate.subject})`
    const isForeign = signers?.every((signer) => !isSignedBy(certificate, signer))
    return isForeign === true ? 'another CA below the same root has signed it' : undefined
  }
}
