/**
 * A cluster of one member, made of the data of a member whose cluster lost its majority (`--force-new-cluster`).
 *
 * Owns: what is kept (the tree, and all of the log: what was acknowledged may look uncommitted here) and what is not (the
 * other members, changes of the membership that were under way). Also whether the option is meant. Leaves to `save-state.ts` how the result
 * reaches the disk.
 */
import assert from 'node:assert'
import { createHash } from 'node:crypto'
import { crc32 } from 'node:zlib'
import { type Entry, EntryKind, type MemberId, memberId, type SnapshotMeta } from '../../raft/types.ts'
import type { Command } from '../../store/commands/command.ts'
import { decodeCommand } from '../../store/commands/command-codec.ts'
import { UNCONDITIONAL } from '../../store/commands/fence.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import { addIndexGap } from '../../store/tree/index-gaps.ts'
import type { FactChanges, Facts, RaftState } from '../disk.ts'
import { decodeMemberChange, refusalOf, storeCommandOf } from '../membership/member-entry.ts'
import { loneRoster, type RosterData } from '../membership/roster.ts'
import { seatFacts } from '../saving/save-state.ts'

/**
 * How far the store index skips. Clients may have seen changes that this member lacks. It is half of what a restore skips, so that a
 * backup from before this recovery still goes on beyond it.
 */
const RECOVERY_GAP = 50_000_000

export interface ForceFlags {
  readonly forceNewCluster: boolean
  /** The id of a cluster, or ''. */
  readonly forceNewClusterFrom: string
}

/** Whether to leave the other members behind. An option that was left on would split the cluster at every restart. */
export function isForced(flags: ForceFlags, clusterId: string | undefined, facts: Pick<Facts, 'isRefounded'>): boolean {
  return flags.forceNewClusterFrom === clusterId || (flags.forceNewCluster && facts.isRefounded !== true)
}

/** The facts of a disk that `refound` has made a cluster of. */
export function forcedFacts(
  flags: ForceFlags,
  self: MemberId,
  randomId: () => string,
): FactChanges & { readonly roster: RosterData } {
  const roster: RosterData = { ...loneRoster(randomId(), self, randomId()), isForced: true }
  return { ...seatFacts(roster), roster, isRefounded: flags.forceNewCluster || null }
}

/** What a membership entry does to the store of a member that goes on alone. Later entries depend on the index that it takes. */
export function commandOfChange({ data }: Entry, store: StateMachine, self: string | undefined): Command | undefined {
  const change = decodeMemberChange(data)
  const voters = store.members.list().map(({ id }) => memberId(id))
  if (refusalOf(change, { voters, learners: [] }, store.members) !== undefined) return undefined
  return change.kind === 'remove' && change.id === self
    ? { kind: 'skipIndex', to: store.storeIndex + 1, fence: UNCONDITIONAL }
    : storeCommandOf(change)
}

/**
 * Makes `store` the state of a cluster of which this member is all.
 *
 * The cluster gets an id of its own: members of the old one that come back are told that they belong to another.
 *
 * @param peerUrls where this member is to be reached from now on.
 * @param wallMs wall time; makes the new cluster's id differ when this is done twice.
 */
export function refound(raft: RaftState, store: StateMachine, peerUrls: readonly string[], wallMs: number): RaftState {
  const { clusterId: oldId, memberId: self } = raft.identity
  for (const entry of raft.entries) {
    if (entry.index <= store.appliedIndex) continue
    assert(entry.kind === EntryKind.noop || crc32(entry.data) === entry.checksum, `entry ${entry.index} is damaged`)
    if (entry.kind === EntryKind.membership) store.apply(entry, commandOfChange(entry, store, self))
    else store.apply(entry, entry.kind === EntryKind.command ? decodeCommand(entry.data) : undefined)
  }
  addIndexGap(store.tree, store.storeIndex + RECOVERY_GAP)
  const others = store.members.list().filter(({ id }) => id !== self)
  for (const { id } of others) applyNext(store, { kind: 'removeMember', id })
  applyNext(store, { kind: 'putMember', id: self, peerUrls, name: undefined, clientUrls: undefined })

  const index = store.appliedIndex
  const membership = { voters: [self], learners: [] }
  const logStart: SnapshotMeta = { index, term: store.appliedTerm, stampMs: store.clockMs, membership }
  return {
    identity: { clusterId: refoundedId(oldId, self, wallMs), memberId: self },
    hardState: { ...raft.hardState, commitIndex: index },
    logStart,
    membership,
    entries: [],
  }
}

function applyNext(store: StateMachine, command: Command): void {
  store.apply({ index: store.appliedIndex + 1, term: store.appliedTerm, stampMs: store.clockMs }, command)
}

function refoundedId(oldId: string, self: string, wallMs: number): string {
  const hash = createHash('sha1').update(`${oldId} ${self} ${wallMs}`)
  return hash.digest('hex').slice(0, 16).replace(/^0+/, '')
}
