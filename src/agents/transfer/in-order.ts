/**
 * Recognizes in-order keys, which POST names after the index at which they were created. `store-index.ts` raises the target's index past
 * them.
 */

const NAME_LENGTH = 20

/**
 * A name this far ahead of the cluster's index is not an index, but a user's own 20-digit timestamp or number. Names that are slightly
 * ahead come from an earlier migration.
 */
const AHEAD_MAX = 1_000_000_000

/** Returns the index in the name of an in-order key, or 0 for any other key. @param sourceIndex The cluster's current index. */
export function inOrderIndex(path: string, sourceIndex: number): number {
  if (path.charAt(path.length - NAME_LENGTH - 1) !== '/') return 0
  const name = path.slice(-NAME_LENGTH)
  const index = /^\d+$/.test(name) ? Number(name) : 0
  return index <= sourceIndex + AHEAD_MAX ? index : 0
}
