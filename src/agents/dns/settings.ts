/**
 * Parses and validates the settings of the DNS server, and applies the defaults.
 */
import { type BlockList, isIP } from 'node:net'
import { networkInterfaces } from 'node:os'
import { parseAddress } from '../../catalog/names.ts'
import { resolveRegistrationOptions } from '../../catalog/settings.ts'
import { parseSubnet } from '../../platform/subnet.ts'
import { PRIVATE_NETWORKS } from './client-address.ts'
import { DnsError } from './errors.ts'
import { isDnsName } from './record.ts'

/** An address for UDP and TCP. */
export interface DnsAddress {
  /** An IP address, v6 without brackets. */
  readonly host: string
  /** 0 selects any free port. */
  readonly port: number
}

/** The settings as the user gave them. Every field has a default. */
export interface RawDnsSettings {
  /** Comma-separated addresses. */
  readonly listen?: string | undefined
  /** Comma-separated domains. */
  readonly domain?: string | undefined
  readonly datacenter?: string | undefined
  /** Comma-separated upstream servers for names outside our domains. */
  readonly forward?: string | undefined
  /** The remote clients that may use forwarding: comma-separated subnets, or `private`. */
  readonly forwardFor?: string | undefined
  /** Also forwards names that have `service.DOMAIN` in their middle. */
  readonly forwardServiceNames?: boolean | undefined
  readonly ttlMs?: number | undefined
  /** Directory of the services. */
  readonly prefix?: string | undefined
}

export interface DnsSettings {
  readonly listen: readonly DnsAddress[]
  readonly domains: readonly string[]
  readonly datacenter: string
  readonly forward: readonly DnsAddress[]
  /** The subnets that may use forwarding, in addition to this machine. */
  readonly forwardFor: readonly BlockList[]
  /** A name that contains one of these is not forwarded. */
  readonly unforwardedSubstrings: readonly string[]
  /** Whole seconds. */
  readonly ttl: number
  readonly prefix: string
}

const DNS_PORT = 53
const ADDRESSES_MAX = 16
const TTL_MS_DEFAULT = 5_000
const TTL_MS_MAX = 86_400_000

/** @throws DnsError `MUSTER_DNS_BAD_SETTINGS`, or RegisterError if the prefix is invalid. */
export function resolveDnsSettings(raw: RawDnsSettings): DnsSettings {
  const listen = parseList(raw.listen || `127.0.0.1:${DNS_PORT}`).map((text) => parseDnsAddress(text))
  const forward = parseList(raw.forward ?? '').map((text) => parseDnsAddress(text))
  const loopingServer = forward.find(({ host, port }) =>
    listen.some((own) => own.port === port && listensOn(own.host, host)),
  )
  if (loopingServer !== undefined)
    throw badSettingsError(
      `queries for ${loopingServer.host}:${loopingServer.port} would come back here: name another server`,
    )
  const forwardFor = parseList(raw.forwardFor ?? '').map(parseClientSubnet)
  const domains = parseList(raw.domain || 'muster').map(parseDomain)
  const datacenter = parseDomain(raw.datacenter || 'dc1')
  const { ttlMs = TTL_MS_DEFAULT } = raw
  if (!(ttlMs >= 0 && ttlMs <= TTL_MS_MAX))
    throw badSettingsError(`a time to live of ${ttlMs} ms: expected at most a day`)
  const { prefix } = resolveRegistrationOptions({
    layouts: ['registrator'],
    ...(raw.prefix ? { prefix: raw.prefix } : {}),
  })
  // Sort the longest first, or `local` would always match before `skydns.local`.
  const longestFirst = domains.toSorted((one, other) => other.length - one.length)
  const infixes = domains.flatMap((domain) => [`.service.${domain}.`, `.service.${datacenter}.${domain}.`])
  const unforwardedSubstrings = raw.forwardServiceNames === true ? [] : infixes
  return {
    listen,
    forward,
    forwardFor,
    unforwardedSubstrings,
    domains: longestFirst,
    datacenter,
    ttl: Math.round(ttlMs / 1000),
    prefix,
  }
}

function parseList(text: string): readonly string[] {
  const words = text.split(',').map((word) => word.trim())
  const list = words.filter((word) => word !== '')
  if (list.length > ADDRESSES_MAX) throw badSettingsError(`more than ${ADDRESSES_MAX} in "${text.slice(0, 80)}"`)
  return list
}

/** Parses `HOST`, `HOST:PORT` or `:PORT`. The last form means loopback. */
function parseDnsAddress(text: string): DnsAddress {
  const bare = text.replace(/^\[(.*)\]$/, '$1')
  if (isIP(bare) !== 0) return { host: bare, port: DNS_PORT }
  const withHost = text.startsWith(':') ? `127.0.0.1${text}` : text
  const isAnyPort = withHost.endsWith(':0')
  const address = parseAddress(isAnyPort ? `${withHost.slice(0, -1)}1` : withHost)
  if (address !== undefined && address.host === 'localhost')
    return { host: '127.0.0.1', port: isAnyPort ? 0 : address.port }
  if (address === undefined || isIP(address.host) === 0)
    throw badSettingsError(`"${text}" is not a DNS address: expected an IP address, with :PORT where it is not 53`)
  return { host: address.host, port: isAnyPort ? 0 : address.port }
}

function parseClientSubnet(text: string): BlockList {
  const subnet = text === 'private' ? PRIVATE_NETWORKS : parseSubnet(text)
  if (subnet === undefined)
    throw badSettingsError(`cannot forward for "${text}": expected private, or a subnet such as 10.1.0.0/16`)
  return subnet
}

function parseDomain(text: string): string {
  const domain = text.toLowerCase().replace(/^\.|\.$/g, '')
  if (!isDnsName(domain))
    throw badSettingsError(`"${text}" is not a domain: expected labels with dots, as in skydns.local`)
  return domain
}

/** Whether the host is a wildcard address, such as `0.0.0.0` or `::`. */
export function isWildcardAddress(host: string): boolean {
  return /^[0.:]+$/.test(host)
}

function listensOn(own: string, other: string): boolean {
  if (own === other) return true
  return isWildcardAddress(own) && isIP(own) === isIP(other) && (other.startsWith('127.') || isLocalAddress(other))
}

function isLocalAddress(host: string): boolean {
  return Object.values(networkInterfaces()).some((addresses) => addresses?.some(({ address }) => address === host))
}

function badSettingsError(message: string): DnsError {
  return new DnsError('MUSTER_DNS_BAD_SETTINGS', message)
}
