/**
 * The keys of a snapshot, as a tree that can be exported or imported: how a part of it comes back into a cluster that runs.
 *
 * Owns: telling whether a file is one. Leaves to others: the file (`src/disk/backup/`).
 */

import { open } from 'node:fs/promises'
import { TransferError } from '../../../src/agents/transfer/errors.ts'
import { nodesOf, readContents } from '../../../src/disk/backup/contents.ts'
import { isSnapshot } from '../../../src/disk/backup/format.ts'
import { LAST_SNAPSHOT_KEY } from '../../../src/disk/backup/last-snapshot.ts'
import { protectionOf } from './protection.ts'
import { savedTree } from './saved-tree.ts'
import type { Source } from './source.ts'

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
  function* keys() {
    for (const node of nodesOf(tree.find('/'))) if (node.key !== LAST_SNAPSHOT_KEY) yield node
  }
  return {
    source: savedTree({ ...contents.head, keys }, prefix),
    hidden: true,
    founding: contents.head.founding,
    ...protectionOf(auth.enabled, auth.get('roles', 'guest')),
  }
}
