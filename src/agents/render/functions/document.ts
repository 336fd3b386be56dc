/**
 * The template function `document`. It returns the keys below a path with the lists, order and types of the file that `muster apply`
 * stored. Those are recorded in a hidden key, the document's shape.
 */
import { assembleDocument } from '../../../document/assemble.ts'
import { type DocumentNode, isCollection, isWithin, parentOf, selfAndAncestors, walk } from '../../../document/node.ts'
import { scalarValue } from '../../../document/scalars.ts'
import { decodeShape, isShapeKey } from '../../../document/shape.ts'
import { CHAR_BYTES, type RenderBudget, type RenderCost } from '../template/budget.ts'
import { FunctionError } from '../template/errors.ts'
import type { TemplateFunction } from '../template/functions.ts'
import { detachString } from '../template/text-builder.ts'
import { Numeral, OrderedMap, type Value } from '../template/values.ts'
import { cleanPath } from './glob.ts'
import { KeyView, type ReadListener } from './key-view.ts'

export interface DocumentScope {
  /** The `keys` of the resource. Shapes are available at and above these paths. */
  readonly followed: readonly string[]
  /** Keys with a TTL, which belong to no document. */
  expiring(): ReadonlySet<string>
}

/** The cost of one node, excluding its path: in a document, and in the index. */
const ASSEMBLED_NODE_COST: RenderCost = { steps: 20, bytes: 300 }
const INDEXED_NODE_COST: RenderCost = { steps: 10, bytes: 100 }

/** Built once, so that the cost of a document depends only on its own keys. */
interface DocumentIndex {
  /** An undefined value marks a directory. */
  readonly keys: KeyView<string | undefined>
  /** Keyed by the directory that each shape describes. */
  readonly shapes: KeyView<DocumentNode>
  /** For each path, its node in the nearest shape. */
  readonly shapeNodes: ReadonlyMap<string, DocumentNode>
}

/** The document nodes of maps and lists, so that `toJSON` and `toYAML` can spell each value as the file did. */
const SOURCES = new WeakMap<object, DocumentNode>()

export function sourceOf(value: Value): DocumentNode | undefined {
  return typeof value === 'object' && value !== null ? SOURCES.get(value) : undefined
}

export function documentFunction(
  values: ReadonlyMap<string, string>,
  scope: DocumentScope | undefined,
  missingIsEmpty: boolean,
  onRead?: ReadListener,
): TemplateFunction {
  const cache = new Map<string, Value>()
  let index: DocumentIndex | undefined
  const buildDocument = (path: string, budget: RenderBudget): Value => {
    index ??= buildIndex(values, scope?.expiring(), budget, onRead)
    const { shapes, shapeNodes } = index
    const keys = index.keys.subtreeAt(path, budget)
    budget.spend(scope?.followed.length ?? 0)
    const isFollowed = scope?.followed.some((one) => isWithin(path, one)) ?? true
    if (keys.size === 0 && !isFollowed && !missingIsEmpty) throw new FunctionError(`key does not exist: ${path}`)
    const isInDocument =
      keys.get(path) !== undefined && selfAndAncestors(path).some((one) => shapes.get(one) !== undefined)
    const shapeNode = shapeNodes.get(path)
    if (keys.size > 0 && !isFollowed && !isInDocument && shapeNode === undefined)
      throw new FunctionError(`the lists and types of ${path} are not known: add it to the keys of the resource`)
    chargeNodes(path, keys.keys(), budget)
    const inside = shapes.subtreeAt(path, budget)
    return valueFrom(assembleDocument(path, keys, shapeNode === undefined ? inside : inside.set(path, shapeNode)))
  }
  const run: TemplateFunction['run'] = ([given], budget) => {
    const path = cleanPath(`/${String(given)}`)
    if (!cache.has(path)) cache.set(detachString(path), buildDocument(path, budget))
    return cache.get(path) as Value
  }
  return { parameters: ['string'], argumentCost: 'perCharacter', run }
}

/** The bytes are never freed, because documents and their index are kept for the whole run. */
function chargeNode(path: string, { steps, bytes }: RenderCost, budget: RenderBudget): void {
  budget.spend(steps)
  budget.chargeScan(4 * path.length)
  budget.holdBytes(bytes + CHAR_BYTES * path.length)
}

/** Charges one node for the path, for each key, and for each directory between them. @param keys Must be sorted. */
function chargeNodes(path: string, keys: Iterable<string>, budget: RenderBudget): void {
  chargeNode(path, ASSEMBLED_NODE_COST, budget)
  let before = path
  for (const key of keys) {
    for (let at = key; !isWithin(at, before); at = parentOf(at)) chargeNode(at, ASSEMBLED_NODE_COST, budget)
    before = key
  }
}

function buildIndex(
  values: ReadonlyMap<string, string>,
  expiring: ReadonlySet<string> | undefined,
  budget: RenderBudget,
  onRead: ReadListener | undefined,
): DocumentIndex {
  const keys = new Map<string, string | undefined>()
  const shapes = new Map<string, DocumentNode>()
  for (const [key, value] of values) {
    const shape = isShapeKey(key) ? decodeShape(value) : undefined
    if (shape !== undefined) shapes.set(parentOf(key), shape)
    else if (isShapeKey(key))
      throw new FunctionError('lists and types are not known: there are too many keys for one stream')
    else if (expiring?.has(key) !== true) keys.set(key, value)
  }
  const shapeNodes = new Map<string, DocumentNode>()
  for (const [directory, shape] of [...shapes].sort(([a], [b]) => b.length - a.length)) {
    for (const [key, node] of walk(shape, directory)) {
      chargeNode(key, INDEXED_NODE_COST, budget)
      if (!shapeNodes.has(key)) shapeNodes.set(key, node)
      // Templates receive no directories, so empty ones are taken from the shapes.
      if (isCollection(node) && !values.has(key)) keys.set(key, undefined)
    }
  }
  return { keys: new KeyView(keys, onRead), shapes: new KeyView(shapes), shapeNodes }
}

function valueFrom(node: DocumentNode): Value {
  if (node.type === 'number') return new Numeral(node.text)
  if (!isCollection(node)) return scalarValue(node)
  const { type, children } = node
  const value =
    type === 'list' ? children.map(valueFrom) : new OrderedMap(children.map((child) => [child.name, valueFrom(child)]))
  SOURCES.set(value, node)
  return value
}
