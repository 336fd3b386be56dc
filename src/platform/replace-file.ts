/**
 * The one way to replace a file: readers see the old one or the new one, also after a power cut.
 *
 * The file keeps its mode, owner and group, and a symlink to it stays a symlink.
 */
import { createReadStream, type Stats } from 'node:fs'
import { chmod, type FileHandle, lstat, open, readlink, realpath, rename, rm, stat, writeFile } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import process from 'node:process'
import { syncFolder } from './sync-folder.ts'

/** Ends the name of a draft. The next writer removes one that a killed process has left. */
export const UNFINISHED = '.part'
export const MODE_BITS = 0o7777
export const MODE_PRIVATE = 0o600
/** Sticky and writable by all, as /tmp is. */
const SHARED_FOLDER = 0o1002

export interface Permissions {
  readonly mode: number
  readonly uid: number
  readonly gid: number
}

export interface ReplaceOptions {
  /** Of a file that does not exist yet, before the umask. Default: only its owner has access. */
  readonly mode?: number
  /** Instead of those of the old file. Without a mode, it gets that of a new file. */
  readonly permissions?: Omit<Permissions, 'mode'> & { readonly mode: number | undefined }
  /** Only muster manages this file, so what lies at its path passes nothing on, and a symlink there is not followed. */
  readonly isInternal?: boolean
  /** For writers that may work on one file at the same time. */
  readonly draftPath?: (target: string) => string
}

export async function replaceFile(
  path: string,
  content: string | Uint8Array | readonly Uint8Array[],
  options: ReplaceOptions = {},
): Promise<void> {
  await using draft = await Draft.open(path, options)
  await writeFile(draft.file, content)
  await draft.commit()
}

/** The file is in place, but may not survive a power cut. */
export class NotSynced extends Error {}

/** The next version of a file, for content that is streamed or checked first. Disposing of it removes it, unless it was committed. */
export class Draft {
  readonly path: string
  readonly file: FileHandle
  /** Why it could not be given its owner. */
  disowned: string | undefined
  readonly #target: string
  #stats: Stats | undefined
  #isSealed = false

  private constructor(path: string, file: FileHandle, target: string) {
    this.path = path
    this.file = file
    this.#target = target
  }

  static async open(path: string, options: ReplaceOptions = {}): Promise<Draft> {
    const inherits = options.isInternal !== true && !(await isPlanted(path))
    const target = inherits ? await targetOf(path) : path
    const old = inherits ? await stat(target).catch(ifMissing) : undefined
    const wanted = options.permissions ?? old
    const draftPath = options.draftPath?.(target) ?? target + UNFINISHED
    // Not through whatever lies there: it may be a link, or open in another process.
    await rm(draftPath, { force: true })
    const file = await open(draftPath, 'wx', wanted?.mode === undefined ? (options.mode ?? MODE_PRIVATE) : MODE_PRIVATE)
    const draft = new Draft(draftPath, file, target)
    try {
      if (wanted !== undefined) {
        const { uid, gid, mode = (await file.stat()).mode } = wanted
        draft.disowned = await grant(file, { mode, uid, gid })
      }
      draft.#stats = await file.stat()
      if (wanted !== undefined && draft.#stats.gid !== wanted.gid && dependsOnGroup(draft.#stats.mode))
        throw new RangeError(
          `${path} would lose its group ${wanted.gid}: run this as a member of that group, or as root`,
        )
      return draft
    } catch (error) {
      await file.close()
      await rm(draftPath, { force: true })
      throw error
    }
  }

  /** Ends the writing. Other programs may then read or run `path`. */
  async seal(): Promise<void> {
    if (this.#isSealed) return
    // Writing clears the setuid and setgid bits.
    if (this.#stats !== undefined) await grant(this.file, this.#stats)
    await this.file.sync()
    await this.file.close()
    this.#isSealed = true
  }

  /** @throws NotSynced */
  async commit(): Promise<void> {
    await this.seal()
    if (!(await this.#isOurs())) throw new RangeError(`another process is writing ${this.#target}: try again later`)
    try {
      await rename(this.path, this.#target)
    } catch (error) {
      if (!hasCode(error, 'EBUSY')) throw error
      return this.#overwrite()
    }
    await syncFolder(dirname(this.#target)).catch(notSynced)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.file.close()
    if (await this.#isOurs()) await rm(this.path, { force: true })
  }

  /** Only the usual name is shared with other writers. */
  async #isOurs(): Promise<boolean> {
    if (this.path !== this.#target + UNFINISHED) return true
    return (await lstat(this.path).catch(ifMissing))?.ino === this.#stats?.ino
  }

  /** A file that is mounted by itself, as in containers, cannot be renamed over. This is the only case that is not atomic. */
  async #overwrite(): Promise<void> {
    await using file = await open(this.#target, 'r+').catch(async (error: unknown) => {
      if (!hasCode(error, 'EACCES')) throw error
      await chmod(this.#target, MODE_PRIVATE)
      return open(this.#target, 'r+')
    })
    // First: if this fails, the content stays as it is.
    await grant(file, await stat(this.path))
    await file.truncate()
    await writeFile(file, createReadStream(this.path))
    await file.sync().catch(notSynced)
  }
}

/** Where the symlinks at `path` lead, also if nothing is there yet. */
export async function targetOf(path: string): Promise<string> {
  // Links that form a loop are an error here.
  const real = await realpath(path).catch(ifMissing)
  if (real !== undefined) return real
  const link = await readlink(path).catch((error: unknown) => (hasCode(error, 'EINVAL') ? undefined : ifMissing(error)))
  return link === undefined ? path : targetOf(resolve(await realpath(dirname(path)), link))
}

/** In a folder like /tmp, anybody could leave a file or a link to get at what we write. */
export async function isPlanted(path: string): Promise<boolean> {
  const found = await lstat(path).catch(ifMissing)
  if (found === undefined || found.uid === process.geteuid?.()) return false
  const folder = await stat(dirname(path))
  return (folder.mode & SHARED_FOLDER) === SHARED_FOLDER && folder.uid !== found.uid
}

/** Only root gives a file away, but others may still set its group. @returns why the owner could not be set. */
async function grant(file: FileHandle, { mode, uid, gid }: Permissions): Promise<string | undefined> {
  const chown = (owner: number): Promise<string | undefined> =>
    file.chown(owner, gid).then(
      () => undefined,
      (error: Error) => {
        // EINVAL: the container knows no such user.
        if (hasCode(error, 'EPERM') || hasCode(error, 'EINVAL')) return error.message
        throw error
      },
    )
  const now = await file.stat()
  const refusal = now.uid === uid && now.gid === gid ? undefined : await chown(uid)
  if (refusal !== undefined) await chown(now.uid)
  if ((now.mode & MODE_BITS) !== (mode & MODE_BITS)) await file.chmod(mode & MODE_BITS)
  return refusal
}

/** Whether the group decides who may read. */
export function dependsOnGroup(mode: number): boolean {
  return (mode & 0o044) === 0o040
}

function notSynced(cause: Error): never {
  throw new NotSynced(cause.message, { cause })
}

/** For `catch`: a missing file is undefined. */
export function ifMissing(error: unknown): undefined {
  if (!hasCode(error, 'ENOENT')) throw error
}

function hasCode(error: unknown, code: string): boolean {
  return error instanceof Error && 'code' in error && error.code === code
}
