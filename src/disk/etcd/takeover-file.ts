/**
 * What muster notes beside etcd's data once it has begun to take them over.
 *
 * Owns: the file `taken-over.json`, and noticing that etcd went on with its data since. Leaves to others: what a member of several has
 * promised the others (`server/start/takeover-cluster.ts`), which is kept here as it is, since it is worth as much as the log that it rests on.
 */

import { readFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { replaceFile } from '../../platform/replace-file.ts'
import { TakeoverError } from './errors.ts'
import { ETCD_FOLDER, holdsEtcd, usualWalDir } from './etcd-folder.ts'
import { type EtcdData, readLogEnd } from './read-etcd.ts'
import { holdsWal, newestFile } from './wal.ts'

const FILE = 'taken-over.json'

/** How far etcd's log went when it was taken over, and how its newest file looked then. */
interface Note {
  readonly index: number
  /** Missing in notes of earlier releases. */
  readonly term?: number
  /** Missing where the log is in the data directory, which may be moved. */
  readonly walDir?: string
  readonly file: string
  readonly changedMs: number
  /** JSON. Undefined: nothing was promised yet. */
  readonly pledge?: unknown
}

/** The last entry of etcd's log, and where that is. */
type LogEnd = Pick<EtcdData, 'index' | 'term' | 'walDir'>

/** What was promised, as it was given to `writeNote`. */
export async function readPledge(dataDir: string): Promise<unknown> {
  return (await readNote(dataDir))?.pledge
}

/** Notes how far etcd's log goes, and on the disk before this returns. @param pledge Undefined: what was promised before stays. */
export async function writeNote(dataDir: string, { index, term, walDir }: LogEnd, pledge?: unknown): Promise<void> {
  const newest = await newestFile(walDir)
  const place = walDir === resolve(usualWalDir(dataDir)) ? {} : { walDir }
  const note: Note = { index, term, ...place, ...newest, pledge: pledge ?? (await readPledge(dataDir)) }
  const path = join(dataDir, FILE)
  await replaceFile(path, `${JSON.stringify(note)}\n`, { isInternal: true })
}

/**
 * Looks whether etcd went on with its data since they were taken over: then there are two pasts, and only their owner knows which one
 * counts.
 *
 * @throws TakeoverError
 */
export async function checkNotResumed(dataDir: string): Promise<void> {
  const note = await readNote(dataDir)
  if (note === undefined || !holdsEtcd(dataDir)) return
  const walDir = note.walDir ?? usualWalDir(dataDir)
  if (!(await holdsWal(walDir))) return
  const now = await newestFile(walDir)
  if (now.file === note.file && now.changedMs === note.changedMs) return
  // A copy of the directory may have other times.
  const { index, term } = await readLogEnd(dataDir, walDir)
  if (index <= note.index && term === (note.term ?? term)) return
  throw new TakeoverError(
    'MUSTER_ETCD_DATA_UNSUITABLE',
    `cannot start on "${dataDir}": etcd has written to its data since muster took them over; move the folder ${ETCD_FOLDER} away to go on with muster's data, or db, cluster.json and ${FILE} to take over etcd's again`,
  )
}

async function readNote(dataDir: string): Promise<Note | undefined> {
  try {
    return JSON.parse(await readFile(join(dataDir, FILE), 'utf8')) as Note
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return undefined
    throw error
  }
}
