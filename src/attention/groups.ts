/** Finds the rollout groups that a user may read, for users who may not list all groups. */

/** The groups that these role patterns name explicitly. */
export function groupsNamedIn(patterns: readonly string[]): readonly string[] {
  return [...new Set(patterns.flatMap((pattern) => /^\/_rollouts\/([^/*]+)\/\*$/.exec(pattern)?.[1] ?? []))]
}
