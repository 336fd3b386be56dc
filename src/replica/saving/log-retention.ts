/**
 * Decides when old log entries are trimmed, by count and by bytes. A slow follower can catch up from the retained entries without a
 * snapshot. Entries that every member has leave memory sooner (`iteration/disk-write.ts`).
 */
import type { Entry, Index } from '../../raft/types.ts'

/** An entry at which the log can start. */
export type LogPosition = Pick<Entry, 'index' | 'term' | 'stampMs'>

export interface LogBounds {
  /** Applied entries to keep. Too low: a member that restarts needs a snapshot. Too high: memory, and longer restarts. */
  readonly entriesMax: number
  /** Bytes of applied entries to keep. Up to `FOLLOWER_RETENTION_FACTOR` times as many are kept while an active follower needs them. */
  readonly bytesMax: number
}

/**
 * How far the log may outgrow `bytesMax` for a follower. After installing a snapshot, a follower needs the entries written meanwhile. If
 * those were trimmed, it would need one snapshot after another. Too low: a member that joins or returns under load never catches up. Too
 * high: a slow follower costs its leader memory, and a longer restart.
 */
const FOLLOWER_RETENTION_FACTOR = 4

/** The approximate size of an entry without its data, in memory and on disk. */
const ENTRY_OVERHEAD_BYTES = 100

export class LogRetention {
  readonly #bounds: LogBounds
  /** The applied entries since the start of the log, in segments of at most `#segmentSize` entries. */
  #segments: { lastIndex: Index; term: number; stampMs: number; count: number; bytes: number }[] = []
  readonly #segmentSize: number
  #count = 0
  #bytes = 0

  constructor(bounds: LogBounds) {
    this.#bounds = bounds
    this.#segmentSize = Math.max(1, Math.floor(bounds.entriesMax / 16))
  }

  /** An entry was applied (or found applied at the start). */
  recordApplied(entry: Entry): void {
    const bytes = entry.data.length + ENTRY_OVERHEAD_BYTES
    const last = this.#segments.at(-1)
    if (last === undefined || last.count >= this.#segmentSize || last.bytes >= this.#bounds.bytesMax / 16) {
      this.#segments.push({ lastIndex: entry.index, term: entry.term, stampMs: entry.stampMs, count: 1, bytes })
    } else {
      last.lastIndex = entry.index
      last.term = entry.term
      last.stampMs = entry.stampMs
      last.count++
      last.bytes += bytes
    }
    this.#count += 1
    this.#bytes += bytes
  }

  /**
   * Returns the entry up to which the log should be trimmed now, or undefined. Those entries count as trimmed from then on.
   *
   * @param followerIndex The lowest index that an active follower has, or is receiving as a snapshot. Later entries are kept until the log
   * is `FOLLOWER_RETENTION_FACTOR` times too large. A follower that still needs them then gets a new snapshot.
   * @param savedIndex The last entry that a checkpoint covers. Later entries are needed for replay.
   * @param isDiskSpaceLow If true, the log may not outgrow `bytesMax` for a follower, because compactions need the space.
   */
  takeTrimPosition(followerIndex: Index, savedIndex: Index, isDiskSpaceLow = false): LogPosition | undefined {
    const factor = isDiskSpaceLow ? 1 : FOLLOWER_RETENTION_FACTOR
    let position: LogPosition | undefined
    while (this.#segments.length > 1) {
      const oldest = this.#segments[0]
      if (oldest === undefined || oldest.lastIndex > savedIndex) break
      // Only whole segments are trimmed, so at least `entriesMax` entries remain for slow followers.
      const tooMany = this.#count - oldest.count >= this.#bounds.entriesMax
      const tooLarge = this.#bytes > this.#bounds.bytesMax * (oldest.lastIndex <= followerIndex ? 1 : factor)
      if (!tooLarge && !(tooMany && oldest.lastIndex <= followerIndex)) break
      position = { index: oldest.lastIndex, term: oldest.term, stampMs: oldest.stampMs }
      this.dropTo(position.index)
    }
    return position
  }

  /** Records that the entries up to `index` were trimmed. */
  dropTo(index: Index): void {
    for (
      let oldest = this.#segments[0];
      oldest !== undefined && oldest.lastIndex <= index;
      oldest = this.#segments[0]
    ) {
      this.#segments.shift()
      this.#count -= oldest.count
      this.#bytes -= oldest.bytes
    }
  }

  /** A snapshot replaced the log. */
  reset(): void {
    this.#segments = []
    this.#count = 0
    this.#bytes = 0
  }
}
