/** Inspects `server.pem` and `peer.pem` of a member's folder, each of which holds a certificate and its key. */
import type { X509Certificate } from 'node:crypto'
import { parseCertificates, privateKeyIn } from '../tls/certificates.ts'
import { chainOf, isTrustedBy } from '../tls/chain.ts'

/** Only names the file in errors, which are not shown. */
const FILE = { flag: '', path: '' }

export function isSignedPair(pair: string, cas: string): boolean {
  const chain = chainIn(pair)
  try {
    return isTrustedBy(chain, parseCertificates(FILE, Buffer.from(cas)))
  } catch {
    return false
  }
}

/** The names and addresses for which the certificate is valid. */
export function hostsIn(pair: string): readonly string[] {
  const names = chainIn(pair)[0]?.subjectAltName?.split(', ') ?? []
  return names.flatMap((name) => /^(?:DNS|IP Address):(.*)/.exec(name)?.[1] ?? [])
}

/** Empty if the file is damaged. */
function chainIn(pair: string): readonly X509Certificate[] {
  try {
    const certificates = parseCertificates(FILE, Buffer.from(pair))
    const key = privateKeyIn(FILE, Buffer.from(pair))
    const leaf = certificates.find((certificate) => certificate.checkPrivateKey(key))
    return leaf === undefined ? [] : chainOf(leaf, certificates)
  } catch {
    return []
  }
}
