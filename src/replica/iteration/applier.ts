/**
 * Applies committed entries to the store: verifies their checksums, and passes the outcomes to the waiting clients.
 *
 * An entry that cannot be applied ends the process. `members.ts` applies membership entries.
 */
import assert from 'node:assert'
import { crc32 } from 'node:zlib'
import type { EarlyReady } from '../../raft/ready.ts'
import { type Entry, EntryKind, type MemberId, type SnapshotMeta, type Term } from '../../raft/types.ts'
import { decodeCommand } from '../../store/commands/command-codec.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import type { Expirer } from '../leader/expirer.ts'
import type { MemberChangeQueue } from '../membership/member-changes.ts'
import type { ReplicaMembers } from '../membership/members.ts'
import type { RequestWaiters } from '../requests/waiters.ts'
import type { StoreIndexSteps } from '../saving/index-steps.ts'
import type { LogRetention } from '../saving/log-retention.ts'

export interface ApplierParts {
  readonly id: MemberId
  readonly waiters: RequestWaiters
  readonly expirer: Expirer
  readonly retention: LogRetention
  readonly indexSteps: StoreIndexSteps
  readonly members: Pick<ReplicaMembers, 'apply'>
  readonly changes: Pick<MemberChangeQueue, 'onApplied' | 'onSnapshotInstalled'>
  /** Term of the last entry applied before this process began. */
  readonly appliedTerm: Term
}

export class Applier {
  readonly #parts: ApplierParts
  #appliedTerm: Term

  constructor(parts: ApplierParts) {
    this.#parts = parts
    this.#appliedTerm = parts.appliedTerm
  }

  /** Applies the committed entries of a batch, and completes the reads that waited for them. */
  processBatch({ committed, reads, readsDropped }: EarlyReady, store: StateMachine): void {
    const { waiters } = this.#parts
    this.apply(committed, store)
    for (const read of reads) waiters.readReady(read.context, read.index)
    for (const context of readsDropped) waiters.readDropped(context)
    if (reads.length > 0) waiters.completeReadsUpTo(store.appliedIndex)
  }

  /** Applies in order. Outcomes of this member's own requests wait in `waiters` for the next flush. */
  apply(entries: readonly Entry[], store: StateMachine): void {
    const { waiters, retention, indexSteps } = this.#parts
    for (const entry of entries) {
      if (entry.term > this.#appliedTerm) {
        this.#appliedTerm = entry.term
        waiters.onNewTerm(entry.term)
      }
      const { storeIndex } = store
      this.#applyOne(entry, store)
      indexSteps.record(entry.index, storeIndex, store.storeIndex)
      retention.recordApplied(entry)
    }
    const last = entries.at(-1)
    if (last !== undefined) waiters.completeReadsUpTo(last.index)
  }

  /** Called when a snapshot has replaced all entries up to and including its index. */
  onSnapshotInstalled(snapshot: SnapshotMeta): void {
    const { waiters, changes } = this.#parts
    this.#appliedTerm = Math.max(this.#appliedTerm, snapshot.term)
    waiters.onSnapshotInstalled(snapshot.term)
    changes.onSnapshotInstalled()
    waiters.completeReadsUpTo(snapshot.index)
  }

  #applyOne(entry: Entry, store: StateMachine): void {
    if (entry.kind === EntryKind.noop) {
      store.apply(entry, undefined)
      return
    }
    if (crc32(entry.data) !== entry.checksum) {
      assert.fail(`entry ${entry.index} is not what was proposed: its checksum does not match; replace this member`)
    }
    const isOwn = entry.origin === this.#parts.id
    if (entry.kind === EntryKind.membership) {
      const rejection = this.#parts.members.apply(entry)
      if (isOwn) this.#parts.changes.onApplied(entry.seq, rejection)
      return
    }
    const outcome = store.apply(entry, decodeCommand(entry.data))
    if (!isOwn) return
    this.#parts.expirer.onApplied(entry.seq)
    const waiter = this.#parts.waiters.find(entry.seq)
    if (waiter === undefined) return
    assert(outcome !== undefined, 'applying a command must produce an outcome')
    this.#parts.waiters.completeWrite(waiter, outcome)
  }
}
