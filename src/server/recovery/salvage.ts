/**
 * A member that is alone goes on with what can still be read of its damaged data, if its owner says so.
 *
 * Owns: who the member was, and exchanging the databases, so that a crash at any moment leaves one of the two. The
 * result is a cluster of its own, as with `--force-new-cluster`: indexes may go back, and whoever followed the old one has to notice.
 * Leaves to others: reading around the damage (`disk/salvage/`), the new cluster (`replica/start/force-new-cluster.ts`).
 */
import { existsSync } from 'node:fs'
import { rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { STORE_FOLDER } from '../../disk/data-directory.ts'
import { Database } from '../../disk/database.ts'
import type { ClusterNote } from '../../disk/identity-file.ts'
import type { Entry } from '../../raft/types.ts'
import type { Identity, MemberState, RaftState } from '../../replica/disk.ts'
import type { Log } from '../../replica/ports.ts'
import { saveState } from '../../replica/saving/save-state.ts'
import { initialMemberId } from '../../replica/start/bootstrap.ts'
import { refound } from '../../replica/start/force-new-cluster.ts'
import { systemClock } from '../clock.ts'
import type { Config } from '../config/config.ts'
import { quarantine } from './quarantine.ts'

/** The new database is made in the one folder, which gets the other name when it is complete. */
const UNFINISHED = 'salvaged.new'
const WHOLE = 'salvaged'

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
  // Most members never need this code.
  const remains = existsSync(join(directory, STORE_FOLDER))
    ? await (await import('../../disk/salvage/remains.ts')).readRemains(directory)
    : await (await import('../../disk/formats/old-remains.ts')).readOldRemains(join(directory, 'db'))
  const { mergeRemains } = await import('../../disk/salvage/merge.ts')
  const { store, keys, entries } = mergeRemains(remains, systemClock.wallMs())
  const identity = remains.facts.identity ?? identityOf(note, config)
  const term = remains.facts.hardState?.term ?? 0
  const isAlone = store.members.list().every(({ id }) => id === identity.memberId)
  if (!isAlone && !config.forceNewCluster) return false
  const advertised = config.initialAdvertisePeerUrls.map(({ href }) => href)
  const known = store.members.get(identity.memberId)?.peerURLs ?? []
  const peerUrls = config.forceNewCluster || known.length === 0 ? advertised : known
  const raft = stateOf(identity, Math.max(term, store.appliedTerm, entries.at(-1)?.term ?? 0), entries)
  const alone = refound(raft, store, peerUrls, systemClock.wallMs())
  await writeDatabase(directory, { raft: alone, store })
  const aside = await finishSalvage(directory)
  const { clusterId } = alone.identity
  log.warn(
    { clusterId, keys, writes: entries.length, unreadable: remains.lost, aside },
    'made a new cluster of what could be read: that many keys, and later writes from the log. Of what is unreadable nobody can tell how many ' +
      'keys it held. Past events are gone. Look at users and roles, if there were any. The damaged files are kept until you delete them',
  )
  return true
}

/** Puts a database that was made of damaged data in its place, if there is one that is complete. @returns where the damaged files are. */
export async function finishSalvage(directory: string): Promise<string | undefined> {
  const database = join(directory, WHOLE, 'db')
  if (!existsSync(database)) return undefined
  const aside = await quarantine(directory, systemClock.wallMs(), true)
  await rename(database, join(directory, 'db'))
  await rm(join(directory, WHOLE), { recursive: true })
  return aside
}

async function writeDatabase(directory: string, state: MemberState): Promise<void> {
  const unfinished = join(directory, UNFINISHED)
  await rm(unfinished, { recursive: true, force: true })
  const disk = await Database.open(unfinished)
  try {
    await disk.load()
    await saveState(disk, state)
  } finally {
    await disk.close()
  }
  await rm(join(directory, WHOLE), { recursive: true, force: true })
  await rename(unfinished, join(directory, WHOLE))
}

/** Who this member was, where its log no longer says so. */
function identityOf(note: ClusterNote | undefined, config: Config): Identity {
  if (note !== undefined) return { clusterId: note.clusterId, memberId: note.memberId }
  const urls = config.initialAdvertisePeerUrls.map(({ href }) => href)
  const memberId = initialMemberId(urls, config.initialClusterToken)
  return { clusterId: memberId, memberId }
}

function stateOf(identity: Identity, term: number, entries: readonly Entry[]): RaftState {
  const membership = { voters: [identity.memberId], learners: [] }
  return {
    identity,
    hardState: { term, vote: undefined, commitIndex: 0 },
    logStart: { index: 0, term: 0, stampMs: 0, membership },
    membership,
    entries,
  }
}
