/**
 * Replaces a file atomically: readers see the old or the new content, even after a power cut. The content is written to a temporary file
 * (the draft), which is then renamed.
 *
 * The file keeps its mode, owner and group, and a symlink to it stays a symlink.
 */
import { createReadStream, type Stats } from 'node:fs'
import { chmod, type FileHandle, lstat, open, readlink, realpath, rename, rm, stat, writeFile } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import process from 'node:process'
import { syncFolder } from './sync-folder.ts'

/** The suffix of a draft file. The next writer removes a draft that a killed process has left. */
export const DRAFT_SUFFIX = '.part'
export const MODE_BITS = 0o7777
export const MODE_PRIVATE = 0o600
/** Sticky and world-writable, like /tmp. */
const SHARED_FOLDER_BITS = 0o1002

export interface FilePermissions {
  readonly mode: number
  readonly uid: number
  readonly gid: number
}

export interface ReplaceOptions {
  /** The mode of a file that does not exist yet, before the umask. By default only the owner has access. */
  readonly mode?: number
  /** Overrides the old file's permissions. Without a mode, the file gets the mode of a new file. */
  readonly permissions?: Omit<FilePermissions, 'mode'> & { readonly mode: number | undefined }
  /** Only muster manages this file, so it inherits no permissions from an existing file, and a symlink at its path is not followed. */
  readonly isInternal?: boolean
  /** Chooses a unique draft path, for writers that may replace one file concurrently. */
  readonly draftPath?: (target: string) => string
}

export async function replaceFile(
  path: string,
  content: string | Uint8Array | readonly Uint8Array[],
  options: ReplaceOptions = {},
): Promise<void> {
  await using draft = await DraftFile.open(path, options)
  await writeFile(draft.file, content)
  await draft.commit()
}

/** The file is in place, but may not survive a power cut. */
export class NotSyncedError extends Error {}

/** The next version of a file, for content that is streamed or checked first. Disposing of the draft deletes it, unless it was committed. */
export class DraftFile {
  readonly path: string
  readonly file: FileHandle
  /** The reason why the draft's owner could not be set, if any. */
  chownFailure: string | undefined
  readonly #target: string
  #stats: Stats | undefined
  #isFinished = false

  private constructor(path: string, file: FileHandle, target: string) {
    this.path = path
    this.file = file
    this.#target = target
  }

  static async open(path: string, options: ReplaceOptions = {}): Promise<DraftFile> {
    const inherits = options.isInternal !== true && !(await isUntrustedFile(path))
    const target = inherits ? await resolveSymlinkTarget(path) : path
    const old = inherits ? await stat(target).catch(undefinedIfMissing) : undefined
    const permissions = options.permissions ?? old
    const draftPath = options.draftPath?.(target) ?? target + DRAFT_SUFFIX
    // Never write through an existing file: it may be a link, or open in another process.
    await rm(draftPath, { force: true })
    const file = await open(
      draftPath,
      'wx',
      permissions?.mode === undefined ? (options.mode ?? MODE_PRIVATE) : MODE_PRIVATE,
    )
    const draft = new DraftFile(draftPath, file, target)
    try {
      if (permissions !== undefined) {
        const { uid, gid, mode = (await file.stat()).mode } = permissions
        draft.chownFailure = await applyPermissions(file, { mode, uid, gid })
      }
      draft.#stats = await file.stat()
      if (permissions !== undefined && draft.#stats.gid !== permissions.gid && isReadableOnlyByGroup(draft.#stats.mode))
        throw new RangeError(
          `${path} would lose its group ${permissions.gid}: run this as a member of that group, or as root`,
        )
      return draft
    } catch (error) {
      await file.close()
      await rm(draftPath, { force: true })
      throw error
    }
  }

  /** Syncs and closes the draft. Other programs may then read or run `path`. */
  async finishWriting(): Promise<void> {
    if (this.#isFinished) return
    // Writing clears the setuid and setgid bits.
    if (this.#stats !== undefined) await applyPermissions(this.file, this.#stats)
    await this.file.sync()
    await this.file.close()
    this.#isFinished = true
  }

  /** @throws NotSyncedError */
  async commit(): Promise<void> {
    await this.finishWriting()
    if (!(await this.#isOurs())) throw new RangeError(`another process is writing ${this.#target}: try again later`)
    try {
      await rename(this.path, this.#target)
    } catch (error) {
      if (!hasCode(error, 'EBUSY')) throw error
      return this.#overwrite()
    }
    await syncFolder(dirname(this.#target)).catch(throwNotSynced)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.file.close()
    if (await this.#isOurs()) await rm(this.path, { force: true })
  }

  /** Whether the file at `path` is still this draft. Only the default draft name is shared with other writers. */
  async #isOurs(): Promise<boolean> {
    if (this.path !== this.#target + DRAFT_SUFFIX) return true
    return (await lstat(this.path).catch(undefinedIfMissing))?.ino === this.#stats?.ino
  }

  /** A bind-mounted file, as in containers, cannot be renamed over. This is the only case that is not atomic. */
  async #overwrite(): Promise<void> {
    await using file = await open(this.#target, 'r+').catch(async (error: unknown) => {
      if (!hasCode(error, 'EACCES')) throw error
      await chmod(this.#target, MODE_PRIVATE)
      return open(this.#target, 'r+')
    })
    // Set the permissions first, so that the content is unchanged if this fails.
    await applyPermissions(file, await stat(this.path))
    await file.truncate()
    await writeFile(file, createReadStream(this.path))
    await file.sync().catch(throwNotSynced)
  }
}

/** Resolves the symlinks at `path`, even if their target does not exist yet. */
export async function resolveSymlinkTarget(path: string): Promise<string> {
  // Links that form a loop are an error here.
  const real = await realpath(path).catch(undefinedIfMissing)
  if (real !== undefined) return real
  const link = await readlink(path).catch((error: unknown) =>
    hasCode(error, 'EINVAL') ? undefined : undefinedIfMissing(error),
  )
  return link === undefined ? path : resolveSymlinkTarget(resolve(await realpath(dirname(path)), link))
}

/** Whether another user owns the file in a shared folder like /tmp, where any user could plant a file or link to capture what is written. */
export async function isUntrustedFile(path: string): Promise<boolean> {
  const found = await lstat(path).catch(undefinedIfMissing)
  if (found === undefined || found.uid === process.geteuid?.()) return false
  const folder = await stat(dirname(path))
  return (folder.mode & SHARED_FOLDER_BITS) === SHARED_FOLDER_BITS && folder.uid !== found.uid
}

/** Only root can change a file's owner, but other users may still set its group. @returns the reason why the owner could not be set. */
async function applyPermissions(file: FileHandle, { mode, uid, gid }: FilePermissions): Promise<string | undefined> {
  const chown = (owner: number): Promise<string | undefined> =>
    file.chown(owner, gid).then(
      () => undefined,
      (error: Error) => {
        // EINVAL: the user does not exist in the container.
        if (hasCode(error, 'EPERM') || hasCode(error, 'EINVAL')) return error.message
        throw error
      },
    )
  const current = await file.stat()
  const failure = current.uid === uid && current.gid === gid ? undefined : await chown(uid)
  if (failure !== undefined) await chown(current.uid)
  if ((current.mode & MODE_BITS) !== (mode & MODE_BITS)) await file.chmod(mode & MODE_BITS)
  return failure
}

/** Whether the file's group may read it, and other users may not. */
export function isReadableOnlyByGroup(mode: number): boolean {
  return (mode & 0o044) === 0o040
}

function throwNotSynced(cause: Error): never {
  throw new NotSyncedError(cause.message, { cause })
}

/** A `catch` handler that turns a missing file into undefined. */
export function undefinedIfMissing(error: unknown): undefined {
  if (!hasCode(error, 'ENOENT')) throw error
}

function hasCode(error: unknown, code: string): boolean {
  return error instanceof Error && 'code' in error && error.code === code
}
