/**
 * Estimates the index at which a range of keys last changed, for a range that the member has not been tracking. Pure.
 *
 * The result may be too high, which costs a client one needless response. It is never too low, which would leave a client waiting with old
 * values.
 */
import { ancestorsOf, isEmptyDirectory, mayChangeFolders } from '../../http/consul/folders.ts'
import { covers, type KeyRange, nodeAt, prefixOf, subtreeOf, topLevelNodes } from '../../http/consul/key-range.ts'
import { levelRaisedAt } from '../../store/commands/feature-level.ts'
import { type Event, isRemoval } from '../../store/events/event.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import type { Node } from '../../store/tree/node.ts'
import { parentPath, ROOT } from '../../store/tree/path.ts'

/** For a range with more nodes, only the history is used. */
const VISITED_NODES_MAX = 10_000
const UNKNOWN = Number.POSITIVE_INFINITY

/** False for a new TTL, and for a key that is rewritten with the same value. */
export function isChange(event: Event): boolean {
  const { node, prevNode } = event
  return isRemoval(event) || prevNode === undefined || prevNode.value !== node.value
}

/**
 * Returns the directory in which a change may affect more than its own key, if there is one. That is a changed directory itself, or the
 * directory of a document whose shape decides which folders are listed.
 */
export function affectedDirectoryOf(event: Event): string | undefined {
  const { key, dir } = event.node
  if (dir) return key
  return mayChangeFolders(event) ? parentPath(key) : undefined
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
    if (affects(event, range) && isChange(event)) return event.index
  }
  return Math.min(latest, history.memoryFrom - 1)
}

function affects(event: Event, range: KeyRange): boolean {
  if (covers(range, event.node.key)) return true
  const directory = affectedDirectoryOf(event)
  return directory !== undefined && (covers(range, directory) || range.path.startsWith(prefixOf(directory)))
}

function latestIndexInTree({ tree, members }: StateMachine, range: KeyRange): number {
  // Before the feature level was raised, directories did not record removals.
  let latest = Math.max(levelRaisedAt(tree), indexAfterLastRestore(members), lastRemovalIndexBound(tree, range))
  let visited = 0
  for (const top of topLevelNodes(tree, range)) {
    for (const node of subtreeOf(top, range)) {
      visited += 1
      if (latest === UNKNOWN || visited > VISITED_NODES_MAX) return UNKNOWN
      latest = Math.max(latest, node.modifiedIndex, isEmptyDirectory(node) ? latestShapeIndex(tree, node) : 0)
    }
  }
  return latest
}

/** The shapes above an empty directory decide whether it is listed. */
function latestShapeIndex(tree: StateMachine['tree'], node: Node): number {
  return Math.max(...Array.from(ancestorsOf(tree, node), ({ shape }) => shape?.modifiedIndex ?? 0))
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
