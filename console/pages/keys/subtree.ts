/**
 * Everything below a directory at once: for searching, counting, moving and exporting.
 *
 * Owns: the bound of what a page takes at a time, and how hidden keys are found. Leaves to others: what is done with it.
 */

import { parentOf } from '../../../src/document/node.ts'
import { decodeShape, hiddenPaths, shapeKey } from '../../../src/document/shape.ts'
import { ApiError, type Ask, type Cluster, loginOf, open } from '../../api/http.ts'
import { keyPath, type Node } from '../../api/keys.ts'
import { inParallel } from './in-parallel.ts'
import { isHidden } from './paths.ts'

/** Directories that are asked for a shape. Further shapes stay hidden. */
const SHAPES_MAX = 200
/** Characters of a listing that a page reads. Of more it takes nothing and says so. */
const LISTING_LENGTH_MAX = 64 * 1024 * 1024

/** A directory with all that is below it, each before its children, as one list. */
export interface Subtree {
  readonly nodes: readonly Node[]
  /** Whether hidden keys are in it. Only root may list them, and only a muster can. */
  readonly hasHidden: boolean
}

/** @throws ApiError, also when there is too much. */
export async function readSubtree(cluster: Cluster, path: string, signal?: AbortSignal): Promise<Subtree> {
  try {
    // Whoever is not logged in is not asked to: the keys that guests may see will do.
    const login = loginOf(cluster) ?? ''
    return { nodes: flat(await readExport(cluster, path, { signal, login })), hasHidden: true }
  } catch (error) {
    if (!(error instanceof ApiError) || ![401, 403, 404, 503].includes(error.status) || error.code !== 0) throw error
  }
  // With the slash, since the rights of most users are for what is below a directory.
  const response = await open(cluster, keyPath(path === '/' ? path : `${path}/`, { recursive: 'true' }), { signal })
  const nodes = flat(await readNode(response, path))
  const directories = [path, ...nodes.filter(({ dir }) => dir === true).map(({ key }) => key)].slice(0, SHAPES_MAX)
  return { nodes: [...nodes, ...(await documentKeys(cluster, directories, signal))], hasHidden: false }
}

/** The hidden keys that `muster apply` has written there. Anybody can find those, and a move has to take them along. */
async function documentKeys(
  cluster: Cluster,
  directories: readonly string[],
  signal?: AbortSignal,
): Promise<readonly Node[]> {
  const found: Node[] = []
  const read = async (key: string): Promise<void> => {
    try {
      const node = await readNode(await open(cluster, keyPath(key, { recursive: 'true' }), { signal }), key)
      found.push(node, ...flat(node))
    } catch (error) {
      if (!(error instanceof ApiError) || ![400, 404].includes(error.status)) throw error
    }
  }
  await inParallel(directories.map(shapeKey), read)
  const named = found.flatMap(({ key, value }) => {
    const shape = decodeShape(value)
    return shape === undefined ? [] : [...hiddenPaths(shape, parentOf(key))]
  })
  await inParallel([...new Set(named)], read)
  return found.sort((a, b) => (a.key < b.key ? -1 : 1))
}
/** A directory with everything below it, as only root may see it. */
export async function readExport(cluster: Cluster, path: string, ask: Ask = {}): Promise<Node> {
  return readNode(await open(cluster, `muster/v1/export?${new URLSearchParams({ path })}`, ask), path)
}

/** The nodes that differ between what was seen and what is there now: changed, come or gone. */
export function differences(before: readonly Node[], now: readonly Node[]): readonly string[] {
  const indexes = new Map(before.map(({ key, modifiedIndex }) => [key, modifiedIndex]))
  const changed: string[] = []
  for (const { key, modifiedIndex } of now) {
    if (indexes.get(key) !== modifiedIndex) changed.push(key)
    indexes.delete(key)
  }
  return [...changed, ...indexes.keys()]
}

export function filesOf(nodes: readonly Node[]): readonly Node[] {
  return nodes.filter(({ dir }) => dir !== true)
}

/** `3 keys and 1 directory`, hidden ones named. */
export function countText(nodes: readonly Node[]): string {
  const files = filesOf(nodes)
  const hidden = nodes.filter(({ key }) => isHidden(key)).length
  const directories = nodes.length - files.length
  const text = `${plural(files.length, 'key', 'keys')}${directories === 0 ? '' : ` and ${plural(directories, 'directory', 'directories')}`}`
  return hidden === 0 ? text : `${text} (${hidden.toLocaleString('en')} hidden)`
}

export function plural(count: number, one: string, many: string): string {
  return `${count.toLocaleString('en')} ${count === 1 ? one : many}`
}

/** What is below the directory, without itself. */
function flat(directory: Node): readonly Node[] {
  const nodes: Node[] = []
  const add = ({ nodes: children, ...node }: Node): void => {
    nodes.push(node)
    for (const child of children ?? []) add(child)
  }
  for (const child of directory.nodes ?? []) add(child)
  return nodes
}

async function readNode(response: Response, path: string): Promise<Node> {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader()
  const parts: string[] = []
  let length = 0
  while (reader !== undefined) {
    const { done, value } = await reader.read()
    if (done) break
    parts.push(value)
    length += value.length
    if (length <= LISTING_LENGTH_MAX) continue
    await reader.cancel()
    const size = LISTING_LENGTH_MAX / 1024 / 1024
    throw new ApiError(0, `There are more than ${size} MB below ${path}. Open a directory further down and try there.`)
  }
  const { node } = JSON.parse(parts.join('')) as { readonly node: Node }
  return { ...node, key: node.key ?? '/' }
}
