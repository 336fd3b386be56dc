/**
 * Where in a row of snapshots one cluster ends and another begins.
 *
 * Owns: that judgement, from heads alone. Leaves to others: the files (`folder.ts`).
 */
import { discontinuity, type StateOrigin } from '../../platform/lineage.ts'

export interface NamedHead {
  readonly name: string
  readonly head: StateOrigin
}

/** The last snapshot of a cluster that later ones do not continue. */
export interface EarlierCluster {
  readonly name: string
  /** How that shows, for the operator. */
  readonly why: string
}

/** @param snapshots from the oldest to the newest. */
export function earlierClusters(snapshots: readonly NamedHead[]): readonly EarlierCluster[] {
  const formers: EarlierCluster[] = []
  let last: NamedHead | undefined
  /** The last one of this cluster that names its founding. The oldest snapshots name none. */
  let founded: NamedHead | undefined
  for (const next of snapshots) {
    const why = last && (discontinuity(last.head, next.head) ?? (founded && discontinuity(founded.head, next.head)))
    if (last !== undefined && why !== undefined) {
      // Those without a founding in between may be of either cluster.
      const isInDoubt = founded !== last && discontinuity(last.head, next.head) === undefined
      if (founded !== undefined && isInDoubt) formers.push({ name: founded.name, why })
      formers.push({ name: last.name, why })
      founded = undefined
    }
    last = next
    if (next.head.founding !== undefined) founded = next
  }
  return formers
}
