/**
 * Translates TLS error codes and alerts into reasons that an operator can act on. In the messages, "it" is the remote side.
 */

const UNKNOWN_CA = 'its certificate is signed by a CA that is not trusted here'
const NOT_TLS = 'it does not speak TLS'
export const HANDSHAKE_TIMED_OUT = 'the handshake timed out'

/** By error code: failed verification of the remote certificate, and failed negotiation. */
const BY_CODE: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'its certificate has expired',
  CERT_NOT_YET_VALID: 'its certificate is not valid yet',
  CERT_REVOKED: 'its certificate was revoked',
  CERT_SIGNATURE_FAILURE: 'its certificate is signed by a CA that has the name of a trusted one, but a different key',
  CRL_HAS_EXPIRED: 'the revocation list of this member has expired, and nobody can be trusted without one',
  CRL_NOT_YET_VALID: 'the revocation list of this member is not valid yet',
  CRL_SIGNATURE_FAILURE: 'the revocation list of this member is not signed by the CA of its certificate',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'its certificate is self-signed, and not signed by a trusted CA',
  ERR_SSL_HTTP_REQUEST: 'it sent plain HTTP to a TLS port',
  ERR_SSL_NO_APPLICATION_PROTOCOL: 'it offers HTTP/2 alone',
  ERR_SSL_NO_SHARED_CIPHER: 'the two have no cipher suite in common',
  ERR_SSL_PACKET_LENGTH_TOO_LONG: NOT_TLS,
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: 'it presented no client certificate, and one is required',
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'it is too old for TLS 1.2',
  ERR_SSL_WRONG_VERSION_NUMBER: NOT_TLS,
  ERR_TLS_HANDSHAKE_TIMEOUT: HANDSHAKE_TIMED_OUT,
  INVALID_PURPOSE: 'the extended key usage of its certificate does not allow this use (clientAuth, serverAuth)',
  SELF_SIGNED_CERT_IN_CHAIN: UNKNOWN_CA,
  UNABLE_TO_GET_CRL: 'there is no revocation list here from the CA of its certificate',
  UNABLE_TO_GET_ISSUER_CERT: UNKNOWN_CA,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNKNOWN_CA,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNKNOWN_CA,
}

/** By the alert with which the remote side rejected us. */
const BY_ALERT: Readonly<Record<string, string>> = {
  'bad certificate': 'it refuses our certificate',
  'certificate expired': 'it says that our certificate has expired',
  'certificate required': 'it requires a client certificate, and we have none',
  'certificate revoked': 'it says that our certificate was revoked',
  'certificate unknown': 'it refuses our certificate',
  'handshake failure': 'the two have no cipher suite in common, or it requires a client certificate',
  'no application protocol': 'it does not speak HTTP/1.1',
  'protocol version': 'the two have no version of TLS in common',
  'unknown ca': 'it does not trust the CA of our certificate',
}

/** Returns why the handshake failed, or undefined if `error` is not a TLS error, such as a network failure or a disconnect. */
export function handshakeFailureReason(error: Error): string | undefined {
  const { code, reason } = error as Error & { readonly code?: unknown; readonly reason?: unknown }
  if (typeof code !== 'string') return undefined
  const known = BY_CODE[code]
  if (known !== undefined) return known
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return `its certificate is for another host: ${String(reason)}`
  if (code === 'CERT_NOT_ALLOWED') return `its certificate is not allowed: ${error.message}`
  if (!code.startsWith('ERR_SSL_') && !code.startsWith('ERR_TLS_')) return undefined
  const alert = /alert (.*)$/.exec(String(reason))?.[1]
  return (alert === undefined ? undefined : BY_ALERT[alert]) ?? String(reason ?? error.message)
}

/** Returns the reason for a verification error code, as in `TLSSocket.authorizationError`. */
export function verifyErrorReason(code: string): string {
  return BY_CODE[code] ?? `its certificate is not valid (${code})`
}
