/**
 * Opens a snapshot as a key tree that can be exported or imported. This allows restoring part of a snapshot into a running cluster.
 * `src/disk/backup/` reads the file.
 */

import { open } from 'node:fs/promises'
import { TransferError } from '../../../src/agents/transfer/errors.ts'
import { guestAccessOf } from '../../../src/agents/transfer/exposure.ts'
import { nodesOf, readContents } from '../../../src/disk/backup/contents.ts'
import { isSnapshot } from '../../../src/disk/backup/format.ts'
import { LAST_SNAPSHOT_KEY } from '../../../src/disk/backup/last-snapshot.ts'
import type { ExportSource } from './export-source.ts'
import { savedTree } from './saved-tree.ts'

/** Enough leading bytes to recognize a snapshot. */
const SIGNATURE_BYTES_MAX = 64

/** Whether the regular file `path` is a snapshot. Returns false if it cannot be read, and leaves it to the next read to report the error. */
export async function isSnapshotFile(path: string): Promise<boolean> {
  const file = await open(path, 'r').catch(() => undefined)
  try {
    const beginning = await file?.read(Buffer.alloc(SIGNATURE_BYTES_MAX), 0, SIGNATURE_BYTES_MAX, 0)
    return beginning !== undefined && isSnapshot(beginning.buffer)
  } catch {
    return false
  } finally {
    await file?.close()
  }
}

/**
 * Opens the keys of a snapshot at and below `prefix`. A snapshot includes all hidden keys, and `founding` identifies the incarnation of its
 * cluster. @throws BackupError, or TransferError if there is nothing at `prefix`.
 */
export async function openSnapshotTree(file: string, prefix: string): Promise<ExportSource> {
  const contents = await readContents(file)
  const { tree, auth } = contents.store
  if (tree.find(prefix) === undefined)
    throw new TransferError('MUSTER_TRANSFER_NOTHING_THERE', `${file} has nothing at ${prefix}`)
  function* keys() {
    for (const node of nodesOf(tree.find('/'))) if (node.key !== LAST_SNAPSHOT_KEY) yield node
  }
  return {
    source: savedTree({ ...contents.header, keys }, prefix),
    hidden: true,
    founding: contents.header.founding,
    ...guestAccessOf(auth.enabled, auth.get('roles', 'guest')),
  }
}
