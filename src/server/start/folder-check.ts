/**
 * Whether a member's data and its folder from `muster init` belong together.
 *
 * Data win over options. So without this check, a member on the wrong data would serve them under the name and certificates of the folder.
 */
import type { MemberJson } from '../../api.ts'
import type { IdentityRecord } from '../../disk/identity-file.ts'
import { isUnused } from '../../disk/unused-data.ts'
import { sameUrls } from '../../replica/admission/types.ts'
import type { LogMetadata, StoredMemberState } from '../../replica/disk.ts'
import { clusterId } from '../../replica/start/bootstrap.ts'
import { isForced } from '../../replica/start/force-new-cluster.ts'
import type { Config } from '../config/config.ts'
import { isFounded } from '../config/member-folder.ts'
import { MemberError } from '../errors.ts'
import { startFlags } from './seat-search.ts'

/**
 * - `unused`: the data are of another cluster, and hold nothing.
 * - `split`: they are of another cluster, and an earlier release has served them from this folder. Clients depend on them by now.
 */
export type Fit = 'fits' | 'unused' | 'split'

/** @throws MemberError MUSTER_FOLDER_MISMATCH */
export async function fitOf(
  config: Config,
  state: StoredMemberState,
  facts: LogMetadata,
  note: IdentityRecord | undefined,
): Promise<Fit> {
  const { identity } = state.raft
  if (config.folder === undefined || isForced(config, identity.clusterId, facts)) return 'fits'
  const isFirstStart = config.initialClusterState === 'new' && !(await isFounded(config))
  const saved = state.store.members.list()
  // Either list may lack the last change: the saved state lags behind the log, and the note is written once a second.
  const lists = note?.memberId === identity.memberId ? [saved, note.members] : [saved]
  const selfIn = (members: readonly MemberJson[]) => members.find(({ id }) => id === identity.memberId)
  const fits = (members: readonly MemberJson[]): boolean => {
    const self = selfIn(members)
    // It was removed, and is told so later.
    if (self === undefined) return true
    const isAtAddress = sameUrls(self.peerURLs, startFlags(config).peerUrls)
    const isKnown = isAtAddress || self.name === config.name
    if (members.length > 1 || facts.roster?.isForced === true) return isKnown
    // The only member of a new cluster may bring its keys along.
    if (config.initialCluster.length === 1) return isKnown || (isFirstStart && !isUnused(state))
    const hasShrunk = identity.clusterId !== clusterId([identity.memberId])
    return hasShrunk ? isKnown : isAtAddress && config.initialClusterState === 'existing' && facts.isRestored !== true
  }
  if (lists.some(fits)) return 'fits'
  if (isUnused(state)) return 'unused'
  const clientUrls = config.advertiseClientUrls.map(({ href }) => href)
  if (lists.some((members) => sameUrls(selfIn(members)?.clientURLs ?? [], clientUrls))) return 'split'
  const members = lists.at(-1) ?? saved
  const self = selfIn(members)
  throw new MemberError(
    'MUSTER_FOLDER_MISMATCH',
    `${config.folder} is the folder of member "${config.name}" in a cluster of ${config.initialCluster.length}, but "${config.dataDir}" ` +
      `holds the data of member "${self?.name}" at ${self?.peerURLs} in a cluster of ${members.length}. Nothing was changed. ` +
      'Check both paths. To keep these keys, start the member without the folder, run muster snapshot save, and restore that file on ' +
      'every member with muster snapshot restore --config-file. To start without them, move the contents of the data directory away',
  )
}

/** The options for a start without data. A folder that has had data joins its cluster, and founds no second one. @throws MemberError */
export async function foundingOnce(config: Config): Promise<Config> {
  if (config.folder === undefined || (config.initialClusterState === 'new' && !(await isFounded(config)))) return config
  if (config.initialCluster.length > 1) return { ...config, initialClusterState: 'existing' }
  throw new MemberError(
    'MUSTER_FOLDER_MISMATCH',
    `the cluster of ${config.folder} exists already, but "${config.dataDir}" holds no data. Check that path. If the cluster has other ` +
      'members, run muster init, copy this folder again, and start with --damaged-data=rejoin. If not, use muster snapshot restore ' +
      '--config-file. For a new, empty cluster, run muster init with another --dir',
  )
}
