/**
 * Protects a file that may be the only copy of a former cluster's data. Instead of being replaced or pruned, it is renamed to
 * `NAME.former.EXTENSION`.
 *
 * `platform/lineage.ts` decides whether a new copy continues an old one, that is, holds a later state of the same cluster.
 */
import { lstat, rename } from 'node:fs/promises'
import { dirname, format, parse } from 'node:path'
import { DRAFT_SUFFIX, type DraftFile, undefinedIfMissing } from '../../platform/replace-file.ts'
import { syncFolder } from '../../platform/sync-folder.ts'

export interface FormerCopy {
  /** Its new path. */
  readonly path: string
  /** Why the newer copy does not continue it. */
  readonly why: string
}

/**
 * Renames the temporary file of a new copy into place. The existing file is kept under another name unless the new copy continues it.
 *
 * @param reasonToKeep Returns the reason to keep the existing file, or undefined if it may be replaced. Not called for a missing or empty
 * file.
 */
export async function commitCopy(
  draft: DraftFile,
  reasonToKeep: (path: string) => Promise<string | undefined>,
): Promise<FormerCopy | undefined> {
  await draft.finishWriting()
  // The draft has already decided which symlinks to follow.
  const target = draft.path.slice(0, -DRAFT_SUFFIX.length)
  const old = await lstat(target).catch(undefinedIfMissing)
  const why = old?.isFile() === true && old.size > 0 ? await reasonToKeep(target) : undefined
  const former = why === undefined ? undefined : await keepAsFormer(target, why)
  await draft.commit()
  return former
}

/** @throws RangeError if the file cannot be renamed, for example because it is a mount point. */
export async function keepAsFormer(file: string, why: string): Promise<FormerCopy> {
  const { dir, name, ext } = parse(file)
  let path = format({ dir, name: `${name}.former`, ext })
  for (let number = 2; await lstat(path).catch(undefinedIfMissing); number += 1)
    path = format({ dir, name: `${name}.former-${number}`, ext })
  await rename(file, path).catch((error: Error) => {
    throw new RangeError(`${why}, so ${file} must be kept, but it cannot be renamed (${error.message}): move it away`)
  })
  await syncFolder(dirname(file))
  return { path, why }
}

export function formerCopyText({ path, why }: FormerCopy): string {
  return `${why}: kept ${path}, the last copy before that. If the cluster has lost its data, restore this file and not the newest. Delete it when you no longer need it`
}
