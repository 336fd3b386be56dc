/**
 * Implements `--force-new-cluster`: makes a single-member cluster from the data of a member whose cluster lost its majority.
 *
 * The tree and the whole log are kept, because acknowledged writes may look uncommitted here. The other members, and membership changes in
 * progress, are dropped. `save-state.ts` writes the result to disk.
 */
import assert from 'node:assert'
import { createHash } from 'node:crypto'
import { crc32 } from 'node:zlib'
import { type Entry, EntryKind, type MemberId, memberId, type SnapshotMeta } from '../../raft/types.ts'
import type { Command } from '../../store/commands/command.ts'
import { decodeCommand } from '../../store/commands/command-codec.ts'
import { UNCONDITIONAL_FENCE } from '../../store/commands/fence.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import { addIndexGap } from '../../store/tree/index-gaps.ts'
import type { LogMetadata, LogMetadataChanges, StoredRaftState } from '../disk.ts'
import { type BindingTableData, singleMemberBindings } from '../membership/binding-table.ts'
import { decodeMemberChange, storeCommandOf, validateMemberChange } from '../membership/member-entry.ts'
import { bindingMetadata } from '../saving/save-state.ts'

/**
 * How far the store index skips, since clients may have seen changes that this member lacks. It is half of what a restore skips, so that
 * restoring a backup from before this recovery still ends at a higher index.
 */
const RECOVERY_GAP = 50_000_000

export interface ForceFlags {
  readonly forceNewCluster: boolean
  /** The id of a cluster, or ''. */
  readonly forceNewClusterFrom: string
}

/**
 * Whether to force a new cluster at this start. A flag left on from an earlier start (recorded as `isRefounded`) is ignored, or it would
 * split the cluster at every restart.
 */
export function isNewClusterForced(
  flags: ForceFlags,
  clusterId: string | undefined,
  metadata: Pick<LogMetadata, 'isRefounded'>,
): boolean {
  return flags.forceNewClusterFrom === clusterId || (flags.forceNewCluster && metadata.isRefounded !== true)
}

/**
 * The log metadata to save with the result of `toSingleMemberCluster`. `roster` is the stored name of the binding table, which binds each
 * member id to one data directory.
 */
export function forcedClusterMetadata(
  flags: ForceFlags,
  self: MemberId,
  randomId: () => string,
): LogMetadataChanges & { readonly roster: BindingTableData } {
  const bindings: BindingTableData = { ...singleMemberBindings(randomId(), self, randomId()), isForced: true }
  return { ...bindingMetadata(bindings), roster: bindings, isRefounded: flags.forceNewCluster || null }
}

/** The store command for a membership entry that is replayed during recovery. Later entries depend on the store index that it consumes. */
export function commandOfChange({ data }: Entry, store: StateMachine, self: string | undefined): Command | undefined {
  const change = decodeMemberChange(data)
  const voters = store.members.list().map(({ id }) => memberId(id))
  if (validateMemberChange(change, { voters, learners: [] }, store.members) !== undefined) return undefined
  return change.kind === 'remove' && change.id === self
    ? { kind: 'skipIndex', to: store.storeIndex + 1, fence: UNCONDITIONAL_FENCE }
    : storeCommandOf(change)
}

/**
 * Turns `store` into the state of a cluster with only this member.
 *
 * The cluster gets a new id, so that returning members of the old cluster are rejected.
 *
 * @param peerUrls This member's peer URLs from now on.
 * @param wallMs The wall time, which makes the new cluster id differ if this is done twice.
 */
export function toSingleMemberCluster(
  raft: StoredRaftState,
  store: StateMachine,
  peerUrls: readonly string[],
  wallMs: number,
): StoredRaftState {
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
    identity: { clusterId: forcedClusterId(oldId, self, wallMs), memberId: self },
    hardState: { ...raft.hardState, commitIndex: index },
    logStart,
    membership,
    entries: [],
  }
}

function applyNext(store: StateMachine, command: Command): void {
  store.apply({ index: store.appliedIndex + 1, term: store.appliedTerm, stampMs: store.clockMs }, command)
}

function forcedClusterId(oldId: string, self: string, wallMs: number): string {
  const hash = createHash('sha1').update(`${oldId} ${self} ${wallMs}`)
  return hash.digest('hex').slice(0, 16).replace(/^0+/, '')
}
