/**
 * The ids that distinguish one cluster from another, and the HTTP headers that carry them.
 *
 * A cluster id is computed from flags, so two clusters that are started from one manifest have the same id. Only random ids can distinguish
 * them.
 */

export const INCARNATION_HEADER = 'X-Muster-Founding'

export interface ClusterIdentity {
  /** Empty if the server does not report one, as with etcd 0.4. */
  readonly clusterId: string
  /**
   * The cluster incarnation: a random id chosen at bootstrap, called `founding` on the wire and on disk. Missing on etcd, and on a cluster
   * that was taken over from etcd.
   */
  readonly founding?: string | undefined
  /** The random ids of the data directories, by member id. They are compared if either side has no incarnation id. */
  readonly disks?: Readonly<Record<string, string>> | undefined
}

/** An id that only one side reports is ignored, because a cluster is upgraded one member at a time. */
export function isSameCluster(a: ClusterIdentity, b: ClusterIdentity): boolean {
  if (a.clusterId !== b.clusterId) return false
  if (a.founding && b.founding) return a.founding === b.founding
  // Within one cluster, a member id is always bound to the same data directory.
  return Object.entries(a.disks ?? {}).every(([member, disk]) => disk === (b.disks?.[member] ?? disk))
}

/** @param headers A response's headers, with names in lower case. */
export function parseIdentityHeaders(headers: Readonly<Record<string, unknown>>): ClusterIdentity {
  const disks = headers['x-muster-disks']
  return {
    clusterId: String(headers['x-etcd-cluster-id'] ?? ''),
    founding: headers['x-muster-founding']?.toString(),
    disks: disks === undefined ? undefined : Object.fromEntries(new URLSearchParams(String(disks))),
  }
}

/** The reverse of `parseIdentityHeaders`, as a flat list of names and values. */
export function identityHeaders({ clusterId, founding: incarnation, disks }: ClusterIdentity): readonly string[] {
  const pairs = ['X-Etcd-Cluster-Id', clusterId]
  if (incarnation) pairs.push(INCARNATION_HEADER, incarnation)
  if (disks !== undefined) pairs.push('X-Muster-Disks', new URLSearchParams(disks).toString())
  return pairs
}

/** Formats an identity for logs. */
export function describeIdentity({ clusterId, founding: incarnation }: ClusterIdentity): string {
  return incarnation ? `${clusterId} (founding ${incarnation})` : clusterId
}
