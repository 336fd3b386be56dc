/**
 * What tells one cluster from another, and how a server shows it.
 *
 * A cluster id is computed from flags, so two clusters that are started from one manifest have the same. Only random ids tell such twins apart.
 */

export const FOUNDING_HEADER = 'X-Muster-Founding'

export interface ClusterIdentity {
  /** Empty: the server does not say, as etcd 0.4. */
  readonly clusterId: string
  /** The random id of the cluster's founding. Missing on etcd, and on a cluster that was taken over from etcd. */
  readonly founding?: string | undefined
  /** Random ids of data directories, by member id. They decide where either side has no founding. */
  readonly disks?: Readonly<Record<string, string>> | undefined
}

/** What only one of the two shows does not count: a cluster is upgraded one member at a time. */
export function isSameCluster(a: ClusterIdentity, b: ClusterIdentity): boolean {
  if (a.clusterId !== b.clusterId) return false
  if (a.founding && b.founding) return a.founding === b.founding
  // Within one cluster, a member id never changes its disk.
  return Object.entries(a.disks ?? {}).every(([member, disk]) => disk === (b.disks?.[member] ?? disk))
}

/** @param headers of a response, with names in lower case. */
export function identityIn(headers: Readonly<Record<string, unknown>>): ClusterIdentity {
  const disks = headers['x-muster-disks']
  return {
    clusterId: String(headers['x-etcd-cluster-id'] ?? ''),
    founding: headers['x-muster-founding']?.toString(),
    disks: disks === undefined ? undefined : Object.fromEntries(new URLSearchParams(String(disks))),
  }
}

/** The reverse of `identityIn`, as flat pairs. */
export function identityHeaders({ clusterId, founding, disks }: ClusterIdentity): readonly string[] {
  const pairs = ['X-Etcd-Cluster-Id', clusterId]
  if (founding) pairs.push(FOUNDING_HEADER, founding)
  if (disks !== undefined) pairs.push('X-Muster-Disks', new URLSearchParams(disks).toString())
  return pairs
}

/** For logs. */
export function describeIdentity({ clusterId, founding }: ClusterIdentity): string {
  return founding ? `${clusterId} (founding ${founding})` : clusterId
}
