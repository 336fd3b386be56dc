/**
 * Checks a valid certificate against `--peer-cert-allowed-cn`, `--peer-cert-allowed-hostname` and `--client-cert-allowed-hostname`. As in
 * etcd, both ends of a peer connection are checked.
 */
import { X509Certificate } from 'node:crypto'
import { checkServerIdentity, type PeerCertificate } from 'node:tls'
import type { TlsConfig } from '../config/config.ts'
import type { PeerCheck } from './peer-rules.ts'

/** Why the certificate is not allowed; undefined when it is. */
export function certificateRejectionReason(
  settings: TlsConfig,
  certificate: PeerCertificate,
  peerCheck?: PeerCheck,
): string | undefined {
  const { allowedCn, allowedHostname } = settings
  if (allowedCn !== '') {
    const names = [certificate.subject?.CN ?? []].flat()
    // Like Go, use only the last of several common names, so that a certificate cannot pass by listing an extra one.
    if (names.at(-1) !== allowedCn) return `its common name is "${names.at(-1) ?? ''}" and has to be "${allowedCn}"`
  }
  if (allowedHostname !== '' && checkServerIdentity(allowedHostname, certificate) !== undefined) {
    return `it is for ${certificate.subjectaltname ?? 'no host'} and has to be for "${allowedHostname}"`
  }
  return peerCheck?.(new X509Certificate(certificate.raw))
}
