/**
 * From the events of a change to the transaction that takes it back.
 *
 * Owns: what each key was before and after the change, whether it still is what the change left, and the order of the way back. A key counts
 * as unchanged while it has that value, so changes can be taken back one after the other.
 */

import { decodeShape, encodeShape, isShapeKey, revertedShape } from '../../document/shape.ts'
import type { KeyCondition, TransactionChange } from '../../store/commands/command.ts'
import { type Event, isRemoval } from '../../store/events/event.ts'
import type { Keyspace } from '../../store/tree/keyspace.ts'
import { type Node, type NodeView, visibleModifiedIndex } from '../../store/tree/node.ts'
import { parentPath, ROOT } from '../../store/tree/path.ts'
import { makeTtl } from '../keys/parse.ts'

/** What a key holds. Where this is undefined there is no such key. */
export interface Content {
  /** Undefined for a directory. */
  readonly value: string | undefined
  /** What was left of it. Undefined: it is permanent. */
  readonly ttlSeconds: number | undefined
}

export interface KeyStory {
  readonly before: Content | undefined
  after: Content | undefined
}

export type Tree = Pick<Keyspace, 'find'>

/** Of the shapes that one revert merges. Beyond it a changed shape is a conflict, like any other key. */
export const SHAPE_CHARS_MAX = 8 * 1024 * 1024
const DIRECTORY: Content = { value: undefined, ttlSeconds: undefined }

/** @param events in order. Those that removed directories have to say what these held. */
export function storiesOf(events: readonly Event[]): ReadonlyMap<string, KeyStory> {
  const stories = new Map<string, KeyStory>()
  const note = (key: string, before: Content | undefined, after: Content | undefined): void => {
    const story = stories.get(key)
    if (story === undefined) stories.set(key, { before, after })
    else story.after = after
  }
  for (const event of events) {
    const { node, prevNode, metadata } = event
    note(node.key, prevNode && contentOf(prevNode), isRemoval(event) ? undefined : contentOf(node))
    for (const { key, value } of metadata?.removed ?? []) note(key, { value, ttlSeconds: undefined }, undefined)
    if (isRemoval(event)) continue
    for (let above = parentPath(node.key); above !== ROOT; above = parentPath(above)) {
      const story = stories.get(above)
      if (story !== undefined) story.after ??= DIRECTORY
    }
  }
  return stories
}

/** All changes of a document share its shape. A later one must not keep an earlier one, of other keys, from being taken back. */
export function withPresentShapes(stories: ReadonlyMap<string, KeyStory>, tree: Tree): ReadonlyMap<string, KeyStory> {
  const merged = new Map(stories)
  let chars = 0
  for (const [key, { before, after }] of stories) {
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

/** A key that no longer is what the change left. One with a TTL may have expired. */
export function changedKey(stories: ReadonlyMap<string, KeyStory>, tree: Tree): string | undefined {
  for (const [key, { after }] of stories) {
    const node = tree.find(key)
    if (!holds(node, after) && (node !== undefined || after?.ttlSeconds === undefined)) return key
  }
  return undefined
}

/**
 * A key with a TTL whose value the revert would remove, and not restore anywhere.
 *
 * The history does not keep the keys with a TTL that a removed directory held. So after such a removal, this key may have been moved from there.
 */
export function unrestoredKey(stories: ReadonlyMap<string, KeyStory>, tree: Tree): string | undefined {
  const restored = new Map<string | undefined, number>()
  for (const { before } of stories.values())
    if (before?.ttlSeconds !== undefined) restored.set(before.value, (restored.get(before.value) ?? 0) + 1)
  for (const [key, { after }] of stories) {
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

export interface PlanOptions {
  readonly tree: Tree
  readonly wallMs: number
  /** Whether a directory came into being with a key of the change, and may go with it. */
  readonly isByProduct: (directory: Node) => boolean
}

/** @returns the plan, or a directory that would have to go and has been filled since. */
export function planRevert(
  stories: ReadonlyMap<string, KeyStory>,
  options: PlanOptions,
): RevertPlan | { filled: string } {
  const { tree, wallMs } = options
  const differing = [...stories].filter(([key, { before }]) => !holds(tree.find(key), before))
  const going = differing.filter(([key, { before }]) => isInTheWay(tree.find(key), before)).map(([key]) => key)
  const deletes = deletesOf(new Set(going), stories, options)
  if ('filled' in deletes) return deletes
  const sets = differing
    .flatMap(([key, { before }]) => (before === undefined ? [] : [setOf(key, before, tree.find(key), wallMs)]))
    // Shapes last, as `muster apply` writes them.
    .sort((a, b) => Number(isShapeKey(a.path)) - Number(isShapeKey(b.path)) || (a.path < b.path ? -1 : 1))
  return {
    conditions: [...stories.keys()].map((key) => stillAsNow(key, tree.find(key))),
    changes: [...deletes, ...sets],
  }
}

/** What is inside a directory comes before it. */
function deletesOf(
  going: ReadonlySet<string>,
  stories: ReadonlyMap<string, KeyStory>,
  { tree, isByProduct }: PlanOptions,
): TransactionChange[] | { filled: string } {
  const candidates = new Set(going)
  for (const key of candidates) {
    const parent = parentPath(key)
    if (parent !== ROOT && !stories.has(parent) && isByProduct(tree.find(parent) as Node)) candidates.add(parent)
  }
  const deletes: TransactionChange[] = []
  const goneFrom = new Map<string, number>()
  for (const path of [...candidates].sort().reverse()) {
    const { dir, children } = tree.find(path) as Node
    if ((children?.size ?? 0) > (goneFrom.get(path) ?? 0)) {
      if (going.has(path)) return { filled: path }
      continue
    }
    deletes.push({ kind: 'delete', path, dir, recursive: false })
    goneFrom.set(parentPath(path), (goneFrom.get(parentPath(path)) ?? 0) + 1)
  }
  return deletes
}

function setOf(path: string, { value, ttlSeconds }: Content, now: Node | undefined, wallMs: number): TransactionChange {
  const ttl = ttlSeconds === undefined ? undefined : makeTtl(Math.max(1, ttlSeconds), wallMs)
  if (value === undefined && now?.dir === true) return { kind: 'update', path, value: '', ttl, refresh: false }
  return { kind: 'set', path, value: value ?? '', dir: value === undefined, ttl, refresh: false }
}

function stillAsNow(path: string, node: Node | undefined): KeyCondition {
  const prevIndex = node && visibleModifiedIndex(node)
  return { path, prevExist: node !== undefined, prevIndex, prevValue: undefined, unchangedSince: undefined }
}

/** A file is written over, whatever takes its place. */
function isInTheWay(node: Node | undefined, wanted: Content | undefined): boolean {
  return node !== undefined && (wanted === undefined || (node.dir && wanted.value !== undefined))
}

function holds(node: Node | undefined, content: Content | undefined): boolean {
  if (node === undefined || content === undefined) return node === undefined && content === undefined
  return node.value === content.value && (node.deadlineMs === 0) === (content.ttlSeconds === undefined)
}

function contentOf({ value, expirationMs, ttlSeconds }: NodeView): Content {
  return { value, ttlSeconds: expirationMs === undefined ? undefined : ttlSeconds }
}
