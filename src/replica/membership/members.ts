/**
 * Who is in the cluster, as this member has applied it.
 *
 * Owns: that a membership entry changes core, member list, roster and transport, in that order; which others there are to talk to.
 * Leaves to others: what a change means (`member-entry.ts`), who asks for one.
 */

import assert from 'node:assert'
import type { Log } from '../../platform/logger.ts'
import type { Message } from '../../raft/message.ts'
import type { Raft } from '../../raft/raft.ts'
import { type Entry, type MemberId, type Membership, memberId } from '../../raft/types.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import type { RaftState } from '../disk.ts'
import type { ReplicaStats } from '../health/stats.ts'
import type { Transport } from '../ports.ts'
import { successorId } from '../start/bootstrap.ts'
import { Addresses } from './addresses.ts'
import {
  coreChangeOf,
  decodeMemberChange,
  type MemberChange,
  type MemberRefusal,
  refusalOf,
  storeCommandOf,
} from './member-entry.ts'
import { Roster, type RosterData } from './roster.ts'

export interface MembersParts {
  readonly id: MemberId
  readonly restored: Pick<RaftState, 'membership'>
  readonly roster: RosterData
  readonly raft: Pick<Raft, 'applyMembership' | 'markDemoted'>
  readonly store: StateMachine
  readonly transport: Pick<Transport, 'setRemotes'>
  readonly stats: Pick<ReplicaStats, 'keepOnly'>
  readonly log: Log
  /** This member was removed. Called once, inside a turn. */
  readonly removed?: () => void
  /** Called once, inside a turn, for each member that was rolled back. That may be this one. */
  readonly rolledBack?: (id: MemberId) => void
}

export class Members {
  /** Whoever changes it from outside asks for a flush. */
  readonly roster: Roster
  readonly #parts: MembersParts
  readonly #addresses = new Addresses()
  #membership: Membership
  /** Of the list, when the transport was last told of it. */
  #toldVersion: number
  #toldMembership: Membership
  #isRemoved = false
  /** Voters whose loss was told. */
  readonly #lost = new Set<MemberId>()

  constructor(parts: MembersParts) {
    this.#parts = parts
    this.roster = new Roster(parts.id, parts.roster, (id) => parts.store.members.isRemoved(id))
    this.#membership = parts.restored.membership
    this.#toldMembership = this.#membership
    this.#toldVersion = parts.store.members.version
  }

  get membership(): Membership {
    return this.#membership
  }

  /** Nobody else votes, and this member does: there is never a reason to wait out an election timeout. */
  get isAlone(): boolean {
    const { voters } = this.#membership
    return voters.length === 1 && voters[0] === this.#parts.id
  }

  /** Whether `id` gets the log: a member, or one that was removed a moment ago. */
  isServed(id: MemberId): boolean {
    return this.#membership.voters.includes(id) || this.#membership.learners.includes(id)
  }

  /** Everybody else that gets the log, and where. */
  remotes(): ReadonlyMap<MemberId, readonly string[]> {
    const { id: self, store } = this.#parts
    const remotes = new Map<MemberId, readonly string[]>()
    const { voters, learners } = this.#membership
    for (const id of [...voters, ...learners]) {
      const urls = store.members.get(id)?.peerURLs ?? store.members.removedUrls(id)
      if (id !== self) remotes.set(id, this.#addresses.of(id, urls))
    }
    return remotes
  }

  /** `id` may be at these URLs, besides those in the list. None: it is where the list says. */
  mayBeAt(id: MemberId, urls: readonly string[]): void {
    const { store, transport } = this.#parts
    const further = urls.filter((url) => store.members.get(id)?.peerURLs.includes(url) !== true)
    if (this.isServed(id) && this.#addresses.suggest(id, further)) transport.setRemotes(this.remotes())
  }

  /** `id` has answered at `url`, which is tried first from now on. */
  reachedAt(id: MemberId, url: string): void {
    if (this.#addresses.reached(id, url)) this.#parts.transport.setRemotes(this.remotes())
  }

  /** Applies a membership entry. Returns why nothing was changed, if so. */
  apply(entry: Entry): MemberRefusal | undefined {
    const { store, raft, log } = this.#parts
    const change = decodeMemberChange(entry.data)
    const refusal = refusalOf(change, this.#membership, store.members)
    if (refusal !== undefined) {
      store.apply(entry, undefined)
      return refusal
    }
    const coreChange = coreChangeOf(change)
    if (coreChange !== undefined) this.#membership = raft.applyMembership(coreChange)
    store.apply(entry, storeCommandOf(change))
    this.#bindDisk(change)
    log.info({ change: change.kind, member: change.id, index: entry.index }, 'the members of the cluster changed')
    for (const { id } of store.members.list())
      assert(this.isServed(memberId(id)), 'every member of the list gets the log')
    return undefined
  }

  /** Once a tick. @param found a voter whose disk lost what it had acknowledged. The roster takes that to the next leader. */
  noteLost(found: MemberId | undefined): void {
    const { id: self, log, rolledBack } = this.#parts
    if (found !== undefined) this.roster.noteRolledBack(found)
    for (const id of this.roster.data.rolledBack?.map(memberId) ?? []) {
      if (this.#lost.has(id) || !this.isServed(id)) continue
      this.#lost.add(id)
      rolledBack?.(id)
      if (id === self) continue
      const says =
        'a member came back without the log that it had acknowledged: its disk lost data, and its vote may not be trusted'
      log.error(
        { member: id },
        `${says}. Start it with --damaged-data=rejoin, or remove it from the cluster and add it again`,
      )
    }
  }

  /** Those of the messages that count. */
  trusted(messages: readonly Message[]): readonly Message[] {
    const { roster } = this
    if (roster.data.rolledBack === undefined) return messages
    return roster.isRolledBack(this.#parts.id) ? [] : messages.filter(({ from }) => !roster.isRolledBack(from))
  }

  /** A snapshot was installed in the store: its membership counts. */
  installed(membership: Membership): void {
    const { id, store, raft } = this.#parts
    this.#membership = membership
    if (store.members.isRemoved(id)) raft.markDemoted()
  }

  /** Once a turn: what was applied reaches the transport. Returns whether anything has changed that the disk must not forget. */
  tellTransport(): boolean {
    const { id, store, transport, stats } = this.#parts
    const { version } = store.members
    if (version === this.#toldVersion && this.#membership === this.#toldMembership) return this.roster.isUnsaved
    this.#toldVersion = version
    this.#toldMembership = this.#membership
    transport.setRemotes(this.remotes())
    stats.keepOnly((other) => this.isServed(other))
    this.#addresses.keepOnly((other) => this.isServed(other))
    if (!this.#isRemoved && store.members.isRemoved(id)) {
      this.#isRemoved = true
      this.#parts.removed?.()
    }
    return true
  }

  #bindDisk(change: MemberChange): void {
    if (change.kind === 'remove' && change.forDisk !== undefined) {
      this.roster.bind(successorId(change.id, change.forDisk), change.forDisk)
    }
    // A member that has served has had a disk, though the rosters of data from etcd or of format 2 may not name it.
    if (change.kind === 'claim' && this.#parts.store.members.get(change.id)?.clientURLs.length === 0) {
      this.roster.bind(change.id, change.disk)
    }
  }
}
