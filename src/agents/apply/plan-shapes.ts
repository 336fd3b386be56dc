/**
 * Plans the changes to shapes when a file is applied. A shape is the hidden key that records a document's lists, order and types.
 *
 * Parts of a shape that the file does not mention are kept. The shapes of nested documents stay consistent for the keys that they share.
 */
import type { TxnChange } from '../../client/keys/changes.ts'
import type { StoredDocument } from '../../client/keys/document.ts'
import { assembleDocument } from '../../document/assemble.ts'
import {
  childrenByName,
  type DocumentNode,
  isCollection,
  isWithin,
  joinKey,
  type KeyValues,
  mapTree,
  parentOf,
  walk,
} from '../../document/node.ts'
import { formatScalar } from '../../document/scalars.ts'
import {
  emptyMapPaths,
  encodeShape,
  hiddenPaths,
  nodeAt,
  type Shapes,
  shapeAt,
  shapeKey,
} from '../../document/shape.ts'
import type { DesiredKeys } from './source.ts'

/** The nodes of a document, by the paths of their keys. */
export type NodesByPath = ReadonlyMap<string, DocumentNode>

export interface ShapePlan {
  readonly changes: readonly TxnChange[]
  /** Describes, by path, the changes that are not visible in any value. */
  readonly remarks: ReadonlyMap<string, string>
}

const TYPE_LABELS: Readonly<Record<string, string>> = { bare: 'unquoted text' }

/** A value that the file spells as an export would spell it is not a change. For example, JSON has to write YAML's `~` as `null`. */
export function keepSpellings(desired: DesiredKeys, storedNodes: NodesByPath): DesiredKeys {
  const { prefix, format } = desired
  if (desired.document === undefined) return desired
  const keys = new Map(desired.keys)
  const document = mapTree(desired.document, prefix, (given, path) => {
    const old = storedNodes.get(path)
    if (old === undefined) return given
    const node = format === 'yaml' || old.name !== given.name ? given : { ...given, isNameBare: old.isNameBare }
    const { type, text } = formatScalar(old, format)
    if (isCollection(old) || type !== node.type || text !== node.text) return node
    keys.set(path, { value: old.text })
    return { ...node, type: old.type, text: old.text }
  })
  return { ...desired, keys, document: document as DocumentNode }
}

export interface KeyPlan {
  /** The prefix and its keys without a TTL, after the file is applied. */
  readonly keys: KeyValues
  /** Whether applying the file adds, changes or removes any key. */
  readonly changesKeys: boolean
  /** Whether keys that only the store has are removed. */
  readonly prune: boolean
}

export function planShapes(desired: DesiredKeys, stored: StoredDocument, keyPlan: KeyPlan): ShapePlan {
  const { prefix, document } = desired
  const shapes = shapesAfter(desired, stored.shapes, keyPlan)
  const remarks = describeShapeChanges(prefix, keyPlan.keys, stored.shapes, shapes)
  const known = new Set([...stored.shapes].flatMap(([directory, shape]) => [...hiddenPaths(shape, directory)]))
  for (const path of document === undefined ? [] : hiddenPaths(document, prefix))
    if (!known.has(path)) remarks.set(path, 'now a part of the document')
  for (const path of newEmptyMaps(desired, stored)) remarks.set(path, remarks.get(path) ?? 'now a part of the document')
  if (remarks.size === 0 && !keyPlan.changesKeys) return { changes: [], remarks }
  const changes = [...new Set([...shapes.keys(), ...stored.shapes.keys()])].flatMap((directory): TxnChange[] => {
    const [before, value] = [stored.shapes.get(directory), shapes.get(directory)].map((one) => one && encodeShape(one))
    // A dump may contain its own shape key.
    if (before === value || desired.keys.has(shapeKey(directory))) return []
    return [
      value === undefined
        ? { action: 'delete', key: shapeKey(directory) }
        : { action: 'set', key: shapeKey(directory), value },
    ]
  })
  return { changes, remarks }
}

/**
 * Returns the empty directories of the store that only the file has as `{}`. Their keys do not change, but Consul's API lists them only
 * once a shape says so.
 */
function newEmptyMaps({ prefix, document }: DesiredKeys, { keys, shapes }: StoredDocument): readonly string[] {
  // An export of plain keys has every empty directory as `{}`, and applying it must change nothing.
  if (document === undefined || shapeAt(shapes, prefix) === undefined) return []
  const known = new Set([...shapes].flatMap(([directory, shape]) => [...emptyMapPaths(shape, directory)]))
  const parents = new Set([...keys.keys()].map(parentOf))
  return [...emptyMapPaths(document, prefix)].filter((path) => keys.has(path) && !parents.has(path) && !known.has(path))
}

function shapesAfter({ prefix, document }: DesiredKeys, before: Shapes, { keys, prune }: KeyPlan): Shapes {
  const shapes = new Map(
    [...before].filter(([path]) => !isWithin(prefix, path) || (keys.has(path) && keys.get(path) === undefined)),
  )
  if (document === undefined) return shapes
  const given = new Map(walk(document, prefix))
  for (const directory of new Set([prefix, ...shapes.keys()])) {
    const node = given.get(directory)
    if (node === undefined) continue
    const old = prune ? undefined : shapeAt(before, directory)
    shapes.set(directory, old === undefined ? node : mergeShapes(old, node, directory, keys))
  }
  const { type, children } = shapes.get(prefix) as DocumentNode
  for (const [directory, outer] of before) {
    if (isWithin(prefix, directory) || nodeAt(outer, directory, prefix) === undefined) continue
    const grafted = mapTree(outer, directory, (node, path) => (path === prefix ? { ...node, type, children } : node))
    shapes.set(directory, grafted as DocumentNode)
  }
  return shapes
}

/** Merges the file's shape with the old shape of the keys that the file does not replace. */
function mergeShapes(old: DocumentNode, given: DocumentNode, directory: string, keys: KeyValues): DocumentNode {
  const known = new Map(walk(old, directory))
  const fileChildren = childrenByName(given)
  // In a flat file, `db/host` refers to `host` inside `db`, if the document has such a node.
  const isPath = (node: DocumentNode, path: string): boolean =>
    !isCollection(node) &&
    node.key.includes('/') &&
    known.get(path)?.name.includes('/') === false &&
    fileChildren.has(node.name) &&
    path === joinKey(directory, node.key)
  const withoutPathNames = mapTree(given, directory, (node, path) =>
    isPath(node, path) ? undefined : node,
  ) as DocumentNode
  const newNodes = new Map(walk(withoutPathNames, directory))
  const retained = mapTree(old, directory, (node, path) => {
    const isRenamed =
      path !== directory && node.children.length === 0 && (newNodes.get(path) ?? node).name !== node.name
    return keys.has(path) && !isRenamed ? node : undefined
  })
  return mergeOrder(retained, withoutPathNames)
}

/**
 * The file determines the order of its own names, and other names keep their positions. So two files for one prefix do not keep undoing
 * each other's order.
 */
function mergeOrder(old: DocumentNode | undefined, given: DocumentNode): DocumentNode {
  if (old?.type !== 'map' || given.type !== 'map') return given
  const before = childrenByName(old)
  const now = childrenByName(given)
  const fileChildren = given.children.map((child) => mergeOrder(before.get(child.name), child)).values()
  const children = old.children.map((child) =>
    now.has(child.name) ? (fileChildren.next().value as DocumentNode) : child,
  )
  return { ...given, children: [...children, ...fileChildren] }
}

/** Compares the documents that the same keys form with the old shapes and with the new ones. */
function describeShapeChanges(prefix: string, keys: KeyValues, before: Shapes, after: Shapes): Map<string, string> {
  const remarks = new Map<string, string>()
  const nodesWith = (shapes: Shapes): NodesByPath => new Map(walk(assembleDocument(prefix, keys, shapes), prefix))
  const old = nodesWith(before)
  const now = nodesWith(after)
  const names = ({ children }: DocumentNode): string =>
    JSON.stringify(children.map((one) => [one.name, one.isNameBare]))
  for (const [path, node] of now) {
    const was = old.get(path) ?? node
    if (was.type !== node.type) remarks.set(path, [was, node].map(({ type }) => TYPE_LABELS[type] ?? type).join(' -> '))
    else if (names(was) !== names(node)) remarks.set(path, 'the order or the spelling of its names')
  }
  return remarks
}
