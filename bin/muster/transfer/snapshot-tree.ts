/**
 * The keys of a snapshot, as a tree that can be exported or imported: how a part of it comes back into a cluster that runs.
 *
 * Owns: telling whether a file is one, and what is left of times to live. Leaves to others: the file (`src/disk/backup/`).
 */
import { open } from 'node:fs/promises'
import { TransferError } from '../../../src/agents/transfer/errors.ts'
import { PathMap, type Tree, type TreeListing, type TreeNode } from '../../../src/agents/transfer/tree.ts'
import { type Contents, nodesOf, readContents } from '../../../src/disk/backup/contents.ts'
import { isSnapshot } from '../../../src/disk/backup/format.ts'
import { NOTE_KEY } from '../../../src/disk/backup/last-snapshot.ts'
import { protectionOf } from './protection.ts'
import type { Source } from './source.ts'

/** Nodes handed on at once. */
const BATCH_NODES = 500
/** More than a snapshot needs to be known. */
const BEGINNING_BYTES = 64

/** Whether the regular file `path` is a snapshot. False where it cannot be read: whoever reads it next says why. */
export async function isSnapshotFile(path: string): Promise<boolean> {
  const file = await open(path, 'r').catch(() => undefined)
  try {
    const beginning = await file?.read(Buffer.alloc(BEGINNING_BYTES), 0, BEGINNING_BYTES, 0)
    return beginning !== undefined && isSnapshot(beginning.buffer)
  } catch {
    return false
  } finally {
    await file?.close()
  }
}

/** What a snapshot holds at and below `prefix`. @throws BackupError; TransferError where there is nothing. */
export async function openSnapshotTree(file: string, prefix: string): Promise<Source> {
  const contents = await readContents(file)
  const { tree, auth } = contents.store
  if (tree.find(prefix) === undefined)
    throw new TransferError('MUSTER_TRANSFER_NOTHING_THERE', `${file} has nothing at ${prefix}`)
  return {
    source: new SavedTree(contents, new PathMap(prefix, prefix)),
    hidden: true,
    founding: contents.head.founding,
    ...protectionOf(auth.enabled, auth.get('roles', 'guest')),
  }
}

class SavedTree implements Tree {
  readonly #contents: Contents
  readonly #paths: PathMap

  constructor(contents: Contents, paths: PathMap) {
    this.#contents = contents
    this.#paths = paths
  }

  async list(): Promise<TreeListing> {
    const { index, clusterId } = this.#contents.head
    return { index, clusterId, nodes: this.#nodes() }
  }

  async *#nodes(): AsyncGenerator<readonly TreeNode[], void, void> {
    const { store, head } = this.#contents
    let batch: TreeNode[] = []
    for (const { key, dir, value = '', deadlineMs } of nodesOf(store.tree.find('/'))) {
      const path = key === NOTE_KEY ? undefined : this.#paths.toTarget(key)
      if (path === undefined) continue
      // The time since the snapshot was taken does not count.
      const ttlSeconds = deadlineMs === 0 ? undefined : Math.ceil((deadlineMs - head.clockMs) / 1000)
      batch.push({ path, dir, value, ttlSeconds })
      if (batch.length < BATCH_NODES) continue
      yield batch
      batch = []
    }
    if (batch.length > 0) yield batch
  }
}
