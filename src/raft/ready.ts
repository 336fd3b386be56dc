/**
 * The batch of work that the Raft core returns, and what the caller has to do with each field.
 *
 * The caller sends `messages`, then installs `snapshot` and writes `entries` and `hardState` atomically. Once that is on disk, it calls
 * `markWritten()` and sends `messagesAfterSync`. It may apply `committed` immediately, because those entries are already on the disks of a
 * majority.
 */
import type { Message } from './message.ts'
import type { Entry, HardState, Index, MemberId, Role, SnapshotMeta, Term } from './types.ts'

/** A read that may be served from the tree as soon as this member has applied `index`. */
export interface ReadReady {
  /** The number that the caller passed to `requestRead`. */
  readonly context: number
  readonly index: Index
}

/** This member's role and term, and the leader that it knows. */
export interface RoleView {
  readonly role: Role
  readonly term: Term
  readonly leader: MemberId | undefined
}

/** The part of a batch that does not depend on this member's disk write. */
export type EarlyReady = Pick<Ready, 'messages' | 'committed' | 'reads' | 'readsDropped'>

export interface Ready {
  /** To persist. Present only if it changed since the last batch. */
  readonly hardState: HardState | undefined
  /** To persist. They are contiguous, and replace all entries on disk from the first one's index on. */
  readonly entries: readonly Entry[]
  /**
   * A snapshot that the core has accepted. Its data, which are already saved beside the live state, become the state, and the log on disk
   * is emptied up to `index`, in the same write as the rest of this batch.
   */
  readonly snapshot: SnapshotMeta | undefined
  /** To send immediately, so that other members write to their disks in parallel with us. */
  readonly messages: readonly Message[]
  /** To send after `markWritten()`, because they depend on the state that this batch persists. */
  readonly messagesAfterSync: readonly Message[]
  /** To apply, in order. Bounded by `appliedBytesMax` and `appliedCountMax`. The rest follows in the next batch. */
  readonly committed: readonly Entry[]
  /** Reads for which leadership was confirmed. */
  readonly reads: readonly ReadReady[]
  /** Contexts of reads that were dropped because there is no leader or leadership was lost. The caller has to retry them. */
  readonly readsDropped: readonly number[]
  /** Present when role, term or leader changed since the last batch. */
  readonly roleView: RoleView | undefined
  /** Whether the write must be synced before `markWritten()`, because it has entries, a term or a vote. */
  readonly mustSync: boolean
}
