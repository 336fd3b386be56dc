/**
 * Finds the rollout groups that a user may read, for users who may not list all groups. A rollout group is a set of instances that take a
 * configuration change in stages.
 */

/** The groups that these role patterns name explicitly. */
export function groupsNamedIn(patterns: readonly string[]): readonly string[] {
  return [...new Set(patterns.flatMap((pattern) => /^\/_rollouts\/([^/*]+)\/\*$/.exec(pattern)?.[1] ?? []))]
}
