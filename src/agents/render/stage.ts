/**
 * A text becomes a file, all at once or not at all.
 *
 * Owns: which mode and owner it gets, comparing, the backup. Leaves to others: the text, who is told.
 */

import { randomBytes } from 'node:crypto'
import { lstat, mkdir, rm, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import process from 'node:process'
import { messageOf } from '../../platform/coded-error.ts'
import { refusePlugNPlay } from '../../platform/plug-n-play.ts'
import {
  DraftFile,
  type FilePermissions,
  ifMissing,
  isUntrustedFile,
  MODE_BITS,
  MODE_PRIVATE,
  NotSyncedError,
  replaceFile,
  targetOf,
} from '../../platform/replace-file.ts'
import { readBytesAsync } from '../../platform/text-file.ts'
import { RenderError } from './errors.ts'

/** Before the umask. */
const MODE_PUBLIC = 0o644

export interface FileRule {
  readonly dest: string
  readonly mode: number | undefined
  readonly uid: number | undefined
  readonly gid: number | undefined
  readonly backup: boolean
  /** The folders above it are made if they are missing. */
  readonly makesFolder?: boolean
  /** Without a `mode`, a new file is for its owner only. */
  readonly isPrivate?: boolean
  /** It gets its mode only when it takes its place. */
  readonly isSpare?: boolean
}

/** A file that is ready to take the place of another. Call `replace` or `discard`. */
export interface StagedFile {
  readonly path: string
  /** The file in place has the same bytes and mode, and the same owner where one can be set. */
  readonly same: boolean
  /** Why it does not get the owner that the resource names; undefined: it does. */
  readonly disowned: string | undefined
  /**
   * Puts it in place. @returns why it may not outlast a loss of power, though it is in place; undefined: it will.
   * @throws RenderError: it is not in place.
   */
  replace(): Promise<string | undefined>
  /** Removes it. */
  discard(): Promise<void>
}

interface Present extends FilePermissions {
  readonly bytes: Buffer
}

/** Writes the text beside its place and to the disk. @throws RenderError */
export async function stageFile(rule: FileRule, text: string | Buffer): Promise<StagedFile> {
  const suffix = randomBytes(6).toString('hex')
  try {
    refusePlugNPlay()
    return await stage(rule, typeof text === 'string' ? Buffer.from(text) : text, suffix)
  } catch (error) {
    // Without what is another each time, so that the same trouble reads the same.
    const reason = messageOf(error).replaceAll(`.${suffix}`, '')
    throw new RenderError('MUSTER_RENDER_WRITE', `cannot write ${rule.dest}: ${reason}`, error)
  }
}

/**
 * A copy of the file in place, ready to take it again. Undefined: there is no file.
 *
 * It is made beforehand, so that a disk that is full afterwards keeps nobody from going back. @throws RenderError
 */
export async function keepFile(dest: string): Promise<StagedFile | undefined> {
  const present = await look(dest)
  if (present === undefined) return undefined
  return stageFile(
    { dest, mode: undefined, uid: undefined, gid: undefined, backup: false, isSpare: true },
    present.bytes,
  )
}

/** Takes away what a file was put in place of that was not there. @throws RenderError */
export async function removeFile(dest: string): Promise<void> {
  try {
    await rm(await targetOf(dest), { force: true })
  } catch (error) {
    throw new RenderError('MUSTER_RENDER_WRITE', `cannot remove ${dest}: ${messageOf(error)}`, error)
  }
}

async function stage(rule: FileRule, bytes: Buffer, suffix: string): Promise<StagedFile> {
  // Its owner, its mode or its link would decide who gets the text.
  if ((await isUntrustedFile(rule.dest)) && (await lstat(rule.dest)).uid !== rule.uid)
    throw new Error('it belongs to another user, in a folder where anybody may create files: remove it, or set owner')
  const dest = await targetOf(rule.dest)
  if (rule.makesFolder === true) await mkdir(dirname(dest), { recursive: true })
  const present = await look(dest)
  const mode = rule.mode ?? present?.mode
  const uid = rule.uid ?? present?.uid ?? process.geteuid?.() ?? 0
  const gid = rule.gid ?? present?.gid ?? process.getegid?.() ?? 0
  const draftPath = (target: string): string => join(dirname(target), `.${basename(target)}.${suffix}`)
  const draft = await DraftFile.open(dest, {
    mode: rule.isPrivate === true ? MODE_PRIVATE : MODE_PUBLIC,
    permissions: { mode, uid, gid },
    draftPath,
  })
  const discard = (): Promise<void> => draft[Symbol.asyncDispose]()
  try {
    if (rule.isSpare === true) await draft.file.chmod(MODE_PRIVATE)
    await draft.file.writeFile(bytes)
    // Sealing restores the mode, and `commit` does that for a spare.
    await (rule.isSpare === true ? draft.file.sync() : draft.finishWriting())
  } catch (error) {
    await discard()
    throw error
  }
  const isOwned = draft.chownFailure !== undefined || (present?.uid === uid && present.gid === gid)
  const same = present?.bytes.equals(bytes) === true && present.mode === mode && isOwned
  const asksOwner = rule.uid !== undefined || rule.gid !== undefined
  const replace = async (): Promise<string | undefined> => {
    try {
      // Under the name that the resource gives it: whoever looks for it knows of no other.
      if (rule.backup && present !== undefined) {
        // An operator who restricts the file means its copy too.
        const permissions = { mode: present.mode & (mode ?? present.mode), uid, gid }
        await replaceFile(`${rule.dest}.bak`, present.bytes, { permissions, draftPath }).catch(whyNotSynced)
      }
      return await draft.commit().then(() => undefined, whyNotSynced)
    } catch (error) {
      throw new RenderError('MUSTER_RENDER_WRITE', `cannot replace ${rule.dest}: ${messageOf(error)}`, error)
    }
  }
  return { path: draft.path, same, disowned: asksOwner ? draft.chownFailure : undefined, replace, discard }
}

/** Of a file that is replaced. It is more than a template can write. */
const PRESENT_BYTES_MAX = 256 * 1024 * 1024

async function look(dest: string): Promise<Present | undefined> {
  try {
    const { mode, uid, gid } = await stat(dest)
    return { bytes: await readBytesAsync(dest, PRESENT_BYTES_MAX), mode: mode & MODE_BITS, uid, gid }
  } catch (error) {
    return ifMissing(error)
  }
}

/** Some folders may not be opened for a sync, and some file systems refuse it. */
function whyNotSynced(error: unknown): string {
  if (error instanceof NotSyncedError) return error.message
  throw error
}
