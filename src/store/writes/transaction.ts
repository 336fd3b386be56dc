/**
 * Whether a transaction can be made, found out without changing anything.
 *
 * Owns: the rehearsal. The changes are first made on a copy of the few nodes that they can meet, by the code that then makes them for good.
 * So there is no second set of rules, and nothing ever has to be undone. Leaves to others: the conditions (conditions.ts), making the
 * changes (state-machine.ts).
 */

import type { KeyCommand, TransactionChange, TransactionCommand } from '../commands/command.ts'
import type { Failure, Outcome } from '../commands/outcome.ts'
import { Children } from '../tree/children.ts'
import { Keyspace } from '../tree/keyspace.ts'
import type { Node } from '../tree/node.ts'
import { ROOT } from '../tree/path.ts'
import { compareAndDelete, compareAndSwap } from './comparisons.ts'
import { violationOf } from './conditions.ts'
import { remove } from './removals.ts'
import { create, set, update } from './writes.ts'

/** Carries out one write of a client. */
export function changeKey(tree: Keyspace, command: KeyCommand, clockMs: number): Outcome {
  switch (command.kind) {
    case 'set':
      return set(tree, command, clockMs)
    case 'create':
      return create(tree, command, clockMs)
    case 'update':
      return update(tree, command, clockMs)
    case 'compareAndSwap':
      return compareAndSwap(tree, command, clockMs)
    case 'delete':
      return remove(tree, command, clockMs)
    case 'compareAndDelete':
      return compareAndDelete(tree, command, clockMs)
  }
}

/** The first condition that does not hold, or else the first change that would fail. Undefined: all of it can be made. */
export function obstacleTo(tree: Keyspace, command: TransactionCommand, clockMs: number): Failure | undefined {
  for (const [position, condition] of command.conditions.entries()) {
    const violation = violationOf(tree, condition)
    if (violation !== undefined) return { ...violation, part: { list: 'conditions', position } }
  }
  const copy = copyFor(tree, command.changes)
  for (const [position, change] of command.changes.entries()) {
    const outcome = changeKey(copy, change, clockMs)
    if (!outcome.ok) return { ...outcome, storeIndex: tree.storeIndex, part: { list: 'changes', position } }
  }
  return undefined
}

/** A tree in which these changes end as they would in `tree`. */
function copyFor(tree: Keyspace, changes: readonly TransactionChange[]): Keyspace {
  const copy = new Keyspace(tree.storeIndex)
  const roots = { real: tree.find(ROOT) as Node, copied: copy.find(ROOT) as Node }
  for (const { path } of changes) copyWay(roots.real, roots.copied, path)
  const completed = new Set<string>()
  for (const change of changes) {
    if (change.kind !== 'delete' || change.recursive || completed.has(change.path)) continue
    completed.add(change.path)
    copyOneMore(tree.find(change.path)?.children, copy.find(change.path)?.children)
  }
  return copy
}

/** Copies the nodes on the way to `path`, as far as there are any. */
function copyWay(realRoot: Node, copiedRoot: Node, path: string): void {
  let real = realRoot
  let copied = copiedRoot
  for (const name of path.slice(1).split('/')) {
    const child = real.children?.get(name)
    if (child === undefined) return
    const siblings = copied.children as Children<Node>
    real = child
    copied = siblings.get(name) ?? hangCopy(siblings, name, child)
  }
}

/** A directory that holds more than the changes name must not look empty. */
function copyOneMore(real: Children<Node> | undefined, copied: Children<Node> | undefined): void {
  if (real === undefined || copied === undefined) return
  for (const [name, node] of real) {
    if (copied.has(name)) continue
    hangCopy(copied, name, node)
    return
  }
}

/** Without its TTL, which decides nothing here and would need a place in the heap. */
function hangCopy(siblings: Children<Node>, name: string, node: Node): Node {
  const copy: Node = { ...node, deadlineMs: 0, dueSlot: -1, children: node.dir ? new Children() : undefined }
  siblings.hang(name, copy)
  return copy
}
