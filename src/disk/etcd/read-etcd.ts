/**
 * Reads an etcd data directory: the member's identity, and the state of its store at the end of its log. Modifies nothing.
 */

import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { messageOf } from '../../platform/coded-error.ts'
import { readBackend } from './backend.ts'
import { etcdDataDamaged, etcdDataUnsuitable } from './errors.ts'
import { defaultWalDir, ETCD_FOLDER } from './etcd-folder.ts'
import { EtcdMembers } from './etcd-members.ts'
import { type Dialect, EtcdStore } from './etcd-store.ts'
import { type EtcdMemberChange, type EtcdRequest, readMemberChange, readRequest, VERSION_PATH } from './requests.ts'
import { type EtcdSnapshot, listSnapshots, readSnapshot, snapshotIndex } from './snapshot-file.ts'
import { type EtcdEntry, type EtcdLog, hasWalFiles, newestFile, readWal } from './wal.ts'

/** The contents of an etcd data directory. */
export interface EtcdData {
  /** In hex without leading zeros, as are all ids here. */
  readonly memberId: string
  readonly clusterId: string
  readonly voters: readonly string[]
  readonly learners: readonly string[]
  /** The folder that the log was read from, as an absolute path. */
  readonly walDir: string
  readonly store: EtcdStore
  /** Whether there are keys of etcd's v3 API too, which are not in the store. */
  readonly hasV3Keys: boolean
  /** The index of the last log entry. */
  readonly index: number
  readonly term: number
  /** The last index that the member knew to be committed. */
  readonly commitIndex: number
  /** The latest term that the member knew. */
  readonly currentTerm: number
  /** When etcd was last known to be running, in milliseconds since 1970. */
  readonly lastRunningAtMs: number
  /** The path of the newest snapshot, if it was damaged and an older snapshot and the log were used instead. */
  readonly damagedSnapshot: string | undefined
}

/**
 * Reads an etcd data directory up to the end of its log. Entries that are not marked as committed are included, since an acknowledged entry
 * may look uncommitted on one member.
 *
 * @param walDir etcd's `--wal-dir`, or empty if it had none.
 * @throws TakeoverError
 */
export async function readEtcd(dataDir: string, walDir = ''): Promise<EtcdData> {
  const folder = join(dataDir, ETCD_FOLDER)
  const wal = await findWal(dataDir, walDir)
  const { snapshot, log, damagedSnapshot } = await readSnapshotAndLog(join(folder, 'snap'), wal)
  const { changedMs: modifiedAtMs } = await newestFile(wal)
  const requests = log.entries.map((entry) => readEntry(wal, entry))
  const nextSyncTimesNs = nextSyncs(requests)
  const store = new EtcdStore(nextSyncTimesNs[0] ?? BigInt(Math.floor(modifiedAtMs)) * 1_000_000n)
  if (snapshot !== undefined) {
    try {
      store.load(Buffer.from(snapshot.store).toString('utf8'))
    } catch (error) {
      throw etcdDataDamaged(snapshot.file, `cannot be read (${messageOf(error)})`, error)
    }
  }
  const backend = await readBackend(join(folder, 'snap', 'db')).catch((error: unknown) => {
    throw etcdDataDamaged(join(folder, 'snap', 'db'), 'cannot be read', error)
  })
  // Only etcd 3 has that database.
  if (backend === undefined) store.dialect = dialectOf(store, requests)
  const members = new EtcdMembers(store, snapshot?.voters, snapshot?.learners)
  let hasV3Keys = backend?.hasKeys ?? false
  for (const [at, request] of requests.entries()) {
    if (request === undefined) continue
    if (request === 'api3Put') hasV3Keys ||= (snapshot?.index ?? 0) + at + 1 > (backend?.appliedIndex ?? 0)
    else if ('kind' in request) members.change(request)
    else store.execute(request, nextSyncTimesNs[at])
  }
  const { index, term } = endOf(snapshot, log)
  return {
    memberId: log.memberId,
    clusterId: log.clusterId,
    voters: [...members.voters],
    learners: [...members.learners],
    walDir: wal,
    store,
    hasV3Keys,
    index,
    term,
    commitIndex: Math.max(log.commitIndex, snapshot?.index ?? 0),
    currentTerm: Math.max(log.term, term),
    lastRunningAtMs: store.isTimeKnown ? store.clockMs : Math.floor(modifiedAtMs),
    damagedSnapshot,
  }
}

/** Returns the index and term of the last entry, without executing any entries. @throws TakeoverError */
export async function readLogEnd(dataDir: string, walDir: string): Promise<Pick<EtcdData, 'index' | 'term'>> {
  const { snapshot, log } = await readSnapshotAndLog(join(dataDir, ETCD_FOLDER, 'snap'), walDir)
  return endOf(snapshot, log)
}

function endOf(snapshot: EtcdSnapshot | undefined, log: EtcdLog): Pick<EtcdData, 'index' | 'term'> {
  const { index = 0, term = 0 } = log.entries.at(-1) ?? snapshot ?? {}
  return { index, term }
}

/** Falls back to the default location, in case the log was moved there but the flag was kept. */
async function findWal(dataDir: string, walDir: string): Promise<string> {
  const defaultDir = defaultWalDir(dataDir)
  for (const folder of [walDir, defaultDir]) if (folder !== '' && (await hasWalFiles(folder))) return resolve(folder)
  if (existsSync(defaultDir)) throw etcdDataDamaged(defaultDir, 'holds no log that goes on behind the snapshot')
  throw etcdDataUnsuitable(
    `there is no log in ${walDir || defaultDir}; set --wal-dir to the directory where etcd kept its log`,
  )
}

/**
 * Derives the dialect from the last cluster version that was recorded. etcd 2.0 recorded none. It applies to all entries, since an upgraded
 * etcd replays everything after its snapshot by its own rules.
 */
function dialectOf(store: EtcdStore, requests: readonly DecodedEtcdEntry[]): Dialect {
  const versionPut = requests.findLast(
    (request): request is EtcdRequest =>
      typeof request === 'object' && 'path' in request && request.path === VERSION_PATH,
  )
  const version = versionPut?.value ?? store.internal.find(VERSION_PATH)?.value
  if (version === undefined) return '2.0'
  return /^2\.[01]\./.test(version) ? '2.1' : 'later'
}

interface SnapshotAndLog {
  /** Undefined if the log holds the whole history. */
  readonly snapshot: EtcdSnapshot | undefined
  readonly log: EtcdLog
  readonly damagedSnapshot: string | undefined
}

/**
 * Reads the newest snapshot and the log after it.
 *
 * An etcd that is killed while it writes a snapshot leaves a partial file. Its log still has the entries for that snapshot. So an older
 * snapshot is used instead, if the log continues it without a gap and reaches the index of the damaged one.
 */
async function readSnapshotAndLog(folder: string, wal: string): Promise<SnapshotAndLog> {
  const [newest, ...older] = await listSnapshots(folder)
  if (newest === undefined) return { snapshot: undefined, log: await readWal(wal, 0), damagedSnapshot: undefined }
  let snapshot: EtcdSnapshot
  try {
    snapshot = await readSnapshot(newest)
  } catch (damage) {
    for (const file of [...older, undefined]) {
      const fallback = await readFromSnapshot(file, wal).catch(() => undefined)
      if (fallback !== undefined && lastIndex(fallback.log) >= snapshotIndex(newest)) {
        return { ...fallback, damagedSnapshot: newest }
      }
    }
    throw damage
  }
  return { snapshot, log: await logAfter(snapshot, wal), damagedSnapshot: undefined }
}

async function readFromSnapshot(
  file: string | undefined,
  wal: string,
): Promise<Omit<SnapshotAndLog, 'damagedSnapshot'>> {
  const snapshot = file === undefined ? undefined : await readSnapshot(file)
  return { snapshot, log: await logAfter(snapshot, wal) }
}

/** A snapshot that came from the leader may be followed by entries of an earlier term, which were never committed. */
async function logAfter(snapshot: EtcdSnapshot | undefined, wal: string): Promise<EtcdLog> {
  const log = await readWal(wal, snapshot?.index ?? 0)
  const isOutdated = (log.entries[0]?.term ?? 0) < (snapshot?.term ?? 0)
  return isOutdated ? { ...log, entries: [] } : log
}

function lastIndex({ entries }: EtcdLog): number {
  return entries.at(-1)?.index ?? 0
}

type DecodedEtcdEntry = EtcdRequest | EtcdMemberChange | 'api3Put' | undefined

function readEntry(wal: string, { index, kind, data }: EtcdEntry): DecodedEtcdEntry {
  try {
    return kind === 'membership' ? readMemberChange(data) : readRequest(data)
  } catch (error) {
    throw etcdDataDamaged(wal, `holds an entry at index ${index} that cannot be read`, error)
  }
}

/**
 * For each request, the time of the next SYNC. That is the best estimate of the request's time, since SYNCs come twice a second while any
 * key has a TTL.
 */
function nextSyncs(requests: readonly DecodedEtcdEntry[]): readonly (bigint | undefined)[] {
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
