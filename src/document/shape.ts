/**
 * Encodes and decodes a document's shape: the lists, order, types and names that plain keys cannot express.
 *
 * The shape is one hidden key in the document's directory. Any client with write access can store anything there, so an invalid shape is
 * ignored.
 */
import {
  childrenByName,
  DEPTH_MAX,
  type DocumentNode,
  isWithin,
  joinKey,
  NODE_TYPES,
  type NodeType,
  selfAndAncestors,
  walk,
} from './node.ts'

export const SHAPE_NAME = '_muster_shape'

/** Shapes by the directory that they describe. */
export type Shapes = ReadonlyMap<string, DocumentNode>

type ShapeRow = readonly [
  name: string,
  type: NodeType,
  children?: readonly ShapeRow[],
  key?: string,
  isNameBare?: boolean,
]

/** Matches the maximum key length that a member accepts. */
const PATH_CHARS_MAX = 4096

export function shapeKey(directory: string): string {
  return joinKey(directory, SHAPE_NAME)
}

export function isShapeKey(path: string): boolean {
  return path.endsWith(`/${SHAPE_NAME}`)
}

export function encodeShape(top: DocumentNode): string {
  return JSON.stringify({ format: 1, top: rowOf({ ...top, name: '', key: '', isNameBare: false }) })
}

function rowOf({ name, type, children, key, isNameBare }: DocumentNode): ShapeRow {
  if (key !== name || isNameBare) return [name, type, children.map(rowOf), key, isNameBare]
  return children.length > 0 ? [name, type, children.map(rowOf)] : [name, type]
}

/** Tells without decoding whether a shape from `encodeShape` can describe a `{}`. An odd name may cause a false positive. */
export function mayHaveEmptyMap(text: string | undefined): boolean {
  return text !== undefined && /,"map"(?:,\[)?\]/.test(text)
}

export function decodeShape(text: string | undefined): DocumentNode | undefined {
  if (text === undefined) return undefined
  try {
    const { format, top } = JSON.parse(text)
    return format === 1 ? nodeOf(top, 0, 0) : undefined
  } catch {
    return undefined
  }
}

function nodeOf([name, type, rows = [], key = name, isNameBare]: ShapeRow, depth: number, chars: number): DocumentNode {
  const hasValidName = typeof name === 'string' && typeof key === 'string' && (depth === 0 || isValidRelativeKey(key))
  if (!hasValidName || !NODE_TYPES.includes(type) || depth > DEPTH_MAX || chars + key.length > PATH_CHARS_MAX)
    throw new RangeError('no shape')
  const children = rows.map((row) => nodeOf(row, depth + 1, chars + key.length))
  return { name, key, isNameBare: isNameBare === true, type, text: '', children }
}

/** Whether `key` is a valid path for a node, relative to its parent. */
export function isValidRelativeKey(key: string): boolean {
  return key.isWellFormed() && key.split('/').every((part) => !['', '.', '..', SHAPE_NAME].includes(part))
}

/** The node for a path, from the nearest enclosing shape that contains it. */
export function shapeAt(shapes: Shapes, path: string): DocumentNode | undefined {
  for (const directory of selfAndAncestors(path)) {
    const shape = shapes.get(directory)
    const found = shape && nodeAt(shape, directory, path)
    if (found !== undefined) return found
  }
  return undefined
}

export function nodeAt(node: DocumentNode, nodePath: string, path: string): DocumentNode | undefined {
  if (nodePath === path) return node
  for (const child of isWithin(nodePath, path) ? node.children : []) {
    const found = nodeAt(child, joinKey(nodePath, child.key), path)
    if (found !== undefined) return found
  }
  return undefined
}

/** The paths in a document whose last segment begins with `_`. Listings omit them, so each must be fetched separately. */
export function* hiddenPaths(top: DocumentNode, directory: string): Generator<string, void, void> {
  for (const [path, node] of walk(top, directory)) {
    if (node === top) continue
    for (const found of node.key.matchAll(/(^|\/)_[^/]*/g))
      yield path.slice(0, path.length - node.key.length + found.index + found[0].length)
  }
}

/** The paths of the `{}` inside a document. */
export function* emptyMapPaths(top: DocumentNode, directory: string): Generator<string, void, void> {
  for (const [path, node] of walk(top, directory)) {
    if (node !== top && node.type === 'map' && node.children.length === 0) yield path
  }
}

/** Undoes the change from `before` to `after` in the shape `current`. */
export function revertedShape(
  before: DocumentNode | undefined,
  after: DocumentNode | undefined,
  current: DocumentNode | undefined,
): DocumentNode | undefined {
  const isSame = (a?: DocumentNode, b?: DocumentNode): boolean => a?.type === b?.type && a?.key === b?.key
  if (before === undefined || !isSame(after, current)) return current
  if (after === undefined || current === undefined || !isSame(before, after)) return before
  const changed = childrenByName(after)
  const children = childrenByName(current)
  for (const child of before.children) {
    const reverted = revertedShape(child, changed.get(child.name), children.get(child.name))
    if (reverted !== undefined) children.set(child.name, reverted)
  }
  return { ...current, children: [...children.values()] }
}

/** The paths that are in both shapes with different types. Their keys may be unchanged, since `1` and `"1"` are stored alike. */
export function* retypedPaths(
  before: DocumentNode | undefined,
  after: DocumentNode | undefined,
  path: string,
): Generator<string, void, void> {
  if (before === undefined || after === undefined) return
  if (before.type !== after.type) yield path
  const old = childrenByName(before)
  for (const child of after.children) yield* retypedPaths(old.get(child.name), child, joinKey(path, child.key))
}
