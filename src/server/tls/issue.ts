/**
 * Generates a key and issues its certificate, for `--auto-tls` and `muster init`. `@peculiar/asn1-x509` encodes the structures, and Node.js
 * makes the keys and signatures.
 */
import { createPublicKey, generateKeyPair, hash, type KeyObject, randomBytes, sign, X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import { promisify } from 'node:util'
import { AsnConvert, OctetString } from '@peculiar/asn1-schema'
import * as x509 from '@peculiar/asn1-x509'

const SIGNATURES = {
  'P-256': { digest: 'sha256', algorithm: '1.2.840.10045.4.3.2' },
  'P-521': { digest: 'sha512', algorithm: '1.2.840.10045.4.3.4' },
} as const
/** For CAs whose key is not ECDSA. */
const OTHER_SIGNATURES: Readonly<Record<string, { digest: string | null; algorithm: string; parameters?: null }>> = {
  rsa: { digest: 'sha256', algorithm: '1.2.840.113549.1.1.11', parameters: null },
  ed25519: { digest: null, algorithm: '1.3.101.112' },
}
const ATTRIBUTES = { organization: '2.5.4.10', commonName: '2.5.4.3' } as const
const PURPOSES = { server: x509.id_kp_serverAuth, client: x509.id_kp_clientAuth } as const
const KEY_ID_BYTES = 20

/** Both in PEM. */
export interface CertificatePair {
  readonly cert: string
  readonly key: string
}

export interface CertificateSpec {
  readonly curve: keyof typeof SIGNATURES
  readonly subject: readonly [attribute: keyof typeof ATTRIBUTES, text: string]
  /** The validity period, in wall time. */
  readonly notBeforeMs: number
  readonly notAfterMs: number
  /** The extended key usages, and the addresses and host names. Omitted for a CA. */
  readonly leaf?: { readonly purposes: readonly (keyof typeof PURPOSES)[]; readonly hosts: readonly string[] }
}

/** @param ca Without it the certificate is self-signed. @throws RangeError if the CA's key type is not supported. */
export async function issueCertificate(spec: CertificateSpec, ca?: CertificatePair): Promise<CertificatePair> {
  const { publicKey, privateKey } = await promisify(generateKeyPair)('ec', { namedCurve: spec.curve })
  const keyType = ca === undefined ? 'ec' : `${createPublicKey(ca.key).asymmetricKeyType}`
  const scheme = keyType === 'ec' ? SIGNATURES[spec.curve] : OTHER_SIGNATURES[keyType]
  if (scheme === undefined) throw new RangeError(`the key of the CA is of type ${keyType}: use ECDSA, RSA or Ed25519`)
  const { digest, ...algorithm } = scheme
  const signatureAlgorithm = new x509.AlgorithmIdentifier(algorithm)
  const subject = nameOf(spec.subject)
  const issuer = ca && AsnConvert.parse(new X509Certificate(ca.cert).raw, x509.Certificate).tbsCertificate
  const serial = randomBytes(16)
  // A serial number must be positive, and its DER encoding must not begin with a zero byte.
  serial[0] = ((serial[0] as number) & 0x7f) | 0x40
  const tbsCertificate = new x509.TBSCertificate({
    version: x509.Version.v3,
    serialNumber: toArrayBuffer(serial),
    signature: signatureAlgorithm,
    issuer: issuer?.subject ?? subject,
    subject,
    validity: new x509.Validity({ notBefore: new Date(spec.notBeforeMs), notAfter: new Date(spec.notAfterMs) }),
    subjectPublicKeyInfo: publicKeyInfoOf(publicKey),
    extensions: new x509.Extensions([...usagesOf(spec), ...keyIdsOf(publicKey, issuer)]),
  })
  const signature = sign(digest, Buffer.from(AsnConvert.serialize(tbsCertificate)), ca?.key ?? privateKey)
  const certificate = new x509.Certificate({
    tbsCertificate,
    signatureAlgorithm,
    signatureValue: toArrayBuffer(signature),
  })
  return {
    cert: new X509Certificate(Buffer.from(AsnConvert.serialize(certificate))).toString(),
    key: privateKey.export({ type: 'sec1', format: 'pem' }) as string,
  }
}

function nameOf([attribute, text]: CertificateSpec['subject']): x509.Name {
  const value = new x509.AttributeValue(
    /^[A-Za-z0-9 .-]*$/.test(text) ? { printableString: text } : { utf8String: text },
  )
  const part = new x509.AttributeTypeAndValue({ type: ATTRIBUTES[attribute], value })
  return new x509.Name([new x509.RelativeDistinguishedName([part])])
}

function usagesOf({ leaf }: CertificateSpec): x509.Extension[] {
  const { keyCertSign, cRLSign, digitalSignature, keyEncipherment } = x509.KeyUsageFlags
  if (leaf === undefined) {
    return [
      extension(x509.id_ce_keyUsage, true, new x509.KeyUsage(keyCertSign | cRLSign)),
      extension(x509.id_ce_basicConstraints, true, new x509.BasicConstraints({ cA: true, pathLenConstraint: 0 })),
    ]
  }
  const names = leaf.hosts.map(
    (host) => new x509.GeneralName(isIP(host) === 0 ? { dNSName: host } : { iPAddress: host }),
  )
  return [
    extension(x509.id_ce_keyUsage, true, new x509.KeyUsage(digitalSignature | keyEncipherment)),
    extension(
      x509.id_ce_extKeyUsage,
      false,
      new x509.ExtendedKeyUsage(leaf.purposes.map((purpose) => PURPOSES[purpose])),
    ),
    extension(x509.id_ce_basicConstraints, true, new x509.BasicConstraints({ cA: false })),
    extension(x509.id_ce_subjectAltName, false, new x509.SubjectAlternativeName(names)),
  ]
}

/** The subject and authority key identifiers. Python verifies strictly from 3.13 on, and rejects a chain without them. */
function keyIdsOf(publicKey: KeyObject, issuer: x509.TBSCertificate | undefined): x509.Extension[] {
  const id = hash('sha256', Buffer.from(publicKeyInfoOf(publicKey).subjectPublicKey), 'buffer').subarray(
    0,
    KEY_ID_BYTES,
  )
  const own = extension(x509.id_ce_subjectKeyIdentifier, false, new x509.SubjectKeyIdentifier(toArrayBuffer(id)))
  // Copy the issuer's identifier, because each tool computes it differently.
  const issuerKeyId = issuer?.extensions?.find(({ extnID }) => extnID === x509.id_ce_subjectKeyIdentifier)
  if (issuerKeyId === undefined) return [own]
  const keyIdentifier = new x509.KeyIdentifier(
    AsnConvert.parse(issuerKeyId.extnValue, x509.SubjectKeyIdentifier).buffer,
  )
  return [own, extension(x509.id_ce_authorityKeyIdentifier, false, new x509.AuthorityKeyIdentifier({ keyIdentifier }))]
}

function publicKeyInfoOf(publicKey: KeyObject): x509.SubjectPublicKeyInfo {
  return AsnConvert.parse(publicKey.export({ type: 'spki', format: 'der' }), x509.SubjectPublicKeyInfo)
}

function extension(id: string, critical: boolean, value: object): x509.Extension {
  return new x509.Extension({ extnID: id, critical, extnValue: new OctetString(AsnConvert.serialize(value)) })
}

/** Copies the bytes, because small Node.js buffers are views of a larger pool. */
function toArrayBuffer(bytes: Uint8Array): ArrayBuffer {
  return new Uint8Array(bytes).buffer
}
