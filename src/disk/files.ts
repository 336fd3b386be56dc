/**
 * The file system interface that the storage uses. Types only.
 *
 * Each method documents what it guarantees across a power cut. `system-files.ts` and `leveldb/checkpoint-db.ts` provide these guarantees on a
 * real disk, and the simulator provides no more than these. Paths are relative to the storage folder, and use slashes.
 */
import type { Damage, StoreError } from '../store/errors.ts'
import type { RowsVisitor } from '../store/saving/row-block.ts'
import type { DiskSpace } from './usage.ts'

export interface ByteRange {
  /** The offset of the first byte. */
  readonly from: number
  readonly length: number
}

/**
 * Throttles a long read. It is called after `bytes` bytes were read and checked. The next chunk waits for it, and an error that it throws
 * aborts the read.
 *
 * @param isUrgent Other work is waiting for this read to finish.
 */
export type Throttle = (bytes: number, isUrgent?: boolean) => Promise<void>

export interface AppendFile {
  /**
   * Calls must not overlap. Once the promise resolves, the bytes survive a power cut and the caller may reuse the buffer. If a power cut
   * interrupts the call, any subset of its sectors may be on disk. After a failed call, the next call writes at the same offset.
   */
  append(bytes: Buffer): Promise<void>
  close(): Promise<void>
}

/** A cheaply stored count of the log's synced records. After a power cut it may hold an earlier count, back to the last `sync`. */
export interface SyncMarkFile {
  /** @param syncMs How long the disk took to sync the counted write. */
  record(count: number, syncMs: number): void
  /** Syncs the file in the background. */
  sync(): void
  close(): Promise<void>
}

/** The LevelDB that holds a checkpoint. */
export interface CheckpointDb {
  /** LevelDB's LOG and MANIFEST files have grown too large. Only reopening the database starts new ones. */
  readonly needsReopen: boolean
  get(key: Buffer): Promise<Buffer | undefined>
  /** Adds a row to the pending batch. The bytes are copied. */
  put(key: Buffer, value: Buffer): void
  del(key: Buffer): void
  /** Writes the pending batch atomically and syncs it. @throws StoreError, including MUSTER_DATA_DAMAGED. */
  write(): Promise<void>
  /** Reclaims the space of deleted and overwritten rows. */
  compact(): Promise<void>
  /** Keeps the current files from being deleted until the returned function is called. */
  pinFiles(): () => Promise<void>
  close(): Promise<void>
}

/** Every method throws StoreError: MUSTER_DATA_DAMAGED or MUSTER_DATA_DIR_UNUSABLE for reads, and MUSTER_DISK_FAILED for writes. */
export interface Files {
  /** The names in a folder, or an empty list if the folder is missing. */
  list(folder: string): Promise<readonly string[]>
  read(path: string): Promise<Buffer>
  /** A range that extends beyond the end of the file returns fewer bytes. */
  readRanges(path: string, ranges: readonly ByteRange[]): Promise<readonly Buffer[]>
  /**
   * Creates the file and its folder if they are missing, and truncates the file to `length`. These changes and the remaining content are
   * synced.
   */
  openToAppend(path: string, length: number): Promise<AppendFile>
  /** Deletes a file, or a folder recursively. The deletion is not synced, so a power cut may undo any part of it. */
  remove(path: string): Promise<void>
  /** The count in the sync mark (see `SyncMarkFile`), or undefined if the mark is missing or damaged. */
  readSyncMark(folder: string): Promise<number | undefined>
  /** Opens the sync mark. If `readSyncMark` finds none, it is created with the count 0 and synced. */
  openSyncMark(folder: string): Promise<SyncMarkFile>
  /**
   * Passes every row of a LevelDB to `visit` in key order, without modifying anything. The database may be open at the same time.
   *
   * @returns damage to the files that did not prevent reading. The rows may then be those of an earlier batch.
   */
  readDb(folder: string, visit: RowsVisitor, throttle?: Throttle): Promise<Damage | undefined>
  /**
   * Creates a LevelDB, synced.
   *
   * @param original A closed LevelDB whose rows the new one starts with. It is not modified.
   * @throws StoreError, including MUSTER_DATA_DAMAGED.
   */
  openDb(folder: string, original?: string): Promise<CheckpointDb>
  /** Deletes the obsolete files of a closed LevelDB. */
  removeObsoleteDbFiles(folder: string): Promise<void>
  /** Undefined if the file system does not report its size. */
  diskSpace(): Promise<DiskSpace | undefined>
  /** Creates the error for damage whose `file` is relative to the storage folder. */
  damageError(damage: Damage): StoreError
}
