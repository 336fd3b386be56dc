/**
 * Moving a key or a directory: as one transaction where that can be had.
 *
 * Owns: that transaction, and for other servers the order that loses nothing: write all, look again, and only then delete what did not change meanwhile.
 */
import { type Change, transact } from '../../api/changes.ts'
import type { Cluster } from '../../api/http.ts'
import { deleteKey, getKey, type Node, putKey } from '../../api/keys.ts'
import { Code, codeOf } from '../../api/messages.ts'
import { inParallel } from './in-parallel.ts'
import { filesOf, readSubtree } from './subtree.ts'
import { deleteUnchanged } from './write.ts'

/** Nodes that are moved at a time: each costs three requests of this page. */
export const MOVED_MAX = 20_000
/** A directory that has changed so often between reading and moving is moved in steps. */
const ATTEMPTS_MAX = 3

export interface Moved {
  readonly count: number
  /** Old paths that are still there, since somebody changed them while they were moved. */
  readonly kept: readonly string[]
}

/** @param onProgress Told the part that is done, from 0 to 1. @throws ApiError when the target exists, before anything was written. */
export async function move(
  cluster: Cluster,
  from: Node,
  to: string,
  onProgress: (done: number) => void,
): Promise<Moved> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const count = await moveAtOnce(cluster, from.key, to).catch((error: unknown) => {
      if (codeOf(error) === Code.compareFailed) return 'changed'
      if (codeOf(error) === Code.notEmpty) return undefined
      throw error
    })
    if (typeof count === 'number') return { count, kept: [] }
    if (count === undefined) break
  }
  return moveInSteps(cluster, from, to, onProgress)
}

/** @returns how many nodes it moved; undefined: it cannot be one transaction. @throws ApiError 108 where hidden keys are in the way. */
async function moveAtOnce(cluster: Cluster, from: string, to: string): Promise<number | undefined> {
  const { node, index } = await getKey(cluster, `${from}/`)
  const { nodes, hasHidden } = node.dir === true ? await readSubtree(cluster, from) : { nodes: [], hasHidden: false }
  const all = [node, ...nodes]
  const sets = all.map(({ key, dir, value, ttl }): Change => {
    const content = dir === true ? { dir } : { value: value ?? '' }
    return {
      action: 'set',
      key: to + key.slice(from.length),
      ...content,
      ttl: ttl === undefined ? undefined : Math.max(1, ttl),
      prevExist: false,
    }
  })
  // Keys that this user cannot list must not go unseen.
  const deletes: readonly Change[] = hasHidden
    ? [{ action: 'delete', key: from, recursive: true }]
    : all.toReversed().map(({ key, dir }) => ({ action: 'delete', key, dir: dir === true }))
  const condition =
    node.dir === true ? { key: from, unchangedSince: index } : { key: from, prevIndex: node.modifiedIndex }
  return (await transact(cluster, [condition], [...sets, ...deletes], `move ${from} to ${to}`)) ? all.length : undefined
}

async function moveInSteps(
  cluster: Cluster,
  from: Node,
  to: string,
  onProgress: (done: number) => void,
): Promise<Moved> {
  const nodes = from.dir === true ? (await readSubtree(cluster, from.key)).nodes : []
  if (nodes.length > MOVED_MAX) {
    const most = MOVED_MAX.toLocaleString('en')
    throw new Error(`The console moves at most ${most} keys at a time. Move the subdirectories one by one.`)
  }
  const newKey = (key: string): string => to + key.slice(from.key.length)
  // The one that was looked at may be old; what is written is what is there.
  const top = from.dir === true ? from : (await getKey(cluster, from.key)).node
  const all = [top, ...nodes]
  const files = filesOf(all)
  const directories = all.filter(({ dir }) => dir === true)
  let steps = 0
  const step = (): void => {
    steps += 1
    onProgress(steps / (directories.length + 2 * files.length))
  }
  for (const directory of directories) {
    await putKey(cluster, newKey(directory.key), { dir: 'true', prevExist: 'false', ...ttlOf(directory) })
    step()
  }
  await inParallel(files, async (file) => {
    await putKey(cluster, newKey(file.key), { value: file.value ?? '', prevExist: 'false', ...ttlOf(file) })
    step()
  })
  const kept: string[] = []
  await inParallel(files, async (file) => {
    // With its index as the condition, this is the look and the deletion in one.
    const isThere = await isCopied(cluster, newKey(file.key), file.value ?? '')
    if (!isThere || !(await deleteUnchanged(cluster, file))) kept.push(file.key)
    step()
  })
  for (const { key } of directories.toReversed()) {
    // What came meanwhile, or is hidden from this user, keeps its directory.
    if (!(await deleteEmpty(cluster, key))) kept.push(key)
  }
  return { count: all.length, kept: kept.toSorted() }
}

function ttlOf({ ttl }: Node): { readonly ttl?: string } {
  return ttl === undefined ? {} : { ttl: `${Math.max(1, ttl)}` }
}

async function isCopied(cluster: Cluster, key: string, value: string): Promise<boolean> {
  try {
    return (await getKey(cluster, key)).node.value === value
  } catch (error) {
    if (codeOf(error) === Code.notFound) return false
    throw error
  }
}

async function deleteEmpty(cluster: Cluster, key: string): Promise<boolean> {
  try {
    await deleteKey(cluster, key, { dir: 'true' })
    return true
  } catch (error) {
    if (codeOf(error) === Code.notEmpty) return false
    if (codeOf(error) === Code.notFound) return true
    throw error
  }
}
