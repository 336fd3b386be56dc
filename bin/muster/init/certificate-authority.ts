/** A CA that `muster init` keeps in its `admin` folder. Every certificate that it issues is first tested in a real TLS handshake. */
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { resolve } from 'node:path'
import { duplexPair } from 'node:stream'
import { connect, createServer, type TLSSocket } from 'node:tls'
import { DAY_MS } from '../../../src/platform/expiry.ts'
import { readCertificates, readPrivateKey } from '../../../src/server/tls/certificates.ts'
import { chainOf, coversHost, expiryOf, isRootCa, isSignedBy } from '../../../src/server/tls/chain.ts'
import { type CertificatePair, issueCertificate } from '../../../src/server/tls/issue.ts'
import type { CaFiles, CaName } from './cluster-description.ts'

const CA_DAYS = 3650
/** Certificates are backdated for machines whose clocks are behind. */
export const BACKDATED_MS = 3_600_000
/** For health checks, and for ports that a container publishes. */
const LOOPBACK_HOSTS = ['localhost', '127.0.0.1']

export interface CertificateRequest {
  readonly name: string
  readonly hosts: readonly string[]
  /** The validity period of the certificate, in days. */
  readonly days: number
  /** The earliest allowed start of validity. Certificates for this name that start earlier have been revoked. */
  readonly notBeforeMinMs: number
}

export function newCa(name: CaName): Promise<CertificatePair> {
  const commonName = `muster ${name === 'ca' ? 'CA' : 'peer CA'} ${crypto.randomUUID().slice(0, 8)}`
  const validity = { notBeforeMs: Date.now() - BACKDATED_MS, notAfterMs: Date.now() + CA_DAYS * DAY_MS }
  return issueCertificate({ curve: 'P-256', subject: ['commonName', commonName], ...validity })
}

export class CertificateAuthority {
  readonly name: CaName
  readonly trusted: readonly X509Certificate[]
  readonly signer: X509Certificate
  /** The chain from the signing certificate to its root. */
  readonly chain: readonly X509Certificate[]
  /** The private key, in PEM form. */
  readonly key: string

  private constructor(name: CaName, trusted: readonly X509Certificate[], signer: X509Certificate, key: string) {
    this.name = name
    this.trusted = trusted
    this.signer = signer
    this.chain = chainOf(signer, trusted)
    this.key = key
  }

  static async read(name: CaName, folder: string, files: CaFiles): Promise<CertificateAuthority> {
    const trusted = await readCertificates({ flag: name, path: resolve(folder, files.cert) })
    const key = await readPrivateKey({ flag: name, path: resolve(folder, files.key) })
    const [signer] = trusted
      .filter((one) => one.checkPrivateKey(key))
      .sort((a, b) => b.validToDate.getTime() - a.validToDate.getTime())
    if (signer === undefined) throw new RangeError(`${files.key} is not the key of any certificate in ${files.cert}`)
    const authority = new CertificateAuthority(
      name,
      trusted,
      signer,
      key.export({ type: 'pkcs8', format: 'pem' }) as string,
    )
    if (!authority.chain.some(isRootCa))
      throw new RangeError(`${files.cert} has an intermediate CA without its root: append the rest of the chain`)
    return authority
  }

  /**
   * The PEM certificates of the CAs that may sign leaf certificates directly. Undefined if there is no intermediate CA, in which case all
   * may.
   */
  get issuers(): readonly string[] | undefined {
    const intermediates = this.trusted.filter((one) => !isRootCa(one))
    if (intermediates.length === 0) return undefined
    return this.trusted
      .filter((one) => one === this.signer || !intermediates.some((intermediate) => isSignedBy(intermediate, one)))
      .map(String)
  }

  /** Whether a PEM file from `issue` still satisfies the request and is not due for renewal. */
  isUpToDate(pem: string, { hosts, notBeforeMinMs }: CertificateRequest): boolean {
    try {
      const leaf = new X509Certificate(pem)
      const expiry = expiryOf([leaf, ...this.chain])
      const covered = [...new Set([...hosts, ...LOOPBACK_HOSTS])].filter((host) => coversHost(leaf, host))
      return (
        leaf.checkPrivateKey(createPrivateKey(pem)) &&
        isSignedBy(leaf, this.signer) &&
        pem.includes(this.chain.slice(0, -1).join('')) &&
        hosts.every((host) => covered.includes(host)) &&
        covered.length === leaf.subjectAltName?.split(', ').length &&
        leaf.validFromDate.getTime() >= notBeforeMinMs &&
        expiry !== undefined &&
        Date.now() < (expiry.isCa ? expiry.expiresMs : expiry.warnFromMs)
      )
    } catch {
      // The file is corrupt and will be replaced.
      return false
    }
  }

  /** Returns the certificate, its intermediates and its key as one PEM text, so that a single rename renews them all. @throws RangeError */
  issue(request: CertificateRequest): Promise<string> {
    if (this.name === 'peer-ca') return this.#issue(request)
    // A CA with name constraints may be unable to sign for the loopback names, so retry without them.
    return this.#issue({ ...request, hosts: [...request.hosts, ...LOOPBACK_HOSTS] }).catch(() => this.#issue(request))
  }

  async #issue({ name, hosts, days, notBeforeMinMs }: CertificateRequest): Promise<string> {
    const caExpiryMs = expiryOf(this.chain)?.expiresMs ?? 0
    if (caExpiryMs <= Date.now()) throw new RangeError(`the ${this.name} has expired: run muster init --replace-ca now`)
    const isMutual = this.name === 'peer-ca'
    const { cert, key } = await issueCertificate(
      {
        curve: 'P-256',
        subject: ['commonName', name],
        notBeforeMs: Math.max(notBeforeMinMs, Date.now() - BACKDATED_MS),
        notAfterMs: Math.min(caExpiryMs, Date.now() + days * DAY_MS),
        leaf: { purposes: isMutual ? ['server', 'client'] : ['server'], hosts: [...new Set(hosts)] },
      },
      { cert: String(this.signer), key: this.key },
    )
    const pair = { cert: cert + this.chain.slice(0, -1).join(''), key }
    await testHandshake(pair, this.trusted.map(String), isMutual).catch((error: Error) => {
      throw new RangeError(
        `the ${this.name} cannot sign a valid certificate for ${name} (${error.message}): check its extensions and dates`,
      )
    })
    return pair.cert + key
  }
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
