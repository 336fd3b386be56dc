/**
 * Refuses to start if the options request TLS or logins that the listen URLs would not enforce.
 *
 * The check runs at startup and not when the options are loaded, because only then is it known whether a member or a proxy runs.
 */
import type { Config, ConfigEndpoint, TlsConfig } from '../config/config.ts'
import { canServe, flagOf, requiresCertificate, TlsError, type TlsRole } from './settings.ts'

/** Loopback addresses, in the form that URLs use. */
const LOOPBACK = /^(?:127\.|::ffff:7f[0-9a-f]{2}:|::1$)/

export const PEER_PORT_ADVICE = 'Use https peer URLs with --peer-trusted-ca-file and --peer-client-cert-auth'

/** @throws TlsError MUSTER_TLS_SETTINGS */
export function checkMemberSecurity(config: Config): void {
  const { clientTls, peerTls, listenClientUrls, listenPeerUrls, listenMetricsUrls } = config
  throwIfProblem(
    checkPlainUrls(config, 'client', clientTls, listenClientUrls) ??
      checkCertificateIsUsed(config, 'client', clientTls, listenClientUrls, listenMetricsUrls) ??
      checkPlainUrls(config, 'peer', peerTls, listenPeerUrls) ??
      checkCertificateIsUsed(config, 'peer', peerTls, listenPeerUrls) ??
      checkVerificationOptions('client', clientTls) ??
      checkVerificationOptions('peer', peerTls) ??
      checkLoginBypass(config),
  )
}

/** A proxy has no peer port. Without an https URL of its own, its certificate and CA are for its connections to members. @throws TlsError */
export function checkProxySecurity(config: Config): void {
  const { clientTls, listenClientUrls } = config
  const inbound = listenClientUrls.some(isHttps) ? clientTls : { ...clientTls, trustedCaFile: '', certFile: '' }
  throwIfProblem(
    checkPlainUrls(config, 'client', inbound, listenClientUrls) ??
      checkCertificateIsUsed(config, 'client', inbound, listenClientUrls) ??
      checkVerificationOptions('client', inbound),
  )
}

/**
 * The peer URLs that are reachable from the network without a certificate, except those in `--allow-insecure-urls`. Logins do not protect
 * them.
 */
export function unprotectedPeerUrls(config: Config): readonly string[] {
  const isProtected = (url: ConfigEndpoint): boolean => isHttps(url) && requiresCertificate(config.peerTls)
  return withoutExemptUrls(
    config,
    config.listenPeerUrls.filter((url) => !isProtected(url) && !LOOPBACK.test(url.host)),
  )
}

function checkPlainUrls(
  config: Config,
  role: TlsRole,
  tls: TlsConfig,
  urls: readonly ConfigEndpoint[],
): string | undefined {
  const plain = withoutExemptUrls(
    config,
    urls.filter((url) => !isHttps(url)),
  )
  if (!requiresCertificate(tls) || plain.length === 0) return undefined
  return `${flagRequiringCertificate(role, tls)} requires certificates, but ${plain.join(', ')} would serve without them. Use https in --listen-${role}-urls${exemptionHint(plain)}`
}

/** An http URL beside an https URL is assumed to be intentional. @param others Further URLs that use the same certificate. */
function checkCertificateIsUsed(
  config: Config,
  role: TlsRole,
  tls: TlsConfig,
  urls: readonly ConfigEndpoint[],
  others: readonly ConfigEndpoint[] = [],
): string | undefined {
  const plain = withoutExemptUrls(config, urls)
  if (!canServe(tls) || [...urls, ...others].some(isHttps) || plain.length === 0) return undefined
  const flag = tls.certFile === '' ? `--${prefixOf(role)}auto-tls` : flagOf(role, 'cert-file')
  return `${flag} asks for TLS, but ${plain.join(', ')} would serve in plain text. Use https in --listen-${role}-urls${exemptionHint(plain)}`
}

function checkVerificationOptions(role: TlsRole, tls: TlsConfig): string | undefined {
  const caFlag = flagOf(role, 'trusted-ca-file')
  if (tls.clientCertAuth && tls.trustedCaFile === '')
    return `${flagRequiringCertificate(role, tls)} would accept a certificate of any CA that this machine trusts: name your CA with ${caFlag}`
  if (tls.crlFile !== '' && !requiresCertificate(tls))
    return `${flagOf(role, 'crl-file')} would keep nobody out, because no certificate is required: add ${caFlag}`
  return undefined
}

/**
 * Applies only with `--initial-root-token-hash`. A cluster that enabled authentication in another way must still start, or it could not be
 * upgraded. `muster auth enable` checks that case.
 */
function checkLoginBypass(config: Config): string | undefined {
  const unprotectedUrls = unprotectedPeerUrls(config)
  if (config.initialRootTokenHash === '' || unprotectedUrls.length === 0) return undefined
  return `--initial-root-token-hash asks for logins, but any client that reaches ${unprotectedUrls.join(', ')} can bypass them as a member. ${PEER_PORT_ADVICE}${exemptionHint(unprotectedUrls)}`
}

function flagRequiringCertificate(role: TlsRole, { clientCertAuth, trustedCaFile, allowedCn }: TlsConfig): string {
  if (clientCertAuth) return `--${prefixOf(role)}client-cert-auth`
  if (trustedCaFile !== '') return flagOf(role, 'trusted-ca-file')
  return `--${role}-cert-allowed-${allowedCn === '' ? 'hostname' : 'cn'}`
}

function withoutExemptUrls({ allowInsecureUrls }: Config, urls: readonly ConfigEndpoint[]): readonly string[] {
  return urls.map(({ href }) => href).filter((href) => !allowInsecureUrls.some((allowed) => allowed.href === href))
}

function exemptionHint(urls: readonly string[]): string {
  return `, or accept that with --allow-insecure-urls ${urls.join()}`
}

function isHttps({ protocol }: ConfigEndpoint): boolean {
  return protocol === 'https'
}

function prefixOf(role: TlsRole): string {
  return role === 'peer' ? 'peer-' : ''
}

function throwIfProblem(problem: string | undefined): void {
  if (problem !== undefined) throw new TlsError('MUSTER_TLS_SETTINGS', problem)
}
