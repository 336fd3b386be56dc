/** Detects endpoints that belong to different clusters. Each of those clusters may be healthy, and all may have the same cluster id. */

import type { ClusterClient } from '../cluster-client.ts'
import type { Status } from './status.ts'

/** Queries the endpoints and returns at most one alarm. Endpoints that do not respond are reported elsewhere. */
export async function checkForSplitCluster(
  client: ClusterClient,
  endpoints: readonly string[],
): Promise<readonly string[]> {
  const results = await Promise.allSettled(
    [...new Set(endpoints)].map((endpoint) => client.status({ endpoint, attemptsMax: 1 })),
  )
  return splitClusterAlarms(results.flatMap((result) => (result.status === 'fulfilled' ? result.value : [])))
}

/** Returns an alarm if the statuses come from different clusters. */
export function splitClusterAlarms(statuses: readonly Status[]): readonly string[] {
  const distinct = statuses.filter((one, at) =>
    statuses.slice(0, at).every((earlier) => areDifferentClusters(one, earlier)),
  )
  if (distinct.length < 2) return []
  return [
    `${distinct.map(({ endpoint }) => endpoint).join(' and ')} are different clusters, each with its own keys and locks. ` +
      'If they should be one, see "Members that run as separate clusters" in docs/init.md',
  ]
}

function areDifferentClusters(one: Status, other: Status): boolean {
  const differ = (a = '', b = ''): boolean => a !== '' && b !== '' && a !== b
  // `founding` is the incarnation id: a random id that a cluster gets when it is bootstrapped. Clusters migrated from etcd have none, but
  // two names under one member id still reveal the split.
  const hasNameConflict = one.member.id === other.member.id && differ(one.member.name, other.member.name)
  return hasNameConflict || differ(one.clusterId, other.clusterId) || differ(one.founding, other.founding)
}
