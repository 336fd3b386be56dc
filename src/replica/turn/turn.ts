/**
 * What a turn hands to the disk.
 *
 * Owns: which facts go with the core's batch, whether the write is synced, and that the log is never trimmed beyond a checkpoint. Leaves to
 * `applier.ts` what the committed entries do to the tree.
 */
import type { Raft } from '../../raft/raft.ts'
import type { Ready } from '../../raft/ready.ts'
import type { Entry, Index } from '../../raft/types.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import type { FactChanges, LogWrite } from '../disk.ts'
import type { Members } from '../membership/members.ts'
import type { Checkpoints, PendingCheckpoint } from '../saving/checkpoints.ts'
import type { Flusher } from '../saving/flusher.ts'
import type { IndexSteps } from '../saving/index-steps.ts'
import type { LogRetention } from '../saving/log-retention.ts'

export interface DiskWrite extends LogWrite {
  readonly entries: readonly Entry[]
  /** Whether promises rest on it: it must reach the platter before `written()`. */
  readonly sync: boolean
  /** To be saved once this write is on disk, and after the checkpoint before it. */
  readonly checkpoint: PendingCheckpoint | undefined
}

export interface TurnWriterParts {
  readonly raft: Pick<Raft, 'retainAfterIndex' | 'compact'>
  readonly store: StateMachine
  readonly members: Members
  readonly keeper: LogRetention
  readonly steps: IndexSteps
  readonly flusher: Flusher
  readonly checkpoints: Checkpoints
  readonly isDiskShort: (() => boolean) | undefined
}

const NO_ENTRIES: readonly Entry[] = []

export class TurnWriter {
  readonly #parts: TurnWriterParts
  /** Up to here the log is trimmed. */
  #startIndex: Index

  constructor(parts: TurnWriterParts, startIndex: Index) {
    this.#parts = parts
    this.#startIndex = startIndex
  }

  /**
   * To be called when the batch is applied.
   *
   * @param generation of the snapshot in the batch, if there is one.
   * @returns undefined if there is no batch, and nothing else to do.
   */
  build(ready: Ready | undefined, generation?: number): DiskWrite | undefined {
    const { store, members, flusher, checkpoints } = this.#parts
    const facts: FactChanges = {}
    if (ready?.snapshot !== undefined && generation !== undefined) {
      facts.logStart = ready.snapshot
      facts.generation = generation
      this.#startIndex = ready.snapshot.index
      checkpoints.replaced(ready.snapshot.index)
    }
    if (ready?.hardState !== undefined) facts.hardState = ready.hardState
    checkpoints.count(ready?.committed ?? NO_ENTRIES)
    store.sweep()
    flusher.begin()
    const roster = members.roster.takeUnsaved()
    if (roster !== undefined) facts.roster = roster
    this.#trim(facts)
    const checkpoint = checkpoints.take(store, members.membership)
    const isNeeded = flusher.isUnderWay || checkpoint !== undefined || 'logStart' in facts || 'roster' in facts
    if (ready === undefined && !isNeeded && !store.sweeping) return undefined
    const entries = ready?.entries ?? NO_ENTRIES
    const sync = isNeeded || ready?.mustSync === true
    const steps = sync ? this.#parts.steps.take() : undefined
    if (steps !== undefined) facts.steps = steps
    return { facts, entries, startsAnew: 'generation' in facts, sync, checkpoint }
  }

  #trim(facts: FactChanges): void {
    const { raft, keeper, checkpoints, isDiskShort } = this.#parts
    const dueIndex = keeper.trimTo(raft.retainAfterIndex, checkpoints.savedIndex, isDiskShort?.())
    // After damage the log goes as far as it can, since it may be damaged too.
    const index = Math.max(dueIndex ?? 0, checkpoints.wholeIndex)
    if (index <= this.#startIndex) return
    keeper.dropTo(index)
    facts.logStart = raft.compact(index)
    this.#startIndex = index
  }
}
