/**
 * Moves a key or a directory, in one transaction if possible.
 *
 * Otherwise it uses an order that cannot lose data: copy everything, verify the copies, and then delete only the keys that have not changed
 * in the meantime.
 */
import { type ApiTxnChange, transact } from '../../api/changes.ts'
import type { ClusterTarget } from '../../api/http.ts'
import { deleteKey, getKey, type KeyNode, putKey } from '../../api/keys.ts'
import { codeOf, V2ErrorCode } from '../../api/messages.ts'
import { inParallel } from './in-parallel.ts'
import { leavesOf, readSubtree } from './subtree.ts'
import { deleteUnchanged } from './write.ts'

/** The maximum number of nodes in a move without a transaction. Each node costs three requests. */
export const MOVED_NODES_MAX = 20_000
/** If the source changes between the read and the transaction this many times, it is moved key by key instead. */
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
  return moveKeyByKey(cluster, from, to, onProgress)
}

/**
 * @returns The number of nodes moved, or undefined if a transaction is not possible. @throws HttpApiError 108 if a source directory
 * contains hidden keys that were not listed.
 */
async function moveInTransaction(cluster: ClusterTarget, from: string, to: string): Promise<number | undefined> {
  const { node, index } = await getKey(cluster, `${from}/`)
  const { nodes, includesHiddenKeys } =
    node.dir === true ? await readSubtree(cluster, from) : { nodes: [], includesHiddenKeys: false }
  const all = [node, ...nodes]
  const sets = all.map(({ key, dir, value, ttl }): ApiTxnChange => {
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
  const deletes: readonly ApiTxnChange[] = includesHiddenKeys
    ? [{ action: 'delete', key: from, recursive: true }]
    : all.toReversed().map(({ key, dir }) => ({ action: 'delete', key, dir: dir === true }))
  const condition =
    node.dir === true ? { key: from, unchangedSince: index } : { key: from, prevIndex: node.modifiedIndex }
  return (await transact(cluster, [condition], [...sets, ...deletes], `move ${from} to ${to}`)) ? all.length : undefined
}

async function moveKeyByKey(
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
  const leafNodes = leavesOf(all)
  const directories = all.filter(({ dir }) => dir === true)
  let completedSteps = 0
  const reportStep = (): void => {
    completedSteps += 1
    onProgress(completedSteps / (directories.length + 2 * leafNodes.length))
  }
  for (const directory of directories) {
    await putKey(cluster, newKey(directory.key), { dir: 'true', prevExist: 'false', ...ttlOf(directory) })
    reportStep()
  }
  await inParallel(leafNodes, async (leaf) => {
    await putKey(cluster, newKey(leaf.key), { value: leaf.value ?? '', prevExist: 'false', ...ttlOf(leaf) })
    reportStep()
  })
  const leftBehind: string[] = []
  await inParallel(leafNodes, async (leaf) => {
    // The delete is conditional on the key's index, so a key that has changed is kept.
    const hasCopy = await isCopied(cluster, newKey(leaf.key), leaf.value ?? '')
    if (!hasCopy || !(await deleteUnchanged(cluster, leaf))) leftBehind.push(leaf.key)
    reportStep()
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
