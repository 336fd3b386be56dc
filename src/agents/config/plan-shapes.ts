/**
 * What applying a file does to the shapes in the store.
 *
 * Owns: keeping what the file does not mention, and that documents which lie inside each other say the same of the keys that they share.
 */
import type { TxnChange } from '../../client/keys/changes.ts'
import type { StoredDocument } from '../../client/keys/document.ts'
import { assemble } from '../../document/assemble.ts'
import {
  byName,
  type DocumentNode,
  isCollection,
  isWithin,
  joinKey,
  type KeyValues,
  mapTree,
  walk,
} from '../../document/node.ts'
import { formatScalar } from '../../document/scalars.ts'
import { encodeShape, hiddenPaths, nodeAt, type Shapes, shapeAt, shapeKey } from '../../document/shape.ts'
import type { Wanted } from './source.ts'

/** The nodes of a document, by the paths of their keys. */
export type Nodes = ReadonlyMap<string, DocumentNode>

export interface ShapePlan {
  readonly changes: readonly TxnChange[]
  /** What changes although no value says so, by path. */
  readonly remarks: ReadonlyMap<string, string>
}

const TYPE_WORDS: Readonly<Record<string, string>> = { bare: 'unquoted text' }

/** A value that the file spells as an export would is no change: JSON has to write YAML's `~` as `null`. */
export function keepSpellings(wanted: Wanted, present: Nodes): Wanted {
  const { prefix, format } = wanted
  if (wanted.document === undefined) return wanted
  const keys = new Map(wanted.keys)
  const document = mapTree(wanted.document, prefix, (given, path) => {
    const old = present.get(path)
    if (old === undefined) return given
    const node = format === 'yaml' || old.name !== given.name ? given : { ...given, isNameBare: old.isNameBare }
    const { type, text } = formatScalar(old, format)
    if (isCollection(old) || type !== node.type || text !== node.text) return node
    keys.set(path, { value: old.text })
    return { ...node, type: old.type, text: old.text }
  })
  return { ...wanted, keys, document: document as DocumentNode }
}

export interface Outcome {
  /** The prefix and its keys without a TTL, once the file is applied. */
  readonly keys: KeyValues
  readonly changesKeys: boolean
  readonly prune: boolean
}

export function planShapes(wanted: Wanted, stored: StoredDocument, outcome: Outcome): ShapePlan {
  const { prefix, document } = wanted
  const shapes = shapesAfter(wanted, stored.shapes, outcome)
  const remarks = remarksOn(prefix, outcome.keys, stored.shapes, shapes)
  const known = new Set([...stored.shapes].flatMap(([directory, shape]) => [...hiddenPaths(shape, directory)]))
  for (const path of document === undefined ? [] : hiddenPaths(document, prefix))
    if (!known.has(path)) remarks.set(path, 'now a part of the document')
  if (remarks.size === 0 && !outcome.changesKeys) return { changes: [], remarks }
  const changes = [...new Set([...shapes.keys(), ...stored.shapes.keys()])].flatMap((directory): TxnChange[] => {
    const [before, value] = [stored.shapes.get(directory), shapes.get(directory)].map((one) => one && encodeShape(one))
    // A dump may bring its own.
    if (before === value || wanted.keys.has(shapeKey(directory))) return []
    return [
      value === undefined
        ? { action: 'delete', key: shapeKey(directory) }
        : { action: 'set', key: shapeKey(directory), value },
    ]
  })
  return { changes, remarks }
}

function shapesAfter({ prefix, document }: Wanted, before: Shapes, { keys, prune }: Outcome): Shapes {
  const shapes = new Map(
    [...before].filter(([path]) => !isWithin(prefix, path) || (keys.has(path) && keys.get(path) === undefined)),
  )
  if (document === undefined) return shapes
  const given = new Map(walk(document, prefix))
  for (const directory of new Set([prefix, ...shapes.keys()])) {
    const node = given.get(directory)
    if (node === undefined) continue
    const old = prune ? undefined : shapeAt(before, directory)
    shapes.set(directory, old === undefined ? node : combined(old, node, directory, keys))
  }
  const { type, children } = shapes.get(prefix) as DocumentNode
  for (const [directory, outer] of before) {
    if (isWithin(prefix, directory) || nodeAt(outer, directory, prefix) === undefined) continue
    const grafted = mapTree(outer, directory, (node, path) => (path === prefix ? { ...node, type, children } : node))
    shapes.set(directory, grafted as DocumentNode)
  }
  return shapes
}

/** The file's shape, and the old one for the keys that stay beside it. */
function combined(old: DocumentNode, given: DocumentNode, directory: string, keys: KeyValues): DocumentNode {
  const known = new Map(walk(old, directory))
  const own = byName(given)
  // A flat file that sets `db/host` means the `host` in `db`, if the document has one.
  const isPath = (node: DocumentNode, path: string): boolean =>
    !isCollection(node) &&
    node.key.includes('/') &&
    known.get(path)?.name.includes('/') === false &&
    own.has(node.name) &&
    path === joinKey(directory, node.key)
  const named = mapTree(given, directory, (node, path) => (isPath(node, path) ? undefined : node)) as DocumentNode
  const claims = new Map(walk(named, directory))
  const staying = mapTree(old, directory, (node, path) => {
    const isRenamed = path !== directory && node.children.length === 0 && (claims.get(path) ?? node).name !== node.name
    return keys.has(path) && !isRenamed ? node : undefined
  })
  return interleaved(staying, named)
}

/** The file orders its own names, and the others keep their places. So two files for one prefix do not keep undoing each other's order. */
function interleaved(old: DocumentNode | undefined, given: DocumentNode): DocumentNode {
  if (old?.type !== 'map' || given.type !== 'map') return given
  const [before, now] = [byName(old), byName(given)]
  const own = given.children.map((child) => interleaved(before.get(child.name), child)).values()
  const children = old.children.map((child) => (now.has(child.name) ? (own.next().value as DocumentNode) : child))
  return { ...given, children: [...children, ...own] }
}

/** Compares what the same keys come to with the old shapes and with the new ones. */
function remarksOn(prefix: string, keys: KeyValues, before: Shapes, after: Shapes): Map<string, string> {
  const remarks = new Map<string, string>()
  const nodesWith = (shapes: Shapes): Nodes => new Map(walk(assemble(prefix, keys, shapes), prefix))
  const [old, now] = [nodesWith(before), nodesWith(after)]
  const names = ({ children }: DocumentNode): string =>
    JSON.stringify(children.map((one) => [one.name, one.isNameBare]))
  for (const [path, node] of now) {
    const was = old.get(path) ?? node
    if (was.type !== node.type) remarks.set(path, [was, node].map(({ type }) => TYPE_WORDS[type] ?? type).join(' -> '))
    else if (names(was) !== names(node)) remarks.set(path, 'the order or the spelling of its names')
  }
  return remarks
}
