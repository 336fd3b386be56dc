/**
 * What plain keys cannot say of a document: lists, order, types and names. It is one hidden key in the document's directory.
 *
 * Owns: that key's format. Anybody who may write there can put anything into it, so what is no shape counts as none.
 */
import { below, byName, DEPTH_MAX, type DocumentNode, isWithin, type NodeType, TYPES, upFrom, walk } from './node.ts'

const SHAPE_NAME = '_muster_shape'

/** By the directory that they describe. */
export type Shapes = ReadonlyMap<string, DocumentNode>

type Row = readonly [name: string, type: NodeType, children?: readonly Row[], key?: string, isNameBare?: boolean]

/** As long as a member lets a key be. */
const PATH_CHARS_MAX = 4096

export function shapeKey(directory: string): string {
  return below(directory, SHAPE_NAME)
}

export function isShapeKey(path: string): boolean {
  return path.endsWith(`/${SHAPE_NAME}`)
}

export function encodeShape(top: DocumentNode): string {
  return JSON.stringify({ format: 1, top: rowOf({ ...top, name: '', key: '', isNameBare: false }) })
}

function rowOf({ name, type, children, key, isNameBare }: DocumentNode): Row {
  if (key !== name || isNameBare) return [name, type, children.map(rowOf), key, isNameBare]
  return children.length > 0 ? [name, type, children.map(rowOf)] : [name, type]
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

function nodeOf([name, type, rows = [], key = name, isNameBare]: Row, depth: number, chars: number): DocumentNode {
  const isNamed = typeof name === 'string' && typeof key === 'string' && (depth === 0 || isKey(key))
  if (!isNamed || !TYPES.includes(type) || depth > DEPTH_MAX || chars + key.length > PATH_CHARS_MAX)
    throw new RangeError('no shape')
  const children = rows.map((row) => nodeOf(row, depth + 1, chars + key.length))
  return { name, key, isNameBare: isNameBare === true, type, text: '', children }
}

/** Whether a node may have this path below its parent. */
export function isKey(key: string): boolean {
  return key.isWellFormed() && key.split('/').every((part) => !['', '.', '..', SHAPE_NAME].includes(part))
}

/** What the nearest shape that knows a path says of it. */
export function shapeAt(shapes: Shapes, path: string): DocumentNode | undefined {
  for (const directory of upFrom(path)) {
    const shape = shapes.get(directory)
    const found = shape && nodeAt(shape, directory, path)
    if (found !== undefined) return found
  }
  return undefined
}

export function nodeAt(node: DocumentNode, own: string, path: string): DocumentNode | undefined {
  if (own === path) return node
  for (const child of isWithin(own, path) ? node.children : []) {
    const found = nodeAt(child, below(own, child.key), path)
    if (found !== undefined) return found
  }
  return undefined
}

/** The paths of a document whose last name begins with `_`. No listing shows them, so each has to be asked for. */
export function* hiddenPaths(top: DocumentNode, directory: string): Generator<string, void, void> {
  for (const [path, node] of walk(top, directory)) {
    if (node === top) continue
    for (const found of node.key.matchAll(/(^|\/)_[^/]*/g))
      yield path.slice(0, path.length - node.key.length + found.index + found[0].length)
  }
}

/** `now` without what the change from `before` to `after` did to it. */
export function revertedShape(
  before: DocumentNode | undefined,
  after: DocumentNode | undefined,
  now: DocumentNode | undefined,
): DocumentNode | undefined {
  const isSame = (a?: DocumentNode, b?: DocumentNode): boolean => a?.type === b?.type && a?.key === b?.key
  if (before === undefined || !isSame(after, now)) return now
  if (after === undefined || now === undefined || !isSame(before, after)) return before
  const [changed, children] = [byName(after), byName(now)]
  for (const child of before.children) {
    const reverted = revertedShape(child, changed.get(child.name), children.get(child.name))
    if (reverted !== undefined) children.set(child.name, reverted)
  }
  return { ...now, children: [...children.values()] }
}

/** The paths that both shapes have, with different types. No key has to change for that: `1` and `"1"` are stored alike. */
export function* retypedPaths(
  before: DocumentNode | undefined,
  after: DocumentNode | undefined,
  path: string,
): Generator<string, void, void> {
  if (before === undefined || after === undefined) return
  if (before.type !== after.type) yield path
  const old = byName(before)
  for (const child of after.children) yield* retypedPaths(old.get(child.name), child, below(path, child.key))
}
