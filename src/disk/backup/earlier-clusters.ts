/**
 * Finds the points in a series of snapshots where one cluster ends and another begins, from the headers alone.
 */
import { discontinuity, type StateOrigin } from '../../platform/lineage.ts'

export interface NamedHeader {
  readonly name: string
  readonly head: StateOrigin
}

/** The last snapshot of a cluster that later ones do not continue. */
export interface EarlierCluster {
  readonly name: string
  /** The evidence, in words for the operator. */
  readonly why: string
}

/** @param snapshots from the oldest to the newest. */
export function earlierClusters(snapshots: readonly NamedHeader[]): readonly EarlierCluster[] {
  const earlier: EarlierCluster[] = []
  let last: NamedHeader | undefined
  /** The last snapshot of this cluster that records its incarnation. The oldest snapshots record none. */
  let lastWithIncarnation: NamedHeader | undefined
  for (const next of snapshots) {
    const why =
      last &&
      (discontinuity(last.head, next.head) ??
        (lastWithIncarnation && discontinuity(lastWithIncarnation.head, next.head)))
    if (last !== undefined && why !== undefined) {
      // Snapshots in between that record no incarnation may belong to either cluster.
      const isInDoubt = lastWithIncarnation !== last && discontinuity(last.head, next.head) === undefined
      if (lastWithIncarnation !== undefined && isInDoubt) earlier.push({ name: lastWithIncarnation.name, why })
      earlier.push({ name: last.name, why })
      lastWithIncarnation = undefined
    }
    last = next
    if (next.head.founding !== undefined) lastWithIncarnation = next
  }
  return earlier
}
