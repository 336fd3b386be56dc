/** The template function `document`: the keys below a path with the lists, order and types that `muster apply` was given. */
import { assemble } from '../../../document/assemble.ts'
import { type DocumentNode, isCollection, isWithin, parentOf, walk } from '../../../document/node.ts'
import { scalarValue } from '../../../document/scalars.ts'
import { decodeShape, isShapeKey, shapeAt } from '../../../document/shape.ts'
import { FunctionError } from '../template/errors.ts'
import type { TemplateFunction } from '../template/functions.ts'
import { Numeral, OrderedMap, type Value } from '../template/values.ts'
import { cleanPath } from './glob.ts'

export interface DocumentScope {
  /** The `keys` of the resource. Shapes are known at them and above them. */
  readonly followed: readonly string[]
  /** Keys with a TTL, which belong to no document. */
  expiring(): ReadonlySet<string>
}

/** The nodes behind maps and lists, so that `toJSON` and `toYAML` can spell each value as the file did. */
const SOURCES = new WeakMap<object, DocumentNode>()

export function sourceOf(value: Value): DocumentNode | undefined {
  return typeof value === 'object' && value !== null ? SOURCES.get(value) : undefined
}

export function documentFunction(
  values: ReadonlyMap<string, string>,
  scope: DocumentScope | undefined,
  missingIsEmpty: boolean,
): TemplateFunction {
  const made = new Map<string, Value>()
  let all: ReturnType<typeof keysAndShapes> | undefined
  const make = (path: string): Value => {
    all ??= keysAndShapes(values, scope?.expiring())
    const keys = new Map(all.keys.filter(([key]) => isWithin(path, key)))
    const isFollowed = scope?.followed.some((one) => isWithin(path, one)) ?? true
    if (keys.size === 0 && !isFollowed && !missingIsEmpty) throw new FunctionError(`key does not exist: ${path}`)
    const isInDocument =
      [...all.shapes.keys()].some((directory) => isWithin(directory, path)) && keys.get(path) !== undefined
    if (keys.size > 0 && !isFollowed && !isInDocument && shapeAt(all.shapes, path) === undefined)
      throw new FunctionError(`the lists and types of ${path} are not known: add it to the keys of the resource`)
    return valueFrom(assemble(path, keys, all.shapes))
  }
  const run: TemplateFunction['run'] = ([given]) => {
    const path = cleanPath(`/${String(given)}`)
    if (!made.has(path)) made.set(path, make(path))
    return made.get(path) as Value
  }
  return { parameters: ['string'], run }
}

function keysAndShapes(values: ReadonlyMap<string, string>, expiring: ReadonlySet<string> | undefined) {
  const keys: (readonly [string, string | undefined])[] = []
  const shapes = new Map<string, DocumentNode>()
  for (const [key, value] of values) {
    const shape = isShapeKey(key) ? decodeShape(value) : undefined
    if (shape !== undefined) shapes.set(parentOf(key), shape)
    else if (isShapeKey(key))
      throw new FunctionError('lists and types are not known: there are too many keys for one stream')
    else if (expiring?.has(key) !== true) keys.push([key, value])
  }
  // Templates get no directories. The shapes stand for the empty ones.
  for (const [directory, shape] of shapes)
    for (const [key, node] of walk(shape, directory))
      if (isCollection(node) && !values.has(key)) keys.push([key, undefined])
  return { keys, shapes }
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
