/**
 * The interfaces through which the store reads past events from disk, and saves incoming rows. `disk/` implements them. The log and
 * checkpoints are in `replica/disk.ts`.
 */

import type { Event } from './events/event.ts'
import type { StateRow } from './saving/rows.ts'
import type { Node } from './tree/node.ts'

/** Events up to this index cannot be read any more: their file is damaged or gone. */
export interface LostEvents {
  readonly lostUpToIndex: number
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

/** Saves the key-value rows of an incoming state, such as a snapshot. */
export interface RowSink {
  /** Saves node rows and event rows. Event rows come in order. @throws StoreError when the disk fails. */
  add(rows: readonly StateRow[]): Promise<void>
}

/** The fields of a log entry that `apply` needs. */
export interface AppliedEntry {
  readonly index: number
  readonly term: number
  /** The replicated clock (the cluster's time, by which keys expire) when the entry was appended, in whole milliseconds. */
  readonly stampMs: number
}

/** Receives changes while they are applied, including those of hidden keys. Its methods must be fast, and must not write. */
export interface StoreObserver {
  /** @param removed The node that the event removed, if it may have been a directory. */
  onEvent(event: Event, removed: Node | undefined): void
  onAuthChanged(): void
  /** A snapshot was installed: anything may differ. */
  onSnapshotInstalled(): void
}
