/**
 * Determines the state that a member starts from: its own saved state, the data of an etcd, or a cluster that it first has to bootstrap or
 * join. It also handles `--force-new-cluster`.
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
import { memberRemovedRejection, ROLLED_BACK_MESSAGE } from '../../replica/admission/rejections.ts'
import { sameUrls } from '../../replica/admission/types.ts'
import type { Disk, StoredMemberState } from '../../replica/disk.ts'
import { type BindingTableData, NO_INCARNATION, singleMemberBindings } from '../../replica/membership/binding-table.ts'
import { bindingMetadata, saveState } from '../../replica/saving/save-state.ts'
import { type InitialMember, initialMemberId } from '../../replica/start/bootstrap.ts'
import {
  forcedClusterMetadata,
  isNewClusterForced,
  toSingleMemberCluster,
} from '../../replica/start/force-new-cluster.ts'
import { joiningState } from '../../replica/start/joining.ts'
import { LEVEL_MAX } from '../../store/commands/feature-level.ts'
import { StoreError } from '../../store/errors.ts'
import type { StoreOptions } from '../../store/options.ts'
import { resolveInitialCluster } from '../bootstrap/initial-cluster.ts'
import { systemClock } from '../clock.ts'
import { checkBootstrap } from '../config/bootstrap.ts'
import { MemberError } from '../errors.ts'
import { AdmissionNetwork, type AdmissionParts, randomId, startFlags } from './admission-network.ts'
import { preventSecondBootstrap } from './folder-check.ts'
import { DISCOVERY_WAIT_REASON } from './wait-reasons.ts'

const DATA_LOST_MESSAGE = 'this member has been part of a cluster, and its data are not in its data directory'

/** The initial state for a member's components. `roster` is the binding table, which binds each member id to one data directory. */
export interface StartState extends StoredMemberState {
  readonly roster: BindingTableData
}

/**
 * Resumes from the state on `disk`. Without one, it waits without a timeout until it has bootstrapped or joined a cluster, and writes its
 * first state.
 *
 * The state of a removed member is returned too, as long as its vote may be needed. It then serves no clients.
 *
 * @param saved the state that was loaded from `disk`.
 * @param ifEmpty how to interpret an empty `disk`. `lost` means that this member has been part of a cluster, and must not start as a new
 * one.
 * @throws MemberError, BootstrapError, DiscoveryError or StoreError, each with one sentence for the user.
 */
export async function resolveStartState(
  disk: Disk,
  saved: StoredMemberState | undefined,
  options: StoreOptions,
  parts: AdmissionParts,
  ifEmpty: UnboundDirectory = { contents: 'nothing' },
): Promise<StartState> {
  const { config, log } = parts
  const isNew = ifEmpty.contents === 'nothing'
  // If muster's data were lost, do not fall back to etcd's, which are older.
  const state = saved ?? (isNew ? await takeOverEtcdData(disk, options, parts) : undefined)
  if (state === undefined) {
    // Record that `--force-new-cluster` was used (`isRefounded`), since the option may be in a file that all members share.
    if (config.forceNewCluster) await disk.write({ metadata: { isRefounded: true } }, false)
    if (isNew) return bootstrapOrJoin(disk, await resolveFirstStartFlags(disk, parts), ifEmpty, options, parts)
    const flags = startFlags(config)
    if (flags.mayRejoin && joiningMemberOf(flags, ifEmpty).otherUrls.length > 0)
      return bootstrapOrJoin(disk, flags, ifEmpty, options, parts)
    throw new MemberError('MUSTER_ALREADY_BOOTSTRAPPED', DATA_LOST_MESSAGE)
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
  const isForcing = shouldForceNewCluster(disk, state, parts)
  if (store.members.isRemoved(raft.identity.memberId)) {
    // Until the removal is complete, its vote may still be needed (`cluster/removal.ts`).
    const { code, message } = memberRemovedRejection()
    if (!isMember(raft.membership, raft.identity.memberId) || isForcing) throw new MemberError(code, message)
  }
  if (isForcing) return startAsForcedCluster(disk, state, parts)
  // The option was removed, so it takes effect again the next time it is given.
  if (disk.metadata.isRefounded && !config.forceNewCluster) await disk.write({ metadata: { isRefounded: null } }, true)
  if (disk.metadata.roster?.rolledBack?.includes(raft.identity.memberId))
    throw new StoreError('MUSTER_DATA_DAMAGED', ROLLED_BACK_MESSAGE)
  if (!disk.metadata.isRestored) return ensureBindingTable(disk, state)
  return bootstrapOrJoin(disk, startFlags(config), { contents: 'backup', restored: state }, options, parts)
}

/** Returns the flags for a member that has never run, with the initial members from discovery. */
async function resolveFirstStartFlags(
  disk: Disk,
  { config: originalConfig, log, onWait }: AdmissionParts,
): Promise<StartFlags> {
  const flags = startFlags(originalConfig)
  const discovered = savedJoinProgress(disk)?.discovered
  if (discovered?.token === originalConfig.discovery) return { ...flags, ...discovered, isDiscovered: true }
  if (originalConfig.discovery !== '') onWait?.(DISCOVERY_WAIT_REASON)
  const config = await resolveInitialCluster(
    await preventSecondBootstrap(originalConfig),
    (token) => initialMemberId(flags.peerUrls, token),
    { log },
  )
  const resolved = startFlags(config)
  // A member that is added later can still use the list to find its cluster.
  if (resolved.mayRejoin && isLaterMember(resolved)) return { ...resolved, initialClusterState: 'existing' }
  checkBootstrap(config)
  return { ...resolved, isDiscovered: originalConfig.discovery !== '' && config.initialClusterState === 'new' }
}

/** Whether the initial members are all others. A match of the name or the URLs alone is a mistake in the flags. */
function isLaterMember({ initialCluster, name, peerUrls }: StartFlags): boolean {
  const isSelf = (member: InitialMember): boolean => member.name === name || sameUrls(member.peerUrls, peerUrls)
  return initialCluster.length > 0 && !initialCluster.some(isSelf)
}

async function bootstrapOrJoin(
  disk: Disk,
  flags: StartFlags,
  directory: UnboundDirectory,
  options: StoreOptions,
  parts: AdmissionParts,
): Promise<StartState> {
  const network = new AdmissionNetwork(parts)
  try {
    const result = await enroll(disk, flags, directory, options, network)
    if (result.kind === 'rejected') throw new MemberError(result.code, result.message)
    const { raft, store, bindings } = result
    if (directory.contents === 'lost') {
      parts.log.warn(
        { member: raft.identity.memberId },
        'this member has rejoined the cluster with a new id, and is sent all data again',
      )
    }
    return { raft, store, roster: bindings }
  } finally {
    await network.close()
  }
}

/** Gives a data directory from etcd or an older release its id. The other members record it at the first handshake. */
async function ensureBindingTable(disk: Disk, state: StoredMemberState): Promise<StartState> {
  const { roster: savedBindings } = disk.metadata
  if (savedBindings !== undefined) return { ...state, roster: savedBindings }
  const bindings = singleMemberBindings(NO_INCARNATION, state.raft.identity.memberId, randomId())
  await disk.write({ metadata: bindingMetadata(bindings) }, true)
  return { ...state, roster: bindings }
}

/** Converts the data that etcd left in the data directory into this member's state. Returns undefined if there are none. */
async function takeOverEtcdData(
  disk: Disk,
  options: StoreOptions,
  { config, log, tls, signal, onWait }: AdmissionParts,
): Promise<StoredMemberState | undefined> {
  const { dataDir } = config
  if (!hasEtcdData(dataDir)) return undefined
  // Imported lazily, since only this one start needs it and most members never had etcd data.
  const { readForTakeover, takeOver } = await import('../../disk/etcd/take-over.ts')
  const data = await readForTakeover(dataDir, config.leaveApi3Keys, config.walDir)
  if (data.damagedSnapshot !== undefined) {
    const file = data.damagedSnapshot
    log.warn(
      { file },
      "etcd's newest snapshot is damaged, as a kill may leave it: its log has everything that is missing",
    )
  }
  const hasOtherMembers = data.voters.length > 1 && !config.forceNewCluster
  const clusterToJoin = hasOtherMembers
    ? await (await import('./takeover-cluster.ts')).negotiateTakeover({ data, config, tls, log, signal, onWait })
    : undefined
  if (clusterToJoin === undefined) {
    const state = await takeOver(disk, dataDir, data, options)
    const fields = { raftIndex: data.index, storeIndex: data.store.index }
    log.info(fields, "took over etcd's data: its own files stay as they are")
    return state
  }
  await (await import('../../disk/etcd/takeover-file.ts')).writeTakeoverFile(dataDir, data)
  const state = joiningState(clusterToJoin.clusterId, memberId(data.memberId), clusterToJoin.members, options)
  await saveState(disk, state)
  log.info({}, "another member took over this etcd cluster's data, and sends them: etcd's own files stay as they are")
  return state
}

/** Whether this member is the only one in its cluster, with no membership change pending in its log. */
function isSoleMember({ raft, store }: StoredMemberState): boolean {
  const { membership, entries, identity } = raft
  const { voters, learners } = membership
  const isAlone = voters.length === 1 && voters[0] === identity.memberId && learners.length === 0
  return isAlone && !entries.some(({ kind, index }) => kind === EntryKind.membership && index > store.appliedIndex)
}

/** Whether the member list has this member at these peer URLs. */
function isListedAt({ raft, store }: StoredMemberState, peerUrls: readonly string[]): boolean {
  const listedUrls = store.members.get(raft.identity.memberId)?.peerURLs ?? []
  return listedUrls.toSorted().join() === peerUrls.toSorted().join()
}

function shouldForceNewCluster(disk: Disk, state: StoredMemberState, { config, log }: AdmissionParts): boolean {
  const { clusterId } = state.raft.identity
  if (isNewClusterForced(config, clusterId, disk.metadata)) return true
  if (config.forceNewClusterFrom !== '') {
    log.warn(
      { clusterId },
      '--force-new-cluster-from changes nothing: this member belongs to another cluster. Remove the option',
    )
  }
  if (!config.forceNewCluster) return false
  // A lone member cannot split its cluster, so it may use the option again to change its peer URLs.
  if (isSoleMember(state) && !isListedAt(state, startFlags(config).peerUrls)) return true
  log.warn(
    {},
    '--force-new-cluster changes nothing: an earlier start has done what it says. Remove the option. ' +
      `If the majority is lost again, start with --force-new-cluster-from=${clusterId}`,
  )
  return false
}

async function startAsForcedCluster(
  disk: Disk,
  state: StoredMemberState,
  { config, log }: AdmissionParts,
): Promise<StartState> {
  const { raft, store } = state
  if (store.appliedIndex === 0) {
    const why = 'it joined a cluster and was never sent the data. Use the data directory of another member'
    throw new MemberError('MUSTER_NOTHING_TO_KEEP', `cannot make a new cluster of this member: ${why}`)
  }
  const peerUrls = config.initialAdvertisePeerUrls.map((url) => url.href)
  const newRaftState = toSingleMemberCluster(raft, store, peerUrls, systemClock.wallMs())
  const metadata = forcedClusterMetadata(config, newRaftState.identity.memberId, randomId)
  await saveState(disk, { raft: newRaftState, store }, metadata)
  log.warn(
    { clusterId: newRaftState.identity.clusterId, peerUrls },
    'made a new cluster of this member alone, with all its keys. Remove --force-new-cluster, and add the other members again',
  )
  return { raft: newRaftState, store, roster: metadata.roster }
}
