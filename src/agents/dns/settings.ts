/**
 * How names are served: addresses, domains, times.
 *
 * Owns: defaults, reading words, what is refused before anything is opened.
 */
import { type BlockList, isIP } from 'node:net'
import { networkInterfaces } from 'node:os'
import { parseAddress } from '../../catalog/names.ts'
import { resolveAnnounceOptions } from '../../catalog/settings.ts'
import { parseSubnet } from '../../platform/subnet.ts'
import { OWN_NETWORKS } from './client-address.ts'
import { DnsError } from './errors.ts'
import { isDnsName } from './record.ts'

/** An address for UDP and TCP. */
export interface DnsAddress {
  /** An IP address, v6 without brackets. */
  readonly host: string
  /** 0: any that is free. */
  readonly port: number
}

/** As words. What is missing has a default. */
export interface DnsFlags {
  /** Addresses with commas. */
  readonly listen?: string | undefined
  /** Domains with commas. */
  readonly domain?: string | undefined
  readonly datacenter?: string | undefined
  /** Servers for other names, with commas. */
  readonly forward?: string | undefined
  /** Clients of other machines that may use them: subnets with commas, or `private`. */
  readonly forwardFor?: string | undefined
  /** Also forwards names that have `service.DOMAIN` in their middle. */
  readonly forwardServiceNames?: boolean | undefined
  /** Milliseconds. */
  readonly ttlMs?: number | undefined
  /** Directory of the services. */
  readonly prefix?: string | undefined
}

export interface DnsSettings {
  readonly listen: readonly DnsAddress[]
  readonly domains: readonly string[]
  readonly datacenter: string
  readonly forward: readonly DnsAddress[]
  /** Beside this machine. */
  readonly forwardFor: readonly BlockList[]
  /** A name that contains one of these is not forwarded. */
  readonly privateInfixes: readonly string[]
  /** Whole seconds. */
  readonly ttl: number
  readonly prefix: string
}

const DNS_PORT = 53
const ADDRESSES_MAX = 16
const TTL_MS_DEFAULT = 5_000
const TTL_MS_MAX = 86_400_000

/** @throws DnsError `MUSTER_DNS_BAD_SETTINGS`; RegisterError on a prefix that is none. */
export function settleDns(words: DnsFlags): DnsSettings {
  const listen = listOf(words.listen || `127.0.0.1:${DNS_PORT}`).map((text) => addressOf(text))
  const forward = listOf(words.forward ?? '').map((text) => addressOf(text))
  const circle = forward.find(({ host, port }) => listen.some((own) => own.port === port && isOwn(own.host, host)))
  if (circle !== undefined)
    throw bad(`queries for ${circle.host}:${circle.port} would come back here: name another server`)
  const forwardFor = listOf(words.forwardFor ?? '').map(clientsOf)
  const domains = listOf(words.domain || 'muster').map(domainOf)
  const datacenter = domainOf(words.datacenter || 'dc1')
  const { ttlMs = TTL_MS_DEFAULT } = words
  if (!(ttlMs >= 0 && ttlMs <= TTL_MS_MAX)) throw bad(`a time to live of ${ttlMs} ms: expected at most a day`)
  const { prefix } = resolveAnnounceOptions({
    layouts: ['registrator'],
    ...(words.prefix ? { prefix: words.prefix } : {}),
  })
  // The longest first, or `skydns.local` would never be asked beside `local`.
  const inOrder = domains.toSorted((one, other) => other.length - one.length)
  const infixes = domains.flatMap((domain) => [`.service.${domain}.`, `.service.${datacenter}.${domain}.`])
  const privateInfixes = words.forwardServiceNames === true ? [] : infixes
  return {
    listen,
    forward,
    forwardFor,
    privateInfixes,
    domains: inOrder,
    datacenter,
    ttl: Math.round(ttlMs / 1000),
    prefix,
  }
}

function listOf(text: string): readonly string[] {
  const words = text.split(',').map((word) => word.trim())
  const list = words.filter((word) => word !== '')
  if (list.length > ADDRESSES_MAX) throw bad(`more than ${ADDRESSES_MAX} in "${text.slice(0, 80)}"`)
  return list
}

/** `HOST`, `HOST:PORT`, `:PORT` for this machine only. */
function addressOf(text: string): DnsAddress {
  const bare = text.replace(/^\[(.*)\]$/, '$1')
  if (isIP(bare) !== 0) return { host: bare, port: DNS_PORT }
  const whole = text.startsWith(':') ? `127.0.0.1${text}` : text
  const isAny = whole.endsWith(':0')
  const address = parseAddress(isAny ? `${whole.slice(0, -1)}1` : whole)
  if (address !== undefined && address.host === 'localhost')
    return { host: '127.0.0.1', port: isAny ? 0 : address.port }
  if (address === undefined || isIP(address.host) === 0)
    throw bad(`"${text}" is not a DNS address: expected an IP address, with :PORT where it is not 53`)
  return { host: address.host, port: isAny ? 0 : address.port }
}

function clientsOf(text: string): BlockList {
  const subnet = text === 'private' ? OWN_NETWORKS : parseSubnet(text)
  if (subnet === undefined) throw bad(`cannot forward for "${text}": expected private, or a subnet such as 10.1.0.0/16`)
  return subnet
}

function domainOf(text: string): string {
  const domain = text.toLowerCase().replace(/^\.|\.$/g, '')
  if (!isDnsName(domain)) throw bad(`"${text}" is not a domain: expected labels with dots, as in skydns.local`)
  return domain
}

/** Whether it stands for all addresses of the machine. */
export function isAnyAddress(host: string): boolean {
  return /^[0.:]+$/.test(host)
}

function isOwn(own: string, other: string): boolean {
  if (own === other) return true
  return isAnyAddress(own) && isIP(own) === isIP(other) && (other.startsWith('127.') || isOfThisMachine(other))
}

function isOfThisMachine(host: string): boolean {
  return Object.values(networkInterfaces()).some((addresses) => addresses?.some(({ address }) => address === host))
}

function bad(message: string): DnsError {
  return new DnsError('MUSTER_DNS_BAD_SETTINGS', message)
}
