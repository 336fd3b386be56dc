/**
 * A decoded view of the votes and log records that are durable on a member's disk, which is the state that a power cut would leave.
 *
 * Checkers compare each vote and acknowledgement with this view when it is sent. A missing sync therefore shows up in every run, and not
 * only in the rare run that loses power at that moment.
 */
import { basename } from 'node:path'
import { readSegment, segmentsIn } from '../../src/disk/wal/record.ts'
import { appendEntries, withChanges } from '../../src/disk/wal/recover.ts'
import type { Entry } from '../../src/raft/types.ts'
import type { LogMetadata, StoredRaftState } from '../../src/replica/disk.ts'

export class Platter {
  facts: LogMetadata = {}
  #entries: Entry[] = []

  /** A process has read this, and synced it. */
  begin(facts: LogMetadata, { entries }: StoredRaftState): void {
    this.facts = facts
    this.#entries = [...entries]
  }

  readonly appended = (path: string, bytes: Buffer, position: number): void => {
    const [segment] = segmentsIn([basename(path)])
    if (segment === undefined) return
    for (const { metadata, entries, firstSegment } of readSegment(bytes, segment.salt, position).records) {
      this.facts = withChanges(this.facts, metadata)
      if (position === 0 && firstSegment === segment.number) this.#entries = []
      appendEntries(this.#entries, entries)
    }
  }

  get state(): Pick<StoredRaftState, 'hardState' | 'logStart'> {
    if (this.facts.hardState === undefined) throw new TypeError('a member is formatted before it is looked at')
    return this.facts as Required<LogMetadata>
  }

  /** Whether the log reaches `index`, or the tree has taken its place up to there. */
  reaches(index: number): boolean {
    return this.termAt(index) !== undefined || index <= this.state.logStart.index
  }

  /** Undefined where the log does not hold `index`. */
  termAt(index: number): number | undefined {
    return this.#entries[index - (this.#entries[0]?.index ?? 0)]?.term
  }
}
