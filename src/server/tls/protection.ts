/**
 * Protection that the options ask for is there, or the process does not start.
 *
 * This is checked at the start and not when the options are loaded, because only the start knows whether a member or a proxy runs.
 */
import type { Config, Endpoint, TlsConfig } from '../config/config.ts'
import { canServe, demandsCertificate, flagOf, TlsError, type TlsRole } from './settings.ts'

/** Addresses that only this machine reaches, as URLs write them. */
const LOOPBACK = /^(?:127\.|::ffff:7f[0-9a-f]{2}:|::1$)/

export const PROTECT_PEER_PORT = 'Use https peer URLs with --peer-trusted-ca-file and --peer-client-cert-auth'

/** @throws TlsError MUSTER_TLS_SETTINGS */
export function checkMemberProtection(config: Config): void {
  const { clientTls, peerTls, listenClientUrls, listenPeerUrls, listenMetricsUrls } = config
  refuse(
    uncheckedUrl(config, 'client', clientTls, listenClientUrls) ??
      unusedCertificate(config, 'client', clientTls, listenClientUrls, listenMetricsUrls) ??
      uncheckedUrl(config, 'peer', peerTls, listenPeerUrls) ??
      unusedCertificate(config, 'peer', peerTls, listenPeerUrls) ??
      incompleteCheck('client', clientTls) ??
      incompleteCheck('peer', peerTls) ??
      bypassedLogin(config),
  )
}

/** A proxy has no peer port. Without an https URL of its own, its certificate and CA are for its connections to members. @throws TlsError */
export function checkProxyProtection(config: Config): void {
  const { clientTls, listenClientUrls } = config
  const inbound = listenClientUrls.some(isHttps) ? clientTls : { ...clientTls, trustedCaFile: '', certFile: '' }
  refuse(
    uncheckedUrl(config, 'client', inbound, listenClientUrls) ??
      unusedCertificate(config, 'client', inbound, listenClientUrls) ??
      incompleteCheck('client', inbound),
  )
}

/** The peer URLs that a network reaches without a certificate, except those of `--allow-insecure-urls`. No login protects them. */
export function openPeerUrls(config: Config): readonly string[] {
  const isChecked = (url: Endpoint): boolean => isHttps(url) && demandsCertificate(config.peerTls)
  return notAllowed(
    config,
    config.listenPeerUrls.filter((url) => !isChecked(url) && !LOOPBACK.test(url.host)),
  )
}

function uncheckedUrl(config: Config, role: TlsRole, tls: TlsConfig, urls: readonly Endpoint[]): string | undefined {
  const plain = notAllowed(
    config,
    urls.filter((url) => !isHttps(url)),
  )
  if (!demandsCertificate(tls) || plain.length === 0) return undefined
  return `${demandingFlag(role, tls)} requires certificates, but ${plain.join(', ')} would serve without them. Use https in --listen-${role}-urls${orAllow(plain)}`
}

/** Beside an https URL, an http URL is taken to be intended. @param others Further URLs that use the same certificate. */
function unusedCertificate(
  config: Config,
  role: TlsRole,
  tls: TlsConfig,
  urls: readonly Endpoint[],
  others: readonly Endpoint[] = [],
): string | undefined {
  const plain = notAllowed(config, urls)
  if (!canServe(tls) || [...urls, ...others].some(isHttps) || plain.length === 0) return undefined
  const flag = tls.certFile === '' ? `--${prefixOf(role)}auto-tls` : flagOf(role, 'cert-file')
  return `${flag} asks for TLS, but ${plain.join(', ')} would serve in plain text. Use https in --listen-${role}-urls${orAllow(plain)}`
}

function incompleteCheck(role: TlsRole, tls: TlsConfig): string | undefined {
  const caFlag = flagOf(role, 'trusted-ca-file')
  if (tls.clientCertAuth && tls.trustedCaFile === '')
    return `${demandingFlag(role, tls)} would accept a certificate of any CA that this machine trusts: name your CA with ${caFlag}`
  if (tls.crlFile !== '' && !demandsCertificate(tls))
    return `${flagOf(role, 'crl-file')} would keep nobody out, because no certificate is required: add ${caFlag}`
  return undefined
}

/** A cluster that got its logins in another way must keep starting, or it could not be upgraded. `muster auth enable` checks for those. */
function bypassedLogin(config: Config): string | undefined {
  const open = openPeerUrls(config)
  if (config.initialRootTokenHash === '' || open.length === 0) return undefined
  return `--initial-root-token-hash asks for logins, but any client that reaches ${open.join(', ')} can bypass them as a member. ${PROTECT_PEER_PORT}${orAllow(open)}`
}

function demandingFlag(role: TlsRole, { clientCertAuth, trustedCaFile, allowedCn }: TlsConfig): string {
  if (clientCertAuth) return `--${prefixOf(role)}client-cert-auth`
  if (trustedCaFile !== '') return flagOf(role, 'trusted-ca-file')
  return `--${role}-cert-allowed-${allowedCn === '' ? 'hostname' : 'cn'}`
}

function notAllowed({ allowInsecureUrls }: Config, urls: readonly Endpoint[]): readonly string[] {
  return urls.map(({ href }) => href).filter((href) => !allowInsecureUrls.some((allowed) => allowed.href === href))
}

function orAllow(urls: readonly string[]): string {
  return `, or accept that with --allow-insecure-urls ${urls.join()}`
}

function isHttps({ protocol }: Endpoint): boolean {
  return protocol === 'https'
}

function prefixOf(role: TlsRole): string {
  return role === 'peer' ? 'peer-' : ''
}

function refuse(problem: string | undefined): void {
  if (problem !== undefined) throw new TlsError('MUSTER_TLS_SETTINGS', problem)
}
