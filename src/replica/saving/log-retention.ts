/**
 * How much log to keep.
 *
 * Owns: the decision when the head of the log goes, by count and by bytes, and how long it waits for followers. What is kept is what
 * a slow follower may still be sent as entries instead of a snapshot.
 */
import type { Entry, Index } from '../../raft/types.ts'

export interface LogBounds {
  /** Applied entries to keep. Too low: a member that restarts needs a snapshot. Too high: memory, and longer restarts. */
  readonly entriesMax: number
  /** Bytes of applied entries to keep; up to `HELD_FACTOR` times as many while a follower that is being heard still needs them. */
  readonly bytesMax: number
}

/**
 * How far the log may outgrow `bytesMax` for a follower. A follower that takes in a snapshot needs next whatever was written meanwhile:
 * if that were trimmed, it would need another snapshot, and the next one after that. Too low: one that joins or comes back under load never
 * gets to follow. Too high: a slow one costs its leader memory, and a longer restart.
 */
const HELD_FACTOR = 4

/** What an entry costs beside its data, in memory and on disk, roughly. */
const ENTRY_OVERHEAD_BYTES = 100

export class LogRetention {
  readonly #bounds: LogBounds
  /** Applied entries since the log's start, in steps of at most `#step` entries. */
  #steps: { lastIndex: Index; count: number; bytes: number }[] = []
  readonly #step: number
  #count = 0
  #bytes = 0

  constructor(bounds: LogBounds) {
    this.#bounds = bounds
    this.#step = Math.max(1, Math.floor(bounds.entriesMax / 16))
  }

  /** An entry was applied (or found applied at the start). */
  applied(entry: Entry): void {
    const bytes = entry.data.length + ENTRY_OVERHEAD_BYTES
    const last = this.#steps.at(-1)
    if (last === undefined || last.count >= this.#step || last.bytes >= this.#bounds.bytesMax / 16) {
      this.#steps.push({ lastIndex: entry.index, count: 1, bytes })
    } else {
      last.lastIndex = entry.index
      last.count++
      last.bytes += bytes
    }
    this.#count += 1
    this.#bytes += bytes
  }

  /**
   * Index up to which the log should now go, or undefined. Asking takes the entries off the books.
   *
   * @param heldIndex up to here the followers that are being heard have the log, or are being given it as a snapshot. Both bounds wait for
   *   them, until the log is `HELD_FACTOR` times too large: then it is trimmed all the same, and who lacks its head starts over with a
   *   snapshot of what is there by then.
   * @param savedIndex up to here a checkpoint has the state. What follows is needed to replay it.
   * @param isDiskShort The log may then not outgrow `bytesMax` for a follower: it would take the room that compactions need.
   */
  trimTo(heldIndex: Index, savedIndex: Index, isDiskShort = false): Index | undefined {
    const heldFactor = isDiskShort ? 1 : HELD_FACTOR
    let index: Index | undefined
    while (this.#steps.length > 1) {
      const oldest = this.#steps[0]
      if (oldest === undefined || oldest.lastIndex > savedIndex) break
      // Whole steps go, so at least entriesMax stay: what is promised to a slow follower is kept.
      const tooMany = this.#count - oldest.count >= this.#bounds.entriesMax
      const tooLarge = this.#bytes > this.#bounds.bytesMax * (oldest.lastIndex <= heldIndex ? 1 : heldFactor)
      if (!tooLarge && !(tooMany && oldest.lastIndex <= heldIndex)) break
      index = oldest.lastIndex
      this.dropTo(index)
    }
    return index
  }

  /** Entries up to `index` are gone. */
  dropTo(index: Index): void {
    for (let oldest = this.#steps[0]; oldest !== undefined && oldest.lastIndex <= index; oldest = this.#steps[0]) {
      this.#steps.shift()
      this.#count -= oldest.count
      this.#bytes -= oldest.bytes
    }
  }

  /** A snapshot replaced the log. */
  reset(): void {
    this.#steps = []
    this.#count = 0
    this.#bytes = 0
  }
}
