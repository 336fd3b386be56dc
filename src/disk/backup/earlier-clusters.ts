/**
 * Finds the points in a series of snapshots where one cluster ends and another begins, from the headers alone.
 */
import { describeHistoryMismatch, type StateOrigin } from '../../platform/lineage.ts'

export interface NamedHeader {
  /** The snapshot's file name. */
  readonly name: string
  readonly header: StateOrigin
}

/** The last snapshot of a cluster that later snapshots do not continue. */
export interface EarlierCluster {
  /** The snapshot's file name. */
  readonly name: string
  /** The evidence, in words for the operator. */
  readonly why: string
}

/** @param snapshots from the oldest to the newest. */
export function findEarlierClusters(snapshots: readonly NamedHeader[]): readonly EarlierCluster[] {
  const earlier: EarlierCluster[] = []
  let last: NamedHeader | undefined
  /**
   * The last snapshot of this cluster that records its incarnation (`founding`, a random id chosen at bootstrap). The oldest snapshots
   * record none.
   */
  let lastWithIncarnation: NamedHeader | undefined
  for (const next of snapshots) {
    const why =
      last &&
      (describeHistoryMismatch(last.header, next.header) ??
        (lastWithIncarnation && describeHistoryMismatch(lastWithIncarnation.header, next.header)))
    if (last !== undefined && why !== undefined) {
      // Snapshots in between that record no incarnation may belong to either cluster.
      const isInDoubt = lastWithIncarnation !== last && describeHistoryMismatch(last.header, next.header) === undefined
      if (lastWithIncarnation !== undefined && isInDoubt) earlier.push({ name: lastWithIncarnation.name, why })
      earlier.push({ name: last.name, why })
      lastWithIncarnation = undefined
    }
    last = next
    if (next.header.founding !== undefined) lastWithIncarnation = next
  }
  return earlier
}
