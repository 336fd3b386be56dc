/**
 * What a member starts from: the data directory's own state, the data of an etcd, or a seat that it has to find first.
 *
 * Owns: the choice, and `--force-new-cluster`. Leaves to others: reading the data (`disk/`), founding or joining a cluster
 * (`replica/admission/`).
 */

import { hasEtcdData } from '../../disk/etcd/etcd-folder.ts'
import { isMember } from '../../raft/membership.ts'
import { EntryKind, memberId } from '../../raft/types.ts'
import {
  enroll,
  joiningMemberOf,
  type StartFlags,
  savedJoinProgress,
  type UnboundDirectory,
} from '../../replica/admission/enroll.ts'
import { memberRemovedRejection, ROLLED_BACK } from '../../replica/admission/rejections.ts'
import type { Disk, StoredMemberState } from '../../replica/disk.ts'
import { type BindingTableData, NO_INCARNATION, singleMemberBindings } from '../../replica/membership/binding-table.ts'
import { bindingMetadata, saveState } from '../../replica/saving/save-state.ts'
import { initialMemberId } from '../../replica/start/bootstrap.ts'
import { forcedClusterMetadata, isForced, toSingleMemberCluster } from '../../replica/start/force-new-cluster.ts'
import { joiningState } from '../../replica/start/joining.ts'
import { LEVEL_MAX } from '../../store/commands/feature-level.ts'
import { StoreError } from '../../store/errors.ts'
import type { StoreOptions } from '../../store/options.ts'
import { resolveInitialCluster } from '../bootstrap/initial-cluster.ts'
import { systemClock } from '../clock.ts'
import { checkBootstrap } from '../config/bootstrap.ts'
import { MemberError } from '../errors.ts'
import { foundingOnce } from './folder-check.ts'
import { randomId, type SearchParts, SeatSearch, startFlags } from './seat-search.ts'
import { WAITS_FOR_DISCOVERY } from './wait-reasons.ts'

const LOST = 'this member has been part of a cluster, and its data are not in its data directory'

/** Everything a member's parts start from. */
export interface StartState extends StoredMemberState {
  readonly roster: BindingTableData
}

/**
 * Goes on from what `disk` holds; or waits until it has a seat, however long that takes, and writes its first state.
 *
 * What a removed member holds is returned too, as long as its vote may be needed: it serves nobody with it.
 *
 * @param saved what was loaded from `disk`.
 * @param ifEmpty what it means when `disk` holds nothing. `lost`: this member has been part of a cluster, and must not begin anew.
 * @throws MemberError, BootstrapError, DiscoveryError or StoreError, each with one sentence for the user.
 */
export async function startState(
  disk: Disk,
  saved: StoredMemberState | undefined,
  options: StoreOptions,
  parts: SearchParts,
  ifEmpty: UnboundDirectory = { holds: 'nothing' },
): Promise<StartState> {
  const { config, log } = parts
  const isNew = ifEmpty.holds === 'nothing'
  // What etcd left is older than what is lost.
  const state = saved ?? (isNew ? await takenOver(disk, options, parts) : undefined)
  if (state === undefined) {
    // The option may stand in a file that all members share.
    if (config.forceNewCluster) await disk.write({ metadata: { isRefounded: true } }, false)
    if (isNew) return seated(disk, await firstFlags(disk, parts), ifEmpty, options, parts)
    const flags = startFlags(config)
    if (flags.mayRejoin && joiningMemberOf(flags, ifEmpty).otherUrls.length > 0)
      return seated(disk, flags, ifEmpty, options, parts)
    throw new MemberError('MUSTER_ALREADY_BOOTSTRAPPED', LOST)
  }
  if (config.discovery !== '' || config.discoverySrv !== '') {
    log.warn({}, 'discovery is ignored: the data directory says which cluster this member belongs to')
  }
  const { raft, store } = state
  if (store.level > LEVEL_MAX) {
    throw new StoreError(
      'MUSTER_DATA_FORMAT_NEWER',
      `cannot run on "${config.dataDir}": its cluster uses features of a newer muster. Install that release`,
    )
  }
  const isForcing = isForceMeant(disk, state, parts)
  if (store.members.isRemoved(raft.identity.memberId)) {
    // Until the cluster has let it go it may be needed for one more vote (`cluster/removal.ts`).
    const { code, sentence } = memberRemovedRejection()
    if (!isMember(raft.membership, raft.identity.memberId) || isForcing) throw new MemberError(code, sentence)
  }
  if (isForcing) return refounded(disk, state, parts)
  // The option was taken away: when it comes again, it is meant again.
  if (disk.metadata.isRefounded && !config.forceNewCluster) await disk.write({ metadata: { isRefounded: null } }, true)
  if (disk.metadata.roster?.rolledBack?.includes(raft.identity.memberId))
    throw new StoreError('MUSTER_DATA_DAMAGED', ROLLED_BACK)
  if (!disk.metadata.isRestored) return withRoster(disk, state)
  return seated(disk, startFlags(config), { holds: 'backup', restored: state }, options, parts)
}

/** The flags of a member that has never run, with the members that discovery names. */
async function firstFlags(disk: Disk, { config: given, log, onWait }: SearchParts): Promise<StartFlags> {
  const flags = startFlags(given)
  const discovered = savedJoinProgress(disk)?.discovered
  if (discovered?.token === given.discovery) return { ...flags, ...discovered, isDiscovered: true }
  if (given.discovery !== '') onWait?.(WAITS_FOR_DISCOVERY)
  const config = await resolveInitialCluster(
    await foundingOnce(given),
    (token) => initialMemberId(flags.peerUrls, token),
    { log },
  )
  checkBootstrap(config)
  return { ...startFlags(config), isDiscovered: given.discovery !== '' && config.initialClusterState === 'new' }
}

async function seated(
  disk: Disk,
  flags: StartFlags,
  directory: UnboundDirectory,
  options: StoreOptions,
  parts: SearchParts,
): Promise<StartState> {
  const search = new SeatSearch(parts)
  try {
    const found = await enroll(disk, flags, directory, options, search)
    if (found.kind === 'refuse') throw new MemberError(found.code, found.sentence)
    const { raft, store, roster } = found
    if (directory.holds === 'lost') {
      parts.log.warn(
        { member: raft.identity.memberId },
        'this member has rejoined the cluster with a new id, and is sent all data again',
      )
    }
    return { raft, store, roster }
  } finally {
    await search.close()
  }
}

/** Data of etcd or of an older release get the id of their disk here. The others remember it from the first handshake on. */
async function withRoster(disk: Disk, state: StoredMemberState): Promise<StartState> {
  const { roster: known } = disk.metadata
  if (known !== undefined) return { ...state, roster: known }
  const roster = singleMemberBindings(NO_INCARNATION, state.raft.identity.memberId, randomId())
  await disk.write({ metadata: bindingMetadata(roster) }, true)
  return { ...state, roster }
}

/** What an etcd left in the data directory, as this member's own; undefined where there was none. */
async function takenOver(
  disk: Disk,
  options: StoreOptions,
  { config, log, tls, signal, onWait }: SearchParts,
): Promise<StoredMemberState | undefined> {
  const { dataDir } = config
  if (!hasEtcdData(dataDir)) return undefined
  // Read on this one start only: most members never saw an etcd.
  const { readToTakeOver, takeOver } = await import('../../disk/etcd/take-over.ts')
  const data = await readToTakeOver(dataDir, config.leaveApi3Keys, config.walDir)
  if (data.damagedSnapshot !== undefined) {
    const file = data.damagedSnapshot
    log.warn(
      { file },
      "etcd's newest snapshot is damaged, as a kill may leave it: its log has everything that is missing",
    )
  }
  const isOfSeveral = data.voters.length > 1 && !config.forceNewCluster
  const place = isOfSeveral
    ? await (await import('./takeover-cluster.ts')).placeOf({ data, config, tls, log, signal, onWait })
    : undefined
  if (place === undefined) {
    const state = await takeOver(disk, dataDir, data, options)
    const fields = { raftIndex: data.index, storeIndex: data.store.index }
    log.info(fields, "took over etcd's data: its own files stay as they are")
    return state
  }
  await (await import('../../disk/etcd/takeover-file.ts')).writeTakeoverFile(dataDir, data)
  const state = joiningState(place.clusterId, memberId(data.memberId), place.members, options)
  await saveState(disk, state)
  log.info({}, "another member took over this etcd cluster's data, and sends them: etcd's own files stay as they are")
  return state
}

/** Whether this member is all of its cluster already, also when what its log holds is applied. */
function isWhole({ raft, store }: StoredMemberState): boolean {
  const { membership, entries, identity } = raft
  const { voters, learners } = membership
  const isAlone = voters.length === 1 && voters[0] === identity.memberId && learners.length === 0
  return isAlone && !entries.some(({ kind, index }) => kind === EntryKind.membership && index > store.appliedIndex)
}

/** Whether the others, if there were any, would look for this member there. */
function isAt({ raft, store }: StoredMemberState, peerUrls: readonly string[]): boolean {
  const known = store.members.get(raft.identity.memberId)?.peerURLs ?? []
  return known.toSorted().join() === peerUrls.toSorted().join()
}

function isForceMeant(disk: Disk, state: StoredMemberState, { config, log }: SearchParts): boolean {
  const { clusterId } = state.raft.identity
  if (isForced(config, clusterId, disk.metadata)) return true
  if (config.forceNewClusterFrom !== '') {
    log.warn(
      { clusterId },
      '--force-new-cluster-from changes nothing: this member belongs to another cluster. Remove the option',
    )
  }
  if (!config.forceNewCluster) return false
  // A lone member leaves nobody behind, and may have moved.
  if (isWhole(state) && !isAt(state, startFlags(config).peerUrls)) return true
  log.warn(
    {},
    '--force-new-cluster changes nothing: an earlier start has done what it says. Remove the option. ' +
      `If the majority is lost again, start with --force-new-cluster-from=${clusterId}`,
  )
  return false
}

async function refounded(disk: Disk, state: StoredMemberState, { config, log }: SearchParts): Promise<StartState> {
  const { raft, store } = state
  if (store.appliedIndex === 0) {
    const why = 'it joined a cluster and was never sent the data. Use the data directory of another member'
    throw new MemberError('MUSTER_NOTHING_TO_KEEP', `cannot make a new cluster of this member: ${why}`)
  }
  const peerUrls = config.initialAdvertisePeerUrls.map((url) => url.href)
  const alone = toSingleMemberCluster(raft, store, peerUrls, systemClock.wallMs())
  const facts = forcedClusterMetadata(config, alone.identity.memberId, randomId)
  await saveState(disk, { raft: alone, store }, facts)
  log.warn(
    { clusterId: alone.identity.clusterId, peerUrls },
    'made a new cluster of this member alone, with all its keys. Remove --force-new-cluster, and add the other members again',
  )
  return { raft: alone, store, roster: facts.roster }
}
