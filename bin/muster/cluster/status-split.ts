/** Notices endpoints that belong to different clusters. Each of those may be healthy, and all may have the same id. */
import type { ClusterClient } from '../../../src/client/cluster-client.ts'

interface Sighting {
  readonly endpoint: string
  readonly clusterId: string
  readonly founding: string
  /** Releases up to 1.2.0 do not tell their founding. There two names under one member id give it away. */
  readonly member: { readonly id: string; readonly name: string }
}

/** An alarm, or none. Endpoints that do not answer are reported elsewhere. */
export async function splitAmong(client: ClusterClient, endpoints: readonly string[]): Promise<readonly string[]> {
  const answers = await Promise.allSettled(
    [...new Set(endpoints)].map((endpoint) => client.status({ endpoint, attemptsMax: 1 })),
  )
  const seen = answers.flatMap((answer) => (answer.status === 'fulfilled' ? { founding: '', ...answer.value } : []))
  const apart = seen.filter((one, at) => seen.slice(0, at).every((earlier) => areApart(one, earlier)))
  if (apart.length < 2) return []
  return [
    `${apart.map(({ endpoint }) => endpoint).join(' and ')} are different clusters, each with its own keys and locks. ` +
      'If they should be one, see "Members that run as separate clusters" in docs/init.md',
  ]
}

function areApart(one: Sighting, other: Sighting): boolean {
  const differ = (a: string, b: string): boolean => a !== '' && b !== '' && a !== b
  const isImpostor = one.member.id === other.member.id && differ(one.member.name, other.member.name)
  return isImpostor || differ(one.clusterId, other.clusterId) || differ(one.founding, other.founding)
}
