/**
 * Whether a later state of a cluster continues an earlier one. Only then may a copy of the later one replace a copy of the earlier one.
 *
 * Snapshots, exports and a running import all decide by this rule. Pure.
 */

/** Where a state comes from. */
export interface Origin {
  readonly clusterId: string
  /** Missing on etcd and in what older releases wrote. Then it does not count. */
  readonly founding?: string | undefined
  /** The store index. */
  readonly index: number
}

/** Why `after` does not continue `before`, for the operator. Undefined: it does. */
export function discontinuity(before: Origin, after: Origin): string | undefined {
  if (before.clusterId !== after.clusterId)
    return `the cluster id changed from ${before.clusterId} to ${after.clusterId}`
  if (after.index < before.index) return `the index went back from ${before.index} to ${after.index}`
  const isRefounded = before.founding && after.founding && before.founding !== after.founding
  return isRefounded ? 'the cluster was founded again under the same id' : undefined
}
