/** The data of a lone member that holds nothing, as the Debian package starts one. They give way to a cluster or a backup. */
import { rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { syncFolder } from '../platform/sync-folder.ts'
import { EntryKind } from '../raft/types.ts'
import type { StoredMemberState } from '../replica/disk.ts'
import { isOfKind } from '../store/commands/command-codec.ts'
import { ROOT } from '../store/tree/path.ts'
import { NOTE_FILE } from './identity-file.ts'

/** The log counts too: what it holds may not be applied yet. */
export function isUnused({ raft, store }: StoredMemberState): boolean {
  const isBookkeeping = raft.entries.every(({ kind, data }) =>
    kind === EntryKind.command
      ? isOfKind(data, 'putMember') || isOfKind(data, 'raiseLevel')
      : kind !== EntryKind.membership,
  )
  const isEmpty = store.auth.index === 0 && (store.tree.find(ROOT)?.children?.size ?? 0) === 0
  return isBookkeeping && isEmpty && store.appliedIndex > 0 && store.members.list().length === 1
}

/** Moves the closed database to a name with a dot, with which the directory still counts as empty. @returns that path. */
export async function setUnusedAside(directory: string): Promise<string> {
  const aside = join(directory, `.unused-${Date.now()}`)
  // First: after a crash, a note without data would mean that they were lost.
  await rm(join(directory, NOTE_FILE), { force: true })
  await syncFolder(directory)
  await rename(join(directory, 'db'), aside)
  return aside
}
