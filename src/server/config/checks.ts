/**
 * Validates the options: the bounds of single options, and rules that span several.
 *
 * The messages are etcd's where it has the same rule, since operators and scripts know them. `bootstrap.ts` has the checks for the first
 * start.
 */
import type { Config, ConfigEndpoint } from './config.ts'
import { OPTION_ROWS, OPTIONS } from './options.ts'
import type { OptionSettings } from './settings.ts'
import { parseSwitch } from './switch.ts'

const MEMORY_BYTES_MIN = 128 * 1024 * 1024

/** Returns the message of the first rule that `config` violates, or undefined if it is valid. */
export function validateConfig(config: Config): string | undefined {
  return (
    checkTiming(config) ??
    checkBounds(config) ??
    checkMemoryLimit(config) ??
    checkListenUrls(config) ??
    checkTls(config) ??
    checkRootToken(config)
  )
}

/** Checks which flags are set together, before their values are parsed. Returns the first error message, or undefined. */
export function validateSettings(settings: OptionSettings): string | undefined {
  const bootstrap = ['initial-cluster', 'discovery', 'discovery-srv'].filter((flag) => isFlagSet(settings, flag))
  if (bootstrap.length > 1) {
    return 'multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", "discovery" or "discovery-srv"'
  }
  const mode = settings.get('proxy')?.text ?? 'off'
  if (isFlagSet(settings, 'proxy-connection') && mode === 'off')
    return '--proxy-connection needs --proxy on, or readonly'
  const memberOnlyFlag = ['require-login', 'enforce-login'].find(
    (flag) => parseSwitch(settings.get(flag)?.text ?? '') === true,
  )
  if (memberOnlyFlag !== undefined && mode !== 'off')
    return `--${memberOnlyFlag} has no effect on a proxy, which checks no logins: give it to the members instead`
  const discoveryFallback = settings.get('discovery-fallback')?.text ?? OPTIONS.discoveryFallback.defaultValue
  const mayBeProxy = mode !== 'off' || (isFlagSet(settings, 'discovery') && discoveryFallback === 'proxy')
  if (settings.has('listen-client-urls') && !settings.has('advertise-client-urls') && !mayBeProxy) {
    return '--advertise-client-urls is required when --listen-client-urls is set explicitly'
  }
  return undefined
}

function isFlagSet(settings: OptionSettings, flag: string): boolean {
  return (settings.get(flag)?.text ?? '') !== ''
}

function checkRootToken({ initialRootTokenHash: tokenHash, enforceLogin }: Config): string | undefined {
  if (tokenHash === '' && enforceLogin) return '--enforce-login needs --initial-root-token-hash, or nobody could log in'
  if (tokenHash === '' || /^[0-9a-f]{64}$/.test(tokenHash)) return undefined
  return '--initial-root-token-hash takes the SHA-256 of a token, as 64 hex digits, and not the token itself'
}

function checkMemoryLimit({ memoryLimitBytes: bytes }: Config): string | undefined {
  const isTooLittle = bytes > 0 && bytes < MEMORY_BYTES_MIN
  return isTooLittle
    ? `--memory-limit-bytes counts bytes, and must be 0 or at least ${MEMORY_BYTES_MIN} (128 MiB)`
    : undefined
}

/** Serving without TLS where it was requested would be worse than not serving. */
function checkTls({ listenClientUrls, listenPeerUrls, clientTls, peerTls }: Config): string | undefined {
  for (const { href, protocol } of listenClientUrls) {
    if (protocol !== 'https' || clientTls.auto || (clientTls.certFile !== '' && clientTls.keyFile !== '')) continue
    return `TLS key/cert (--cert-file, --key-file) must be provided for client url ${href} with HTTPS scheme`
  }
  for (const { href, protocol } of listenPeerUrls) {
    if (protocol !== 'https' || peerTls.auto || (peerTls.certFile !== '' && peerTls.keyFile !== '')) continue
    return `TLS key/cert (--peer-cert-file, --peer-key-file) must be provided for peer url ${href} with HTTPS scheme`
  }
  for (const [prefix, tls] of [
    ['', clientTls],
    ['peer-', peerTls],
  ] as const) {
    if ((tls.certFile === '') === (tls.keyFile === '')) continue
    return `--${prefix}cert-file and --${prefix}key-file must both be present: the one is useless without the other`
  }
  return undefined
}

function checkTiming(config: Config): string | undefined {
  const { heartbeatIntervalMs: heartbeat, electionTimeoutMs: election } = config
  const electionMax = OPTIONS.electionTimeoutMs.max
  if (heartbeat <= 0) return `--heartbeat-interval must be >0 (set to ${heartbeat}ms)`
  if (election <= 0) return `--election-timeout must be >0 (set to ${election}ms)`
  if (election < 5 * heartbeat) {
    return `--election-timeout[${election}ms] should be at least as 5 times as --heartbeat-interval[${heartbeat}ms]`
  }
  if (election > electionMax) {
    return `--election-timeout[${election}ms] is too long, and should be set less than ${electionMax}ms`
  }
  return undefined
}

function checkBounds(config: Config): string | undefined {
  for (const [key, { flag, min, max, unit }] of OPTION_ROWS) {
    const value = (config as unknown as Readonly<Record<string, unknown>>)[key]
    if (typeof value !== 'number' || min === undefined || max === undefined) continue
    if (value < min || value > max)
      return `--${flag} is ${value}, and should be ${min} to ${max} ${unit ?? ''}`.trimEnd()
  }
  return undefined
}

/** Two listeners cannot share an address. This message is clearer than a later "address in use" error. */
function checkListenUrls(config: Config): string | undefined {
  const seen = new Map<string, string>()
  const groups: readonly (readonly [string, readonly ConfigEndpoint[]])[] = [
    ['--listen-client-urls', config.listenClientUrls],
    ['--listen-peer-urls', config.listenPeerUrls],
    ['--listen-metrics-urls', config.listenMetricsUrls],
  ]
  for (const [flag, endpoints] of groups) {
    for (const { href, port } of endpoints) {
      const earlier = port === 0 ? undefined : seen.get(href)
      if (earlier === flag) return `${flag} names ${href} twice`
      if (earlier !== undefined) return `${earlier} and ${flag} both name ${href}`
      seen.set(href, flag)
    }
  }
  return undefined
}
