/** Helpers for certificate chains: signature checks, chain building and expiry. */
import type { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import { expiryWarningStartMs } from '../../platform/expiry.ts'

/** The expiry of the certificate in a chain that expires first, in wall time. */
export interface Expiry {
  readonly expiresMs: number
  /** The time at which warnings about the expiry begin. */
  readonly warnFromMs: number
  readonly isCa: boolean
}

export function isSignedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey)
}

export function isRootCa(certificate: X509Certificate): boolean {
  return certificate.subject === certificate.issuer && certificate.verify(certificate.publicKey)
}

export function isAmong({ raw }: X509Certificate, others: readonly X509Certificate[]): boolean {
  return others.some((other) => other.raw.equals(raw))
}

export function isTrustedBy(chain: readonly X509Certificate[], cas: readonly X509Certificate[]): boolean {
  return chain.some((certificate) => isAmong(certificate, cas) || cas.some((ca) => isSignedBy(certificate, ca)))
}

export function coversHost(certificate: X509Certificate, host: string): boolean {
  return (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) !== undefined
}

/** Builds the chain from `first` towards its root, as far as the candidates lead. For a renewed CA, the later certificate is used. */
export function chainOf(first: X509Certificate, candidates: readonly X509Certificate[]): readonly X509Certificate[] {
  const latestFirst = candidates.toSorted((a, b) => b.validToDate.getTime() - a.validToDate.getTime())
  const chain = [first]
  for (let last = first; !isRootCa(last);) {
    const issuer = latestFirst.find((one) => !isAmong(one, chain) && isSignedBy(last, one))
    if (issuer === undefined) break
    chain.push(issuer)
    last = issuer
  }
  return chain
}

/** If a certificate expires together with its CA, the CA is reported, since renewing the certificate would not help. */
export function expiryOf(chain: readonly X509Certificate[]): Expiry | undefined {
  const toMs = Math.min(...chain.map(({ validToDate }) => validToDate.getTime()))
  const first = chain.findLast(({ validToDate }) => validToDate.getTime() === toMs)
  return (
    first && {
      expiresMs: toMs,
      warnFromMs: expiryWarningStartMs({ fromMs: first.validFromDate.getTime(), toMs }),
      isCa: first !== chain[0],
    }
  )
}
