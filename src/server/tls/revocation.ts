/**
 * Revocation lists where some CA of a chain has none.
 *
 * Owns: reading lists (RFC 5280, 5.1), whose they are, and the verdict on a chain. OpenSSL wants a list of every CA up to the root,
 * or lets in nobody; etcd makes do with those there are. So OpenSSL checks where all roots have one, and this file where not.
 */
import { constants, type KeyObject, verify, X509Certificate } from 'node:crypto'
import type { DetailedPeerCertificate, PeerCertificate } from 'node:tls'

const SEQUENCE = 0x30
const INTEGER = 0x02
const TIMES: readonly number[] = [0x17, 0x18]
/** What CAs sign with. Which of them it was does not matter here: a signature holds by one of them or by none. */
const HASHES = ['sha256', 'sha384', 'sha512', 'sha1', 'sha224']
/** CAs whose lists are remembered. Those that a root vouches for are few, unless somebody plays with us. */
const CAS_MAX = 64

interface Element {
  readonly tag: number
  /** With tag and length. */
  readonly whole: Buffer
  readonly content: Buffer
}

/** One list. */
interface List {
  readonly signed: Buffer
  readonly signature: Buffer
  readonly fromMs: number
  readonly untilMs: number
  /** Serial numbers, as hexadecimal digits without leading zeros. Read when first asked for. */
  readonly serials: () => ReadonlySet<string>
}

/** The lists of one side. */
export class Revocations {
  readonly #lists: readonly List[]
  readonly #byCa = new Map<string, readonly List[]>()

  /** @param lists in DER. @throws Error where one is none. */
  constructor(lists: readonly Buffer[]) {
    this.#lists = lists.map(parse)
  }

  /** Whether there is a list that this CA signed. */
  knows(ca: X509Certificate): boolean {
    return this.#lists.some((list) => isSignedBy(list, ca.publicKey))
  }

  /**
   * Why a certificate does not hold, in OpenSSL's words; undefined when it does. The CA that signed it must have a list; those
   * above it may.
   * @param certificate with its issuers, as a connection has them that was let in otherwise.
   */
  verdict(certificate: PeerCertificate, nowMs: number): string | undefined {
    const chain = chainOf(certificate as DetailedPeerCertificate)
    const [, ca] = chain
    if (ca === undefined || this.#of(ca).length === 0) return 'UNABLE_TO_GET_CRL'
    for (const [at, issuer] of chain.slice(1).entries()) {
      const reason = reasonBy(this.#of(issuer), chain[at] as PeerCertificate, nowMs)
      if (reason !== undefined) return reason
    }
    return undefined
  }

  #of({ fingerprint256, raw }: PeerCertificate): readonly List[] {
    const known = this.#byCa.get(fingerprint256)
    if (known !== undefined) return known
    const { publicKey } = new X509Certificate(raw)
    const lists = this.#lists.filter((list) => isSignedBy(list, publicKey))
    if (this.#byCa.size >= CAS_MAX) this.#byCa.clear()
    this.#byCa.set(fingerprint256, lists)
    return lists
  }
}

/** The certificate, who signed it, who signed that, up to the root. */
function chainOf(certificate: DetailedPeerCertificate): readonly PeerCertificate[] {
  const chain = [certificate]
  for (let one = certificate; one.issuerCertificate !== undefined; one = one.issuerCertificate) {
    if (one.issuerCertificate.fingerprint256 === one.fingerprint256) break
    chain.push(one.issuerCertificate)
  }
  return chain
}

/** What the lists of its issuer say of a certificate. */
function reasonBy(lists: readonly List[], { serialNumber }: PeerCertificate, nowMs: number): string | undefined {
  if (lists.length === 0) return undefined
  const present = lists.filter(({ fromMs, untilMs }) => fromMs <= nowMs && nowMs < untilMs)
  if (present.some(({ serials }) => serials().has(digits(serialNumber)))) return 'CERT_REVOKED'
  if (present.length > 0) return undefined
  return lists.every(({ fromMs }) => fromMs > nowMs) ? 'CRL_NOT_YET_VALID' : 'CRL_HAS_EXPIRED'
}

function isSignedBy({ signed, signature }: List, key: KeyObject): boolean {
  if (key.asymmetricKeyType === 'ed25519' || key.asymmetricKeyType === 'ed448') {
    return verify(null, signed, key, signature)
  }
  const paddings = key.asymmetricKeyType?.startsWith('rsa')
    ? [{ padding: constants.RSA_PKCS1_PADDING }, { padding: constants.RSA_PKCS1_PSS_PADDING }]
    : [{}]
  return HASHES.some((hash) => paddings.some((padding) => holds(hash, signed, { key, ...padding }, signature)))
}

/** A key may be bound to one padding, and then refuses the other. */
function holds(hash: string, signed: Buffer, key: Parameters<typeof verify>[2], signature: Buffer): boolean {
  try {
    return verify(hash, signed, key, signature)
  } catch {
    return false
  }
}

function parse(der: Buffer): List {
  const [list] = elementsOf(der, SEQUENCE)
  const [signed, , signature] = elementsOf(list.content, SEQUENCE)
  const parts = elementsOf((signed as Element).content)
  const [from, until] = parts.filter(({ tag }) => TIMES.includes(tag))
  if (signature === undefined || from === undefined) throw new Error('it is not a revocation list')
  // Version, algorithm and issuer stand before the times, the revoked behind them; then come extensions, with another tag.
  const revoked = parts.slice(parts.indexOf(until ?? from) + 1).find(({ tag }) => tag === SEQUENCE)
  let serials: ReadonlySet<string> | undefined
  return {
    signed: (signed as Element).whole,
    // The first byte of a string of bits says how many bits of the last one do not count: none.
    signature: signature.content.subarray(1),
    fromMs: timeOf(from),
    untilMs: until === undefined ? Number.POSITIVE_INFINITY : timeOf(until),
    serials: () => {
      serials ??= new Set(revoked === undefined ? [] : elementsOf(revoked.content).map(serialOf))
      return serials
    },
  }
}

function serialOf({ content }: Element): string {
  return digits(elementsOf(content, INTEGER)[0].content.toString('hex'))
}

function digits(hexadecimal: string): string {
  return hexadecimal.replace(/^0+/, '').toLowerCase()
}

/** `YYMMDDhhmmssZ`, from 1950 to 2049, or with four digits of the year. */
function timeOf({ tag, content }: Element): number {
  const text = content.toString('latin1')
  const full = tag === TIMES[0] ? `${text < '5' ? 20 : 19}${text}` : text
  return Date.parse(full.replace(/^(....)(..)(..)(..)(..)(..)Z$/, '$1-$2-$3T$4:$5:$6Z'))
}

/** The elements of DER that stand side by side. @throws Error when they end early, or the first has another tag than `first`. */
function elementsOf(bytes: Buffer, first?: number): readonly [Element, ...Element[]] {
  const found: Element[] = []
  for (let at = 0; at < bytes.length; ) {
    const short = bytes.readUInt8(at + 1)
    const more = short < 0x80 ? 0 : short - 0x80
    const begin = at + 2 + more
    const end = begin + (more === 0 ? short : bytes.readUIntBE(at + 2, more))
    if (end > bytes.length) throw new Error('it ends too early')
    found.push({ tag: bytes.readUInt8(at), whole: bytes.subarray(at, end), content: bytes.subarray(begin, end) })
    at = end
  }
  if (found.length === 0 || (first !== undefined && found[0]?.tag !== first))
    throw new Error('it is not a revocation list')
  return found as [Element, ...Element[]]
}
