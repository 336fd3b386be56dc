/**
 * Turns a data directory that is not bound to a member id into one that a replica can start on.
 *
 * `join-loop.ts` obtains the binding. The id of the data directory is stored in the same log as its votes, so neither can outlive the
 * other. The log metadata holds the join progress under the name `application`.
 */
import type { MemberJson } from '../../api.ts'
import type { StoreOptions } from '../../store/options.ts'
import type { Disk, MemberIdentity, StoredMemberState } from '../disk.ts'
import type { BindingTableData } from '../membership/binding-table.ts'
import { bindingMetadata, saveState } from '../saving/save-state.ts'
import { bootstrapState, type InitialMember, initialIdentity } from '../start/bootstrap.ts'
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
  /** The cluster incarnation: the random id that was chosen at bootstrap. Absent in data format 2. */
  readonly founding?: string
}

/** The contents of a data directory that is not bound to a member id. */
export type UnboundDirectory =
  | { readonly contents: 'nothing' }
  | { readonly contents: 'backup'; readonly restored: StoredMemberState }
  | { readonly contents: 'lost' | 'damaged'; readonly formerMember: LostMemberInfo | undefined }

export function joiningMemberOf(flags: StartFlags, directory: UnboundDirectory): JoiningMember {
  const { name, peerUrls, initialCluster, token, mayRejoin } = flags
  const urlsFromFlags = initialCluster.filter((member) => member.name !== name).flatMap((member) => member.peerUrls)
  const joiner = { name, peerUrls, advertisedUrls: peerUrls, initialCluster, mayRejoin, incarnation: undefined }
  if (directory.contents === 'nothing') {
    const state = flags.initialClusterState
    const identity = state === 'new' ? initialIdentity(initialCluster, name, token) : undefined
    return { ...joiner, state, identity, otherUrls: urlsFromFlags }
  }
  const formerMember =
    directory.contents === 'backup'
      ? { ...directory.restored.raft.identity, members: directory.restored.store.members.list() }
      : directory.formerMember
  const listed =
    formerMember?.members.filter(({ id }) => id !== formerMember.memberId).flatMap(({ peerURLs }) => peerURLs) ?? []
  const known = {
    ...joiner,
    identity: formerMember && { clusterId: formerMember.clusterId, memberId: formerMember.memberId },
    // Most members are restarted without their original flags.
    peerUrls: formerMember?.members.find(({ id }) => id === formerMember.memberId)?.peerURLs ?? peerUrls,
    otherUrls: [...new Set([...listed, ...urlsFromFlags])],
  }
  if (directory.contents !== 'backup')
    return { ...known, state: directory.contents, incarnation: directory.formerMember?.founding }
  const initialMembers = directory.restored.store.members
    .list()
    .map((member) => ({ name: member.name, peerUrls: member.peerURLs }))
  // A restored backup is never discarded in favour of other members' data.
  return { ...known, state: 'restored', initialCluster: initialMembers, mayRejoin: false }
}

/** A member whose data directory is bound to its id. */
export interface Enrolled extends StoredMemberState {
  readonly kind: 'enrolled'
  readonly bindings: BindingTableData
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
  if (result.kind === 'rejected') return result
  if (result.kind === 'confirmed') throw new TypeError('damaged data are set aside before a member is enrolled')

  const { memberId, bindings, listing } = result
  if (directory.contents === 'backup') {
    await disk.write({ metadata: bindingMetadata(bindings) }, true)
    return { kind: 'enrolled', ...directory.restored, bindings }
  }
  const isInitialMember = joiner.state === 'new' && memberId === joiner.identity?.memberId
  const { raft, store } =
    listing === undefined || (isInitialMember && listing.clusterId === joiner.identity?.clusterId)
      ? bootstrapState(initialCluster, flags.name, token, options)
      : joiningState(listing.clusterId, memberId, listing.members, options)
  await saveState(disk, { raft, store }, bindingMetadata(bindings))
  return { kind: 'enrolled', raft, store, bindings }
}
