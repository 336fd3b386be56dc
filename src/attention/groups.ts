/**
 * Finds the rollout group of a service, and the groups that a user may read. A rollout group is a set of instances that take a
 * configuration change in stages.
 */

/** The group that `muster run` gives a service by default. An instance's record does not name its group. */
export function groupOfService(name: string): string {
  return name.replaceAll('/', '.')
}

/** The groups that these role patterns name explicitly. */
export function groupsNamedIn(patterns: readonly string[]): readonly string[] {
  return [...new Set(patterns.flatMap((pattern) => /^\/_rollouts\/([^/*]+)\/\*$/.exec(pattern)?.[1] ?? []))]
}
