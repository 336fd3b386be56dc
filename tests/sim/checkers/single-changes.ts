/**
 * Checks that the membership changes one member at a time, so that the majorities used by any two members overlap (Raft thesis, 4.1).
 *
 * A leader appends a change only after the previous change and an entry of its own term are committed. A member does not start an election
 * with a membership that it knows is outdated. A removed member has time to respond to its clients before it is dropped.
 */
import type { Message } from '../../../src/raft/message.ts'
import type { RaftStatus } from '../../../src/raft/raft.ts'
import { EntryKind, type MemberId } from '../../../src/raft/types.ts'
import type { DiskWrite } from '../../../src/replica/iteration/disk-write.ts'
import { decodeMemberChange } from '../../../src/replica/membership/member-entry.ts'
import type { Applied, Checker, TurnView, WatchedMember } from '../checker.ts'
import { wrong } from '../failure.ts'
import { DRIFT_MAX, FAREWELL_MS } from '../settings.ts'

export class SingleChangesChecker implements Checker {
  readonly name = 'single changes'
  /** By term: what has to be committed before the next change. */
  readonly #awaited = new Map<number, number>()
  readonly #committedChanges: number[] = []
  readonly #before = new Map<WatchedMember, RaftStatus>()
  readonly #removedMs = new Map<MemberId, number>()

  turned(member: WatchedMember, _write: DiskWrite, { leads, term, commitIndex, entries }: TurnView): void {
    if (!leads) return
    for (const { index, kind } of entries) {
      const awaited = this.#awaited.get(term)
      if (kind === EntryKind.membership && commitIndex < (awaited ?? index)) {
        throw wrong(`${member.name} appends a change of the members at ${index} before ${awaited} is committed`)
      }
      if (kind === EntryKind.membership || awaited === undefined) this.#awaited.set(term, index)
    }
  }

  applied({ entry, first, atMs }: Applied): void {
    if (!first || entry.kind !== EntryKind.membership) return
    this.#committedChanges.push(entry.index)
    const { kind, id } = decodeMemberChange(entry.data)
    if (kind === 'remove' && !this.#removedMs.has(id)) this.#removedMs.set(id, atMs)
    const sinceMs = atMs - (this.#removedMs.get(id) ?? atMs)
    if (kind === 'forget' && sinceMs * (1 + DRIFT_MAX) < FAREWELL_MS) {
      throw wrong(`${id} is let go ${sinceMs} ms after it was removed`)
    }
  }

  crashed(member: WatchedMember): void {
    this.#before.delete(member)
  }

  polled(member: WatchedMember, status: RaftStatus): void {
    const before = this.#before.get(member)
    this.#before.set(member, status)
    if (status.role === 'candidate' && status.term !== before?.term)
      this.#stands(member, status.appliedIndex, status.commitIndex)
  }

  sent(member: WatchedMember, message: Message): void {
    const before = this.#before.get(member)
    if (message.kind === 'preVote' && before !== undefined)
      this.#stands(member, before.appliedIndex, before.commitIndex)
  }

  #stands(member: WatchedMember, appliedIndex: number, commitIndex: number): void {
    const change = this.#committedChanges.find((index) => index > appliedIndex && index <= commitIndex)
    if (change !== undefined) throw wrong(`${member.name} stands before it has applied the change at ${change}`)
  }
}
