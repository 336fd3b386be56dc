/**
 * The `Files` port on a real file system.
 *
 * Owns: the system calls that keep its promises, and their errors. Leaves to others: LevelDB (`leveldb/`), the mark (`wal/sync-mark.ts`).
 */
import { constants, write } from 'node:fs'
import { type FileHandle, mkdir, open, readdir, readFile, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { syncFolder } from '../platform/sync-folder.ts'
import { dataDamaged, diskFailed, fileUnreadable } from './errors.ts'
import type { AppendFile, Files, Range } from './files.ts'
import { openTable } from './leveldb/level-table.ts'
import { readLevel } from './leveldb/read.ts'
import { readMark, SyncMark } from './wal/sync-mark.ts'

/**
 * On Linux one call writes and syncs, which saves a trip to another thread. Elsewhere that flag may leave the bytes in the drive's cache, so
 * a sync follows the write. On macOS, Node.js makes that `F_FULLFSYNC`.
 */
const SYNCS_ITSELF = process.platform === 'linux'
const APPENDING = constants.O_WRONLY | constants.O_CREAT | (SYNCS_ITSELF ? constants.O_DSYNC : 0)

/** @param root the folder of the storage, from `directory` on. */
export function systemFiles(directory: string, root: string): Files {
  const pathOf = (path: string): string => join(directory, root, path)
  const reading = <T>(path: string, work: Promise<T>): Promise<T> =>
    work.catch((error: unknown) => Promise.reject(fileUnreadable(directory, join(root, path), error)))
  const failed = (error: unknown): Error => diskFailed(directory, 'write to', error)
  const writing = <T>(work: Promise<T>): Promise<T> => work.catch((error: unknown) => Promise.reject(failed(error)))
  const place = (folder: string) => ({ directory, folder: join(root, folder) })
  const inFolder = <T>(folder: string, work: () => Promise<T>): Promise<T> => writing(makeFolder(folder).then(work))
  return {
    list: (folder) => reading(folder, readdir(pathOf(folder)).catch(noneIfMissing)),
    read: (path) => reading(path, readFile(pathOf(path))),
    readRanges: (path, ranges) => reading(path, readRanges(pathOf(path), ranges)),
    openToAppend: (path, length) => inFolder(dirname(pathOf(path)), () => openToAppend(pathOf(path), length, failed)),
    remove: (path) => writing(rm(pathOf(path), { recursive: true, force: true })),
    readMark: (folder) => reading(folder, readMark(pathOf(folder))).then((noted) => noted?.count),
    openMark: (folder) => inFolder(pathOf(folder), () => SyncMark.open(pathOf(folder))),
    readTable: (folder, take, pace) => readLevel(place(folder), take, pace),
    openTable: (folder, isNew) => inFolder(pathOf(folder), () => openTable(place(folder), isNew)),
    damaged: (damage) => dataDamaged(directory, { ...damage, file: join(root, damage.file) }),
  }
}

function noneIfMissing(error: NodeJS.ErrnoException): string[] {
  if (error.code === 'ENOENT') return []
  throw error
}

async function makeFolder(path: string): Promise<void> {
  const first = await mkdir(path, { recursive: true, mode: 0o700 })
  if (first !== undefined) await syncFolder(dirname(path))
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

async function openToAppend(path: string, length: number, failed: (error: unknown) => Error): Promise<AppendFile> {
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
