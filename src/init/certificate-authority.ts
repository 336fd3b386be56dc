/** The X.509 side of `muster init`: it makes and reads CAs, and issues certificates. Each is first tested in a real TLS handshake. */
import { createPrivateKey, randomUUID, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { isIP } from 'node:net'
import { duplexPair } from 'node:stream'
import { connect, createServer, type TLSSocket } from 'node:tls'
import { DAY_MS } from '../platform/expiry.ts'
import { parseCertificates, privateKeyIn } from '../server/tls/certificates.ts'
import { chainOf, coversHost, expiryOf, isRootCa, isSignedBy } from '../server/tls/chain.ts'
import { type CertificatePair, issueCertificate } from '../server/tls/issue.ts'
import type { CaName } from './plan/cluster-description.ts'
import { type Authority, BACKDATED_MS, type CertificateRequest, type PemFile } from './plan/inputs.ts'
import { LOOPBACK_HOSTS } from './plan/member-spec.ts'

const CA_DAYS = 3650

export function newCa(name: CaName): Promise<CertificatePair> {
  const commonName = `muster ${name === 'ca' ? 'CA' : 'peer CA'} ${randomUUID().slice(0, 8)}`
  const validity = { notBeforeMs: Date.now() - BACKDATED_MS, notAfterMs: Date.now() + CA_DAYS * DAY_MS }
  return issueCertificate({ curve: 'P-256', subject: ['commonName', commonName], ...validity })
}

export function certificatesIn(name: CaName, { path, bytes }: PemFile): readonly string[] {
  return parseCertificates({ flag: name, path }, bytes).map(String)
}

export function authorityIn(name: CaName, certFile: PemFile, keyFile: PemFile): Authority {
  const trusted = parseCertificates({ flag: name, path: certFile.path }, certFile.bytes)
  const key = privateKeyIn({ flag: name, path: keyFile.path }, keyFile.bytes)
  const [signer] = trusted
    .filter((one) => one.checkPrivateKey(key))
    .sort((a, b) => b.validToDate.getTime() - a.validToDate.getTime())
  if (signer === undefined)
    throw new RangeError(`${keyFile.path} is not the key of any certificate in ${certFile.path}`)
  const chain = chainOf(signer, trusted)
  if (!chain.some(isRootCa))
    throw new RangeError(`${certFile.path} has an intermediate CA without its root: append the rest of the chain`)
  const intermediates = trusted.filter((one) => !isRootCa(one))
  const issuers = trusted.filter((one) => one === signer || !intermediates.some((below) => isSignedBy(below, one)))
  return {
    name,
    key: key.export({ type: 'pkcs8', format: 'pem' }) as string,
    trusted: trusted.map(String),
    chain: [String(signer), ...chain.slice(1).map(String)],
    sha256: signer.fingerprint256,
    expiresMs: expiryOf(chain)?.expiresMs ?? 0,
    issuers: intermediates.length === 0 ? undefined : issuers.map(String),
  }
}

export function isUpToDate(
  ca: Authority,
  pem: string,
  { hosts, notBeforeMinMs }: CertificateRequest,
  nowMs: number,
): boolean {
  try {
    const leaf = new X509Certificate(pem)
    const expiry = expiryOf([leaf, ...ca.chain.map((one) => new X509Certificate(one))])
    const covered = [...new Set([...hosts, ...LOOPBACK_HOSTS])].filter((host) => coversHost(leaf, host))
    return (
      leaf.checkPrivateKey(createPrivateKey(pem)) &&
      isSignedBy(leaf, new X509Certificate(ca.chain[0])) &&
      pem.includes(intermediatesOf(ca)) &&
      hosts.every((host) => covered.includes(host)) &&
      covered.length === leaf.subjectAltName?.split(', ').length &&
      leaf.subject.startsWith('CN=') === hasCommonName(ca, covered) &&
      leaf.validFromDate.getTime() >= notBeforeMinMs &&
      expiry !== undefined &&
      nowMs < (expiry.isCa ? expiry.expiresMs : expiry.warnFromMs)
    )
  } catch {
    // The file is corrupt and will be replaced.
    return false
  }
}

/** Returns the certificate, its intermediates and its key as one PEM text, so that a single rename renews them all. @throws RangeError */
export function issue(ca: Authority, request: CertificateRequest): Promise<string> {
  if (ca.name === 'peer-ca') return issueFor(ca, request)
  // A CA with name constraints may be unable to sign for the loopback names, so retry without them.
  return issueFor(ca, { ...request, hosts: [...request.hosts, ...LOOPBACK_HOSTS] }).catch(() => issueFor(ca, request))
}

/**
 * In a certificate without a DNS name, Java and GnuTLS take the common name for one, and hold it against the CA's name constraints.
 * Only members check a peer certificate, and they revoke it by its common name.
 */
function hasCommonName(ca: Authority, hosts: readonly string[]): boolean {
  return ca.name === 'peer-ca' || hosts.some((host) => isIP(host) === 0)
}

function intermediatesOf({ chain }: Authority): string {
  return chain.slice(0, -1).join('')
}

async function issueFor(ca: Authority, { name, hosts, days, notBeforeMinMs }: CertificateRequest): Promise<string> {
  if (ca.expiresMs <= Date.now()) throw new RangeError(`the ${ca.name} has expired: run muster init --replace-ca now`)
  const isMutual = ca.name === 'peer-ca'
  const { cert, key } = await issueCertificate(
    {
      curve: 'P-256',
      subject: [hasCommonName(ca, hosts) ? 'commonName' : 'organization', name],
      notBeforeMs: Math.max(notBeforeMinMs, Date.now() - BACKDATED_MS),
      notAfterMs: Math.min(ca.expiresMs, Date.now() + days * DAY_MS),
      leaf: { purposes: isMutual ? ['server', 'client'] : ['server'], hosts: [...new Set(hosts)] },
    },
    { cert: ca.chain[0], key: ca.key },
  )
  const pair = { cert: cert + intermediatesOf(ca), key }
  await testHandshake(pair, [...ca.trusted], isMutual).catch((error: Error) => {
    throw new RangeError(
      `the ${ca.name} cannot sign a valid certificate for ${name} (${error.message}): check its extensions and dates`,
    )
  })
  return pair.cert + key
}

/** Runs a TLS handshake in memory, so that OpenSSL checks path lengths, name constraints and key purposes as it will on the members. */
async function testHandshake(pair: CertificatePair, ca: string[], isMutual: boolean): Promise<void> {
  const [clientSide, serverSide] = duplexPair()
  const server = createServer({ ...pair, ca, requestCert: isMutual, rejectUnauthorized: false })
  const accepted = Promise.withResolvers<TLSSocket>()
  server.on('secureConnection', accepted.resolve).on('tlsClientError', accepted.reject).emit('connection', serverSide)
  const client = connect({
    ...pair,
    ca,
    socket: clientSide,
    rejectUnauthorized: true,
    checkServerIdentity: () => undefined,
  })
  try {
    const [, socket] = await Promise.all([once(client, 'secureConnect'), accepted.promise])
    if (isMutual && !socket.authorized) throw new Error(String(socket.authorizationError))
  } finally {
    client.destroy()
    serverSide.destroy()
  }
}
