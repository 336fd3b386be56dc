/**
 * Checks that a leader does not rely on a member that has not replied recently.
 *
 * A quorum read uses only replies sent after the read was requested (Raft thesis, 6.4). A leader without replies from a majority steps down
 * (6.2). A learner is promoted only if it has replied since the last heartbeat.
 */
import type { Message } from '../../../src/raft/message.ts'
import type { RaftStatus } from '../../../src/raft/raft.ts'
import { EntryKind, type MemberId } from '../../../src/raft/types.ts'
import type { DiskWrite } from '../../../src/replica/iteration/disk-write.ts'
import { decodeMemberChange } from '../../../src/replica/membership/member-entry.ts'
import type { Checker, QuorumRead, TurnView, WatchedMember } from '../checker.ts'
import { wrong } from '../failure.ts'
import { TICK_MS, type WorldSettings } from '../settings.ts'

/** Election timeouts: one of silence, one until the leader looks, and a slow turn before and after. */
const LONELY_TIMEOUTS_MAX = 5

interface Office {
  readonly term: number
  /** When the leader last heard of each follower, or began to wait for it. */
  readonly heardMs: Map<MemberId, number>
  /** Followers that were sent a heartbeat in an earlier turn, and have said nothing since. */
  readonly silent: Set<MemberId>
  /** Those that are sent one in this turn. */
  readonly asked: MemberId[]
  /** How many voted at its last turn. */
  size: number
}

export class ContactChecker implements Checker {
  readonly name = 'contact'
  readonly #lonelyMsMax: number
  readonly #offices = new Map<WatchedMember, Office>()
  /** When each member last answered a heartbeat, or asked its leader for a read. Either shows that it still follows. */
  readonly #answeredMs = new Map<MemberId, number>()
  /** When a leader last counted by so many voters. */
  readonly #sizesMs = new Map<number, number>()

  constructor({ electionTicks }: WorldSettings) {
    this.#lonelyMsMax = LONELY_TIMEOUTS_MAX * electionTicks * TICK_MS
  }

  sent(member: WatchedMember, message: Message, nowMs: number): void {
    if (message.kind === 'heartbeatReply' || message.kind === 'readIndex') this.#answeredMs.set(member.id, nowMs)
    // Those for reads come between the regular ones, and nobody is suspected for them.
    if (message.kind === 'heartbeat' && message.readRound === 0) this.#offices.get(member)?.asked.push(message.to)
  }

  received(member: WatchedMember, { from }: Message, nowMs: number): void {
    const office = this.#offices.get(member)
    office?.heardMs.set(from, nowMs)
    office?.silent.delete(from)
  }

  turned(member: WatchedMember, _write: DiskWrite, { leads, term, entries }: TurnView): void {
    const office = this.#offices.get(member)
    if (!leads || office?.term !== term) return
    for (const entry of entries) {
      if (entry.kind !== EntryKind.membership) continue
      const { kind, id } = decodeMemberChange(entry.data)
      if (kind === 'promote' && office.silent.has(id))
        throw wrong(`${member.name} gives a vote to ${id}, which is silent`)
    }
  }

  polled(member: WatchedMember, { role, term, membership: { voters } }: RaftStatus, nowMs: number): void {
    let office = this.#offices.get(member)
    if (office !== undefined) this.#sizesMs.set(office.size, nowMs)
    if (role !== 'leader') {
      this.#offices.delete(member)
      return
    }
    if (office?.term !== term) office = { term, heardMs: new Map(), silent: new Set(), asked: [], size: 0 }
    this.#offices.set(member, office)
    const { heardMs, silent, asked } = office
    // Other voters make another majority, which has its time anew.
    if (office.size !== voters.length) for (const id of voters) heardMs.set(id, nowMs)
    office.size = voters.length
    this.#sizesMs.set(office.size, nowMs)
    for (const id of asked.splice(0)) silent.add(id)
    const heard = voters.filter((id) => id === member.id || nowMs - (heardMs.get(id) ?? nowMs) <= this.#lonelyMsMax)
    if (2 * heard.length <= voters.length) {
      throw wrong(`${member.name} leads, and has heard no majority for ${this.#lonelyMsMax} ms`)
    }
  }

  read({ member, askedMs }: QuorumRead): void {
    const withLeader = 1 + [...this.#answeredMs.values()].filter((atMs) => atMs >= askedMs).length
    if ([...this.#sizesMs].some(([size, atMs]) => atMs >= askedMs && 2 * withLeader > size)) return
    throw wrong(`${member.name} answers a quorum read, and no majority has confirmed a leader since it was asked`)
  }
}
