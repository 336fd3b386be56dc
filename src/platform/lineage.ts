/**
 * Decides whether a later state of a cluster continues an earlier one. Only then may a copy of the later state replace a copy of the
 * earlier state.
 *
 * Snapshots, exports and a running import all use this rule. Pure.
 */

/** Identifies the cluster and the index that a state comes from. */
export interface StateOrigin {
  readonly clusterId: string
  /** The cluster incarnation id. It is missing on etcd and in data from older releases, and is then not compared. */
  readonly founding?: string | undefined
  /** The store index. */
  readonly index: number
}

/** Explains to the operator why `after` does not continue `before`. Returns undefined if it does. */
export function describeHistoryMismatch(before: StateOrigin, after: StateOrigin): string | undefined {
  if (before.clusterId !== after.clusterId)
    return `the cluster id changed from ${before.clusterId} to ${after.clusterId}`
  if (after.index < before.index) return `the index went back from ${before.index} to ${after.index}`
  const isNewIncarnation = before.founding && after.founding && before.founding !== after.founding
  return isNewIncarnation ? 'the cluster was founded again under the same id' : undefined
}
