/**
 * Resolves the initial members from a static list, a discovery token or SRV records, depending on the options.
 *
 * `start/start-state.ts` calls this only if the member has no data yet.
 */
import type { Log } from '../../platform/logger.ts'
import type { Config, InitialClusterMember } from '../config/config.ts'
import { lookUpSrvCluster, lookUpSrvPeers, type Resolver } from './srv.ts'
import { systemResolver } from './system-resolver.ts'
import type { DiscoveryRegistry } from './token-registry.ts'

/** The dependencies of discovery. */
export interface DiscoveryParts {
  readonly log: Log
  readonly resolver?: Resolver
}

/**
 * Resolves `--discovery` or `--discovery-srv` into the initial cluster, and returns the other settings unchanged. Waits until all members
 * have registered.
 *
 * @param computeMemberId computes this member's id, with the discovery URL in place of the cluster token.
 * @throws DiscoveryError with one sentence for the user.
 */
export async function resolveInitialCluster(
  config: Config,
  computeMemberId: (token: string) => string,
  { log, resolver = systemResolver() }: DiscoveryParts,
): Promise<Config> {
  const { name, initialAdvertisePeerUrls, discovery, discoverySrv: domain, discoverySrvName: suffix } = config
  if (domain !== '') {
    const initialCluster = await lookUpSrvCluster({ domain, suffix, resolver, log }, name, initialAdvertisePeerUrls)
    // DNS may list this member by name although it advertises an address. All members must use the same URL text.
    const ownPeerUrls = initialCluster.find((member) => member.name === name)?.peerUrls ?? initialAdvertisePeerUrls
    return { ...config, initialCluster, initialAdvertisePeerUrls: ownPeerUrls }
  }
  if (discovery === '' || config.initialClusterState === 'existing') return config
  const registry = await openRegistry(config)
  try {
    const self = { id: computeMemberId(discovery), name, peerUrls: initialAdvertisePeerUrls.map(({ href }) => href) }
    const { joinCluster } = await import('./token.ts')
    const initialCluster = await joinCluster({ registry, url: discovery, log }, self)
    return { ...config, initialCluster, initialClusterToken: discovery }
  } finally {
    await registry.close()
  }
}

/** Resolves a cluster's peer URLs for a process that is not a member. Waits and throws like `resolveInitialCluster`. */
export async function resolvePeers(
  config: Config,
  { log, resolver = systemResolver() }: DiscoveryParts,
): Promise<readonly string[]> {
  const { discovery, discoverySrv: domain, discoverySrvName: suffix } = config
  if (domain !== '') return (await lookUpSrvPeers({ domain, suffix, resolver, log })).map(({ href }) => href)
  if (discovery === '') return peerUrlsOf(config.initialCluster)
  const registry = await openRegistry(config)
  try {
    const { observeCluster } = await import('./token.ts')
    return peerUrlsOf(await observeCluster({ registry, url: discovery, log }))
  } finally {
    await registry.close()
  }
}

/** Imports the registry client lazily, since few starts need it. */
async function openRegistry({ discovery, discoveryProxy }: Config): Promise<DiscoveryRegistry> {
  return new (await import('./token-registry.ts')).DiscoveryRegistry({ url: discovery, proxy: discoveryProxy })
}

export function peerUrlsOf(members: readonly InitialClusterMember[]): readonly string[] {
  return members.flatMap(({ peerUrls }) => peerUrls.map(({ href }) => href))
}
