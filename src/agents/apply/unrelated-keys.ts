/**
 * Drops the stored keys that a file cannot affect without `--prune`. So a small file is planned quickly, however large its directory is.
 *
 * A key is unrelated if neither the file nor a shape names it, and it is in no list. The plan only needs the number of such keys.
 */
import type { TrimmedListing } from '../../client/keys/document.ts'
import type { NodeJson } from '../../client/keys/node.ts'
import { parentOf, walk } from '../../document/node.ts'
import type { Shapes } from '../../document/shape.ts'
import type { DesiredKeys } from './source.ts'

export function dropUnrelatedKeys(root: NodeJson, desired: DesiredKeys, shapes: Shapes): TrimmedListing {
  const { named, lists } = relatedPaths(desired, shapes)
  let omittedCount = 0
  const trim = (directory: NodeJson, expires: boolean): NodeJson => {
    const { key = '/', nodes } = directory
    if (nodes === undefined || lists.has(key)) return directory
    const samples = samplesOf(nodes, named)
    const kept: NodeJson[] = []
    for (const node of nodes) {
      if (samples.includes(node) || named.has(node.key)) kept.push(trim(node, expires || hasTtl(node)))
      else if (!expires) omittedCount += countPermanentValues(node)
    }
    return { ...directory, nodes: kept }
  }
  return { root: trim(root, false), omittedCount }
}

function relatedPaths(
  { prefix, keys, document }: DesiredKeys,
  shapes: Shapes,
): Record<'named' | 'lists', ReadonlySet<string | undefined>> {
  const named = new Set<string>()
  const lists = new Set<string>()
  const addWithAncestors = (path: string): void => {
    for (let at = path; !named.has(at); at = parentOf(at)) named.add(at)
  }
  for (const key of keys.keys()) addWithAncestors(key)
  for (const [directory, top] of document === undefined ? shapes : [...shapes, [prefix, document] as const]) {
    for (const [path, { type }] of walk(top, directory)) {
      addWithAncestors(path)
      if (type === 'list') lists.add(path)
    }
  }
  return { named, lists }
}

/**
 * The unrelated children that stand for all others: the first by name with a TTL, and the first without. They show that the directory is
 * not empty, and which of the file's names sort before them.
 */
function samplesOf(nodes: readonly NodeJson[], named: ReadonlySet<string | undefined>): readonly NodeJson[] {
  const firstByTtl = new Map<boolean, NodeJson>()
  for (const node of nodes) {
    const first = firstByTtl.get(hasTtl(node))
    const isEarlier = first === undefined || (node.key as string) < (first.key as string)
    if (isEarlier && !named.has(node.key)) firstByTtl.set(hasTtl(node), node)
  }
  return [...firstByTtl.values()]
}

function countPermanentValues(node: NodeJson): number {
  if (hasTtl(node)) return 0
  return node.dir === true ? (node.nodes ?? []).reduce((count, child) => count + countPermanentValues(child), 0) : 1
}

function hasTtl({ expiration }: NodeJson): boolean {
  return expiration !== undefined
}
