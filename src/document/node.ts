/** A document as a tree, whatever its format. Without the text of its values it is a shape. */

/** `bare` is text without quotes that some readers take for more: `no`, `0644`, a date. */
export const TYPES = ['map', 'list', 'text', 'number', 'boolean', 'null', 'bare'] as const
export type NodeType = (typeof TYPES)[number]

/** As deep as a member lets a key be. */
export const DEPTH_MAX = 256

export interface DocumentNode {
  /** In its map. An item of a list is named by its position. */
  readonly name: string
  /** Its path below the directory of its parent. For most nodes that is the name. */
  readonly key: string
  /** YAML has the name without quotes, although it looks like more than text: `on`, `404`. */
  readonly isNameBare: boolean
  readonly type: NodeType
  /** What its key holds: the value as it was written. */
  readonly text: string
  readonly children: readonly DocumentNode[]
}

/** Values by path. Undefined stands for a directory. */
export type KeyValues = ReadonlyMap<string, string | undefined>

const NONE: readonly DocumentNode[] = []

export function scalar(name: string, type: NodeType, text: string): DocumentNode {
  return { name, key: name, isNameBare: false, type, text, children: NONE }
}

export function collection(name: string, type: NodeType, children: readonly DocumentNode[]): DocumentNode {
  return { name, key: name, isNameBare: false, type, text: '', children }
}

export function isCollection({ type }: DocumentNode): boolean {
  return type === 'map' || type === 'list'
}

export function byName({ children }: DocumentNode): Map<string, DocumentNode> {
  return new Map(children.map((child) => [child.name, child]))
}

/** Each node with the path of its key, parents first. */
export function* walk(top: DocumentNode, path: string): Generator<readonly [string, DocumentNode], void, void> {
  const pending = [[path, top] as const]
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    yield next
    for (const child of next[1].children.toReversed()) pending.push([below(next[0], child.key), child])
  }
}

/** A copy in which `change` has replaced or dropped each node, children first. */
export function rewritten(
  node: DocumentNode,
  path: string,
  change: (node: DocumentNode, path: string) => DocumentNode | undefined,
): DocumentNode | undefined {
  const children = node.children.flatMap((child) => rewritten(child, below(path, child.key), change) ?? [])
  return change({ ...node, children }, path)
}

/** Maps are merged. Anything else, a list too, is replaced whole. */
export function overlay(base: DocumentNode | undefined, over: DocumentNode): DocumentNode {
  if (base?.type !== 'map' || over.type !== 'map') return over
  const children = byName(base)
  for (const child of over.children) children.set(child.name, overlay(children.get(child.name), child))
  return { ...over, children: [...children.values()] }
}

export function below(directory: string, key: string): string {
  return directory === '/' ? `/${key}` : `${directory}/${key}`
}

export function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/')) || '/'
}

/** The path, then each directory above it, up to the root. */
export function upFrom(path: string): string[] {
  const paths = [path]
  for (let at = path; at !== '/' && at.includes('/'); paths.push(at)) at = parentOf(at)
  return paths
}

export function isWithin(directory: string, path: string): boolean {
  return directory === '/' || path === directory || path.startsWith(`${directory}/`)
}
