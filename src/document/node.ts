/** A document as a tree, independent of its file format. The same tree without the text of its values is called a shape. */

/** `bare` is unquoted text that some parsers read as another type: `no`, `0644`, a date. */
export const NODE_TYPES = ['map', 'list', 'text', 'number', 'boolean', 'null', 'bare'] as const
export type NodeType = (typeof NODE_TYPES)[number]

/** Matches the maximum key depth that a member accepts. */
export const DEPTH_MAX = 256

export interface DocumentNode {
  /** The node's name in its map. A list item is named by its position. */
  readonly name: string
  /** The node's path relative to its parent's directory. For most nodes it equals the name. */
  readonly key: string
  /** In YAML the name was unquoted, although it looks like another type than text: `on`, `404`. */
  readonly isNameBare: boolean
  readonly type: NodeType
  /** The value of the node's key, exactly as it was written. */
  readonly text: string
  readonly children: readonly DocumentNode[]
}

/** Values by path. Undefined stands for a directory. */
export type KeyValues = ReadonlyMap<string, string | undefined>

const NO_CHILDREN: readonly DocumentNode[] = []

export function scalar(name: string, type: NodeType, text: string): DocumentNode {
  return { name, key: name, isNameBare: false, type, text, children: NO_CHILDREN }
}

export function collection(name: string, type: NodeType, children: readonly DocumentNode[]): DocumentNode {
  return { name, key: name, isNameBare: false, type, text: '', children }
}

export function isCollection({ type }: DocumentNode): boolean {
  return type === 'map' || type === 'list'
}

export function childrenByName({ children }: DocumentNode): Map<string, DocumentNode> {
  return new Map(children.map((child) => [child.name, child]))
}

/** Yields each node with the path of its key, parents first. */
export function* walk(top: DocumentNode, path: string): Generator<readonly [string, DocumentNode], void, void> {
  const pending = [[path, top] as const]
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    yield next
    for (const child of next[1].children.toReversed()) pending.push([joinKey(next[0], child.key), child])
  }
}

/** Returns a copy in which `change` has replaced or dropped each node, children first. */
export function mapTree(
  node: DocumentNode,
  path: string,
  change: (node: DocumentNode, path: string) => DocumentNode | undefined,
): DocumentNode | undefined {
  const children = node.children.flatMap((child) => mapTree(child, joinKey(path, child.key), change) ?? [])
  return change({ ...node, children }, path)
}

/** Merges maps recursively. Any other value, including a list, is replaced whole. */
export function overlay(base: DocumentNode | undefined, overrides: DocumentNode): DocumentNode {
  if (base?.type !== 'map' || overrides.type !== 'map') return overrides
  const children = childrenByName(base)
  for (const child of overrides.children) children.set(child.name, overlay(children.get(child.name), child))
  return { ...overrides, children: [...children.values()] }
}

export function joinKey(directory: string, key: string): string {
  return directory === '/' ? `/${key}` : `${directory}/${key}`
}

export function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/')) || '/'
}

/** The path, then each directory above it, up to the root. */
export function selfAndAncestors(path: string): string[] {
  const paths = [path]
  for (let at = path; at !== '/' && at.includes('/'); paths.push(at)) at = parentOf(at)
  return paths
}

export function isWithin(directory: string, path: string): boolean {
  return directory === '/' || path === directory || path.startsWith(`${directory}/`)
}
