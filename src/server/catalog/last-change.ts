/**
 * When a range of keys changed last, for a member that has not been following it. Pure.
 *
 * The result may be too late, which costs a client one needless answer. It is never too early, which would leave a client waiting with old values.
 */
import { covers, type KeyRange, nodeAt, subtreeOf, topLevelNodes } from '../../http/consul/key-range.ts'
import { levelRaisedAt } from '../../store/commands/feature-level.ts'
import { type Event, isRemoval } from '../../store/events/event.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import { parentPath, ROOT } from '../../store/tree/path.ts'

/** A larger range is judged by the history alone. */
const VISITED_MAX = 10_000
const UNKNOWN = Number.POSITIVE_INFINITY

/** False for a new directory, and for a key that is written again as it was. */
export function isChange(event: Event): boolean {
  return isRemoval(event) || event.prevNode?.value !== event.node.value
}

/** The history in memory is exact but short. The tree reaches further back, but renewals and removed neighbours move its indexes too. */
export function lastChangeOf(store: StateMachine, range: KeyRange): number {
  const { history } = store
  const latest = latestInTree(store, range)
  const first = history.positionOf(0)
  for (let at = history.positionOf(latest + 1) - 1; at >= first; at -= 1) {
    const event = history.at(at) as Event
    const { key, dir } = event.node
    if ((covers(range, key) || (dir && range.path.startsWith(`${key}/`))) && isChange(event)) return event.index
  }
  return Math.min(latest, history.memoryFrom - 1)
}

function latestInTree({ tree, members }: StateMachine, range: KeyRange): number {
  // Before the level was raised, a directory did not note that something was removed from it.
  let latest = Math.max(levelRaisedAt(tree), afterLastRestore(members), lastRemovalAround(tree, range))
  let visited = 0
  for (const top of topLevelNodes(tree, range)) {
    for (const { modifiedIndex } of subtreeOf(top, range)) {
      visited += 1
      if (latest === UNKNOWN || visited > VISITED_MAX) return UNKNOWN
      latest = Math.max(latest, modifiedIndex)
    }
  }
  return latest
}

/**
 * A restore takes keys back to older values with their older indexes, and makes the store index jump. Its members have no names until they
 * run, so each name was written after that jump.
 */
function afterLastRestore(members: StateMachine['members']): number {
  return Math.min(
    UNKNOWN,
    ...members.list().map(({ id, name }) => (name === '' ? UNKNOWN : members.modifiedIndexOf(id))),
  )
}

/** What is gone has left its mark on the nearest node that is still there. The root keeps no such mark. */
function lastRemovalAround(tree: StateMachine['tree'], { path, isPrefix }: KeyRange): number {
  let nearest = UNKNOWN
  let node = nodeAt(tree, ROOT)
  for (const name of (isPrefix ? parentPath(path) : path).slice(1).split('/')) {
    node = node?.children?.get(name)
    if (node === undefined) break
    nearest = node.modifiedIndex
  }
  return nearest
}
