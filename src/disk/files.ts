/**
 * What the storage needs of a system. Types only.
 *
 * Owns: what each call promises about a power cut. `system-files.ts` and `leveldb/level-table.ts` keep these promises on a real disk, and
 * the simulator keeps no more than them. Paths begin in the folder of the storage, and use slashes.
 */
import type { Damage, StoreError } from '../store/errors.ts'
import type { RowsVisitor } from '../store/saving/row-block.ts'
import type { Room } from './usage.ts'

export interface Range {
  readonly from: number
  readonly length: number
}

/**
 * Called after so many bytes were read and checked. The next piece waits for it, and what it throws ends the work.
 *
 * @param isUrgent Others wait for the end of the work.
 */
export type Pace = (bytes: number, isUrgent?: boolean) => Promise<void>

export interface AppendFile {
  /**
   * One call at a time. The bytes survive a power cut once it resolves, and the caller may then use their memory again. Of a call that a
   * power cut interrupts, any sectors may be there. After a call that failed, the next one writes at the same place.
   */
  append(bytes: Buffer): Promise<void>
  close(): Promise<void>
}

/** A number that is kept cheaply. After a power cut it may be an earlier one, back to the last `sync`. */
export interface Mark {
  /** @param syncMs how long the disk took for the write that is counted. */
  note(count: number, syncMs: number): void
  /** Nobody waits for it. */
  sync(): void
  close(): Promise<void>
}

/** A LevelDB. */
export interface Table {
  /** Its own records have grown long. They start over only when it is opened. */
  readonly isWorn: boolean
  get(key: Buffer): Promise<Buffer | undefined>
  /** Adds to the next batch. The bytes are copied. */
  put(key: Buffer, value: Buffer): void
  del(key: Buffer): void
  /** Writes that batch, atomically and synced. @throws StoreError MUSTER_DATA_DAMAGED too. */
  write(): Promise<void>
  /** Gives back the room of what was deleted or overwritten. */
  compact(): Promise<void>
  /** Its present files stay until the function that this returns is called. */
  hold(): () => Promise<void>
  close(): Promise<void>
}

/** Every method throws StoreError: reading MUSTER_DATA_DAMAGED or MUSTER_DATA_DIR_UNUSABLE, and writing MUSTER_DISK_FAILED. */
export interface Files {
  /** The names in a folder. None if it is missing. */
  list(folder: string): Promise<readonly string[]>
  read(path: string): Promise<Buffer>
  /** A range that the file does not reach comes back short. */
  readRanges(path: string, ranges: readonly Range[]): Promise<readonly Buffer[]>
  /** Makes the file and its folder if they are missing, and cuts it to `length`. All of that is synced, and so is what stays in it. */
  openToAppend(path: string, length: number): Promise<AppendFile>
  /** Deletes a file, or a folder with all that is in it. After a power cut any of it may be back. */
  remove(path: string): Promise<void>
  /** Undefined: there is none, or it says nothing any more. */
  readMark(folder: string): Promise<number | undefined>
  /** Makes it, synced and with 0, where `readMark` finds none. */
  openMark(folder: string): Promise<Mark>
  /**
   * Shows every row of a table in the order of the keys, and changes nothing. The table may be open meanwhile.
   *
   * @returns what is wrong with its files, if the rows could be read all the same. They may then be those of an earlier batch.
   */
  readTable(folder: string, take: RowsVisitor, pace?: Pace): Promise<Damage | undefined>
  /**
   * Makes a table, synced.
   *
   * @param original a closed table, whose rows the new one begins with. It stays as it is.
   * @throws StoreError MUSTER_DATA_DAMAGED too.
   */
  openTable(folder: string, original?: string): Promise<Table>
  /** Deletes the files of a closed table that it no longer needs. */
  trimTable(folder: string): Promise<void>
  /** Undefined: the file system does not tell. */
  room(): Promise<Room | undefined>
  /** The error for damage whose `file` is a path here. */
  damaged(damage: Damage): StoreError
}
