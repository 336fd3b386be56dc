/**
 * Finds the lists that a change has modified in documents (configuration files stored as keys), and checks that they have not changed
 * since. A document's shape is the hidden key that records which of its directories are lists.
 *
 * The keys of a list are positions, so a key may keep its value while another item moves into its place. Only a comparison of the complete
 * list shows that.
 */

import { type DocumentNode, joinKey, parentOf, selfAndAncestors } from '../../document/node.ts'
import { decodeShape, isShapeKey, retypedPaths, shapeKey } from '../../document/shape.ts'
import type { KeyCondition } from '../../store/commands/command.ts'
import { changesPermanentKey } from '../../store/events/event.ts'
import type { Node } from '../../store/tree/node.ts'
import type { HistorySearcher } from './history-searcher.ts'
import { type KeyLookup, type KeyTransition, SHAPE_CHARS_MAX } from './revert-plan.ts'

export interface PastChange {
  /** The content of each affected key before and after the change, by path. */
  readonly transitions: ReadonlyMap<string, KeyTransition>
  /** The store index of the change's last event. */
  readonly lastIndex: number
  readonly isTransaction: boolean
}

interface OldKey {
  /** Undefined for a directory. */
  readonly value: string | undefined
  readonly createdIndex?: number
}

/** For each key that changed after some index, its state at that index. Undefined if the key did not exist or had a TTL. */
type OldKeys = ReadonlyMap<string, OldKey | undefined>

/** Returns the lists that the change modified. For nested lists, only the outermost is returned. */
export async function findModifiedLists(
  change: PastChange,
  tree: KeyLookup,
  history: HistorySearcher,
): Promise<readonly string[]> {
  const { transitions, lastIndex, isTransaction } = change
  const decode = boundedDecoder()
  const touched = new Set<string>()
  for (const [key, { before, after }] of transitions) {
    const paths = isShapeKey(key) ? retypedPaths(decode(before?.value), decode(after?.value), parentOf(key)) : [key]
    for (const path of paths) for (let at = path; !touched.has(at); at = parentOf(at)) touched.add(at)
  }
  const oldShapes = await changedAfter(lastIndex, (key) => isShapeKey(key) && touched.has(parentOf(key)), history)
  const pathsWithShape = new Set<string>()
  const lists = new Set<string>()
  const visit = (node: DocumentNode | undefined, path: string): void => {
    if (node === undefined || !touched.has(path)) return
    pathsWithShape.add(path)
    if (node.type === 'list') lists.add(path)
    else for (const child of node.children) visit(child, joinKey(path, child.key))
  }
  for (const path of touched) {
    const key = shapeKey(path)
    for (const shape of [tree.find(key), oldShapes.get(key), transitions.get(key)?.before])
      visit(decode(shape?.value), path)
  }
  // A list may have no shape: `muster apply` omits it if the user may not write it, and old documents predate shapes.
  for (const path of isTransaction ? touched : [])
    if (!pathsWithShape.has(path) && isNumbered(path, tree)) lists.add(path)
  return [...lists].filter((list) => !selfAndAncestors(list).some((path) => path !== list && lists.has(path)))
}

export async function listItemsAtIndex(
  lists: readonly string[],
  index: number,
  history: HistorySearcher,
): Promise<OldKeys> {
  const listOf = listFinder(lists)
  return lists.length === 0
    ? new Map()
    : changedAfter(index, (key) => !isShapeKey(key) && listOf(key) !== undefined, history)
}

/**
 * Returns a list that differs from its state at `index`. Values are compared, not indexes, so that changes can be reverted one after
 * another.
 */
export function findChangedList(
  lists: readonly string[],
  index: number,
  old: OldKeys,
  tree: KeyLookup,
): string | undefined {
  const listOf = listFinder(lists)
  for (const [key, previous] of old) {
    const node = tree.find(key)
    const now = node?.deadlineMs === 0 ? node : undefined
    if ((now === undefined) !== (previous === undefined) || now?.value !== previous?.value) return listOf(key)
  }
  // After a purge of the history, only the key's own `modifiedIndex` shows that it was written.
  const pending = lists.flatMap((list) => tree.find(list) ?? [])
  for (let node: Node | undefined = pending.pop(); node !== undefined; node = pending.pop()) {
    if (node.deadlineMs !== 0 || isShapeKey(node.key)) continue
    if (!node.dir && node.modifiedIndex > index && !old.has(node.key)) return listOf(node.key)
    for (const child of node.children?.values() ?? []) pending.push(child)
  }
  return undefined
}

/** The lists do not overlap, so all of these conditions together visit each key at most once. */
export function listUnchangedCondition(path: string, index: number, tree: KeyLookup): KeyCondition {
  const prevExist = tree.find(path) !== undefined
  return { path, prevExist, prevIndex: undefined, prevValue: undefined, unchangedSince: prevExist ? index : undefined }
}

/** The search goes back in time, so the earliest change after `index` determines the result for each key. */
async function changedAfter(
  index: number,
  isRelevant: (key: string) => boolean,
  history: HistorySearcher,
): Promise<OldKeys> {
  const old = new Map<string, OldKey | undefined>()
  await history.search(Number.POSITIVE_INFINITY, (event) => {
    if (event.index <= index) return true
    if (!changesPermanentKey(event)) return false
    const { node, prevNode, metadata } = event
    // A directory can be created implicitly, without its own event.
    const wasThere = prevNode !== undefined && prevNode.createdIndex <= index && prevNode.expirationMs === undefined
    if (isRelevant(node.key)) old.set(node.key, wasThere ? prevNode : undefined)
    for (const removed of metadata?.removed ?? []) if (isRelevant(removed.key)) old.set(removed.key, removed)
    return false
  })
  return old
}

function listFinder(lists: readonly string[]): (key: string) => string | undefined {
  const all = new Set(lists)
  return (key) => selfAndAncestors(key).find((path) => all.has(path))
}

/** Whether the directory's children are named 0, 1 and so on, without a gap. */
function isNumbered(path: string, tree: KeyLookup): boolean {
  const size = tree.find(path)?.children?.size ?? 0
  for (let at = 0; at < size; at += 1) if (tree.find(joinKey(path, `${at}`)) === undefined) return false
  return size > 0
}

/** Returns a decoder that parses each text only once. Shapes beyond `SHAPE_CHARS_MAX` are treated as missing. */
function boundedDecoder(): typeof decodeShape {
  const decoded = new Map<string | undefined, DocumentNode | undefined>()
  let chars = 0
  return (text) => {
    if (!decoded.has(text)) {
      chars += text?.length ?? 0
      decoded.set(text, chars > SHAPE_CHARS_MAX ? undefined : decodeShape(text))
    }
    return decoded.get(text)
  }
}
