/**
 * Store indexes that a recovery has skipped, because the lost part of the cluster may have used them.
 *
 * Owns: `0/gaps`. A watcher that asks for such an index has seen changes that no longer exist, and has to read again. One that asks for an
 * earlier index has missed nothing.
 */
import type { Keyspace } from './keyspace.ts'
import { makeFile } from './node.ts'

const PATH = '0/gaps'
/** With more, the two oldest become one. */
const GAPS_MAX = 8

/** The last index that was used before it, and the last that was skipped. */
type Gap = readonly [from: number, to: number]

/** Not for a running cluster: this is no command. */
export function leaveGap(tree: Keyspace, to: number): void {
  const gaps: Gap[] = [...gapsOf(tree), [tree.storeIndex, to]]
  if (gaps.length > GAPS_MAX) gaps.splice(0, 2, [(gaps[0] as Gap)[0], (gaps[1] as Gap)[1]])
  tree.advanceTo(to)
  tree.put(tree.walk(PATH), PATH, makeFile(PATH, JSON.stringify(gaps), to, to, 0, 0), to)
}

/** The end of the gap, if a watcher that waits for `index` has seen a change in one. */
export function gapBefore(tree: Pick<Keyspace, 'find'>, index: number): number | undefined {
  if (index > (tree.find(PATH)?.modifiedIndex ?? 0)) return undefined
  return gapsOf(tree).find(([from, to]) => index - 1 > from && index <= to)?.[1]
}

function gapsOf(tree: Pick<Keyspace, 'find'>): readonly Gap[] {
  return JSON.parse(tree.find(PATH)?.value ?? '[]') as readonly Gap[]
}
