/**
 * Checks with a dry run whether a transaction would succeed.
 *
 * The changes first run on a copy of the few nodes that they can touch, using the same code that later applies them. So there is no second
 * set of rules, and nothing ever has to be rolled back. key-writes.ts applies the changes.
 */

import type { KeyCommand, TransactionChange, TransactionCommand } from '../commands/command.ts'
import type { CommandFailure, Outcome } from '../commands/outcome.ts'
import { Children } from '../tree/children.ts'
import { Keyspace } from '../tree/keyspace.ts'
import type { Node } from '../tree/node.ts'
import { ROOT } from '../tree/path.ts'
import { compareAndDelete, compareAndSwap } from './comparisons.ts'
import { checkCondition } from './conditions.ts'
import { remove } from './removals.ts'
import { create, set, update } from './writes.ts'

/** Carries out one write of a client. */
export function applyKeyCommand(tree: Keyspace, command: KeyCommand, clockMs: number): Outcome {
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

/** Returns the failure of the first condition that does not hold, or else of the first change that would fail. Undefined if all succeed. */
export function dryRunTransaction(
  tree: Keyspace,
  command: TransactionCommand,
  clockMs: number,
): CommandFailure | undefined {
  for (const [position, condition] of command.conditions.entries()) {
    const violation = checkCondition(tree, condition)
    if (violation !== undefined) return { ...violation, part: { list: 'conditions', position } }
  }
  const copy = copyAffectedNodes(tree, command.changes)
  for (const [position, change] of command.changes.entries()) {
    const outcome = applyKeyCommand(copy, change, clockMs)
    if (!outcome.ok) return { ...outcome, storeIndex: tree.storeIndex, part: { list: 'changes', position } }
  }
  return undefined
}

/** Builds a minimal tree in which these changes have the same outcomes as in `tree`. */
function copyAffectedNodes(tree: Keyspace, changes: readonly TransactionChange[]): Keyspace {
  const copy = new Keyspace(tree.storeIndex)
  const roots = { real: tree.find(ROOT) as Node, copied: copy.find(ROOT) as Node }
  for (const { path } of changes) copyPath(roots.real, roots.copied, path)
  const completed = new Set<string>()
  for (const change of changes) {
    if (change.kind !== 'delete' || change.recursive || completed.has(change.path)) continue
    completed.add(change.path)
    copyExtraChild(tree.find(change.path)?.children, copy.find(change.path)?.children)
  }
  return copy
}

/** Copies the existing nodes along `path`. */
function copyPath(realRoot: Node, copiedRoot: Node, path: string): void {
  let real = realRoot
  let copied = copiedRoot
  for (const name of path.slice(1).split('/')) {
    const child = real.children?.get(name)
    if (child === undefined) return
    const siblings = copied.children as Children<Node>
    real = child
    copied = siblings.get(name) ?? insertCopy(siblings, name, child)
  }
}

/** Copies one more child, so that a directory with children that the changes do not name is not treated as empty. */
function copyExtraChild(real: Children<Node> | undefined, copied: Children<Node> | undefined): void {
  if (real === undefined || copied === undefined) return
  for (const [name, node] of real) {
    if (copied.has(name)) continue
    insertCopy(copied, name, node)
    return
  }
}

/** Inserts a copy of `node` without its TTL, which does not affect the dry run and would need a slot in the expiry heap. */
function insertCopy(siblings: Children<Node>, name: string, node: Node): Node {
  const copy: Node = { ...node, deadlineMs: 0, dueSlot: -1, children: node.dir ? new Children() : undefined }
  siblings.set(name, copy)
  return copy
}
