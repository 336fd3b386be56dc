/**
 * What clients of this member ask for, on its way in.
 *
 * Owns: refusing when there is no room or this member stops, numbering, deadlines. Leaves to others: waiting (`waiters.ts`), when
 * what waits is proposed (`replica.ts`).
 */

import assert from 'node:assert'
import { crc32 } from 'node:zlib'
import { EntryKind, type MemberId, type Proposal } from '../../raft/types.ts'
import type { Command } from '../../store/commands/command.ts'
import { encodeCommand } from '../../store/commands/command-codec.ts'
import { COMMANDS, growsStore } from '../../store/commands/command-table.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import type { ChangeProposer, MemberAnswer, MemberChanges } from '../membership/member-changes.ts'
import { encodeMemberChange, type MemberRequest } from '../membership/member-entry.ts'
import type { Clock, Condition } from '../ports.ts'
import { condition, overloaded, type Waiters, type WriteAnswer } from './waiters.ts'

export interface RequestsParts {
  readonly id: MemberId
  readonly store: Pick<StateMachine, 'members' | 'tree' | 'level'>
  readonly clock: Clock
  readonly waiters: Waiters
  readonly changes: MemberChanges
  /** How long each may wait, milliseconds. */
  readonly waitMsMax: number
  /** First number of this process; far from those of earlier ones. */
  readonly firstSeq: number
  /** Whether members have room for a larger store. Missing: always. */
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

  /** Number of the latest request, of a client or of this member's own. */
  get lastSeq(): number {
    return this.#nextSeq - 1
  }

  get isStopped(): boolean {
    return this.#stopped
  }

  /** A write. Returns whether it waits; otherwise `done` was called. @param hasRoom Room was set aside for it in a full store. */
  write(command: Command, done: (answer: WriteAnswer) => void, hasRoom = false): boolean {
    const { clock, waiters, waitMsMax, hasSpace, store } = this.#parts
    if (!hasRoom && hasSpace?.() === false && growsStore(command, store.tree)) {
      done(condition('MUSTER_NO_SPACE'))
      return false
    }
    const proposal = this.proposal(command)
    const refusal = this.#refusal(proposal.data.length)
    if (refusal !== undefined) {
      done(refusal)
      return false
    }
    const startedMs = clock.monotonicMs()
    waiters.addWrite({ proposal, done, startedMs, deadlineMs: startedMs + waitMsMax, proposedTerm: 0 })
    return true
  }

  /** A linearizable read; see `write`. */
  read(done: (refused: Condition | undefined) => void, waitMsMax = this.#parts.waitMsMax): boolean {
    const refusal = this.#refusal(0)
    if (refusal === undefined) this.#parts.waiters.addRead(done, this.#parts.clock.monotonicMs() + waitMsMax)
    else done(refusal)
    return refusal === undefined
  }

  /** A change of the membership; see `write`. */
  change(request: MemberRequest, done: (answer: MemberAnswer) => void): boolean {
    const { clock, changes, waitMsMax } = this.#parts
    if (this.#stopped) done(condition('MUSTER_STOPPED'))
    else if (changes.add(request, done, clock.monotonicMs() + waitMsMax)) return true
    else done(condition('MUSTER_OVERLOADED'))
    return false
  }

  /** The next proposal of this member: `command`, numbered. Its fence is left out until every member can read it. */
  proposal(command: Command): Proposal {
    const { level } = this.#parts.store
    assert(level >= COMMANDS[command.kind].level, 'a command is proposed only when every member knows it')
    return this.#number(EntryKind.command, encodeCommand(command, level))
  }

  /** Makes changes of the membership, and proposals of them. */
  readonly changeProposer: ChangeProposer = {
    prepare: (request) => {
      if (request.kind !== 'update') return request
      // 0 where this member has not heard of the other yet: then the change is overtaken, and prepared anew when it has.
      return { ...request, seenIndex: this.#parts.store.members.modifiedIndexOf(request.id) }
    },
    number: (change) => this.#number(EntryKind.membership, encodeMemberChange(change)),
  }

  /** Everybody who waits is told that this member stops; nobody may wait any more. */
  stop(): void {
    this.#stopped = true
    this.#parts.waiters.endAll('MUSTER_STOPPED')
    this.#parts.changes.endAll('MUSTER_STOPPED')
  }

  #refusal(bytes: number): Condition | undefined {
    if (this.#stopped) return condition('MUSTER_STOPPED')
    const limit = this.#parts.waiters.limitReached(bytes)
    return limit === undefined ? undefined : overloaded(limit)
  }

  #number(kind: EntryKind, data: Uint8Array): Proposal {
    return { kind, origin: this.#parts.id, seq: this.#nextSeq++, data, checksum: crc32(data) }
  }
}
