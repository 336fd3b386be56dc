/**
 * Turns OpenSSL's errors into sentences that say what to do.
 *
 * Owns: recognizing a refused client certificate, a server certificate that cannot be verified, and a server without TLS.
 */

/** What the user of this program calls the settings that cure a TLS failure. */
interface TlsOptionNames {
  readonly ca: string
  /** The client certificate and its key. */
  readonly cert: string
}

let names: TlsOptionNames = { ca: 'the option tls.ca, as PEM text', cert: 'the options tls.cert and tls.key' }

/** For a program whose users set flags, not the client's options. It holds for the whole process, so that logs get it too. */
export function nameTlsOptions(given: TlsOptionNames): void {
  names = given
}

/** OpenSSL's codes for a chain that does not end at a trusted CA. */
const UNKNOWN_CA =
  /^(UNABLE_TO_VERIFY_LEAF_SIGNATURE|UNABLE_TO_GET_ISSUER_CERT(_LOCALLY)?|DEPTH_ZERO_SELF_SIGNED_CERT|SELF_SIGNED_CERT_IN_CHAIN|CERT_SIGNATURE_FAILURE)$/

/** Go's names of the alerts by which a server refuses a client for its certificate, or for having none. */
const REFUSALS: Readonly<Record<string, string>> = {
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
 * The alert by which a server refused this side's certificate, e.g. `certificate required`; else undefined. With TLS 1.3 it comes when
 * this side takes the connection for made and has sent a request on it; the server has read nothing of that.
 */
export function refusalOf(thrown: unknown): string | undefined {
  const [, name = ''] = /^ERR_SSL_.*_ALERT_(\w+)$/.exec(codeOf(thrown)) ?? []
  return Object.hasOwn(REFUSALS, name) ? REFUSALS[name] : undefined
}

/** Whether a server answered without TLS where TLS was spoken to it. */
export function isPlain(thrown: unknown): boolean {
  return codeOf(thrown) === 'ERR_SSL_WRONG_VERSION_NUMBER'
}

/** Whether the server's certificate is signed by no CA that this side trusts. */
export function isUnknownCa(thrown: unknown): boolean {
  return UNKNOWN_CA.test(codeOf(thrown))
}

/** What went wrong and what to do, to follow the name of the server. Undefined: it is no known failure of TLS. */
export function tlsSentence(thrown: unknown): string | undefined {
  const refusal = refusalOf(thrown)
  if (refusal !== undefined)
    return `it requires a client certificate that it trusts (${refusal}): give one with ${names.cert}`
  if (isPlain(thrown)) return 'it does not use TLS: write http:// instead of https://'
  // Node.js's own message advises one of its flags, which is rarely the cure.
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
