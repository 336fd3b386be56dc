/**
 * Parses certificate revocation lists (CRLs, RFC 5280, 5.1) and checks a chain against them, for the case that some CA has no CRL.
 *
 * OpenSSL requires a CRL for every CA up to the root, and otherwise rejects every certificate. etcd uses the CRLs that exist. So OpenSSL
 * does the check if all roots have a CRL, and this file does it otherwise.
 */
import { constants, type KeyObject, verify, X509Certificate } from 'node:crypto'
import type { DetailedPeerCertificate, PeerCertificate } from 'node:tls'

const SEQUENCE = 0x30
const INTEGER = 0x02
const TIME_TAGS: readonly number[] = [0x17, 0x18]
/** The hashes that CAs sign with. All are tried, since a signature verifies with one of them or with none. */
const HASHES = ['sha256', 'sha384', 'sha512', 'sha1', 'sha224']
/** The number of CAs whose CRLs are cached. A root has few intermediates, except during an attack. */
const CACHED_CAS_MAX = 64

interface DerElement {
  readonly tag: number
  /** Including tag and length. */
  readonly encoded: Buffer
  readonly content: Buffer
}

/** One parsed CRL. */
interface Crl {
  readonly signed: Buffer
  readonly signature: Buffer
  readonly fromMs: number
  readonly untilMs: number
  /** The revoked serial numbers, in hexadecimal without leading zeros. Parsed lazily. */
  readonly serials: () => ReadonlySet<string>
}

/** The CRLs for client or peer connections. */
export class Revocations {
  readonly #lists: readonly Crl[]
  readonly #byCa = new Map<string, readonly Crl[]>()

  /** @param lists in DER. @throws Error if one is not a CRL. */
  constructor(lists: readonly Buffer[]) {
    this.#lists = lists.map(parseCrl)
  }

  /** Whether this CA has signed one of the CRLs. */
  hasCrlFrom(ca: X509Certificate): boolean {
    return this.#lists.some((list) => isSignedBy(list, ca.publicKey))
  }

  /**
   * Returns the OpenSSL error code for a certificate that fails the check, or undefined if it passes. The CA that signed it must have a
   * CRL. For the CAs above, a CRL is optional.
   * @param certificate with its issuers, from a connection that has passed all other checks.
   */
  check(certificate: PeerCertificate, nowMs: number): string | undefined {
    const chain = chainOf(certificate as DetailedPeerCertificate)
    const [, ca] = chain
    if (ca === undefined || this.#crlsOf(ca).length === 0) return 'UNABLE_TO_GET_CRL'
    for (const [at, issuer] of chain.slice(1).entries()) {
      const reason = checkAgainstCrls(this.#crlsOf(issuer), chain[at] as PeerCertificate, nowMs)
      if (reason !== undefined) return reason
    }
    return undefined
  }

  #crlsOf({ fingerprint256, raw }: PeerCertificate): readonly Crl[] {
    const known = this.#byCa.get(fingerprint256)
    if (known !== undefined) return known
    const { publicKey } = new X509Certificate(raw)
    const lists = this.#lists.filter((list) => isSignedBy(list, publicKey))
    if (this.#byCa.size >= CACHED_CAS_MAX) this.#byCa.clear()
    this.#byCa.set(fingerprint256, lists)
    return lists
  }
}

/** The certificate and its issuers, up to the root. */
function chainOf(certificate: DetailedPeerCertificate): readonly PeerCertificate[] {
  const chain = [certificate]
  for (let current = certificate; current.issuerCertificate !== undefined; current = current.issuerCertificate) {
    if (current.issuerCertificate.fingerprint256 === current.fingerprint256) break
    chain.push(current.issuerCertificate)
  }
  return chain
}

/** Checks a certificate against the CRLs of its issuer. */
function checkAgainstCrls(lists: readonly Crl[], { serialNumber }: PeerCertificate, nowMs: number): string | undefined {
  if (lists.length === 0) return undefined
  const current = lists.filter(({ fromMs, untilMs }) => fromMs <= nowMs && nowMs < untilMs)
  if (current.some(({ serials }) => serials().has(normalizeSerial(serialNumber)))) return 'CERT_REVOKED'
  if (current.length > 0) return undefined
  return lists.every(({ fromMs }) => fromMs > nowMs) ? 'CRL_NOT_YET_VALID' : 'CRL_HAS_EXPIRED'
}

function isSignedBy({ signed, signature }: Crl, key: KeyObject): boolean {
  if (key.asymmetricKeyType === 'ed25519' || key.asymmetricKeyType === 'ed448') {
    return verify(null, signed, key, signature)
  }
  const paddings = key.asymmetricKeyType?.startsWith('rsa')
    ? [{ padding: constants.RSA_PKCS1_PADDING }, { padding: constants.RSA_PKCS1_PSS_PADDING }]
    : [{}]
  return HASHES.some((hash) =>
    paddings.some((padding) => verifiesSignature(hash, signed, { key, ...padding }, signature)),
  )
}

/** A key may be restricted to one padding, and then throws for the other. */
function verifiesSignature(
  hash: string,
  signed: Buffer,
  key: Parameters<typeof verify>[2],
  signature: Buffer,
): boolean {
  try {
    return verify(hash, signed, key, signature)
  } catch {
    return false
  }
}

function parseCrl(der: Buffer): Crl {
  const [list] = elementsOf(der, SEQUENCE)
  const [signed, , signature] = elementsOf(list.content, SEQUENCE)
  const parts = elementsOf((signed as DerElement).content)
  const [from, until] = parts.filter(({ tag }) => TIME_TAGS.includes(tag))
  if (signature === undefined || from === undefined) throw new Error('it is not a revocation list')
  // Version, algorithm and issuer precede the times. The revoked certificates follow them, and then the extensions, which have another tag.
  const revoked = parts.slice(parts.indexOf(until ?? from) + 1).find(({ tag }) => tag === SEQUENCE)
  let serials: ReadonlySet<string> | undefined
  return {
    signed: (signed as DerElement).encoded,
    // The first byte of a bit string is the number of unused bits, which is 0 here.
    signature: signature.content.subarray(1),
    fromMs: timeOf(from),
    untilMs: until === undefined ? Number.POSITIVE_INFINITY : timeOf(until),
    serials: () => {
      serials ??= new Set(revoked === undefined ? [] : elementsOf(revoked.content).map(serialOf))
      return serials
    },
  }
}

function serialOf({ content }: DerElement): string {
  return normalizeSerial(elementsOf(content, INTEGER)[0].content.toString('hex'))
}

function normalizeSerial(hexadecimal: string): string {
  return hexadecimal.replace(/^0+/, '').toLowerCase()
}

/** Parses `YYMMDDhhmmssZ` (1950 to 2049), or the form with a four-digit year. */
function timeOf({ tag, content }: DerElement): number {
  const text = content.toString('latin1')
  const full = tag === TIME_TAGS[0] ? `${text < '5' ? 20 : 19}${text}` : text
  return Date.parse(full.replace(/^(....)(..)(..)(..)(..)(..)Z$/, '$1-$2-$3T$4:$5:$6Z'))
}

/** Parses consecutive DER elements. @throws Error if they are truncated, or the first element's tag is not `first`. */
function elementsOf(bytes: Buffer, first?: number): readonly [DerElement, ...DerElement[]] {
  const found: DerElement[] = []
  for (let at = 0; at < bytes.length;) {
    const lengthByte = bytes.readUInt8(at + 1)
    const extraLengthBytes = lengthByte < 0x80 ? 0 : lengthByte - 0x80
    const begin = at + 2 + extraLengthBytes
    const end = begin + (extraLengthBytes === 0 ? lengthByte : bytes.readUIntBE(at + 2, extraLengthBytes))
    if (end > bytes.length) throw new Error('it ends too early')
    found.push({ tag: bytes.readUInt8(at), encoded: bytes.subarray(at, end), content: bytes.subarray(begin, end) })
    at = end
  }
  if (found.length === 0 || (first !== undefined && found[0]?.tag !== first))
    throw new Error('it is not a revocation list')
  return found as [DerElement, ...DerElement[]]
}
