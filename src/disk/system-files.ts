/**
 * Implements the `Files` interface on a real file system.
 *
 * LevelDB access is in `leveldb/`, and the sync mark is in `wal/sync-mark.ts`.
 */
import { constants, write } from 'node:fs'
import { type FileHandle, mkdir, open, readdir, readFile, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { syncFolder } from '../platform/sync-folder.ts'
import { dataDamaged, diskFailed, fileUnreadable, isDamage, isMissing } from './errors.ts'
import type { AppendFile, ByteRange, Files } from './files.ts'
import { openCheckpointDb } from './leveldb/checkpoint-db.ts'
import { removeObsoleteFiles } from './leveldb/copy.ts'
import { readLevelDb } from './leveldb/read.ts'
import { readDiskSpace } from './usage.ts'
import { readSyncMark, SyncMark } from './wal/sync-mark.ts'
import type { WriteHold } from './write-hold.ts'

/**
 * On Linux, O_DSYNC writes and syncs in one call, which saves a round trip to the thread pool. Elsewhere that flag may leave the bytes in
 * the drive's cache, so a sync follows the write. On macOS, Node.js uses `F_FULLFSYNC` for that sync.
 */
const USES_O_DSYNC = process.platform === 'linux'
const APPEND_FLAGS = constants.O_WRONLY | constants.O_CREAT | (USES_O_DSYNC ? constants.O_DSYNC : 0)

/** LevelDB keeps several tables of this size, so a smaller value is used when disk space is limited. */
export const WRITE_BUFFER_BYTES = 32 * 1024 * 1024

export interface SystemFilesOptions {
  readonly writeBufferBytes?: number | undefined
  /** Blocks writes while the storage folder is deleted. Without it, such writes fail. */
  readonly writeHold?: WriteHold
}

/** @param root The storage folder, relative to `directory`. */
export function systemFiles(directory: string, root: string, options: SystemFilesOptions = {}): Files {
  const { writeBufferBytes = WRITE_BUFFER_BYTES, writeHold } = options
  const pathOf = (path: string): string => join(directory, root, path)
  const wrapRead = <T>(path: string, work: Promise<T>): Promise<T> =>
    work.catch((error: unknown) => Promise.reject(fileUnreadable(directory, join(root, path), error)))
  const toWriteError = (error: unknown): Error => diskFailed(directory, 'write to', error)
  const wrapWrite = <T>(work: Promise<T>): Promise<T> =>
    work.catch((error: unknown) => Promise.reject(toWriteError(error)))
  const locationOf = (folder: string) => ({ directory, folder: join(root, folder) })
  const inFolder = async <T>(folder: string, work: () => Promise<T>): Promise<T> => {
    for (;;) {
      try {
        await writeHold?.released
        await makeFolder(folder)
        return await work()
      } catch (error) {
        if (isDamage(error) || !isMissing(error) || writeHold?.begin() !== true) throw toWriteError(error)
      }
    }
  }
  return {
    list: (folder) => wrapRead(folder, readdir(pathOf(folder)).catch(noneIfMissing)),
    read: (path) => wrapRead(path, readFile(pathOf(path))),
    readRanges: (path, ranges) => wrapRead(path, readRanges(pathOf(path), ranges)),
    openToAppend: (path, length) =>
      inFolder(dirname(pathOf(path)), () => openToAppend(pathOf(path), length, toWriteError, writeHold)),
    remove: (path) => wrapWrite(rm(pathOf(path), { recursive: true, force: true })),
    readSyncMark: (folder) => wrapRead(folder, readSyncMark(pathOf(folder))).then((mark) => mark?.count),
    openSyncMark: (folder) => inFolder(pathOf(folder), () => SyncMark.open(pathOf(folder))),
    readDb: (folder, visit, throttle) => readLevelDb(locationOf(folder), visit, throttle),
    openDb: (folder, original) =>
      inFolder(pathOf(folder), () =>
        openCheckpointDb(
          locationOf(folder),
          original === undefined ? undefined : locationOf(original),
          writeBufferBytes,
        ),
      ),
    removeObsoleteDbFiles: (folder) => wrapWrite(removeObsoleteFiles(locationOf(folder))),
    diskSpace: () => readDiskSpace(directory),
    damageError: (damage) => dataDamaged(directory, { ...damage, file: join(root, damage.file) }),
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

async function readRanges(path: string, ranges: readonly ByteRange[]): Promise<readonly Buffer[]> {
  const file = await open(path)
  try {
    const buffers: Buffer[] = []
    for (const { from, length } of ranges) {
      const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(length), 0, length, from)
      buffers.push(buffer.subarray(0, bytesRead))
    }
    return buffers
  } finally {
    await file.close()
  }
}

async function openToAppend(
  path: string,
  length: number,
  toWriteError: (error: unknown) => Error,
  writeHold: WriteHold | undefined,
): Promise<AppendFile> {
  const file = await open(path, APPEND_FLAGS, 0o600)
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
        if (writeHold?.released !== undefined) await writeHold.released
        for (let at = 0; at < bytes.length;) at += await writeAt(file, bytes, at, end + at)
        if (!USES_O_DSYNC) await file.datasync()
      } catch (error) {
        throw toWriteError(error)
      }
      end += bytes.length
    },
    close: () => file.close(),
  }
}

/** Uses the callback API, because `FileHandle.write` allocates several more promises on every log write. */
function writeAt({ fd }: FileHandle, bytes: Buffer, from: number, position: number): Promise<number> {
  return new Promise((resolve, reject) => {
    write(fd, bytes, from, bytes.length - from, position, (error, count) => (error ? reject(error) : resolve(count)))
  })
}
