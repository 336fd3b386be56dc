/**
 * The seed and the number of cases for randomized tests. Both are fixed, unless `.ci/soak` or a developer replaying a failure sets the
 * environment variables.
 */
export const SEED = Number(process.env['TEST_SEED'] ?? 1)
if (!Number.isSafeInteger(SEED)) throw new Error('TEST_SEED must be a whole number')

/** `full` with `TEST_SIZE=full`. */
export function sized<T>(usual: T, full: T): T {
  return process.env['TEST_SIZE'] === 'full' ? full : usual
}

/** How many random cases to try: `full` in the search, and a fifth of that otherwise. */
export function cases(full: number): number {
  return sized(Math.ceil(full / 5), full)
}
