/**
 * Rebuilds a lone member's database from what can still be read of its damaged data, at the operator's request.
 *
 * The databases are swapped so that a crash at any moment leaves one of the two. The result is a new cluster, as with
 * `--force-new-cluster`, because changes may be lost and clients of the old cluster must notice. `disk/salvage/` reads around the damage.
 */

import { existsSync } from 'node:fs'
import { rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { STORE_FOLDER } from '../../disk/data-directory.ts'
import { Database } from '../../disk/database.ts'
import type { IdentityRecord } from '../../disk/identity-file.ts'
import type { Log } from '../../platform/logger.ts'
import { replaceFile } from '../../platform/replace-file.ts'
import type { LogMetadataChanges, MemberIdentity, StoredMemberState, StoredRaftState } from '../../replica/disk.ts'
import { saveState } from '../../replica/saving/save-state.ts'
import { initialMemberId } from '../../replica/start/bootstrap.ts'
import {
  forcedClusterMetadata,
  isNewClusterForced,
  toSingleMemberCluster,
} from '../../replica/start/force-new-cluster.ts'
import { systemClock } from '../clock.ts'
import type { Config } from '../config/config.ts'
import { randomId } from '../start/admission-network.ts'
import { quarantine } from './quarantine.ts'

/** The new database is written to the first directory, which is renamed to the second when it is complete. */
const UNFINISHED_DIR = 'salvaged.new'
const COMPLETE_DIR = 'salvaged'
const UNCERTAIN_KEYS_FILE = 'keys-in-doubt.json'
const LOGGED_KEYS_MAX = 20

/**
 * Replaces the damaged database with one that holds its readable data. The damaged files are kept.
 *
 * @returns false, without changing anything, if this member is one of several and `--force-new-cluster` was not given.
 */
export async function salvage(
  directory: string,
  identityRecord: IdentityRecord | undefined,
  config: Config,
  log: Log,
): Promise<boolean> {
  // Most members never need this code.
  const salvageable = existsSync(join(directory, STORE_FOLDER))
    ? await (await import('../../disk/salvage/salvageable-data.ts')).readSalvageableData(directory)
    : await (await import('../../disk/formats/old-salvage.ts')).readOldSalvageableData(join(directory, 'db'))
  const { mergeSalvageableData } = await import('../../disk/salvage/merge.ts')
  const { store, keys, writes, doubtful } = mergeSalvageableData(salvageable, systemClock.wallMs())
  const identity = salvageable.metadata.identity ?? identityOf(identityRecord, config)
  const term = salvageable.metadata.hardState?.term ?? 0
  const isAlone = [...store.members.list(), ...(identityRecord?.members ?? [])].every(
    ({ id }) => id === identity.memberId,
  )
  const isForcing = isNewClusterForced(config, identity.clusterId, salvageable.metadata)
  if (!isAlone && !isForcing) {
    const advice = `If the majority is lost, start with --force-new-cluster-from=${identity.clusterId}`
    if (config.forceNewCluster)
      log.warn({}, `--force-new-cluster was left on from an earlier start, and is ignored. ${advice}`)
    return false
  }
  const advertised = config.initialAdvertisePeerUrls.map(({ href }) => href)
  const known = store.members.get(identity.memberId)?.peerURLs ?? []
  const peerUrls = isForcing || known.length === 0 ? advertised : known
  const raft = emptyRaftState(identity, Math.max(term, store.appliedTerm))
  store.tree.advanceIndexTo(Math.max(store.storeIndex, identityRecord?.storeIndex ?? 0))
  const newRaftState = toSingleMemberCluster(raft, store, peerUrls, systemClock.wallMs())
  // Any change may be among the lost ones, so every watcher has to read again.
  store.history.clearUpTo(store.storeIndex)
  await reportUncertainKeys(directory, doubtful, log)
  await writeDatabase(
    directory,
    { raft: newRaftState, store },
    forcedClusterMetadata(config, identity.memberId, randomId),
  )
  const quarantinePath = await finishSalvage(directory)
  const { clusterId } = newRaftState.identity
  log.warn(
    { clusterId, keys, writes, inDoubt: doubtful.length, unreadable: salvageable.corruptCount, aside: quarantinePath },
    'made a new cluster of what could be read: that many keys, and later writes from the log. Of what is unreadable nobody can tell how many ' +
      'keys it held. Past events are gone. Look at users and roles, if there were any. The damaged files are kept until you delete them',
  )
  return true
}

/** Moves a completed salvaged database into place, if there is one. @returns the new path of the damaged files. */
export async function finishSalvage(directory: string): Promise<string | undefined> {
  const database = join(directory, COMPLETE_DIR, 'db')
  if (!existsSync(database)) return undefined
  const quarantinePath = await quarantine(directory, systemClock.wallMs(), true)
  await rename(database, join(directory, 'db'))
  await rm(join(directory, COMPLETE_DIR), { recursive: true })
  return quarantinePath
}

async function reportUncertainKeys(directory: string, keys: readonly string[], log: Log): Promise<void> {
  const file = join(directory, UNCERTAIN_KEYS_FILE)
  if (keys.length === 0) return rm(file, { force: true })
  await replaceFile(file, `${JSON.stringify(keys, undefined, 1)}\n`, { isInternal: true })
  log.warn(
    { keys: keys.slice(0, LOGGED_KEYS_MAX), file },
    'these keys are in doubt: writes to them depended on what is lost, and may have ended differently now. The file lists them all',
  )
}

async function writeDatabase(directory: string, state: StoredMemberState, metadata: LogMetadataChanges): Promise<void> {
  const unfinished = join(directory, UNFINISHED_DIR)
  await rm(unfinished, { recursive: true, force: true })
  const disk = await Database.open(unfinished)
  try {
    await disk.load()
    await saveState(disk, state, metadata)
  } finally {
    await disk.close()
  }
  await rm(join(directory, COMPLETE_DIR), { recursive: true, force: true })
  await rename(unfinished, join(directory, COMPLETE_DIR))
}

/** Recovers this member's identity if its log no longer has it. */
function identityOf(identityRecord: IdentityRecord | undefined, config: Config): MemberIdentity {
  if (identityRecord !== undefined) return { clusterId: identityRecord.clusterId, memberId: identityRecord.memberId }
  const urls = config.initialAdvertisePeerUrls.map(({ href }) => href)
  const memberId = initialMemberId(urls, config.initialClusterToken)
  return { clusterId: memberId, memberId }
}

function emptyRaftState(identity: MemberIdentity, term: number): StoredRaftState {
  const membership = { voters: [identity.memberId], learners: [] }
  return {
    identity,
    hardState: { term, vote: undefined, commitIndex: 0 },
    logStart: { index: 0, term: 0, stampMs: 0, membership },
    membership,
    entries: [],
  }
}
