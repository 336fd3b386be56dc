/**
 * A member's data as it starts: the open disk, and what it says; or, where the data are damaged or lost, what `--damaged-data` says.
 *
 * Owns: telling damage from other troubles, the choice, and the sentence of a member that stops for it. Leaves to others: finding
 * damage (`disk/`), sound data (`start-state.ts`), the new place in the cluster (`replica/admission/`),
 * what is left of a lone member's data (`recovery/salvage.ts`), the old files (`recovery/quarantine.ts`).
 *
 * A member that stops for damage has listened nowhere and dialled nobody: a supervisor may start it again and again at no cost to the others.
 */

import { randomInt } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { Database } from '../../disk/database.ts'
import { hasEtcdData } from '../../disk/etcd/etcd-folder.ts'
import { type IdentityRecord, readIdentityFile } from '../../disk/identity-file.ts'
import { setUnusedAside } from '../../disk/unused-data.ts'
import { nearestExistingPath, readDiskSpace } from '../../disk/usage.ts'
import type { PeerTls } from '../../peer/options.ts'
import type { Log } from '../../platform/logger.ts'
import { joiningMemberOf, type UnboundDirectory } from '../../replica/admission/enroll.ts'
import { runJoinLoop } from '../../replica/admission/join-loop.ts'
import { isForced } from '../../replica/start/force-new-cluster.ts'
import { StoreError } from '../../store/errors.ts'
import type { StoreOptions } from '../../store/options.ts'
import { seedNameHashes } from '../../store/tree/children.ts'
import { systemClock } from '../clock.ts'
import type { Config } from '../config/config.ts'
import { MemberError } from '../errors.ts'
import { quarantine } from '../recovery/quarantine.ts'
import { finishSalvage, salvage } from '../recovery/salvage.ts'
import { checkSimilarFolders, withFolder } from './empty-data-dir.ts'
import { type Fit, fitOf } from './folder-check.ts'
import type { Loading } from './loading.ts'
import { type SearchParts, SeatSearch, startFlags } from './seat-search.ts'
import { fileSizesOf, storeSettings } from './settings.ts'
import { type StartState, startState } from './start-state.ts'

export interface MemberData {
  /** The caller closes it. */
  readonly disk: Database
  /** Of the file system that they are on. Infinity: not known. */
  readonly diskBytes: number
  readonly storeOptions: StoreOptions
  readonly state: StartState
  readonly fit: Fit
}

interface Onlooker extends Pick<Loading, 'read' | 'waitForAdmission'> {
  /** Ends a wait for the other members. */
  readonly signal?: AbortSignal | undefined
}

/**
 * Opens the data directory of `config`, which is made when it does not exist.
 *
 * @param loading hears how far reading is.
 * @param openTls gives TLS between members. The data directory has to be there before it is called.
 * @throws StoreError, MemberError, BootstrapError or DiscoveryError, each with one sentence for the user.
 */
export async function openData(
  config: Config,
  log: Log,
  openTls: () => Promise<PeerTls | undefined>,
  loading?: Onlooker,
): Promise<MemberData> {
  const directory = resolve(config.dataDir)
  seedNameHashes(randomInt(2 ** 30))
  await finishSalvage(directory)
  const noted = await readIdentityFile(directory)
  const isOfEtcd = hasEtcdData(directory)
  if (isOfEtcd) await (await import('../../disk/etcd/takeover-file.ts')).checkNotResumed(directory)
  const isNew = noted === undefined && !isOfEtcd && !existsSync(join(directory, 'db'))
  if (isNew) await checkSimilarFolders(directory)
  // Without this folder the directory would look like somebody else's.
  if (noted !== undefined || isOfEtcd) await mkdir(join(directory, 'db'), { recursive: true, mode: 0o700 })
  const past = noted === 'unreadable' ? undefined : noted
  const lost: UnboundDirectory = { holds: 'lost', past }
  const parts = async (): Promise<SearchParts> => ({
    config,
    log,
    tls: await openTls(),
    signal: loading?.signal,
    onWait: loading?.waitForAdmission,
  })
  const open = (ifEmpty?: UnboundDirectory): Promise<MemberData> =>
    openWith(config, directory, log, { past, ifEmpty, parts }, loading)
  try {
    return await open(noted === undefined ? undefined : lost)
  } catch (error) {
    const loss = lossOf(error)
    if (loss === undefined) throw withFolder(error, directory, config.folder)
    const isOfSeveral = joiningMemberOf(startFlags(config), lost).otherUrls.length > 0
    const reason = whatIsWrong(loss, directory)
    if (config.damagedData === 'use' && (!isOfSeveral || isForced(config, past?.clusterId, {}))) {
      log.warn({ reason }, 'the data are damaged or lost: continuing with what can be read')
      if (!(await salvage(directory, past, config, log))) throw stopped(loss, directory, true)
      return open()
    }
    if (config.damagedData !== 'rejoin' || !isOfSeveral) throw stopped(loss, directory, isOfSeveral)
    log.warn({ reason }, 'the data are damaged: this member asks to rejoin the cluster')
    await untilReplaceable(past, await parts())
    const aside = await quarantine(directory, systemClock.wallMs())
    log.warn({ aside }, 'the damaged files were set aside. They may be deleted once this member serves again')
    return open(lost)
  }
}

/** Damaged data stay where they are until a majority of their own cluster has answered: they may be the best copy that is left. */
async function untilReplaceable(past: IdentityRecord | undefined, parts: SearchParts): Promise<void> {
  const damaged: UnboundDirectory = { holds: 'damaged', past }
  const search = new SeatSearch(parts)
  const seeker = joiningMemberOf(startFlags(parts.config), damaged)
  const found = await runJoinLoop(seeker, { disk: search.randomId() }, async () => {}, search)
  if (found.kind === 'refuse') throw new MemberError(found.code, found.sentence)
}

interface Opening {
  readonly past?: IdentityRecord | undefined
  readonly ifEmpty?: UnboundDirectory | undefined
  parts(): Promise<SearchParts>
}

async function openWith(
  config: Config,
  directory: string,
  log: Log,
  { past, ifEmpty, parts }: Opening,
  loading: Onlooker | undefined,
): Promise<MemberData> {
  const progress = (rows: number, share: number): void => loading?.read(rows, share)
  const diskBytes = (await readDiskSpace(nearestExistingPath(directory)))?.allBytes ?? Number.POSITIVE_INFINITY
  const disk = await Database.open(directory, { log, progress, ...fileSizesOf(config, diskBytes) })
  try {
    const storeOptions = storeSettings(config, disk, diskBytes)
    const saved = await disk.load(storeOptions, progress)
    const fit = saved === undefined ? 'fits' : await fitOf(config, saved, disk.metadata, past)
    if (fit !== 'unused') {
      const state = await startState(disk, saved, storeOptions, await parts(), ifEmpty)
      return { disk, diskBytes, storeOptions, state, fit }
    }
  } catch (error) {
    await disk.close()
    throw error
  }
  await disk.close()
  log.info(
    { aside: await setUnusedAside(directory) },
    'the data directory held a lone member without keys, which gives way',
  )
  await mkdir(join(directory, 'db'), { mode: 0o700 })
  return openWith(config, directory, log, { parts }, loading)
}

/** The error, if it says that data are damaged or gone. */
function lossOf(error: unknown): StoreError | MemberError | undefined {
  if (error instanceof StoreError && error.code === 'MUSTER_DATA_DAMAGED') return error
  return error instanceof MemberError && error.code === 'MUSTER_ALREADY_BOOTSTRAPPED' ? error : undefined
}

/** What a member that stops for its data says: what is wrong, what may be missing, how to go on. One sentence after the other, in one line. */
function stopped(loss: StoreError | MemberError, directory: string, isOfSeveral: boolean): Error {
  const way = isOfSeveral
    ? 'If most of the other members have their data, start it with --damaged-data=rejoin, and they send it everything again'
    : 'Restore a backup into an empty directory with muster snapshot restore (a copy of the directory of a running member is not a backup), ' +
      'or start it with --damaged-data=use to continue with what can be read'
  const sentence = `${whatIsWrong(loss, directory)}. Nothing was changed. ${way}`
  return loss instanceof StoreError
    ? new StoreError(loss.code, sentence, { cause: loss, damage: loss.damage })
    : new MemberError(loss.code, sentence, loss)
}

function whatIsWrong(loss: StoreError | MemberError, directory: string): string {
  if (loss instanceof MemberError) return `${loss.message}: "${directory}" holds none, and may be the wrong path`
  if (loss.damage === undefined) return loss.message
  const { file, what, missing } = loss.damage
  return `the data of this member are damaged, and ${missing}: ${join(directory, file)}: ${what}`
}
