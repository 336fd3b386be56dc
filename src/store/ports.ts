/**
 * What the store needs of a disk. Types only.
 *
 * Owns: reading events that are no longer in memory, and taking rows as they arrive. Leaves to others: the log and checkpoints
 * (replica/disk.ts), the files (disk/).
 */
import type { Event } from './events/event.ts'
import type { StateRow } from './saving/rows.ts'

/** Events up to this index cannot be read any more: their file is damaged or gone. */
export interface LostEvents {
  readonly lostTo: number
}

export interface HistoryReader {
  /**
   * The next events with an index of `fromIndex` or more, in order: at least one if there is one on disk, at most a block of them.
   *
   * @throws StoreError when the disk fails.
   */
  read(fromIndex: number): Promise<readonly Event[] | LostEvents>
}

export interface BackwardReader {
  /**
   * The last events with an index below `index`, in order: at most a block of them, and none if there is none or they cannot be read.
   *
   * @throws StoreError when the disk fails.
   */
  readBefore(index: number): Promise<readonly Event[]>
}

/** Keeps the rows of a state that is arriving. */
export interface RowSink {
  /** Rows of nodes and of events, the latter in order. @throws StoreError when the disk fails. */
  add(rows: readonly StateRow[]): Promise<void>
}
