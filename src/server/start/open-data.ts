/**
 * Opens and loads a member's data at startup. If the data are damaged or lost, it acts on `--damaged-data`: stop, rejoin or salvage.
 *
 * A member that stops because of damage has not opened any port or connection, so a supervisor may restart it repeatedly at no cost to the
 * other members.
 */

import { randomInt } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { Database } from '../../disk/database.ts'
import { hasEtcdData } from '../../disk/etcd/etcd-folder.ts'
import { type IdentityRecord, readIdentityFile } from '../../disk/identity-file.ts'
import { moveUnusedDataAside } from '../../disk/unused-data.ts'
import { nearestExistingPath, readDiskSpace } from '../../disk/usage.ts'
import type { PeerTls } from '../../peer/options.ts'
import type { Log } from '../../platform/logger.ts'
import { joiningMemberOf, type UnboundDirectory } from '../../replica/admission/enroll.ts'
import { runJoinLoop } from '../../replica/admission/join-loop.ts'
import { isNewClusterForced } from '../../replica/start/force-new-cluster.ts'
import { StoreError } from '../../store/errors.ts'
import type { StoreOptions } from '../../store/options.ts'
import { seedNameHashes } from '../../store/tree/children.ts'
import { systemClock } from '../clock.ts'
import type { Config } from '../config/config.ts'
import { MemberError } from '../errors.ts'
import { quarantine } from '../recovery/quarantine.ts'
import { finishSalvage, salvage } from '../recovery/salvage.ts'
import { AdmissionNetwork, type AdmissionParts, startFlags } from './admission-network.ts'
import { checkLookalikeDirectories, checkNoUnfinishedRestore, withDataDirHint } from './empty-data-dir.ts'
import { checkFolderMatch, type FolderMatch } from './folder-check.ts'
import { fileSizesOf, storeSettings } from './settings.ts'
import { resolveStartState, type StartState } from './start-state.ts'
import type { StartupProgress } from './startup-progress.ts'

export interface MemberData {
  /** The caller closes it. */
  readonly disk: Database
  /** The size of the file system that holds the data. Infinity if unknown. */
  readonly diskBytes: number
  readonly storeOptions: StoreOptions
  readonly state: StartState
  /** Whether the data belong to the same cluster as the member's folder from `muster init`. */
  readonly folderMatch: FolderMatch
}

interface StartupObserver extends Pick<StartupProgress, 'onRowsRead' | 'onWaitingToJoin'> {
  /** Aborts a wait for the other members. */
  readonly signal?: AbortSignal | undefined
}

/**
 * Opens the data directory of `config`, and creates it if necessary.
 *
 * @param openTls returns the peer TLS. The data directory must exist before it is called.
 * @param observer receives the progress.
 * @throws StoreError, MemberError, BootstrapError or DiscoveryError, each with one sentence for the user.
 */
export async function openData(
  config: Config,
  log: Log,
  openTls: () => Promise<PeerTls | undefined>,
  observer?: StartupObserver,
): Promise<MemberData> {
  const directory = resolve(config.dataDir)
  seedNameHashes(randomInt(2 ** 30))
  checkNoUnfinishedRestore(directory)
  await finishSalvage(directory)
  const identityFile = await readIdentityFile(directory)
  const isEtcdDirectory = hasEtcdData(directory)
  if (isEtcdDirectory) await (await import('../../disk/etcd/takeover-file.ts')).checkEtcdNotResumed(directory)
  const isNew = identityFile === undefined && !isEtcdDirectory && !existsSync(join(directory, 'db'))
  if (isNew) await checkLookalikeDirectories(directory)
  // Without `db/` the data directory would be rejected as foreign.
  if (identityFile !== undefined || isEtcdDirectory)
    await mkdir(join(directory, 'db'), { recursive: true, mode: 0o700 })
  const pastIdentity = identityFile === 'unreadable' ? undefined : identityFile
  const lostDirectory: UnboundDirectory = { contents: 'lost', formerMember: pastIdentity }
  const admissionParts = async (): Promise<AdmissionParts> => ({
    config,
    log,
    tls: await openTls(),
    signal: observer?.signal,
    onWait: observer?.onWaitingToJoin,
  })
  const open = (ifEmpty?: UnboundDirectory): Promise<MemberData> =>
    openAndLoad(config, directory, log, { pastIdentity, ifEmpty, admissionParts }, observer)
  try {
    return await open(identityFile === undefined ? undefined : lostDirectory)
  } catch (error) {
    const loss = asDataLoss(error)
    if (loss === undefined) throw withDataDirHint(error, directory, config.folder)
    const hasOtherMembers = joiningMemberOf(startFlags(config), lostDirectory).otherUrls.length > 0
    const reason = describeDataLoss(loss, directory)
    if (config.damagedData === 'use' && (!hasOtherMembers || isNewClusterForced(config, pastIdentity?.clusterId, {}))) {
      log.warn({ reason }, 'the data are damaged or lost: continuing with what can be read')
      if (!(await salvage(directory, pastIdentity, config, log))) throw dataLossError(loss, directory, true)
      return open()
    }
    if (config.damagedData !== 'rejoin' || !hasOtherMembers) throw dataLossError(loss, directory, hasOtherMembers)
    log.warn({ reason }, 'the data are damaged: this member asks to rejoin the cluster')
    await waitUntilReplaceable(pastIdentity, await admissionParts())
    const quarantinePath = await quarantine(directory, systemClock.wallMs())
    log.warn(
      { aside: quarantinePath },
      'the damaged files were set aside. They may be deleted once this member serves again',
    )
    return open(lostDirectory)
  }
}

/** Damaged data stay in place until a majority of their own cluster has responded, since they may be the best remaining copy. */
async function waitUntilReplaceable(pastIdentity: IdentityRecord | undefined, parts: AdmissionParts): Promise<void> {
  const damagedDirectory: UnboundDirectory = { contents: 'damaged', formerMember: pastIdentity }
  const network = new AdmissionNetwork(parts)
  const joiningMember = joiningMemberOf(startFlags(parts.config), damagedDirectory)
  const result = await runJoinLoop(joiningMember, { disk: network.randomId() }, async () => {}, network)
  if (result.kind === 'rejected') throw new MemberError(result.code, result.message)
}

interface OpenAttempt {
  readonly pastIdentity?: IdentityRecord | undefined
  readonly ifEmpty?: UnboundDirectory | undefined
  admissionParts(): Promise<AdmissionParts>
}

async function openAndLoad(
  config: Config,
  directory: string,
  log: Log,
  { pastIdentity, ifEmpty, admissionParts }: OpenAttempt,
  observer: StartupObserver | undefined,
): Promise<MemberData> {
  const progress = (rows: number, fraction: number): void => observer?.onRowsRead(rows, fraction)
  const diskBytes = (await readDiskSpace(nearestExistingPath(directory)))?.totalBytes ?? Number.POSITIVE_INFINITY
  const disk = await Database.open(directory, { log, progress, ...fileSizesOf(config, diskBytes) })
  try {
    const storeOptions = storeSettings(config, disk, diskBytes)
    const saved = await disk.load(storeOptions, progress)
    const folderMatch =
      saved === undefined ? 'matches' : await checkFolderMatch(config, saved, disk.metadata, pastIdentity)
    if (folderMatch !== 'foreignEmpty') {
      const state = await resolveStartState(disk, saved, storeOptions, await admissionParts(), ifEmpty)
      return { disk, diskBytes, storeOptions, state, folderMatch }
    }
  } catch (error) {
    await disk.close()
    throw error
  }
  await disk.close()
  log.info(
    { aside: await moveUnusedDataAside(directory) },
    'the data directory held a lone member without keys, which gives way',
  )
  await mkdir(join(directory, 'db'), { mode: 0o700 })
  return openAndLoad(config, directory, log, { admissionParts }, observer)
}

/** Returns the error if it means that data are damaged or lost. */
function asDataLoss(error: unknown): StoreError | MemberError | undefined {
  if (error instanceof StoreError && error.code === 'MUSTER_DATA_DAMAGED') return error
  return error instanceof MemberError && error.code === 'MUSTER_ALREADY_BOOTSTRAPPED' ? error : undefined
}

/** Builds the one-line error of a member that stops because of its data: what is wrong, what may be missing, and how to recover. */
function dataLossError(loss: StoreError | MemberError, directory: string, hasOtherMembers: boolean): Error {
  const advice = hasOtherMembers
    ? 'If most of the other members have their data, start it with --damaged-data=rejoin, and they send it everything again'
    : 'Restore a backup into an empty directory with muster snapshot restore (a copy of the directory of a running member is not a backup), ' +
      'or start it with --damaged-data=use to continue with what can be read'
  const message = `${describeDataLoss(loss, directory)}. Nothing was changed. ${advice}`
  return loss instanceof StoreError
    ? new StoreError(loss.code, message, { cause: loss, damage: loss.damage })
    : new MemberError(loss.code, message, loss)
}

function describeDataLoss(loss: StoreError | MemberError, directory: string): string {
  if (loss instanceof MemberError) return `${loss.message}: "${directory}" holds none, and may be the wrong path`
  if (loss.damage === undefined) return loss.message
  const { file, what, missing } = loss.damage
  return `the data of this member are damaged, and ${missing}: ${join(directory, file)}: ${what}`
}
