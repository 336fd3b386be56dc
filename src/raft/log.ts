/**
 * The in-memory Raft log: the entries since the last compaction, and the committed, applied, submitted and written indexes. It does no I/O.
 */
import assert from 'node:assert'
import type { Entry, Index, MemberId, Proposal, SnapshotMeta, Term } from './types.ts'
import { EntryKind } from './types.ts'

/** The approximate size of an entry without its data, in memory and in a message. It makes empty entries count toward limits. */
const ENTRY_OVERHEAD_BYTES = 64

/** Compacted slots that must accumulate before the array is copied. With fewer, the copy costs more than the memory is worth. */
const COMPACTED_SLOTS_MIN = 1024

const NO_ENTRIES: readonly Entry[] = []

/** The size by which every limit in bytes counts an entry or a proposal. */
export function entryBytes(entry: Proposal): number {
  return entry.data.byteLength + ENTRY_OVERHEAD_BYTES
}

/** The persisted state that the log is created from. */
export interface LogStart {
  /** The compaction point: the entry before the first one kept. Index 0 and term 0 for a new log. */
  readonly snapshot: SnapshotMeta
  /** Contiguous from `snapshot.index + 1`; all on disk. */
  readonly entries: readonly Entry[]
  readonly commitIndex: Index
  readonly appliedIndex: Index
}

/**
 * Invariants: compactIndex ≤ appliedIndex ≤ commitIndex ≤ lastIndex; writtenIndex ≤ submittedIndex ≤ lastIndex; indexes are contiguous;
 * terms and timestamps never decrease from one entry to the next.
 */
export class RaftLog {
  #entries: Entry[]
  /** Slots of `#entries` that held compacted entries. The entry at index i is in slot `#compactedSlots + i - #compactIndex - 1`. */
  #compactedSlots = 0
  #compactIndex: Index
  #compactTerm: Term
  #compactStampMs: number
  #commitIndex: Index
  #appliedIndex: Index
  #submittedIndex: Index
  #writtenIndex: Index

  constructor(start: LogStart) {
    const { snapshot, entries } = start
    this.#entries = entries.slice()
    this.#compactIndex = snapshot.index
    this.#compactTerm = snapshot.term
    this.#compactStampMs = snapshot.stampMs
    this.#submittedIndex = this.lastIndex
    this.#writtenIndex = this.lastIndex
    // The commit index on disk may lag behind what was applied; both were learnt from a majority.
    this.#commitIndex = Math.max(start.commitIndex, start.appliedIndex, snapshot.index)
    this.#appliedIndex = Math.max(start.appliedIndex, snapshot.index)
    let term = snapshot.term
    for (let i = 0; i < entries.length; i++) {
      const entry = entries[i] as Entry
      assert(entry.index === snapshot.index + 1 + i, 'entries on disk are contiguous from the compaction point')
      assert(entry.term >= term, 'terms on disk never decrease')
      term = entry.term
    }
    assert(this.#commitIndex <= this.lastIndex, 'what was committed is on disk')
  }

  /** The compaction point: the entry before the first one kept. Its term and timestamp are still known. */
  get compactIndex(): Index {
    return this.#compactIndex
  }

  get firstIndex(): Index {
    return this.#compactIndex + 1
  }

  get lastIndex(): Index {
    return this.#compactIndex + this.#entries.length - this.#compactedSlots
  }

  get lastTerm(): Term {
    return this.#entries.length === this.#compactedSlots
      ? this.#compactTerm
      : (this.#entries[this.#entries.length - 1] as Entry).term
  }

  /** The timestamp of the last entry, which is the highest in the log. */
  get lastStampMs(): number {
    return this.#entries.length === this.#compactedSlots
      ? this.#compactStampMs
      : (this.#entries[this.#entries.length - 1] as Entry).stampMs
  }

  /** The highest index known to be on the disks of a majority. */
  get commitIndex(): Index {
    return this.#commitIndex
  }

  /** The last entry that was returned for applying. */
  get appliedIndex(): Index {
    return this.#appliedIndex
  }

  /** The last entry that was returned for writing to disk. */
  get submittedIndex(): Index {
    return this.#submittedIndex
  }

  /** The last entry that is on this member's own disk. */
  get writtenIndex(): Index {
    return this.#writtenIndex
  }

  /** Term of the entry at `index`; undefined when it is compacted or not there yet. */
  termAt(index: Index): Term | undefined {
    if (index === this.#compactIndex) return this.#compactTerm
    return this.#at(index)?.term
  }

  /** The timestamp of the entry at `index`, which must be the compaction point or a later entry. */
  stampAt(index: Index): number {
    if (index === this.#compactIndex) return this.#compactStampMs
    const entry = this.#at(index)
    assert(entry !== undefined, 'stampAt needs an entry that is still in the log')
    return entry.stampMs
  }

  /** Whether a log with this last entry is at least as up to date as ours (Raft paper, 5.4.1). */
  isUpToDate(lastIndex: Index, lastTerm: Term): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex)
  }

  /** Whether the entry at `index` has `term`. Committed entries always match the log of a later leader (5.4.3). */
  matches(index: Index, term: Term): boolean {
    return index <= this.#commitIndex || this.termAt(index) === term
  }

  /**
   * Whether the leader's entry at `prevIndex`, or any of `entries`, differs from an entry that is committed here. Of a compacted entry it
   * is only known that its term is not above that of the compaction point.
   */
  conflictsWithCommitted(prevIndex: Index, prevTerm: Term, entries: readonly Entry[]): boolean {
    if (prevIndex + entries.length < this.#compactIndex) return (entries.at(-1)?.term ?? prevTerm) > this.#compactTerm
    const from = Math.max(prevIndex, this.#compactIndex)
    const to = Math.min(prevIndex + entries.length, this.#commitIndex)
    for (let index = from; index <= to; index++) {
      const term = index === prevIndex ? prevTerm : (entries[index - prevIndex - 1] as Entry).term
      if (this.termAt(index) !== term) return true
    }
    return false
  }

  /**
   * The highest index at or below `index` whose term is at most `term`: the last place at which a log with an entry of
   * `term` at `index` can agree with this one. Stops at the compaction point.
   */
  findConflictByTerm(index: Index, term: Term): Index {
    let at = Math.min(index, this.lastIndex)
    while (at > this.#compactIndex && (this.#at(at) as Entry).term > term) at--
    return at
  }

  /** Whether a membership change is committed but has not been returned for applying yet. */
  hasUnappliedMembership(): boolean {
    for (let index = this.#appliedIndex + 1; index <= this.#commitIndex; index++) {
      if ((this.#at(index) as Entry).kind === EntryKind.membership) return true
    }
    return false
  }

  /** Appends one entry of a leader. */
  append(entry: Entry): void {
    assert(entry.index === this.lastIndex + 1, 'a leader appends at the end')
    assert(entry.term >= this.lastTerm && entry.stampMs >= this.lastStampMs, 'terms and timestamps never decrease')
    this.#entries.push(entry)
  }

  /**
   * Merges a leader's entries after `prevIndex`, which must match. Skips entries that are already present, and truncates at the first
   * conflict (Raft paper, figure 2, AppendEntries 3 and 4). A short message never truncates the log, because it may be stale.
   */
  merge(prevIndex: Index, entries: readonly Entry[]): void {
    let skip = Math.max(0, this.#compactIndex - prevIndex)
    const known = Math.min(entries.length, this.lastIndex - prevIndex)
    while (skip < known && this.termAt(prevIndex + 1 + skip) === (entries[skip] as Entry).term) skip++
    if (skip >= entries.length) return
    if (prevIndex + 1 + skip <= this.lastIndex) this.#truncateFrom(prevIndex + 1 + skip)
    for (let i = skip; i < entries.length; i++) this.#entries.push(entries[i] as Entry)
    assert(
      (this.#entries[this.#entries.length - 1] as Entry).index === this.lastIndex,
      "a leader's entries are contiguous",
    )
  }

  /** Returns the entries starting at `from`, up to `bytesMax` but at least one. `from` must not be compacted. */
  slice(from: Index, bytesMax: number): readonly Entry[] {
    assert(from > this.#compactIndex, 'only kept entries can be read')
    return this.#take(from, this.lastIndex, bytesMax)
  }

  /** Bytes of the entries after `after` up to `to`. */
  bytesBetween(after: Index, to: Index): number {
    let bytes = 0
    for (let index = after + 1; index <= to; index++) bytes += entryBytes(this.#at(index) as Entry)
    return bytes
  }

  /** The member that proposed the entry at `index`, which must not be compacted. */
  originAt(index: Index): MemberId {
    const entry = this.#at(index)
    assert(entry !== undefined, 'originAt needs an entry that is still in the log')
    return entry.origin
  }

  /** Raises the commit index. Never lowers it. */
  commitTo(index: Index): void {
    assert(index <= this.lastIndex, 'only entries that are here can be committed')
    if (index > this.#commitIndex) this.#commitIndex = index
  }

  /** Whether `takeUnwritten` would return something. */
  hasUnwritten(): boolean {
    return this.#submittedIndex < this.lastIndex
  }

  /** Returns the entries that have not been submitted to the disk yet, and marks them as submitted. */
  takeUnwritten(): readonly Entry[] {
    const from = Math.max(this.#submittedIndex, this.#compactIndex) + 1
    this.#submittedIndex = this.lastIndex
    return from > this.lastIndex ? NO_ENTRIES : this.#take(from, this.lastIndex, Number.POSITIVE_INFINITY)
  }

  /** Marks the submitted entries as written, except those that were truncated since. */
  markWritten(): void {
    this.#writtenIndex = this.#submittedIndex
  }

  /** Whether `takeCommitted` would return something. */
  hasCommitted(): boolean {
    return this.#appliedIndex < this.#commitIndex
  }

  /** Returns the next committed entries for applying, up to `bytesMax` and `countMax` (1 or more), but at least one if there is any. */
  takeCommitted(bytesMax: number, countMax: number): readonly Entry[] {
    if (!this.hasCommitted()) return NO_ENTRIES
    const to = Math.min(this.#commitIndex, this.#appliedIndex + countMax)
    const entries = this.#take(this.#appliedIndex + 1, to, bytesMax)
    this.#appliedIndex += entries.length
    return entries
  }

  /** Discards entries up to `index`, which must be applied. The array is copied only occasionally. */
  compact(index: Index): void {
    assert(index <= this.#appliedIndex, 'only applied entries can be compacted')
    if (index <= this.#compactIndex) return
    const entry = this.#at(index) as Entry
    const compactedSlots = this.#compactedSlots + index - this.#compactIndex
    // The slots stay for a while, but are emptied, since each entry may hold megabytes.
    this.#entries.fill(undefined as unknown as Entry, this.#compactedSlots, compactedSlots)
    this.#compactedSlots = compactedSlots
    this.#compactIndex = index
    this.#compactTerm = entry.term
    this.#compactStampMs = entry.stampMs
    if (this.#compactedSlots >= COMPACTED_SLOTS_MIN && this.#compactedSlots * 2 >= this.#entries.length) {
      this.#entries = this.#entries.slice(this.#compactedSlots)
      this.#compactedSlots = 0
    }
  }

  /** Resets to an empty log that starts after `snapshot`. Nothing counts as written until the next batch is on disk. */
  restore(snapshot: SnapshotMeta): void {
    assert(snapshot.index > this.#commitIndex, 'a snapshot never takes back what is committed')
    this.#entries = []
    this.#compactedSlots = 0
    this.#compactIndex = snapshot.index
    this.#compactTerm = snapshot.term
    this.#compactStampMs = snapshot.stampMs
    this.#commitIndex = snapshot.index
    this.#appliedIndex = snapshot.index
    this.#submittedIndex = 0
    this.#writtenIndex = 0
  }

  /** Asserts the class invariants, in constant time. */
  checkInvariants(): void {
    assert(this.#compactIndex <= this.#appliedIndex, 'only applied entries are compacted')
    assert(this.#appliedIndex <= this.#commitIndex, 'only committed entries are applied')
    assert(this.#commitIndex <= this.lastIndex, 'the commit index must not exceed the last index')
    assert(
      this.#writtenIndex <= this.#submittedIndex,
      'the written index must not exceed the index submitted for writing',
    )
    assert(this.#submittedIndex <= this.lastIndex, 'only entries that are here are handed out')
  }

  #at(index: Index): Entry | undefined {
    return index > this.#compactIndex ? this.#entries[this.#compactedSlots + index - this.#compactIndex - 1] : undefined
  }

  #take(from: Index, to: Index, bytesMax: number): readonly Entry[] {
    const first = this.#compactedSlots + from - this.#compactIndex - 1
    const end = this.#compactedSlots + to - this.#compactIndex
    let last = first
    let bytes = 0
    while (last < end) {
      bytes += entryBytes(this.#entries[last] as Entry)
      if (bytes > bytesMax && last > first) break
      last++
    }
    return this.#entries.slice(first, last)
  }

  #truncateFrom(index: Index): void {
    assert(index > this.#commitIndex, 'a committed entry is never cut off')
    this.#entries.length = this.#compactedSlots + index - this.#compactIndex - 1
    // The disk may still hold the truncated entries. Their indexes count as unwritten, so that the new entries overwrite them.
    this.#submittedIndex = Math.min(this.#submittedIndex, index - 1)
    this.#writtenIndex = Math.min(this.#writtenIndex, index - 1)
  }
}
