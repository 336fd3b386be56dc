/**
 * Detects the data of an empty single-member cluster, such as the Debian package starts. A new cluster or a restored backup may replace
 * such data.
 */
import { rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { syncFolder } from '../platform/sync-folder.ts'
import { EntryKind } from '../raft/types.ts'
import type { StoredMemberState } from '../replica/disk.ts'
import { isOfKind } from '../store/commands/command-codec.ts'
import { ROOT } from '../store/tree/path.ts'
import { IDENTITY_FILE } from './identity-file.ts'

/** The log is checked too, since its entries may not be applied yet. */
export function isUnusedState({ raft, store }: StoredMemberState): boolean {
  const hasOnlyInternalEntries = raft.entries.every(({ kind, data }) =>
    kind === EntryKind.command
      ? isOfKind(data, 'putMember') || isOfKind(data, 'raiseLevel')
      : kind !== EntryKind.membership,
  )
  const isEmpty = store.auth.index === 0 && (store.tree.find(ROOT)?.children?.size ?? 0) === 0
  return hasOnlyInternalEntries && isEmpty && store.appliedIndex > 0 && store.members.list().length === 1
}

/** Renames the closed database to a dot name, so that the directory counts as empty. @returns the new path. */
export async function moveUnusedDataAside(directory: string): Promise<string> {
  const aside = join(directory, `.unused-${Date.now()}`)
  // Delete `cluster.json` first: after a crash, that file without a database would indicate lost data.
  await rm(join(directory, IDENTITY_FILE), { force: true })
  await syncFolder(directory)
  await rename(join(directory, 'db'), aside)
  return aside
}
