/**
 * The TLS limits and error class, and predicates and checks on the TLS settings of one side (client or peer).
 */
import { CodedError } from '../../platform/coded-error.ts'
import type { TlsConfig } from '../config/config.ts'

/** Client connections, or connections between members. */
export type TlsRole = 'client' | 'peer'

/** All limits of the TLS code. */
export interface TlsLimits {
  /** How often the certificate files are checked. */
  readonly pollIntervalMs: number
  /** A larger file is rejected without being read. */
  readonly fileBytesMax: number
  /** The timeout from the opening of a connection to the end of the ClientHello, and again from there to the end of the handshake. */
  readonly handshakeMsMax: number
  /** The maximum number of concurrent handshakes on one listener. Beyond it, the oldest is closed. */
  readonly handshakesMax: number
  /**
   * The maximum number of log lines about failed handshakes in `logWindowMs`, for all addresses together. The next line reports how many
   * were suppressed.
   */
  readonly linesMax: number
  /** The same reason from the same address is logged only once in this window. */
  readonly logWindowMs: number
}

export const TLS_LIMITS: TlsLimits = {
  pollIntervalMs: 1_000,
  fileBytesMax: 16 * 1024 * 1024,
  handshakeMsMax: 10_000,
  handshakesMax: 1_024,
  linesMax: 20,
  logWindowMs: 10_000,
}

/** Codes are API, the wording is not. Explained in docs/errors.md. */
export type TlsErrorCode =
  /** A file cannot be read or has the wrong contents, or two files do not belong together. */
  | 'MUSTER_TLS_FILE'
  /** The settings contradict each other, or name something that does not exist. */
  | 'MUSTER_TLS_SETTINGS'

/** A TLS setup error. The message is one sentence that names the file and the reason. */
export class TlsError extends CodedError<TlsErrorCode> {
  override readonly name = 'TlsError'
}

/** The flag behind a setting, with its dashes. */
export function flagOf(role: TlsRole, setting: 'cert-file' | 'key-file' | 'trusted-ca-file' | 'crl-file'): string {
  if (role === 'peer') return `--peer-${setting}`
  return setting === 'crl-file' ? '--client-crl-file' : `--${setting}`
}

/** Whether a self-signed certificate is generated. A configured certificate takes precedence, as in etcd. */
export function usesSelfSigned(settings: TlsConfig): boolean {
  return settings.auto && settings.certFile === ''
}

/** Whether the settings suffice to listen on https URLs. */
export function canServe(settings: TlsConfig): boolean {
  return usesSelfSigned(settings) || (settings.certFile !== '' && settings.keyFile !== '')
}

/** Whether there is any TLS to set up. If not, https URLs cannot be listened on, and are dialled with the defaults. */
export function isConfigured(settings: TlsConfig): boolean {
  return usesSelfSigned(settings) || settings.certFile !== '' || settings.trustedCaFile !== ''
}

/**
 * Whether a connecting client must present a certificate. `trustedCaFile` alone implies that, as in etcd 3.4 and unlike 2.3, because the
 * stricter reading cannot let a client in by mistake.
 */
export function requiresCertificate(settings: TlsConfig): boolean {
  const { clientCertAuth, trustedCaFile, allowedCn, allowedHostname } = settings
  return clientCertAuth || trustedCaFile !== '' || allowedCn !== '' || allowedHostname !== ''
}

/** @throws TlsError MUSTER_TLS_SETTINGS for settings that exclude each other. */
export function checkSettings(role: TlsRole, settings: TlsConfig): void {
  const { allowedCn, allowedHostname } = settings
  if (allowedCn !== '' && allowedHostname !== '') {
    throw new TlsError(
      'MUSTER_TLS_SETTINGS',
      `--${role}-cert-allowed-cn and --${role}-cert-allowed-hostname exclude each other (cn="${allowedCn}", hostname="${allowedHostname}")`,
    )
  }
  if (role === 'peer' && usesSelfSigned(settings) && requiresCertificate(settings)) {
    throw new TlsError(
      'MUSTER_TLS_SETTINGS',
      '--peer-auto-tls and the checking of peer certificates exclude each other: no CA signs self-signed certificates',
    )
  }
}
