/**
 * Turns OpenSSL errors into messages with advice: for a rejected client certificate, a server certificate that cannot be verified, and a
 * server without TLS.
 */

/** The names of the settings that error messages recommend to the user. */
interface TlsOptionNames {
  readonly ca: string
  /** The client certificate and its key. */
  readonly cert: string
}

let names: TlsOptionNames = { ca: 'the option tls.ca, as PEM text', cert: 'the options tls.cert and tls.key' }

/** Sets those names for a program whose users set flags instead of client options. It applies process-wide, so that logs use them too. */
export function setTlsOptionNames(given: TlsOptionNames): void {
  names = given
}

/** OpenSSL's codes for a chain that does not end at a trusted CA. */
const UNKNOWN_CA =
  /^(UNABLE_TO_VERIFY_LEAF_SIGNATURE|UNABLE_TO_GET_ISSUER_CERT(_LOCALLY)?|DEPTH_ZERO_SELF_SIGNED_CERT|SELF_SIGNED_CERT_IN_CHAIN|CERT_SIGNATURE_FAILURE)$/

/** The TLS alerts with which a server rejects a bad or missing client certificate, mapped to Go's names for them. */
const CERTIFICATE_ALERTS: Readonly<Record<string, string>> = {
  CERTIFICATE_REQUIRED: 'certificate required',
  BAD_CERTIFICATE: 'bad certificate',
  UNSUPPORTED_CERTIFICATE: 'unsupported certificate',
  CERTIFICATE_REVOKED: 'revoked certificate',
  CERTIFICATE_EXPIRED: 'expired certificate',
  CERTIFICATE_UNKNOWN: 'unknown certificate',
  UNKNOWN_CA: 'unknown certificate authority',
  ACCESS_DENIED: 'access denied',
}

/**
 * The alert with which a server rejected our certificate, such as `certificate required`, or undefined. With TLS 1.3 it arrives after the
 * client has finished the handshake and sent a request, which the server has not read.
 */
export function certificateAlertOf(thrown: unknown): string | undefined {
  const [, name = ''] = /^ERR_SSL_.*_ALERT_(\w+)$/.exec(codeOf(thrown)) ?? []
  return Object.hasOwn(CERTIFICATE_ALERTS, name) ? CERTIFICATE_ALERTS[name] : undefined
}

/** Whether the server responded to a TLS handshake in plaintext. */
export function isPlaintextServer(thrown: unknown): boolean {
  return codeOf(thrown) === 'ERR_SSL_WRONG_VERSION_NUMBER'
}

/** Whether the server's certificate is signed by an untrusted CA. */
export function isUnknownCa(thrown: unknown): boolean {
  return UNKNOWN_CA.test(codeOf(thrown))
}

/** Describes the problem and its fix, as text to follow the server's name. Undefined if it is not a known TLS failure. */
export function describeTlsFailure(thrown: unknown): string | undefined {
  const alert = certificateAlertOf(thrown)
  if (alert !== undefined)
    return `it requires a client certificate that it trusts (${alert}): give one with ${names.cert}`
  if (isPlaintextServer(thrown)) return 'it does not use TLS: write http:// instead of https://'
  // Node.js's own message recommends one of its flags, which is rarely the right fix.
  if (isUnknownCa(thrown))
    return `its certificate is signed by an unknown CA: give the CA's certificate with ${names.ca}`
  const code = codeOf(thrown)
  if (code === 'CERT_HAS_EXPIRED') return 'its certificate has expired: renew it, or check the clock of this machine'
  if (code !== 'ERR_TLS_CERT_ALTNAME_INVALID') return undefined
  return `${(thrown as Error).message}; connect by a name or address that the certificate lists`
}

function codeOf(thrown: unknown): string {
  return thrown instanceof Error && 'code' in thrown && typeof thrown.code === 'string' ? thrown.code : ''
}
