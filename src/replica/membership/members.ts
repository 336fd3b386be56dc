/**
 * The cluster's members, as this member has applied them.
 *
 * A membership entry updates the Raft core, the member list, the binding table (which binds each member id to one data directory) and the
 * transport, in that order. `member-entry.ts` defines the changes.
 */

import assert from 'node:assert'
import type { Log } from '../../platform/logger.ts'
import type { Message } from '../../raft/message.ts'
import type { Raft } from '../../raft/raft.ts'
import { type Entry, type MemberId, type Membership, memberId } from '../../raft/types.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import type { StoredRaftState } from '../disk.ts'
import type { ReplicaStats } from '../health/stats.ts'
import type { Transport } from '../ports.ts'
import { successorId } from '../start/bootstrap.ts'
import { PeerAddresses } from './addresses.ts'
import { BindingTable, type BindingTableData } from './binding-table.ts'
import {
  decodeMemberChange,
  type MemberChange,
  type MemberChangeRejection,
  raftChangeOf,
  storeCommandOf,
  validateMemberChange,
} from './member-entry.ts'

export interface MembersParts {
  readonly id: MemberId
  readonly restored: Pick<StoredRaftState, 'membership'>
  /** The binding table, which binds each member id to one data directory. */
  readonly bindings: BindingTableData
  readonly raft: Pick<Raft, 'applyMembership' | 'markDemoted'>
  readonly store: StateMachine
  readonly transport: Pick<Transport, 'setRemotes'>
  readonly stats: Pick<ReplicaStats, 'keepOnly'>
  readonly log: Log
  /** Called once, during an iteration, when this member is removed. */
  readonly onRemoved?: () => void
  /** Called once, during an iteration, for each member that lost acknowledged entries. That may be this member. */
  readonly onRolledBack?: (id: MemberId) => void
}

export class ReplicaMembers {
  /** A caller that changes the table must request a flush. */
  readonly bindings: BindingTable
  readonly #parts: MembersParts
  readonly #addresses = new PeerAddresses()
  #membership: Membership
  /** The version of the member list when the transport was last updated. */
  #syncedVersion: number
  #syncedMembership: Membership
  #isRemoved = false
  /** Voters whose data loss has already been reported. */
  readonly #reportedRolledBack = new Set<MemberId>()

  constructor(parts: MembersParts) {
    this.#parts = parts
    this.bindings = new BindingTable(parts.id, parts.bindings, (id) => parts.store.members.isRemoved(id))
    this.#membership = parts.restored.membership
    this.#syncedMembership = this.#membership
    this.#syncedVersion = parts.store.members.version
  }

  get membership(): Membership {
    return this.#membership
  }

  /** Whether this member is the only voter, and so never needs to wait for an election timeout. */
  get isOnlyVoter(): boolean {
    const { voters } = this.#membership
    return voters.length === 1 && voters[0] === this.#parts.id
  }

  /** Whether `id` gets the log: a member, or one that was removed a moment ago. */
  receivesLog(id: MemberId): boolean {
    return this.#membership.voters.includes(id) || this.#membership.learners.includes(id)
  }

  /** The other members that receive the log, with their URLs. */
  remotes(): ReadonlyMap<MemberId, readonly string[]> {
    const { id: self, store } = this.#parts
    const remotes = new Map<MemberId, readonly string[]>()
    const { voters, learners } = this.#membership
    for (const id of [...voters, ...learners]) {
      const urls = store.members.get(id)?.peerURLs ?? store.members.removedUrls(id)
      if (id !== self) remotes.set(id, this.#addresses.urlsToTry(id, urls))
    }
    return remotes
  }

  /** Sets extra URLs at which `id` may be reachable, besides those in the member list. An empty list clears them. */
  setExtraUrls(id: MemberId, urls: readonly string[]): void {
    const { store, transport } = this.#parts
    const extra = urls.filter((url) => store.members.get(id)?.peerURLs.includes(url) !== true)
    if (this.receivesLog(id) && this.#addresses.setExtraUrls(id, extra)) transport.setRemotes(this.remotes())
  }

  /** Records that `id` was reached at `url`, which is tried first from now on. */
  markReached(id: MemberId, url: string): void {
    if (this.#addresses.markReached(id, url)) this.#parts.transport.setRemotes(this.remotes())
  }

  /** Applies a membership entry. Returns the reason if it was rejected. */
  apply(entry: Entry): MemberChangeRejection | undefined {
    const { store, raft, log } = this.#parts
    const change = decodeMemberChange(entry.data)
    const rejection = validateMemberChange(change, this.#membership, store.members)
    if (rejection !== undefined) {
      store.apply(entry, undefined)
      return rejection
    }
    const raftChange = raftChangeOf(change)
    if (raftChange !== undefined) this.#membership = raft.applyMembership(raftChange)
    store.apply(entry, storeCommandOf(change))
    this.#bindDisk(change)
    log.info({ change: change.kind, member: change.id, index: entry.index }, 'the members of the cluster changed')
    for (const { id } of store.members.list())
      assert(this.receivesLog(memberId(id)), 'every member in the member list must be a target of log replication')
    return undefined
  }

  /**
   * Called every tick. @param voterWithDataLoss A voter that lost acknowledged entries. The binding table passes that on to later leaders.
   */
  reportRolledBack(voterWithDataLoss: MemberId | undefined): void {
    const { id: self, log, onRolledBack } = this.#parts
    if (voterWithDataLoss !== undefined) this.bindings.markRolledBack(voterWithDataLoss)
    for (const id of this.bindings.data.rolledBack?.map(memberId) ?? []) {
      if (this.#reportedRolledBack.has(id) || !this.receivesLog(id)) continue
      this.#reportedRolledBack.add(id)
      onRolledBack?.(id)
      if (id === self) continue
      const problem =
        'a member came back without the log that it had acknowledged: its disk lost data, and its vote may not be trusted'
      log.error(
        { member: id },
        `${problem}. Start it with --damaged-data=rejoin, or remove it from the cluster and add it again`,
      )
    }
  }

  /** Drops messages from members that lost acknowledged entries, or all messages if this member did. */
  filterTrusted(messages: readonly Message[]): readonly Message[] {
    const { bindings } = this
    if (bindings.data.rolledBack === undefined) return messages
    return bindings.isRolledBack(this.#parts.id) ? [] : messages.filter(({ from }) => !bindings.isRolledBack(from))
  }

  /** Adopts the membership of a snapshot that was installed in the store. */
  onSnapshotInstalled(membership: Membership): void {
    const { id, store, raft } = this.#parts
    this.#membership = membership
    if (store.members.isRemoved(id)) raft.markDemoted()
  }

  /** Called once per iteration. Passes applied changes to the transport. Returns whether anything changed that must be saved. */
  syncTransport(): boolean {
    const { id, store, transport, stats } = this.#parts
    const { version } = store.members
    if (version === this.#syncedVersion && this.#membership === this.#syncedMembership) return this.bindings.isUnsaved
    this.#syncedVersion = version
    this.#syncedMembership = this.#membership
    transport.setRemotes(this.remotes())
    stats.keepOnly((other) => this.receivesLog(other))
    this.#addresses.keepOnly((other) => this.receivesLog(other))
    if (!this.#isRemoved && store.members.isRemoved(id)) {
      this.#isRemoved = true
      this.#parts.onRemoved?.()
    }
    return true
  }

  #bindDisk(change: MemberChange): void {
    if (change.kind === 'remove' && change.forDisk !== undefined) {
      this.bindings.bind(successorId(change.id, change.forDisk), change.forDisk)
    }
    // A member that has served clients already had a data directory, even if data from etcd or of data format 2 do not name it.
    if (change.kind === 'claim' && this.#parts.store.members.get(change.id)?.clientURLs.length === 0) {
      this.bindings.bind(change.id, change.disk)
    }
  }
}
