/**
 * Moves a key or a directory, in one transaction if possible.
 *
 * Otherwise it uses an order that cannot lose data: copy everything, verify the copies, and then delete only the keys that have not changed
 * in the meantime.
 */
import { type TxnChange, transact } from '../../api/changes.ts'
import type { ClusterTarget } from '../../api/http.ts'
import { deleteKey, getKey, type KeyNode, putKey } from '../../api/keys.ts'
import { codeOf, V2ErrorCode } from '../../api/messages.ts'
import { inParallel } from './in-parallel.ts'
import { filesOf, readSubtree } from './subtree.ts'
import { deleteUnchanged } from './write.ts'

/** The maximum number of nodes in a move without a transaction. Each node costs three requests. */
export const MOVED_NODES_MAX = 20_000
/** If the source changes between the read and the transaction this many times, it is moved in steps instead. */
const ATTEMPTS_MAX = 3

export interface MoveResult {
  readonly count: number
  /** Old paths that still exist, because they were changed during the move. */
  readonly leftBehind: readonly string[]
}

/**
 * @param onProgress Receives the completed fraction, from 0 to 1. @throws HttpApiError if the target exists. Nothing has been written then.
 */
export async function move(
  cluster: ClusterTarget,
  from: KeyNode,
  to: string,
  onProgress: (done: number) => void,
): Promise<MoveResult> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const count = await moveInTransaction(cluster, from.key, to).catch((error: unknown) => {
      if (codeOf(error) === V2ErrorCode.compareFailed) return 'changed'
      if (codeOf(error) === V2ErrorCode.notEmpty) return undefined
      throw error
    })
    if (typeof count === 'number') return { count, leftBehind: [] }
    if (count === undefined) break
  }
  return moveInSteps(cluster, from, to, onProgress)
}

/**
 * @returns The number of nodes moved, or undefined if a transaction is not possible. @throws HttpApiError 108 if a source directory
 * contains hidden keys that were not listed.
 */
async function moveInTransaction(cluster: ClusterTarget, from: string, to: string): Promise<number | undefined> {
  const { node, index } = await getKey(cluster, `${from}/`)
  const { nodes, hasHidden } = node.dir === true ? await readSubtree(cluster, from) : { nodes: [], hasHidden: false }
  const all = [node, ...nodes]
  const sets = all.map(({ key, dir, value, ttl }): TxnChange => {
    const content = dir === true ? { dir } : { value: value ?? '' }
    return {
      action: 'set',
      key: to + key.slice(from.length),
      ...content,
      ttl: ttl === undefined ? undefined : Math.max(1, ttl),
      prevExist: false,
    }
  })
  // Delete recursively only if hidden keys were listed. Otherwise keys that this user cannot see would be lost.
  const deletes: readonly TxnChange[] = hasHidden
    ? [{ action: 'delete', key: from, recursive: true }]
    : all.toReversed().map(({ key, dir }) => ({ action: 'delete', key, dir: dir === true }))
  const condition =
    node.dir === true ? { key: from, unchangedSince: index } : { key: from, prevIndex: node.modifiedIndex }
  return (await transact(cluster, [condition], [...sets, ...deletes], `move ${from} to ${to}`)) ? all.length : undefined
}

async function moveInSteps(
  cluster: ClusterTarget,
  from: KeyNode,
  to: string,
  onProgress: (done: number) => void,
): Promise<MoveResult> {
  const nodes = from.dir === true ? (await readSubtree(cluster, from.key)).nodes : []
  if (nodes.length > MOVED_NODES_MAX) {
    const limit = MOVED_NODES_MAX.toLocaleString('en')
    throw new Error(`The console moves at most ${limit} keys at a time. Move the subdirectories one by one.`)
  }
  const newKey = (key: string): string => to + key.slice(from.key.length)
  // The node passed in may be stale, so read the current value.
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
  const leftBehind: string[] = []
  await inParallel(files, async (file) => {
    // The delete is conditional on the key's index, so a key that has changed is kept.
    const hasCopy = await isCopied(cluster, newKey(file.key), file.value ?? '')
    if (!hasCopy || !(await deleteUnchanged(cluster, file))) leftBehind.push(file.key)
    step()
  })
  for (const { key } of directories.toReversed()) {
    // A directory is kept if it contains keys that were added meanwhile or are hidden from this user.
    if (!(await deleteEmpty(cluster, key))) leftBehind.push(key)
  }
  return { count: all.length, leftBehind: leftBehind.toSorted() }
}

function ttlOf({ ttl }: KeyNode): { readonly ttl?: string } {
  return ttl === undefined ? {} : { ttl: `${Math.max(1, ttl)}` }
}

async function isCopied(cluster: ClusterTarget, key: string, value: string): Promise<boolean> {
  try {
    return (await getKey(cluster, key)).node.value === value
  } catch (error) {
    if (codeOf(error) === V2ErrorCode.notFound) return false
    throw error
  }
}

async function deleteEmpty(cluster: ClusterTarget, key: string): Promise<boolean> {
  try {
    await deleteKey(cluster, key, { dir: 'true' })
    return true
  } catch (error) {
    if (codeOf(error) === V2ErrorCode.notEmpty) return false
    if (codeOf(error) === V2ErrorCode.notFound) return true
    throw error
  }
}
