/** Which rollout groups a user may read, who may not list them all. */

/** The groups that the patterns of some roles name one by one. */
export function groupsNamedIn(patterns: readonly string[]): readonly string[] {
  return [...new Set(patterns.flatMap((pattern) => /^\/_rollouts\/([^/*]+)\/\*$/.exec(pattern)?.[1] ?? []))]
}
