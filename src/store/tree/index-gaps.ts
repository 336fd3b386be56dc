/**
 * Records at `0/gaps` the store indexes that a recovery skipped, because the lost part of the cluster may have used them.
 *
 * A watcher that requests such an index has seen changes that no longer exist, and has to re-read. A watcher that requests an earlier index
 * has missed nothing.
 */
import type { Keyspace } from './keyspace.ts'
import { makeFile } from './node.ts'

const PATH = '0/gaps'
/** Beyond this number, the two oldest gaps are merged. */
const GAPS_MAX = 8

/** The last index used before the gap, and the last index skipped. */
type Gap = readonly [from: number, to: number]

/** Skips the store index to `to`, and records the gap. This is not replicated, so it must not be used in a running cluster. */
export function addIndexGap(tree: Keyspace, to: number): void {
  const gaps: Gap[] = [...gapsOf(tree), [tree.storeIndex, to]]
  if (gaps.length > GAPS_MAX) gaps.splice(0, 2, [(gaps[0] as Gap)[0], (gaps[1] as Gap)[1]])
  tree.advanceIndexTo(to)
  tree.put(tree.walk(PATH), PATH, makeFile(PATH, JSON.stringify(gaps), to, to, 0, 0), to)
}

/**
 * If the index before `index` was skipped, returns the last index of that gap. A watcher that waits for `index` has then seen a lost
 * change.
 */
export function gapEndBefore(tree: Pick<Keyspace, 'find'>, index: number): number | undefined {
  if (index > (tree.find(PATH)?.modifiedIndex ?? 0)) return undefined
  return gapsOf(tree).find(([from, to]) => index - 1 > from && index <= to)?.[1]
}

function gapsOf(tree: Pick<Keyspace, 'find'>): readonly Gap[] {
  return JSON.parse(tree.find(PATH)?.value ?? '[]') as readonly Gap[]
}
