/**
 * From a data directory without a seat to one that a replica can start on.
 *
 * Owns: what flags and directory make of a seeker, and the facts that give it its seat. The id of a disk stands in the same log as
 * its votes, so neither outlives the other. Leaves to `seek.ts` how the seat is found.
 */
import type { MemberJson } from '../../api.ts'
import type { StoreOptions } from '../../store/options.ts'
import type { Disk, Identity, MemberState } from '../disk.ts'
import type { RosterData } from '../membership/roster.ts'
import { saveState, seatFacts } from '../saving/save-state.ts'
import { bootstrap, type InitialMember, initialIdentity } from '../start/bootstrap.ts'
import { joining } from '../start/joining.ts'
import type { Refusal } from './refusals.ts'
import { type SeekPorts, seek } from './seek.ts'
import type { Application, Seeker } from './seeker.ts'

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

/** What is known of data that are gone. */
export interface Past extends Identity {
  /** Everybody, this member included. */
  readonly members: readonly MemberJson[]
  /** Missing in notes of format 2. */
  readonly founding?: string
}

/** What a data directory holds, if it has no seat. */
export type Unseated =
  | { readonly holds: 'nothing' }
  | { readonly holds: 'backup'; readonly restored: MemberState }
  | { readonly holds: 'lost' | 'damaged'; readonly past: Past | undefined }

export function seekerOf(flags: StartFlags, directory: Unseated): Seeker {
  const { name, peerUrls, initialCluster, token, mayRejoin } = flags
  const flagged = initialCluster.filter((member) => member.name !== name).flatMap((member) => member.peerUrls)
  const seeker = { name, peerUrls, flaggedUrls: peerUrls, initialCluster, mayRejoin, founding: undefined }
  if (directory.holds === 'nothing') {
    const state = flags.initialClusterState
    const identity = state === 'new' ? initialIdentity(initialCluster, name, token) : undefined
    return { ...seeker, state, identity, otherUrls: flagged }
  }
  const past =
    directory.holds === 'backup'
      ? { ...directory.restored.raft.identity, members: directory.restored.store.members.list() }
      : directory.past
  const listed = past?.members.filter(({ id }) => id !== past.memberId).flatMap(({ peerURLs }) => peerURLs) ?? []
  const known = {
    ...seeker,
    identity: past && { clusterId: past.clusterId, memberId: past.memberId },
    // Most members are started again without the flags that they were made with.
    peerUrls: past?.members.find(({ id }) => id === past.memberId)?.peerURLs ?? peerUrls,
    otherUrls: [...new Set([...listed, ...flagged])],
  }
  if (directory.holds !== 'backup') return { ...known, state: directory.holds, founding: directory.past?.founding }
  const founders = directory.restored.store.members.list().map((one) => ({ name: one.name, peerUrls: one.peerURLs }))
  // A backup is never given up for the data of others.
  return { ...known, state: 'restored', initialCluster: founders, mayRejoin: false }
}

/** A member that has its seat. */
export interface Enrolled extends MemberState {
  readonly kind: 'enrolled'
  readonly roster: RosterData
}

/** What an earlier start has kept that found no seat. */
export function applicationOf(disk: Pick<Disk, 'facts'>): Application | undefined {
  return disk.facts.application as Application | undefined
}

/** Finds a seat for `disk`, however long that takes, and writes the facts with which every later start finds it. */
export async function enroll(
  disk: Disk,
  flags: StartFlags,
  directory: Unseated,
  options: StoreOptions,
  ports: SeekPorts,
): Promise<Enrolled | Refusal> {
  const seeker = seekerOf(flags, directory)
  const { token, initialCluster, isDiscovered } = flags
  const application = {
    ...(applicationOf(disk) ?? { disk: ports.randomId() }),
    ...(isDiscovered && { discovered: { token, initialCluster } }),
  }
  const found = await seek(seeker, application, (next) => disk.write({ facts: { application: next } }, true), ports)
  if (found.kind === 'refuse') return found
  if (found.kind === 'confirmed') throw new TypeError('damaged data are set aside before a member is enrolled')

  const { memberId, roster, listing } = found
  if (directory.holds === 'backup') {
    await disk.write({ facts: seatFacts(roster) }, true)
    return { kind: 'enrolled', ...directory.restored, roster }
  }
  const isFounder = seeker.state === 'new' && memberId === seeker.identity?.memberId
  const { raft, store } =
    listing === undefined || (isFounder && listing.clusterId === seeker.identity?.clusterId)
      ? bootstrap(initialCluster, flags.name, token, options)
      : joining(listing.clusterId, memberId, listing.members, options)
  await saveState(disk, { raft, store }, seatFacts(roster))
  return { kind: 'enrolled', raft, store, roster }
}
