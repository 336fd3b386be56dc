/**
 * Builds the transaction that reverts a change, from the change's events.
 *
 * A key counts as unchanged while it has the value that the change gave it, so changes can be reverted one after another.
 */

import { decodeShape, encodeShape, isShapeKey, revertedShape } from '../../document/shape.ts'
import type { KeyCondition, TransactionChange } from '../../store/commands/command.ts'
import { type Event, isRemoval } from '../../store/events/event.ts'
import type { Keyspace } from '../../store/tree/keyspace.ts'
import { type Node, type NodeView, visibleModifiedIndex } from '../../store/tree/node.ts'
import { parentPath, ROOT } from '../../store/tree/path.ts'
import { makeTtl } from '../keys/parse.ts'

/** The content of a key. In a `KeyTransition`, undefined means that the key does not exist. */
export interface KeyContent {
  /** Undefined for a directory. */
  readonly value: string | undefined
  /** The remaining TTL, or undefined for a permanent key. */
  readonly ttlSeconds: number | undefined
}

export interface KeyTransition {
  readonly before: KeyContent | undefined
  after: KeyContent | undefined
}

export type KeyLookup = Pick<Keyspace, 'find'>

/**
 * The total size of the shapes that one revert merges. Beyond it, a changed shape is a conflict like any other key.
 *
 * A shape is the hidden key that records the lists, order and types of a document (a configuration file stored as keys).
 */
export const SHAPE_CHARS_MAX = 8 * 1024 * 1024
const DIRECTORY: KeyContent = { value: undefined, ttlSeconds: undefined }

/**
 * Returns each key's content before and after the events.
 * @param events Oldest first. Events that removed a directory must list the removed keys.
 */
export function transitionsOf(events: readonly Event[]): ReadonlyMap<string, KeyTransition> {
  const transitions = new Map<string, KeyTransition>()
  const record = (key: string, before: KeyContent | undefined, after: KeyContent | undefined): void => {
    const transition = transitions.get(key)
    if (transition === undefined) transitions.set(key, { before, after })
    else transition.after = after
  }
  for (const event of events) {
    const { node, prevNode, metadata } = event
    record(node.key, prevNode && contentOf(prevNode), isRemoval(event) ? undefined : contentOf(node))
    for (const { key, value } of metadata?.removed ?? []) record(key, { value, ttlSeconds: undefined }, undefined)
    if (isRemoval(event)) continue
    for (let ancestor = parentPath(node.key); ancestor !== ROOT; ancestor = parentPath(ancestor)) {
      const transition = transitions.get(ancestor)
      if (transition !== undefined) transition.after ??= DIRECTORY
    }
  }
  return transitions
}

/**
 * Merges later changes into the shape keys. All changes to a document share its shape, and a later change to other keys must not block the
 * revert of an earlier one.
 */
export function withCurrentShapes(
  transitions: ReadonlyMap<string, KeyTransition>,
  tree: KeyLookup,
): ReadonlyMap<string, KeyTransition> {
  const merged = new Map(transitions)
  let chars = 0
  for (const [key, { before, after }] of transitions) {
    const value = isShapeKey(key) ? tree.find(key)?.value : undefined
    if (value === undefined || value === after?.value) continue
    chars += value.length
    if (chars > SHAPE_CHARS_MAX) break
    const shape = revertedShape(decodeShape(before?.value), decodeShape(after?.value), decodeShape(value))
    const now = { value, ttlSeconds: undefined }
    if (shape !== undefined) merged.set(key, { before: { ...now, value: encodeShape(shape) }, after: now })
  }
  return merged
}

/** Returns a key that has changed since the change to be reverted. A key with a TTL that has expired does not count. */
export function findChangedKey(transitions: ReadonlyMap<string, KeyTransition>, tree: KeyLookup): string | undefined {
  for (const [key, { after }] of transitions) {
    const node = tree.find(key)
    if (!hasContent(node, after) && (node !== undefined || after?.ttlSeconds === undefined)) return key
  }
  return undefined
}

/**
 * Returns a key with a TTL whose value the revert would remove and not restore anywhere.
 *
 * When a directory is removed, the history does not keep its keys that had a TTL. So if the change moved such a key out of a directory that
 * it removed, the revert would lose the key.
 */
export function findUnrestoredKey(
  transitions: ReadonlyMap<string, KeyTransition>,
  tree: KeyLookup,
): string | undefined {
  const restored = new Map<string | undefined, number>()
  for (const { before } of transitions.values())
    if (before?.ttlSeconds !== undefined) restored.set(before.value, (restored.get(before.value) ?? 0) + 1)
  for (const [key, { after }] of transitions) {
    if (after?.ttlSeconds === undefined || tree.find(key) === undefined) continue
    const left = restored.get(after.value) ?? 0
    if (left === 0) return key
    restored.set(after.value, left - 1)
  }
  return undefined
}

export interface RevertPlan {
  readonly conditions: readonly KeyCondition[]
  readonly changes: readonly TransactionChange[]
}

export interface RevertPlanOptions {
  readonly tree: KeyLookup
  /** The current wall-clock time, from which restored TTLs count. */
  readonly wallMs: number
  /** Whether a directory was created implicitly for a key of the change, and may be deleted with that key. */
  readonly isImplicitDirectory: (directory: Node) => boolean
}

/** @returns The plan, or the path of a directory that would have to be deleted but has gained keys since. */
export function planRevert(
  transitions: ReadonlyMap<string, KeyTransition>,
  options: RevertPlanOptions,
): RevertPlan | { filled: string } {
  const { tree, wallMs } = options
  const differing = [...transitions].filter(([key, { before }]) => !hasContent(tree.find(key), before))
  const toDelete = differing.filter(([key, { before }]) => mustBeDeleted(tree.find(key), before)).map(([key]) => key)
  const deletes = deletesOf(new Set(toDelete), transitions, options)
  if ('filled' in deletes) return deletes
  const sets = differing
    .flatMap(([key, { before }]) => (before === undefined ? [] : [setOf(key, before, tree.find(key), wallMs)]))
    // Shapes last, as `muster apply` writes them.
    .sort((a, b) => Number(isShapeKey(a.path)) - Number(isShapeKey(b.path)) || (a.path < b.path ? -1 : 1))
  return {
    conditions: [...transitions.keys()].map((key) => unchangedCondition(key, tree.find(key))),
    changes: [...deletes, ...sets],
  }
}

/** Returns the deletions, with children before their directory. */
function deletesOf(
  toDelete: ReadonlySet<string>,
  transitions: ReadonlyMap<string, KeyTransition>,
  { tree, isImplicitDirectory }: RevertPlanOptions,
): TransactionChange[] | { filled: string } {
  const candidates = new Set(toDelete)
  for (const key of candidates) {
    const parent = parentPath(key)
    if (parent !== ROOT && !transitions.has(parent) && isImplicitDirectory(tree.find(parent) as Node))
      candidates.add(parent)
  }
  const deletes: TransactionChange[] = []
  const deletedChildren = new Map<string, number>()
  for (const path of [...candidates].sort().reverse()) {
    const { dir, children } = tree.find(path) as Node
    if ((children?.size ?? 0) > (deletedChildren.get(path) ?? 0)) {
      if (toDelete.has(path)) return { filled: path }
      continue
    }
    deletes.push({ kind: 'delete', path, dir, recursive: false })
    deletedChildren.set(parentPath(path), (deletedChildren.get(parentPath(path)) ?? 0) + 1)
  }
  return deletes
}

function setOf(
  path: string,
  { value, ttlSeconds }: KeyContent,
  now: Node | undefined,
  wallMs: number,
): TransactionChange {
  const ttl = ttlSeconds === undefined ? undefined : makeTtl(Math.max(1, ttlSeconds), wallMs)
  if (value === undefined && now?.dir === true) return { kind: 'update', path, value: '', ttl, refresh: false }
  return { kind: 'set', path, value: value ?? '', dir: value === undefined, ttl, refresh: false }
}

function unchangedCondition(path: string, node: Node | undefined): KeyCondition {
  const prevIndex = node && visibleModifiedIndex(node)
  return { path, prevExist: node !== undefined, prevIndex, prevValue: undefined, unchangedSince: undefined }
}

/** A file that is to be replaced needs no deletion, because a set overwrites it with a value or a directory. */
function mustBeDeleted(node: Node | undefined, wanted: KeyContent | undefined): boolean {
  return node !== undefined && (wanted === undefined || (node.dir && wanted.value !== undefined))
}

function hasContent(node: Node | undefined, content: KeyContent | undefined): boolean {
  if (node === undefined || content === undefined) return node === undefined && content === undefined
  return node.value === content.value && (node.deadlineMs === 0) === (content.ttlSeconds === undefined)
}

function contentOf({ value, expirationMs, ttlSeconds }: NodeView): KeyContent {
  return { value, ttlSeconds: expirationMs === undefined ? undefined : ttlSeconds }
}
