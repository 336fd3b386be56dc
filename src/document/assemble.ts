/**
 * Rebuilds a document (a YAML, JSON or TOML file stored as keys) from its keys and shapes. A shape records the lists, order and types that
 * plain keys cannot express.
 *
 * The keys take precedence, since any client may have changed them. A node that is in the shape but not in the store is left out. A key
 * that is only in the store is appended as text.
 */
import { collection, type DocumentNode, isCollection, joinKey, type KeyValues, parentOf, scalar } from './node.ts'
import { compatibleType } from './scalars.ts'
import { type Shapes, shapeAt } from './shape.ts'

type MutableNode = { -readonly [Field in keyof DocumentNode]: DocumentNode[Field] }

/** @param keys The keys at and below `path`. Directories may be omitted unless they are empty. */
export function assembleDocument(path: string, keys: KeyValues, shapes: Shapes): DocumentNode {
  return new DocumentAssembler(keys, shapes).build(path, '', shapeAt(shapes, path))
}

class DocumentAssembler {
  readonly #keys: KeyValues
  readonly #shapes: Shapes
  /** The child paths of each non-empty directory. */
  readonly #childPaths = new Map<string, Set<string>>()
  /** Paths that have already been placed in the document. */
  readonly #used = new Set<string>()

  constructor(keys: KeyValues, shapes: Shapes) {
    this.#keys = keys
    this.#shapes = shapes
    for (const key of keys.keys()) {
      for (let path = key; path !== '/'; path = parentOf(path)) {
        const siblings = this.#childPaths.get(parentOf(path)) ?? new Set()
        if (siblings.has(path)) break
        this.#childPaths.set(parentOf(path), siblings.add(path))
      }
    }
  }

  /** Uses two passes, because a name with a slash may claim a key inside another name's directory. */
  build(path: string, name: string, shape: DocumentNode | undefined): DocumentNode {
    const directories: [string, MutableNode][] = []
    const top = this.#buildFromShape(path, shape ?? scalar(name, 'text', ''), directories)
    for (const [directory, node] of directories) this.#addUnknownKeys(directory, node)
    return top ?? collection(name, 'map', [])
  }

  #buildFromShape(path: string, shape: DocumentNode, directories: [string, MutableNode][]): DocumentNode | undefined {
    const text = this.#keys.get(path)
    const exists = this.#keys.has(path) || this.#childPaths.has(path)
    if (!exists || (text !== undefined && this.#used.has(path))) return undefined
    this.#used.add(path)
    const effectiveShape = this.#shapes.get(path) ?? shape
    if (text !== undefined) return { ...shape, type: compatibleType(effectiveShape.type, text), text, children: [] }
    const children = effectiveShape.children.flatMap(
      (child) => this.#buildFromShape(joinKey(path, child.key), child, directories) ?? [],
    )
    const node: MutableNode = {
      ...shape,
      type: isCollection(effectiveShape) ? effectiveShape.type : 'map',
      text: '',
      children,
    }
    directories.push([path, node])
    return node
  }

  #addUnknownKeys(directory: string, node: MutableNode): void {
    const children = [...node.children]
    const names = new Set(children.map(({ name }) => name))
    for (const path of [...(this.#childPaths.get(directory) ?? [])].sort()) {
      if (this.#used.has(path)) continue
      const child = this.build(path, path.slice(path.lastIndexOf('/') + 1), undefined)
      // Skip a directory that exists only as the prefix of names with a slash.
      if (child.children.length === 0 && this.#childPaths.has(path)) continue
      let { name } = child
      while (names.has(name)) name += '~'
      names.add(name)
      children.push({ ...child, name })
    }
    if (children.some(({ key }) => !/^\d+$/.test(key))) node.type = 'map'
    node.children = node.type === 'list' ? children.sort((a, b) => Number(a.key) - Number(b.key)) : children
  }
}
