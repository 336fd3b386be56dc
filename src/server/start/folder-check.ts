/**
 * Checks that a member's data and its folder (the options and certificates that `muster init` wrote) belong together.
 *
 * Data take precedence over options. Without this check, a member with the wrong data would serve them under the folder's name and
 * certificates.
 */

import type { MemberJson } from '../../api.ts'
import type { IdentityRecord } from '../../disk/identity-file.ts'
import { isUnusedState } from '../../disk/unused-data.ts'
import { areOfDifferentClusters, clusterOf } from '../../member-folder/acceptance.ts'
import { sameUrls } from '../../replica/admission/types.ts'
import type { LogMetadata, StoredMemberState } from '../../replica/disk.ts'
import { clusterId, initialIdentity } from '../../replica/start/bootstrap.ts'
import { isNewClusterForced } from '../../replica/start/force-new-cluster.ts'
import type { Config } from '../config/config.ts'
import { examineFolder, isBootstrapped, readBootstrapMarker, readKeptFolder } from '../config/member-folder.ts'
import { MemberError } from '../errors.ts'
import { startFlags } from './admission-network.ts'

/**
 * - `matches`: the data belong to the folder.
 * - `foreignEmpty`: the data belong to another cluster, but are empty.
 * - `foreignInUse`: the data belong to another cluster, and an earlier release has served them from this folder, so clients depend on them.
 */
export type FolderMatch = 'matches' | 'foreignEmpty' | 'foreignInUse'

const SNAPSHOT_OR_MOVE_AWAY =
  'To move these keys into the new cluster, start the member without the folder, run muster snapshot save, and restore that file on ' +
  'every member with muster snapshot restore --config-file. To start without them, move the contents of the data directory away'

/** @throws MemberError MUSTER_FOLDER_MISMATCH */
export async function checkFolderMatch(
  config: Config,
  state: StoredMemberState,
  metadata: LogMetadata,
  identityRecord: IdentityRecord | undefined,
): Promise<FolderMatch> {
  const { identity } = state.raft
  if (config.folder === undefined || isNewClusterForced(config, identity.clusterId, metadata)) return 'matches'
  const isFirstStart = config.initialClusterState === 'new' && !(await isBootstrapped(config))
  if (await isOfAnotherCluster(config, config.folder, state, metadata, isFirstStart)) {
    if (isUnusedState(state)) return 'foreignEmpty'
    throw new MemberError(
      'MUSTER_FOLDER_MISMATCH',
      `${config.folder} is the folder of another cluster than the data in "${config.dataDir}". Nothing was changed. To serve these data, ` +
        'copy the folder of their own cluster back. If its admin folder is lost, see "The admin folder is lost" in docs/init.md. ' +
        SNAPSHOT_OR_MOVE_AWAY,
    )
  }
  const saved = state.store.members.list()
  // Either list may lack the last change: the saved state lags behind the log, and the identity file is written only once a second.
  const memberLists = identityRecord?.memberId === identity.memberId ? [saved, identityRecord.members] : [saved]
  const selfIn = (members: readonly MemberJson[]) => members.find(({ id }) => id === identity.memberId)
  const matchesFolder = (members: readonly MemberJson[]): boolean => {
    const self = selfIn(members)
    // The member was removed. That is reported later.
    if (self === undefined) return true
    const isAtAddress = sameUrls(self.peerURLs, startFlags(config).peerUrls)
    const isSameMember = isAtAddress || self.name === config.name
    if (members.length > 1 || metadata.roster?.isForced === true) return isSameMember
    // The only member of a new cluster may keep its existing keys.
    if (config.initialCluster.length === 1) return isSameMember || (isFirstStart && !isUnusedState(state))
    const hasShrunk = identity.clusterId !== clusterId([identity.memberId])
    return hasShrunk
      ? isSameMember
      : isAtAddress && config.initialClusterState === 'existing' && metadata.isRestored !== true
  }
  if (memberLists.some(matchesFolder)) return 'matches'
  if (isUnusedState(state)) return 'foreignEmpty'
  const clientUrls = config.advertiseClientUrls.map(({ href }) => href)
  if (memberLists.some((members) => sameUrls(selfIn(members)?.clientURLs ?? [], clientUrls))) return 'foreignInUse'
  const members = memberLists.at(-1) ?? saved
  const self = selfIn(members)
  throw new MemberError(
    'MUSTER_FOLDER_MISMATCH',
    `${config.folder} is the folder of member "${config.name}" in a cluster of ${config.initialCluster.length}, but "${config.dataDir}" ` +
      `holds the data of member "${self?.name}" at ${self?.peerURLs} in a cluster of ${members.length}. Nothing was changed. ` +
      `Check both paths. ${SNAPSHOT_OR_MOVE_AWAY}`,
  )
}

/** Whether the data are those of another cluster, which may have the same names and addresses as the folder's. */
async function isOfAnotherCluster(
  config: Config,
  folder: string,
  { raft, store }: StoredMemberState,
  metadata: LogMetadata,
  isFirstStart: boolean,
): Promise<boolean> {
  const kept = readKeptFolder(config.dataDir)
  const { offered } = examineFolder(folder, undefined)
  if (kept?.dataClusterId === raft.identity.clusterId)
    return areOfDifferentClusters(
      kept,
      offered ?? { cluster: clusterOf(config.initialClusterToken), member: config.name },
    )
  // Data of older releases name no folder. Only the first start from a new folder is checked, so that existing installations keep starting.
  // A restore and --force-new-cluster change the cluster id, so it proves nothing after them.
  if (!isFirstStart || offered?.generation?.number === 0 || metadata.isRestored || metadata.roster?.isForced)
    return false
  // Since this is a first start, a marker is that of the folder which was here before.
  if ((await readBootstrapMarker(config)) !== undefined) return true
  const { initialCluster, name, token } = startFlags(config)
  const isListed = initialCluster.some((member) => member.name === name)
  return (
    store.members.list().length > 1 &&
    isListed &&
    initialIdentity(initialCluster, name, token).clusterId !== raft.identity.clusterId
  )
}

/**
 * Adjusts the options for a start without data. If the folder's cluster was bootstrapped before, the member joins it and does not bootstrap
 * a second one. @throws MemberError
 */
export async function preventSecondBootstrap(config: Config): Promise<Config> {
  if (config.folder === undefined || (config.initialClusterState === 'new' && !(await isBootstrapped(config))))
    return config
  if (config.initialCluster.length > 1) return { ...config, initialClusterState: 'existing' }
  throw new MemberError(
    'MUSTER_FOLDER_MISMATCH',
    `the cluster of ${config.folder} exists already, but "${config.dataDir}" holds no data. Check that path. If the cluster has other ` +
      'members, run muster init, copy this folder again, and start with --damaged-data=rejoin. If not, use muster snapshot restore ' +
      '--config-file. For a new, empty cluster, run muster init with another --dir',
  )
}
