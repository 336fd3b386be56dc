/**
 * Maintains `taken-over.json`, which muster writes next to etcd's data when it starts a takeover, and detects whether etcd has run on its
 * data since.
 *
 * The file also stores this member's Paxos acceptor state (`server/start/takeover-cluster.ts`) as opaque JSON, since that state is only
 * valid together with etcd's log.
 */

import { readFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { replaceFile } from '../../platform/replace-file.ts'
import { TakeoverError } from './errors.ts'
import { defaultWalDir, ETCD_FOLDER, hasEtcdData } from './etcd-folder.ts'
import { type EtcdData, readLogEnd } from './read-etcd.ts'
import { hasWalFiles, newestFile } from './wal.ts'

const FILE = 'taken-over.json'

/** The end of etcd's log at the takeover, and the name and modification time of its newest file. */
interface TakeoverRecord {
  readonly index: number
  /** Missing in files from earlier releases. */
  readonly term?: number
  /** Missing if the log is inside the data directory, so that the directory can be moved. */
  readonly walDir?: string
  readonly file: string
  readonly changedMs: number
  /** The Paxos acceptor state as JSON. Undefined if nothing has been promised yet. */
  readonly pledge?: unknown
}

/** The last entry of etcd's log, and the log's folder. */
type LogEnd = Pick<EtcdData, 'index' | 'term' | 'walDir'>

/** Returns the acceptor state that was passed to `writeTakeoverFile`. */
export async function readAcceptorState(dataDir: string): Promise<unknown> {
  return (await readTakeoverFile(dataDir))?.pledge
}

/** Durably records the end of etcd's log. @param acceptorState Stored in the field `pledge`. If undefined, the stored state is kept. */
export async function writeTakeoverFile(
  dataDir: string,
  { index, term, walDir }: LogEnd,
  acceptorState?: unknown,
): Promise<void> {
  const newest = await newestFile(walDir)
  const walDirField = walDir === resolve(defaultWalDir(dataDir)) ? {} : { walDir }
  const record: TakeoverRecord = {
    index,
    term,
    ...walDirField,
    ...newest,
    pledge: acceptorState ?? (await readAcceptorState(dataDir)),
  }
  const path = join(dataDir, FILE)
  await replaceFile(path, `${JSON.stringify(record)}\n`, { isInternal: true })
}

/**
 * Fails if etcd has written to its data since the takeover. The two histories have then diverged, and only the operator can choose between
 * them.
 *
 * @throws TakeoverError
 */
export async function checkEtcdNotResumed(dataDir: string): Promise<void> {
  const record = await readTakeoverFile(dataDir)
  if (record === undefined || !hasEtcdData(dataDir)) return
  const walDir = record.walDir ?? defaultWalDir(dataDir)
  if (!(await hasWalFiles(walDir))) return
  const current = await newestFile(walDir)
  if (current.file === record.file && current.changedMs === record.changedMs) return
  // A copy of the directory may have different modification times, so compare the log itself.
  const { index, term } = await readLogEnd(dataDir, walDir)
  if (index <= record.index && term === (record.term ?? term)) return
  throw new TakeoverError(
    'MUSTER_ETCD_DATA_UNSUITABLE',
    `cannot start on "${dataDir}": etcd has written to its data since muster took them over; move the folder ${ETCD_FOLDER} away to go on with muster's data, or db, cluster.json and ${FILE} to take over etcd's again`,
  )
}

async function readTakeoverFile(dataDir: string): Promise<TakeoverRecord | undefined> {
  try {
    return JSON.parse(await readFile(join(dataDir, FILE), 'utf8')) as TakeoverRecord
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return undefined
    throw error
  }
}
