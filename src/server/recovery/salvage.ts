/**
 * A member that is alone goes on with what can still be read of its damaged data, if its owner says so.
 *
 * Owns: putting the tree and the log together again, and exchanging the databases, so that a crash at any moment leaves one of the two. The
 * result is a cluster of its own, as with `--force-new-cluster`: indexes may go back, and whoever followed the old one has to notice.
 * Leaves to others: reading around the damage (`disk/salvage.ts`), the new cluster (`replica/force-new-cluster.ts`).
 */
import { AssertionError } from 'node:assert'
import { existsSync } from 'node:fs'
import { rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { Database } from '../../disk/database.ts'
import type { ClusterNote } from '../../disk/identity-file.ts'
import { type Salvaged, salvageStore } from '../../disk/salvage.ts'
import { type Entry, EntryKind, type MemberId } from '../../raft/types.ts'
import { initialMemberId } from '../../replica/bootstrap.ts'
import { refound } from '../../replica/force-new-cluster.ts'
import { decodePage, PAGE_KIND } from '../../replica/log-pages.ts'
import type { Log } from '../../replica/ports.ts'
import { type Identity, type RaftState, readRaftRows } from '../../replica/raft-rows.ts'
import { decodeCommand } from '../../store/command-codec.ts'
import { StoreError } from '../../store/errors.ts'
import { currentGenerationRow, FIRST_GENERATION, type Row } from '../../store/rows.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import { systemClock } from '../clock.ts'
import type { Config } from '../config/config.ts'
import { quarantine } from './quarantine.ts'

/** The new database is made in the one folder, which gets the other name when it is whole. */
const UNFINISHED = 'salvaged.new'
const WHOLE = 'salvaged'
/** Rows written in one batch. */
const BATCH_ROWS = 1000

type RaftRows = Salvaged['raftRows']

/**
 * Replaces the damaged database by one that holds what can be read of it. The damaged files are kept.
 *
 * @returns false, and nothing is changed, when this member is one of several and `--force-new-cluster` was not given.
 */
export async function salvage(
  directory: string,
  note: ClusterNote | undefined,
  config: Config,
  log: Log,
): Promise<boolean> {
  const { store, rows, raftRows, keys, lost } = await salvageStore(join(directory, 'db'), {})
  const { identity, term } = readFixed(raftRows, note, config)
  const isAlone = store.members.list().every(({ id }) => id === identity.memberId)
  if (!isAlone && !config.forceNewCluster) return false
  const advertised = config.initialAdvertisePeerUrls.map(({ href }) => href)
  const known = store.members.get(identity.memberId)?.peerURLs ?? []
  const peerUrls = config.forceNewCluster || known.length === 0 ? advertised : known
  const entries = readEntries(raftRows, store)
  const raft = stateOf(identity, Math.max(term, store.appliedTerm, entries.at(-1)?.term ?? 0), entries)
  const { raft: alone, rows: later } = refound(raft, store, peerUrls, systemClock.wallMs())
  await writeDatabase(directory, [...rows, ...later, currentGenerationRow(FIRST_GENERATION)])
  const aside = await finishSalvage(directory)
  const { clusterId } = alone.identity
  log.warn(
    { clusterId, keys, writes: entries.length, unreadable: lost, aside },
    'made a new cluster of what could be read: that many keys, and later writes from the log. Of what is unreadable nobody can tell how many ' +
      'keys it held. Past events are gone. Look at users and roles, if there were any. The damaged files are kept until you delete them',
  )
  return true
}

/** Puts a database that was made of damaged data in its place, if there is one that is whole. @returns where the damaged files are. */
export async function finishSalvage(directory: string): Promise<string | undefined> {
  const database = join(directory, WHOLE, 'db')
  if (!existsSync(database)) return undefined
  const aside = await quarantine(directory, systemClock.wallMs(), true)
  await rename(database, join(directory, 'db'))
  await rm(join(directory, WHOLE), { recursive: true })
  return aside
}

async function writeDatabase(directory: string, rows: readonly Row[]): Promise<void> {
  const unfinished = join(directory, UNFINISHED)
  await rm(unfinished, { recursive: true, force: true })
  const disk = await Database.open(unfinished)
  try {
    for (let at = 0; at < rows.length; at += BATCH_ROWS) await disk.write(rows.slice(at, at + BATCH_ROWS), true)
  } finally {
    await disk.close()
  }
  await rm(join(directory, WHOLE), { recursive: true, force: true })
  await rename(unfinished, join(directory, WHOLE))
}

/** Who this member was, and its term; from the note or the options where the rows are lost. */
function readFixed(
  rows: RaftRows,
  note: ClusterNote | undefined,
  config: Config,
): { readonly identity: Identity; readonly term: number } {
  const state = unlessDamaged(() => readRaftRows(rows.filter(([key]) => key[1] !== PAGE_KIND)))
  if (state !== undefined) return { identity: state.identity, term: state.hardState.term }
  if (note !== undefined) return { identity: { clusterId: note.clusterId, memberId: note.memberId }, term: 0 }
  const urls = config.initialAdvertisePeerUrls.map(({ href }) => href)
  const memberId: MemberId = initialMemberId(urls, config.initialClusterToken)
  return { identity: { clusterId: memberId, memberId }, term: 0 }
}

/** Writes that the tree does not hold yet, without those that are lost between them. They are numbered anew, without a hole. */
function readEntries(rows: RaftRows, store: StateMachine): readonly Entry[] {
  const pages = rows.filter(([key]) => key[1] === PAGE_KIND)
  const entries: Entry[] = []
  let { appliedTerm: term, clockMs: stampMs } = store
  for (const [key, value] of pages) {
    for (const entry of unlessDamaged(() => decodePage(key, value))?.entries ?? []) {
      if (entry.index <= store.appliedIndex || !isUsable(entry)) continue
      term = Math.max(term, entry.term)
      stampMs = Math.max(stampMs, entry.stampMs)
      entries.push({ ...entry, index: store.appliedIndex + entries.length + 1, term, stampMs })
    }
  }
  return entries
}

function isUsable({ kind, data, checksum }: Entry): boolean {
  if (kind !== EntryKind.command) return kind === EntryKind.noop
  return crc32(data) === checksum && unlessDamaged(() => decodeCommand(data)) !== undefined
}

function unlessDamaged<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof AssertionError || error instanceof StoreError) return undefined
    throw error
  }
}

function stateOf(identity: Identity, term: number, entries: readonly Entry[]): RaftState {
  const membership = { voters: [identity.memberId], learners: [] }
  return {
    identity,
    hardState: { term, vote: undefined, commitIndex: 0 },
    logStart: { index: 0, term: 0, stampMs: 0, membership },
    membership,
    entries,
    pageStarts: [],
  }
}
