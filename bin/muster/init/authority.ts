/** A CA of the administrator's folder. It hands out only certificates that have passed a real TLS handshake. */
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { resolve } from 'node:path'
import { duplexPair } from 'node:stream'
import { connect, createServer, type TLSSocket } from 'node:tls'
import { DAY_MS } from '../../../src/platform/expiry.ts'
import { readCertificates, readPrivateKey } from '../../../src/server/tls/certificates.ts'
import { chainOf, coversHost, expiryOf, isRootCa, isSignedBy } from '../../../src/server/tls/chain.ts'
import { type CertificatePair, issue } from '../../../src/server/tls/issue.ts'
import type { CaFiles, CaName } from './description.ts'

const CA_DAYS = 3650
/** For machines whose clocks are behind. */
export const BACKDATED_MS = 3_600_000
/** For health checks, and for ports that a container publishes. */
const LOOPBACK = ['localhost', '127.0.0.1']

export interface Order {
  readonly name: string
  readonly hosts: readonly string[]
  readonly days: number
  /** Certificates of this name that begin earlier are revoked. */
  readonly earliestMs: number
}

export function newCa(name: CaName): Promise<CertificatePair> {
  const commonName = `muster ${name === 'ca' ? 'CA' : 'peer CA'} ${crypto.randomUUID().slice(0, 8)}`
  const life = { fromMs: Date.now() - BACKDATED_MS, toMs: Date.now() + CA_DAYS * DAY_MS }
  return issue({ curve: 'P-256', subject: ['commonName', commonName], ...life })
}

export class Authority {
  readonly name: CaName
  readonly trusted: readonly X509Certificate[]
  readonly signer: X509Certificate
  /** From the signer to its root. */
  readonly chain: readonly X509Certificate[]
  /** PEM. */
  readonly key: string

  private constructor(name: CaName, trusted: readonly X509Certificate[], signer: X509Certificate, key: string) {
    this.name = name
    this.trusted = trusted
    this.signer = signer
    this.chain = chainOf(signer, trusted)
    this.key = key
  }

  static async read(name: CaName, folder: string, files: CaFiles): Promise<Authority> {
    const trusted = await readCertificates({ flag: name, path: resolve(folder, files.cert) })
    const key = await readPrivateKey({ flag: name, path: resolve(folder, files.key) })
    const [signer] = trusted
      .filter((one) => one.checkPrivateKey(key))
      .sort((a, b) => b.validToDate.getTime() - a.validToDate.getTime())
    if (signer === undefined) throw new RangeError(`${files.key} is not the key of any certificate in ${files.cert}`)
    const authority = new Authority(name, trusted, signer, key.export({ type: 'pkcs8', format: 'pem' }) as string)
    if (!authority.chain.some(isRootCa))
      throw new RangeError(`${files.cert} has an intermediate CA without its root: append the rest of the chain`)
    return authority
  }

  /** PEM of those that sign certificates directly. Undefined: all of them, since none is an intermediate. */
  get issuers(): readonly string[] | undefined {
    const intermediates = this.trusted.filter((one) => !isRootCa(one))
    if (intermediates.length === 0) return undefined
    return this.trusted
      .filter((one) => one === this.signer || !intermediates.some((below) => isSignedBy(below, one)))
      .map(String)
  }

  /** Whether a file of `issue` still fulfils the order, and is not due for renewal. */
  fulfils(pem: string, { hosts, earliestMs }: Order): boolean {
    try {
      const leaf = new X509Certificate(pem)
      const expiry = expiryOf([leaf, ...this.chain])
      const covered = [...new Set([...hosts, ...LOOPBACK])].filter((host) => coversHost(leaf, host))
      return (
        leaf.checkPrivateKey(createPrivateKey(pem)) &&
        isSignedBy(leaf, this.signer) &&
        pem.includes(this.chain.slice(0, -1).join('')) &&
        hosts.every((host) => covered.includes(host)) &&
        covered.length === leaf.subjectAltName?.split(', ').length &&
        leaf.validFromDate.getTime() >= earliestMs &&
        expiry !== undefined &&
        Date.now() < (expiry.isOfCa ? expiry.toMs : expiry.warningMs)
      )
    } catch {
      // It is damaged, and is replaced.
      return false
    }
  }

  /** The certificate, its intermediates and its key in one file, so that one rename renews them all. @throws RangeError */
  issue(order: Order): Promise<string> {
    if (this.name === 'peer-ca') return this.#issue(order)
    // A CA with name constraints may not sign for loopback.
    return this.#issue({ ...order, hosts: [...order.hosts, ...LOOPBACK] }).catch(() => this.#issue(order))
  }

  async #issue({ name, hosts, days, earliestMs }: Order): Promise<string> {
    const caEndMs = expiryOf(this.chain)?.toMs ?? 0
    if (caEndMs <= Date.now()) throw new RangeError(`the ${this.name} has expired: run muster init --replace-ca now`)
    const isMutual = this.name === 'peer-ca'
    const { cert, key } = await issue(
      {
        curve: 'P-256',
        subject: ['commonName', name],
        fromMs: Math.max(earliestMs, Date.now() - BACKDATED_MS),
        toMs: Math.min(caEndMs, Date.now() + days * DAY_MS),
        leaf: { purposes: isMutual ? ['server', 'client'] : ['server'], hosts: [...new Set(hosts)] },
      },
      { cert: String(this.signer), key: this.key },
    )
    const pair = { cert: cert + this.chain.slice(0, -1).join(''), key }
    await shakeHands(pair, this.trusted.map(String), isMutual).catch((error: Error) => {
      throw new RangeError(
        `the ${this.name} cannot sign a valid certificate for ${name} (${error.message}): check its extensions and dates`,
      )
    })
    return pair.cert + key
  }
}

/** In memory. So OpenSSL judges path lengths, name constraints and purposes, as it will on the members. */
async function shakeHands(pair: CertificatePair, ca: string[], isMutual: boolean): Promise<void> {
  const [near, far] = duplexPair()
  const server = createServer({ ...pair, ca, requestCert: isMutual, rejectUnauthorized: false })
  const accepted = Promise.withResolvers<TLSSocket>()
  server.on('secureConnection', accepted.resolve).on('tlsClientError', accepted.reject).emit('connection', far)
  const client = connect({ ...pair, ca, socket: near, rejectUnauthorized: true, checkServerIdentity: () => undefined })
  try {
    const [, socket] = await Promise.all([once(client, 'secureConnect'), accepted.promise])
    if (isMutual && !socket.authorized) throw new Error(String(socket.authorizationError))
  } finally {
    client.destroy()
    far.destroy()
  }
}
