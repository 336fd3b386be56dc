/**
 * Replaces a file atomically, through a staged temporary file.
 *
 * It sets the mode and the owner, compares with the existing file, and makes the backup.
 */

import { randomBytes } from 'node:crypto'
import { lstat, mkdir, rm, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import process from 'node:process'
import { messageOf } from '../../platform/coded-error.ts'
import { assertNotYarnPnp } from '../../platform/plug-n-play.ts'
import {
  DraftFile,
  type FilePermissions,
  isUntrustedFile,
  MODE_BITS,
  MODE_PRIVATE,
  NotSyncedError,
  replaceFile,
  resolveSymlinkTarget,
  undefinedIfMissing,
} from '../../platform/replace-file.ts'
import { readBytesAsync } from '../../platform/text-file.ts'
import { RenderError } from './errors.ts'

/** The mode before the umask is applied. */
const MODE_PUBLIC = 0o644

export interface FileRule {
  readonly dest: string
  readonly mode: number | undefined
  readonly uid: number | undefined
  readonly gid: number | undefined
  /** Keep the previous file as `dest.bak`. */
  readonly backup: boolean
  /** Create missing parent folders. */
  readonly createsDestDirs?: boolean
  /** Without a `mode`, a new file is accessible only to its owner. */
  readonly isPrivate?: boolean
  /** The staged file stays private, and gets its mode only when it replaces the destination. */
  readonly isRollbackCopy?: boolean
}

/** A temporary file that is ready to replace its destination. Call `replace` or `discard`. */
export interface StagedFile {
  readonly path: string
  /** The existing file has the same bytes and mode, and the same owner if the owner can be set. */
  readonly isUnchanged: boolean
  /** Why the owner that the resource specifies could not be set. Undefined on success. */
  readonly chownError: string | undefined
  /**
   * Replaces the destination. @returns the reason if the file was replaced but may not survive a power failure.
   * @throws RenderError if the file was not replaced.
   */
  replace(): Promise<string | undefined>
  /** Removes the temporary file. */
  discard(): Promise<void>
}

interface ExistingFile extends FilePermissions {
  readonly bytes: Buffer
}

/** Writes the text to a temporary file next to the destination, and syncs it. @throws RenderError */
export async function stageFile(rule: FileRule, text: string | Buffer): Promise<StagedFile> {
  const suffix = randomBytes(6).toString('hex')
  try {
    assertNotYarnPnp()
    return await stage(rule, typeof text === 'string' ? Buffer.from(text) : text, suffix)
  } catch (error) {
    // Remove the random suffix, so that the same problem always has the same message.
    const reason = messageOf(error).replaceAll(`.${suffix}`, '')
    throw new RenderError('MUSTER_RENDER_WRITE', `cannot write ${rule.dest}: ${reason}`, error)
  }
}

/**
 * Stages a copy of the existing file, for a rollback. Returns undefined if there is no file.
 *
 * The copy is made in advance, so that a full disk cannot prevent the rollback. @throws RenderError
 */
export async function stageRollbackCopy(dest: string): Promise<StagedFile | undefined> {
  const existing = await readExisting(dest)
  if (existing === undefined) return undefined
  return stageFile(
    { dest, mode: undefined, uid: undefined, gid: undefined, backup: false, isRollbackCopy: true },
    existing.bytes,
  )
}

/** Rolls back a file that did not exist before. @throws RenderError */
export async function removeFile(dest: string): Promise<void> {
  try {
    await rm(await resolveSymlinkTarget(dest), { force: true })
  } catch (error) {
    throw new RenderError('MUSTER_RENDER_WRITE', `cannot remove ${dest}: ${messageOf(error)}`, error)
  }
}

async function stage(rule: FileRule, bytes: Buffer, suffix: string): Promise<StagedFile> {
  // Another user's file could expose the text through its owner, its mode or its link target.
  if ((await isUntrustedFile(rule.dest)) && (await lstat(rule.dest)).uid !== rule.uid)
    throw new Error('it belongs to another user, in a folder where anybody may create files: remove it, or set owner')
  const dest = await resolveSymlinkTarget(rule.dest)
  if (rule.createsDestDirs === true) await mkdir(dirname(dest), { recursive: true })
  const existing = await readExisting(dest)
  const mode = rule.mode ?? existing?.mode
  const uid = rule.uid ?? existing?.uid ?? process.geteuid?.() ?? 0
  const gid = rule.gid ?? existing?.gid ?? process.getegid?.() ?? 0
  const draftPath = (target: string): string => join(dirname(target), `.${basename(target)}.${suffix}`)
  const draft = await DraftFile.open(dest, {
    mode: rule.isPrivate === true ? MODE_PRIVATE : MODE_PUBLIC,
    permissions: { mode, uid, gid },
    draftPath,
  })
  const discard = (): Promise<void> => draft[Symbol.asyncDispose]()
  try {
    if (rule.isRollbackCopy === true) await draft.file.chmod(MODE_PRIVATE)
    await draft.file.writeFile(bytes)
    // `finishWriting` restores the mode. For a rollback copy, `commit` does that later.
    await (rule.isRollbackCopy === true ? draft.file.sync() : draft.finishWriting())
  } catch (error) {
    await discard()
    throw error
  }
  const isOwned = draft.chownFailure !== undefined || (existing?.uid === uid && existing.gid === gid)
  const isUnchanged = existing?.bytes.equals(bytes) === true && existing.mode === mode && isOwned
  const specifiesOwner = rule.uid !== undefined || rule.gid !== undefined
  const replace = async (): Promise<string | undefined> => {
    try {
      // The backup is named after the resource's `dest`, not after a link's target, because that is the name that users know.
      if (rule.backup && existing !== undefined) {
        // If an operator restricts the file's mode, the backup is restricted too.
        const permissions = { mode: existing.mode & (mode ?? existing.mode), uid, gid }
        await replaceFile(`${rule.dest}.bak`, existing.bytes, { permissions, draftPath }).catch(whyNotSynced)
      }
      return await draft.commit().then(() => undefined, whyNotSynced)
    } catch (error) {
      throw new RenderError('MUSTER_RENDER_WRITE', `cannot replace ${rule.dest}: ${messageOf(error)}`, error)
    }
  }
  return {
    path: draft.path,
    isUnchanged,
    chownError: specifiesOwner ? draft.chownFailure : undefined,
    replace,
    discard,
  }
}

/** The size limit for the file that is replaced. It is more than a template can write. */
export const EXISTING_BYTES_MAX = 256 * 1024 * 1024

async function readExisting(dest: string): Promise<ExistingFile | undefined> {
  try {
    const { mode, uid, gid } = await stat(dest)
    return { bytes: await readBytesAsync(dest, EXISTING_BYTES_MAX), mode: mode & MODE_BITS, uid, gid }
  } catch (error) {
    return undefinedIfMissing(error)
  }
}

/** A failed sync is not fatal: some folders cannot be opened for it, and some file systems do not support it. */
function whyNotSynced(error: unknown): string {
  if (error instanceof NotSyncedError) return error.message
  throw error
}
