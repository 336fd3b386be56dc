/**
 * Estimates the index at which a range of keys last changed, for a range that the member has not been tracking. Pure.
 *
 * The result may be too high, which costs a client one needless response. It is never too low, which would leave a client waiting with old
 * values.
 */
import { covers, type KeyRange, nodeAt, subtreeOf, topLevelNodes } from '../../http/consul/key-range.ts'
import { levelRaisedAt } from '../../store/commands/feature-level.ts'
import { type Event, isRemoval } from '../../store/events/event.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import { parentPath, ROOT } from '../../store/tree/path.ts'

/** For a range with more nodes, only the history is used. */
const VISITED_NODES_MAX = 10_000
const UNKNOWN = Number.POSITIVE_INFINITY

/** False for a new directory, and for a key that is rewritten with the same value. */
export function isChange(event: Event): boolean {
  return isRemoval(event) || event.prevNode?.value !== event.node.value
}

/**
 * Combines two sources. The in-memory history is exact but short. The tree reaches further back, but renewals and removed siblings also
 * raise its indexes.
 */
export function lastChangeOf(store: StateMachine, range: KeyRange): number {
  const { history } = store
  const latest = latestIndexInTree(store, range)
  const first = history.positionOf(0)
  for (let at = history.positionOf(latest + 1) - 1; at >= first; at -= 1) {
    const event = history.at(at) as Event
    const { key, dir } = event.node
    if ((covers(range, key) || (dir && range.path.startsWith(`${key}/`))) && isChange(event)) return event.index
  }
  return Math.min(latest, history.memoryFrom - 1)
}

function latestIndexInTree({ tree, members }: StateMachine, range: KeyRange): number {
  // Before the feature level was raised, directories did not record removals.
  let latest = Math.max(levelRaisedAt(tree), indexAfterLastRestore(members), lastRemovalIndexBound(tree, range))
  let visited = 0
  for (const top of topLevelNodes(tree, range)) {
    for (const { modifiedIndex } of subtreeOf(top, range)) {
      visited += 1
      if (latest === UNKNOWN || visited > VISITED_NODES_MAX) return UNKNOWN
      latest = Math.max(latest, modifiedIndex)
    }
  }
  return latest
}

/**
 * Returns an index that is later than the last restore. A restore brings back older values with their older indexes, and makes the store
 * index jump. Restored members publish their names only once they run, so every name was written after that jump.
 */
function indexAfterLastRestore(members: StateMachine['members']): number {
  return Math.min(
    UNKNOWN,
    ...members.list().map(({ id, name }) => (name === '' ? UNKNOWN : members.modifiedIndexOf(id))),
  )
}

/** A removal updates the modified index of the nearest remaining ancestor, except for the root. */
function lastRemovalIndexBound(tree: StateMachine['tree'], { path, isPrefix }: KeyRange): number {
  let nearest = UNKNOWN
  let node = nodeAt(tree, ROOT)
  for (const name of (isPrefix ? parentPath(path) : path).slice(1).split('/')) {
    node = node?.children?.get(name)
    if (node === undefined) break
    nearest = node.modifiedIndex
  }
  return nearest
}
