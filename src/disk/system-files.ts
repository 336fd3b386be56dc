/**
 * The `Files` port on a real file system.
 *
 * Owns: the system calls that keep its promises, and their errors. Leaves to others: LevelDB (`leveldb/`), the mark (`wal/sync-mark.ts`).
 */
import { constants, write } from 'node:fs'
import { type FileHandle, mkdir, open, readdir, readFile, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { syncFolder } from '../platform/sync-folder.ts'
import { dataDamaged, diskFailed, fileUnreadable, isDamage, isMissing } from './errors.ts'
import type { AppendFile, Files, Range } from './files.ts'
import { trimLevel } from './leveldb/copy.ts'
import { openTable } from './leveldb/level-table.ts'
import { readLevel } from './leveldb/read.ts'
import { roomOf } from './usage.ts'
import { readMark, SyncMark } from './wal/sync-mark.ts'
import type { WriteHold } from './write-hold.ts'

/**
 * On Linux one call writes and syncs, which saves a trip to another thread. Elsewhere that flag may leave the bytes in the drive's cache, so
 * a sync follows the write. On macOS, Node.js makes that `F_FULLFSYNC`.
 */
const SYNCS_ITSELF = process.platform === 'linux'
const APPENDING = constants.O_WRONLY | constants.O_CREAT | (SYNCS_ITSELF ? constants.O_DSYNC : 0)

/** LevelDB keeps several tables of this size, so it is less where there is little room. */
export const WRITE_BUFFER_BYTES = 32 * 1024 * 1024

export interface SystemOptions {
  readonly writeBufferBytes?: number | undefined
  /** Without one, a write fails if the folder of the storage is gone. */
  readonly hold?: WriteHold
}

/** @param root the folder of the storage, from `directory` on. */
export function systemFiles(directory: string, root: string, options: SystemOptions = {}): Files {
  const { writeBufferBytes = WRITE_BUFFER_BYTES, hold } = options
  const pathOf = (path: string): string => join(directory, root, path)
  const reading = <T>(path: string, work: Promise<T>): Promise<T> =>
    work.catch((error: unknown) => Promise.reject(fileUnreadable(directory, join(root, path), error)))
  const failed = (error: unknown): Error => diskFailed(directory, 'write to', error)
  const writing = <T>(work: Promise<T>): Promise<T> => work.catch((error: unknown) => Promise.reject(failed(error)))
  const place = (folder: string) => ({ directory, folder: join(root, folder) })
  const inFolder = async <T>(folder: string, work: () => Promise<T>): Promise<T> => {
    for (;;) {
      try {
        await hold?.waiting
        await makeFolder(folder)
        return await work()
      } catch (error) {
        if (isDamage(error) || !isMissing(error) || hold?.begin() !== true) throw failed(error)
      }
    }
  }
  return {
    list: (folder) => reading(folder, readdir(pathOf(folder)).catch(noneIfMissing)),
    read: (path) => reading(path, readFile(pathOf(path))),
    readRanges: (path, ranges) => reading(path, readRanges(pathOf(path), ranges)),
    openToAppend: (path, length) =>
      inFolder(dirname(pathOf(path)), () => openToAppend(pathOf(path), length, failed, hold)),
    remove: (path) => writing(rm(pathOf(path), { recursive: true, force: true })),
    readMark: (folder) => reading(folder, readMark(pathOf(folder))).then((noted) => noted?.count),
    openMark: (folder) => inFolder(pathOf(folder), () => SyncMark.open(pathOf(folder))),
    readTable: (folder, take, pace) => readLevel(place(folder), take, pace),
    openTable: (folder, original) =>
      inFolder(pathOf(folder), () =>
        openTable(place(folder), original === undefined ? undefined : place(original), writeBufferBytes),
      ),
    trimTable: (folder) => writing(trimLevel(place(folder))),
    room: () => roomOf(directory),
    damaged: (damage) => dataDamaged(directory, { ...damage, file: join(root, damage.file) }),
  }
}

function noneIfMissing(error: unknown): string[] {
  if (isMissing(error)) return []
  throw error
}

async function makeFolder(path: string): Promise<void> {
  try {
    await mkdir(path, { mode: 0o700 })
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return
    throw error
  }
  await syncFolder(dirname(path))
}

async function readRanges(path: string, ranges: readonly Range[]): Promise<readonly Buffer[]> {
  const file = await open(path)
  try {
    const pieces: Buffer[] = []
    for (const { from, length } of ranges) {
      const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(length), 0, length, from)
      pieces.push(buffer.subarray(0, bytesRead))
    }
    return pieces
  } finally {
    await file.close()
  }
}

async function openToAppend(
  path: string,
  length: number,
  failed: (error: unknown) => Error,
  hold: WriteHold | undefined,
): Promise<AppendFile> {
  const file = await open(path, APPENDING, 0o600)
  try {
    await file.truncate(length)
    await Promise.all([file.sync(), syncFolder(dirname(path))])
  } catch (error) {
    await file.close()
    throw error
  }
  let end = length
  return {
    async append(bytes) {
      try {
        if (hold?.waiting !== undefined) await hold.waiting
        for (let at = 0; at < bytes.length; ) at += await writeAt(file, bytes, at, end + at)
        if (!SYNCS_ITSELF) await file.datasync()
      } catch (error) {
        throw failed(error)
      }
      end += bytes.length
    },
    close: () => file.close(),
  }
}

/** The method of `FileHandle` costs several promises more, in every turn. */
function writeAt({ fd }: FileHandle, bytes: Buffer, from: number, position: number): Promise<number> {
  return new Promise((resolve, reject) => {
    write(fd, bytes, from, bytes.length - from, position, (error, count) => (error ? reject(error) : resolve(count)))
  })
}
