/**
 * Discovers the initial members of a cluster from the SRV records of a DNS domain, and finds the record that is this member.
 */
import type { Log } from '../../platform/logger.ts'
import type { ConfigEndpoint, InitialClusterMember } from '../config/config.ts'
import { parseEndpoint } from '../config/urls.ts'
import { DiscoveryError } from './errors.ts'

/** The target of an SRV record. Priority and weight are ignored. */
export interface SrvTarget {
  /** Without the trailing dot. */
  readonly host: string
  readonly port: number
}

/** The DNS lookups that discovery needs. Both reject if there is no answer. */
export interface Resolver {
  /** @param service like `_etcd-server._tcp.example.com` */
  srv(service: string): Promise<readonly SrvTarget[]>
  /** All addresses of a name, as text. */
  addresses(host: string): Promise<readonly string[]>
}

/** The parameters of an SRV lookup. */
export interface SrvOptions {
  readonly domain: string
  /** Appended to the service names with a hyphen, or empty. */
  readonly suffix: string
  readonly resolver: Resolver
  readonly log: Log
}

/** More records than this are assumed to be a configuration mistake. */
const RECORDS_MAX = 100

/** Returns the peer URLs in the SRV records, TLS URLs first. Throws a DiscoveryError MUSTER_DISCOVERY_SRV. */
export async function lookUpSrvPeers(options: SrvOptions): Promise<readonly ConfigEndpoint[]> {
  const { domain, suffix, resolver } = options
  const serviceSuffix = suffix === '' ? '' : `-${suffix}`
  const services = [
    { scheme: 'https', service: `_etcd-server-ssl${serviceSuffix}._tcp.${domain}` },
    { scheme: 'http', service: `_etcd-server${serviceSuffix}._tcp.${domain}` },
  ] as const
  const answers = await Promise.allSettled(services.map(({ service }) => resolver.srv(service)))
  const peers = answers.flatMap((answer, at) => {
    if (answer.status === 'rejected') return []
    return answer.value.map(({ host, port }) => parseEndpoint(`${services[at]?.scheme}://${host}:${port}`))
  })
  if (peers.length > 0 && peers.length <= RECORDS_MAX) return peers
  const reasons = answers.map((answer, at) => {
    const reason = answer.status === 'rejected' ? String(answer.reason?.message ?? answer.reason) : 'no records'
    return `${services[at]?.service}: ${reason}`
  })
  if (peers.length > 0) throw srvError(`there are more than ${RECORDS_MAX} SRV records below ${domain}`)
  throw srvError(`error querying DNS SRV records (${reasons.join('; ')})`)
}

/**
 * Returns the initial members. This member has its own name. The others are called `0`, `1` and so on until they publish their names.
 *
 * @param advertised this member's peer URLs; the record with the same address and port is this member.
 * @throws DiscoveryError MUSTER_DISCOVERY_SRV, also when this member is not among the records.
 */
export async function lookUpSrvCluster(
  options: SrvOptions,
  name: string,
  advertised: readonly ConfigEndpoint[],
): Promise<readonly InitialClusterMember[]> {
  const peers = await lookUpSrvPeers(options)
  const ownLocations = new Set((await Promise.all(advertised.map((url) => resolveLocations(options, url)))).flat())
  const members: InitialClusterMember[] = []
  const ownUrls: ConfigEndpoint[] = []
  for (const peer of peers) {
    const isOwn = (await resolveLocations(options, peer)).some((location) => ownLocations.has(location))
    if (isOwn) ownUrls.push(peer)
    else members.push({ name: `${members.length}`, peerUrls: [peer] })
    options.log.info({ url: peer.href, self: isOwn }, 'DNS names a member')
  }
  if (ownUrls.length === 0) throw srvError(`cannot find local etcd member "${name}" in SRV records`)
  return [...members, { name, peerUrls: ownUrls }]
}

/** Returns scheme, address and port for each address of a URL's host. A host that cannot be resolved matches only its own name. */
async function resolveLocations({ resolver, log }: SrvOptions, url: ConfigEndpoint): Promise<readonly string[]> {
  const toLocation = (address: string): string => `${url.protocol} ${address.toLowerCase()} ${url.port}`
  try {
    const addresses = await resolver.addresses(url.host)
    return [toLocation(url.host), ...addresses.map(toLocation)]
  } catch (error) {
    log.warn({ host: url.host, reason: String(error) }, 'cannot resolve the name of a member')
    return [toLocation(url.host)]
  }
}

function srvError(message: string): DiscoveryError {
  return new DiscoveryError('MUSTER_DISCOVERY_SRV', message)
}
