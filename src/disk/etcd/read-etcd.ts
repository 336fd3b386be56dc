/**
 * A data directory of etcd, read whole: who the member is, and what its store holds at the end of its log.
 *
 * Owns: which parts there are. Changes nothing.
 */

import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { messageOf } from '../../platform/coded-error.ts'
import { readBackend } from './backend.ts'
import { damaged, unsuitable } from './errors.ts'
import { ETCD_FOLDER, usualWalDir } from './etcd-folder.ts'
import { EtcdMembers } from './etcd-members.ts'
import { type Dialect, EtcdStore } from './etcd-store.ts'
import { type EtcdMemberChange, type EtcdRequest, readMemberChange, readRequest, VERSION_PATH } from './requests.ts'
import { type EtcdSnapshot, listSnapshots, readSnapshot, snapshotIndex } from './snapshot-file.ts'
import { type EtcdEntry, type EtcdLog, holdsWal, newestFile, readWal } from './wal.ts'

/** What an etcd left. */
export interface EtcdData {
  /** In hex without leading zeros, as are all ids here. */
  readonly memberId: string
  readonly clusterId: string
  /** Members that vote. */
  readonly voters: readonly string[]
  readonly learners: readonly string[]
  /** The folder that the log was read from, as an absolute path. */
  readonly walDir: string
  readonly store: EtcdStore
  /** Whether there are keys of etcd's v3 API too, which are not in the store. */
  readonly usesApi3: boolean
  /** Of the last entry of the log. */
  readonly index: number
  readonly term: number
  /** Up to here the member knew that a majority has the log. */
  readonly commitIndex: number
  /** The latest term that the member knew. */
  readonly currentTerm: number
  /** When etcd was last seen at work. Milliseconds since 1970. */
  readonly aliveMs: number
  /** The file of the newest snapshot, where an older one and the log stood in for it. */
  readonly damagedSnapshot: string | undefined
}

/**
 * Reads what etcd left in a data directory, up to the end of its log: what may not have been committed counts as well, since what
 * was acknowledged may look so on one member.
 *
 * @param walDir etcd's `--wal-dir`; empty where it had none.
 * @throws TakeoverError
 */
export async function readEtcd(dataDir: string, walDir = ''): Promise<EtcdData> {
  const folder = join(dataDir, ETCD_FOLDER)
  const wal = await findWal(dataDir, walDir)
  const { snapshot, log, damagedSnapshot } = await readSnapshotAndLog(join(folder, 'snap'), wal)
  const { changedMs } = await newestFile(wal)
  const requests = log.entries.map((entry) => readEntry(wal, entry))
  const syncsNs = nextSyncs(requests)
  const store = new EtcdStore(syncsNs[0] ?? BigInt(Math.floor(changedMs)) * 1_000_000n)
  if (snapshot !== undefined) {
    try {
      store.load(Buffer.from(snapshot.store).toString('utf8'))
    } catch (error) {
      throw damaged(snapshot.file, `cannot be read (${messageOf(error)})`, error)
    }
  }
  const backend = await readBackend(join(folder, 'snap', 'db')).catch((error: unknown) => {
    throw damaged(join(folder, 'snap', 'db'), 'cannot be read', error)
  })
  // Only etcd 3 has that database.
  if (backend === undefined) store.dialect = dialectOf(store, requests)
  const members = new EtcdMembers(store, snapshot?.voters, snapshot?.learners)
  let usesApi3 = backend?.hasKeys ?? false
  for (const [at, request] of requests.entries()) {
    if (request === undefined) continue
    if (request === 'api3Put') usesApi3 ||= (snapshot?.index ?? 0) + at + 1 > (backend?.appliedIndex ?? 0)
    else if ('kind' in request) members.change(request)
    else store.carryOut(request, syncsNs[at])
  }
  const { index, term } = endOf(snapshot, log)
  return {
    memberId: log.memberId,
    clusterId: log.clusterId,
    voters: [...members.voters],
    learners: [...members.learners],
    walDir: wal,
    store,
    usesApi3,
    index,
    term,
    commitIndex: Math.max(log.commitIndex, snapshot?.index ?? 0),
    currentTerm: Math.max(log.term, term),
    aliveMs: store.isTimeKnown ? store.clockMs : Math.floor(changedMs),
    damagedSnapshot,
  }
}

/** The last entry alone, without carrying out any. @throws TakeoverError */
export async function readLogEnd(dataDir: string, walDir: string): Promise<Pick<EtcdData, 'index' | 'term'>> {
  const { snapshot, log } = await readSnapshotAndLog(join(dataDir, ETCD_FOLDER, 'snap'), walDir)
  return endOf(snapshot, log)
}

function endOf(snapshot: EtcdSnapshot | undefined, log: EtcdLog): Pick<EtcdData, 'index' | 'term'> {
  const { index = 0, term = 0 } = log.entries.at(-1) ?? snapshot ?? {}
  return { index, term }
}

/** The usual place comes second, for a log that was moved there while the flag stayed. */
async function findWal(dataDir: string, walDir: string): Promise<string> {
  const usual = usualWalDir(dataDir)
  for (const folder of [walDir, usual]) if (folder !== '' && (await holdsWal(folder))) return resolve(folder)
  if (existsSync(usual)) throw damaged(usual, 'holds no log that goes on behind the snapshot')
  throw unsuitable(`there is no log in ${walDir || usual}; set --wal-dir to the directory where etcd kept its log`)
}

/**
 * By the last version that the cluster noted; 2.0 noted none. It holds for all entries, since an etcd that was upgraded carries out
 * everything after its snapshot anew, by its own rules.
 */
function dialectOf(store: EtcdStore, requests: readonly Asked[]): Dialect {
  const noted = requests.findLast(
    (request): request is EtcdRequest =>
      typeof request === 'object' && 'path' in request && request.path === VERSION_PATH,
  )
  const version = noted?.value ?? store.books.find(VERSION_PATH)?.value
  if (version === undefined) return '2.0'
  return /^2\.[01]\./.test(version) ? '2.1' : 'later'
}

interface SnapshotAndLog {
  /** Undefined where the log has everything. */
  readonly snapshot: EtcdSnapshot | undefined
  readonly log: EtcdLog
  readonly damagedSnapshot: string | undefined
}

/**
 * The newest snapshot, and the log from there on.
 *
 * An etcd that is killed while it writes a snapshot leaves part of one. Its log still has what the snapshot was made of, so an older
 * one does as well, if the log follows it without a hole and reaches as far as the damaged one did.
 */
async function readSnapshotAndLog(folder: string, wal: string): Promise<SnapshotAndLog> {
  const [newest, ...older] = await listSnapshots(folder)
  if (newest === undefined) return { snapshot: undefined, log: await readWal(wal, 0), damagedSnapshot: undefined }
  let snapshot: EtcdSnapshot
  try {
    snapshot = await readSnapshot(newest)
  } catch (damage) {
    for (const file of [...older, undefined]) {
      const instead = await followedFrom(file, wal).catch(() => undefined)
      if (instead !== undefined && lastIndex(instead.log) >= snapshotIndex(newest)) {
        return { ...instead, damagedSnapshot: newest }
      }
    }
    throw damage
  }
  return { snapshot, log: await logAfter(snapshot, wal), damagedSnapshot: undefined }
}

async function followedFrom(file: string | undefined, wal: string): Promise<Omit<SnapshotAndLog, 'damagedSnapshot'>> {
  const snapshot = file === undefined ? undefined : await readSnapshot(file)
  return { snapshot, log: await logAfter(snapshot, wal) }
}

/** A snapshot that came from the leader may end before entries of an earlier term, which were never committed. */
async function logAfter(snapshot: EtcdSnapshot | undefined, wal: string): Promise<EtcdLog> {
  const log = await readWal(wal, snapshot?.index ?? 0)
  const isOutdated = (log.entries[0]?.term ?? 0) < (snapshot?.term ?? 0)
  return isOutdated ? { ...log, entries: [] } : log
}

function lastIndex({ entries }: EtcdLog): number {
  return entries.at(-1)?.index ?? 0
}

type Asked = EtcdRequest | EtcdMemberChange | 'api3Put' | undefined

function readEntry(wal: string, { index, kind, data }: EtcdEntry): Asked {
  try {
    return kind === 'membership' ? readMemberChange(data) : readRequest(data)
  } catch (error) {
    throw damaged(wal, `holds an entry at index ${index} that cannot be read`, error)
  }
}

/** For each request the time of the next SYNC, which tells best when it was made: they come twice a second while anything falls due. */
function nextSyncs(requests: readonly Asked[]): readonly (bigint | undefined)[] {
  let next: bigint | undefined
  return requests
    .map((request) => {
      return typeof request === 'object' && 'method' in request && request.method === 'SYNC'
        ? request.timeNs
        : undefined
    })
    .reverse()
    .map((timeNs) => {
      next = timeNs ?? next
      return next
    })
    .reverse()
}
