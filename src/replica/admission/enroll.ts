/**
 * Turns a data directory that is not bound to a member id into one that a replica can start on.
 *
 * `join-loop.ts` obtains the binding. The id of the data directory is stored in the same log as its votes, so neither can outlive the
 * other.
 */
import type { MemberJson } from '../../api.ts'
import type { StoreOptions } from '../../store/options.ts'
import type { Disk, MemberIdentity, StoredMemberState } from '../disk.ts'
import type { BindingTableData } from '../membership/binding-table.ts'
import { bindingMetadata, saveState } from '../saving/save-state.ts'
import { bootstrap, type InitialMember, initialIdentity } from '../start/bootstrap.ts'
import { joiningState } from '../start/joining.ts'
import { type JoinLoopPorts, runJoinLoop } from './join-loop.ts'
import type { AdmissionRejection } from './rejections.ts'
import type { JoiningMember, JoinProgress } from './types.ts'

/** The flags that matter for a start. */
export interface StartFlags {
  readonly name: string
  readonly peerUrls: readonly string[]
  readonly initialCluster: readonly InitialMember[]
  readonly initialClusterState: 'new' | 'existing'
  readonly token: string
  readonly mayRejoin: boolean
  /** `initialCluster` comes from a discovery token, which is `token`. */
  readonly isDiscovered?: boolean
}

/** The recorded identity and cluster of a member whose data are lost. */
export interface LostMemberInfo extends MemberIdentity {
  /** All members, including this one. */
  readonly members: readonly MemberJson[]
  /** The cluster incarnation. Absent in records of format 2. */
  readonly founding?: string
}

/** The contents of a data directory that is not bound to a member id. */
export type UnboundDirectory =
  | { readonly holds: 'nothing' }
  | { readonly holds: 'backup'; readonly restored: StoredMemberState }
  | { readonly holds: 'lost' | 'damaged'; readonly past: LostMemberInfo | undefined }

export function joiningMemberOf(flags: StartFlags, directory: UnboundDirectory): JoiningMember {
  const { name, peerUrls, initialCluster, token, mayRejoin } = flags
  const urlsFromFlags = initialCluster.filter((member) => member.name !== name).flatMap((member) => member.peerUrls)
  const joiner = { name, peerUrls, advertisedUrls: peerUrls, initialCluster, mayRejoin, founding: undefined }
  if (directory.holds === 'nothing') {
    const state = flags.initialClusterState
    const identity = state === 'new' ? initialIdentity(initialCluster, name, token) : undefined
    return { ...joiner, state, identity, otherUrls: urlsFromFlags }
  }
  const past =
    directory.holds === 'backup'
      ? { ...directory.restored.raft.identity, members: directory.restored.store.members.list() }
      : directory.past
  const listed = past?.members.filter(({ id }) => id !== past.memberId).flatMap(({ peerURLs }) => peerURLs) ?? []
  const known = {
    ...joiner,
    identity: past && { clusterId: past.clusterId, memberId: past.memberId },
    // Most members are restarted without their original flags.
    peerUrls: past?.members.find(({ id }) => id === past.memberId)?.peerURLs ?? peerUrls,
    otherUrls: [...new Set([...listed, ...urlsFromFlags])],
  }
  if (directory.holds !== 'backup') return { ...known, state: directory.holds, founding: directory.past?.founding }
  const initialMembers = directory.restored.store.members
    .list()
    .map((member) => ({ name: member.name, peerUrls: member.peerURLs }))
  // A restored backup is never discarded in favour of other members' data.
  return { ...known, state: 'restored', initialCluster: initialMembers, mayRejoin: false }
}

/** A member whose data directory is bound to its id. `roster` is its binding table. */
export interface Enrolled extends StoredMemberState {
  readonly kind: 'enrolled'
  readonly roster: BindingTableData
}

/** The progress that an earlier, unfinished start has saved. */
export function savedJoinProgress(disk: Pick<Disk, 'metadata'>): JoinProgress | undefined {
  return disk.metadata.application as JoinProgress | undefined
}

/** Obtains a member binding for `disk`, however long that takes, and writes it to the log metadata for later starts. */
export async function enroll(
  disk: Disk,
  flags: StartFlags,
  directory: UnboundDirectory,
  options: StoreOptions,
  ports: JoinLoopPorts,
): Promise<Enrolled | AdmissionRejection> {
  const joiner = joiningMemberOf(flags, directory)
  const { token, initialCluster, isDiscovered } = flags
  const progress = {
    ...(savedJoinProgress(disk) ?? { disk: ports.randomId() }),
    ...(isDiscovered && { discovered: { token, initialCluster } }),
  }
  const result = await runJoinLoop(
    joiner,
    progress,
    (next) => disk.write({ metadata: { application: next } }, true),
    ports,
  )
  if (result.kind === 'refuse') return result
  if (result.kind === 'confirmed') throw new TypeError('damaged data are set aside before a member is enrolled')

  const { memberId, roster, listing } = result
  if (directory.holds === 'backup') {
    await disk.write({ metadata: bindingMetadata(roster) }, true)
    return { kind: 'enrolled', ...directory.restored, roster }
  }
  const isInitialMember = joiner.state === 'new' && memberId === joiner.identity?.memberId
  const { raft, store } =
    listing === undefined || (isInitialMember && listing.clusterId === joiner.identity?.clusterId)
      ? bootstrap(initialCluster, flags.name, token, options)
      : joiningState(listing.clusterId, memberId, listing.members, options)
  await saveState(disk, { raft, store }, bindingMetadata(roster))
  return { kind: 'enrolled', raft, store, roster }
}
