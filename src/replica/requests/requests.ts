/**
 * Admits the requests of this member's clients. It rejects them when the member is full, overloaded or stopping, and otherwise gives them a
 * sequence number and a deadline.
 */

import assert from 'node:assert'
import { crc32 } from 'node:zlib'
import { EntryKind, type MemberId, type Proposal } from '../../raft/types.ts'
import type { Command } from '../../store/commands/command.ts'
import { encodeCommand } from '../../store/commands/command-codec.ts'
import { COMMANDS, growsStore } from '../../store/commands/command-table.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import type { ChangeProposer, MemberChangeQueue, MemberChangeResult } from '../membership/member-changes.ts'
import { encodeMemberChange, type MemberRequest } from '../membership/member-entry.ts'
import type { Clock, RequestFailure } from '../ports.ts'
import { overloadFailure, type ReplicaWriteResult, type RequestWaiters, requestFailure } from './waiters.ts'

export interface RequestsParts {
  readonly id: MemberId
  readonly store: Pick<StateMachine, 'members' | 'tree' | 'level'>
  readonly clock: Clock
  readonly waiters: RequestWaiters
  readonly changes: MemberChangeQueue
  /** The timeout of each request. */
  readonly waitMsMax: number
  /** The first sequence number of this process, far from those of earlier processes. */
  readonly firstSeq: number
  /** Whether the members have capacity for a larger store. Defaults to true. */
  readonly hasSpace?: () => boolean
}

export class Requests {
  readonly #parts: RequestsParts
  #nextSeq: number
  #stopped = false

  constructor(parts: RequestsParts) {
    this.#parts = parts
    this.#nextSeq = parts.firstSeq
  }

  /** The sequence number of the latest request, from a client or from this member itself. */
  get lastSeq(): number {
    return this.#nextSeq - 1
  }

  get isStopped(): boolean {
    return this.#stopped
  }

  /**
   * Queues a write and returns true, or calls `done` with a failure. @param isSpaceReserved The write is accepted even if the store is
   * full.
   */
  write(command: Command, done: (result: ReplicaWriteResult) => void, isSpaceReserved = false): boolean {
    const { clock, waiters, waitMsMax, hasSpace, store } = this.#parts
    if (!isSpaceReserved && hasSpace?.() === false && growsStore(command, store.tree)) {
      done(requestFailure('MUSTER_NO_SPACE'))
      return false
    }
    const proposal = this.toProposal(command)
    const failure = this.#checkAdmission(proposal.data.length)
    if (failure !== undefined) {
      done(failure)
      return false
    }
    const startedMs = clock.monotonicMs()
    waiters.addWrite({ proposal, done, startedMs, deadlineMs: startedMs + waitMsMax, proposedTerm: 0 })
    return true
  }

  /** A linearizable read; see `write`. */
  read(done: (failure: RequestFailure | undefined) => void, waitMsMax = this.#parts.waitMsMax): boolean {
    const failure = this.#checkAdmission(0)
    if (failure === undefined) this.#parts.waiters.addRead(done, this.#parts.clock.monotonicMs() + waitMsMax)
    else done(failure)
    return failure === undefined
  }

  /** A change of the membership; see `write`. */
  changeMembers(request: MemberRequest, done: (result: MemberChangeResult) => void): boolean {
    const { clock, changes, waitMsMax } = this.#parts
    if (this.#stopped) done(requestFailure('MUSTER_STOPPED'))
    else if (changes.add(request, done, clock.monotonicMs() + waitMsMax)) return true
    else done(requestFailure('MUSTER_OVERLOADED'))
    return false
  }

  /**
   * Encodes `command` as a proposal with the next sequence number. Its fence (`store/commands/fence.ts`) is omitted until every member can
   * read it.
   */
  toProposal(command: Command): Proposal {
    const { level } = this.#parts.store
    assert(
      level >= COMMANDS[command.kind].level,
      'a command may be proposed only if the feature level of the cluster supports it',
    )
    return this.#makeProposal(EntryKind.command, encodeCommand(command, level))
  }

  /** Prepares membership changes, and turns them into proposals. */
  readonly changeProposer: ChangeProposer = {
    prepare: (request) => {
      if (request.kind !== 'update') return request
      // 0 if this member does not know that id yet. The change is then rejected as `overtaken`, and prepared again.
      return { ...request, seenIndex: this.#parts.store.members.modifiedIndexOf(request.id) }
    },
    toProposal: (change) => this.#makeProposal(EntryKind.membership, encodeMemberChange(change)),
  }

  /** Fails all waiting requests with `MUSTER_STOPPED`, and rejects new ones. */
  stop(): void {
    this.#stopped = true
    this.#parts.waiters.failAll('MUSTER_STOPPED')
    this.#parts.changes.failAll('MUSTER_STOPPED')
  }

  #checkAdmission(bytes: number): RequestFailure | undefined {
    if (this.#stopped) return requestFailure('MUSTER_STOPPED')
    const limit = this.#parts.waiters.limitReached(bytes)
    return limit === undefined ? undefined : overloadFailure(limit)
  }

  #makeProposal(kind: EntryKind, data: Uint8Array): Proposal {
    return { kind, origin: this.#parts.id, seq: this.#nextSeq++, data, checksum: crc32(data) }
  }
}
