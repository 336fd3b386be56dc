/**
 * Decides whether followers are told of a commit at once, or with the next entries.
 *
 * Their watchers wait for that news. But a client that writes again and again would pay a quarter more CPU for two messages that its next
 * write makes needless. So the news waits only during a run of writes that each came right after a commit.
 */
import type { Raft } from '../../raft/raft.ts'
import type { Index } from '../../raft/types.ts'

/** How long the news of a commit waits for the next entries during a run. A longer pause ends the run. */
export const COMMIT_DELAY_MS = 2
/** A client that waits for an event before each write also makes a run. Its first delayed event ends that run, so few of its events wait. */
const RUN_LENGTH_MIN = 16

export class CommitAnnouncer {
  readonly #raft: Pick<Raft, 'commitIndex' | 'lastIndex' | 'broadcastCommit'>
  #lastIndex: Index = 0
  #commitIndex: Index = 0
  #committedMs = Number.NEGATIVE_INFINITY
  #runLength = 0

  constructor(raft: Pick<Raft, 'commitIndex' | 'lastIndex' | 'broadcastCommit'>) {
    this.#raft = raft
  }

  /** Call this before each batch is taken from the core. */
  announceIfDue(nowMs: number): void {
    const { lastIndex, commitIndex } = this.#raft
    if (commitIndex > this.#commitIndex) this.#committedMs = nowMs
    if (lastIndex > this.#lastIndex)
      this.#runLength = nowMs - this.#committedMs <= COMMIT_DELAY_MS ? this.#runLength + 1 : 0
    this.#lastIndex = lastIndex
    this.#commitIndex = commitIndex
    if (this.#runLength < RUN_LENGTH_MIN) this.#raft.broadcastCommit()
  }
}
