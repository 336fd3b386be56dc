/** Notices endpoints that belong to different clusters. Each of those may be healthy, and all may have the same id. */
import type { Status } from '../../../src/client/cluster/status.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'

/** An alarm, or none. Endpoints that do not answer are reported elsewhere. */
export async function splitAmong(client: ClusterClient, endpoints: readonly string[]): Promise<readonly string[]> {
  const answers = await Promise.allSettled(
    [...new Set(endpoints)].map((endpoint) => client.status({ endpoint, attemptsMax: 1 })),
  )
  return splitAlarms(answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : [])))
}

/** The same for responses that are at hand. */
export function splitAlarms(seen: readonly Status[]): readonly string[] {
  const apart = seen.filter((one, at) => seen.slice(0, at).every((earlier) => areApart(one, earlier)))
  if (apart.length < 2) return []
  return [
    `${apart.map(({ endpoint }) => endpoint).join(' and ')} are different clusters, each with its own keys and locks. ` +
      'If they should be one, see "Members that run as separate clusters" in docs/init.md',
  ]
}

function areApart(one: Status, other: Status): boolean {
  const differ = (a = '', b = ''): boolean => a !== '' && b !== '' && a !== b
  // Clusters that came from etcd have no founding id. Two names under one member id still give them away.
  const isImpostor = one.member.id === other.member.id && differ(one.member.name, other.member.name)
  return isImpostor || differ(one.clusterId, other.clusterId) || differ(one.founding, other.founding)
}
