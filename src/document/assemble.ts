/**
 * From keys and shapes back to the document.
 *
 * The keys are the truth, since any client may have changed them. What a shape names and the store lacks is left out. What only the store has
 * comes last, as text.
 */
import { below, collection, type DocumentNode, isCollection, type KeyValues, parentOf, scalar } from './node.ts'
import { typeThatFits } from './scalars.ts'
import { type Shapes, shapeAt } from './shape.ts'

type Growing = { -readonly [Field in keyof DocumentNode]: DocumentNode[Field] }

/** @param keys Those at and below the path. Only empty directories have to be among them. */
export function assemble(path: string, keys: KeyValues, shapes: Shapes): DocumentNode {
  return new Assembly(keys, shapes).build(path, '', shapeAt(shapes, path))
}

class Assembly {
  readonly #keys: KeyValues
  readonly #shapes: Shapes
  /** The paths in each directory that has any. */
  readonly #inside = new Map<string, Set<string>>()
  /** Paths that have their place in the document. */
  readonly #used = new Set<string>()

  constructor(keys: KeyValues, shapes: Shapes) {
    this.#keys = keys
    this.#shapes = shapes
    for (const key of keys.keys()) {
      for (let path = key; path !== '/'; path = parentOf(path)) {
        const siblings = this.#inside.get(parentOf(path)) ?? new Set()
        if (siblings.has(path)) break
        this.#inside.set(parentOf(path), siblings.add(path))
      }
    }
  }

  /** In two passes, because a name with a slash may claim a key in the directory of another name. */
  build(path: string, name: string, shape: DocumentNode | undefined): DocumentNode {
    const open: [string, Growing][] = []
    const top = this.#fill(path, shape ?? scalar(name, 'text', ''), open)
    for (const [directory, node] of open) this.#complete(directory, node)
    return top ?? collection(name, 'map', [])
  }

  #fill(path: string, shape: DocumentNode, open: [string, Growing][]): DocumentNode | undefined {
    const text = this.#keys.get(path)
    const isThere = this.#keys.has(path) || this.#inside.has(path)
    if (!isThere || (text !== undefined && this.#used.has(path))) return undefined
    this.#used.add(path)
    const own = this.#shapes.get(path) ?? shape
    if (text !== undefined) return { ...shape, type: typeThatFits(own.type, text), text, children: [] }
    const children = own.children.flatMap((child) => this.#fill(below(path, child.key), child, open) ?? [])
    const node: Growing = { ...shape, type: isCollection(own) ? own.type : 'map', text: '', children }
    open.push([path, node])
    return node
  }

  #complete(directory: string, node: Growing): void {
    const children = [...node.children]
    const names = new Set(children.map(({ name }) => name))
    for (const path of [...(this.#inside.get(directory) ?? [])].sort()) {
      if (this.#used.has(path)) continue
      const child = this.build(path, path.slice(path.lastIndexOf('/') + 1), undefined)
      // Such a directory is only the way to names with a slash.
      if (child.children.length === 0 && this.#inside.has(path)) continue
      let { name } = child
      while (names.has(name)) name += '~'
      names.add(name)
      children.push({ ...child, name })
    }
    if (children.some(({ key }) => !/^\d+$/.test(key))) node.type = 'map'
    node.children = node.type === 'list' ? children.sort((a, b) => Number(a.key) - Number(b.key)) : children
  }
}
