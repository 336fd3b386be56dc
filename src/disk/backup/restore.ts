/**
 * A new cluster from a snapshot: the data directory of one of its members.
 *
 * Owns: what is kept (keys, hidden ones too, indexes, times to live, users, roles) and what is not (the old members, the old ids, the past
 * of watches), and that a data directory is there whole or not at all. Every member makes its own from the same file and the same
 * options, and all come out equal, so that they can found one cluster when they start (`replica/admission/`).
 */

import { existsSync } from 'node:fs'
import { lchown, lstat, mkdir, readdir, rename, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import process from 'node:process'
import { ADVANCED_INDEX_MAX } from '../../api.ts'
import { syncFolder } from '../../platform/sync-folder.ts'
import { compareMemberIds, type SnapshotMeta } from '../../raft/types.ts'
import type { StoredRaftState } from '../../replica/disk.ts'
import { saveState } from '../../replica/saving/save-state.ts'
import { clusterId, type InitialMember, initialMemberId } from '../../replica/start/bootstrap.ts'
import type { AuthPut, Command } from '../../store/commands/command.ts'
import { FeatureLevel, LEVEL_MAX } from '../../store/commands/feature-level.ts'
import { UNCONDITIONAL } from '../../store/commands/fence.ts'
import { StoreError } from '../../store/errors.ts'
import { STORE_FOLDER } from '../data-directory.ts'
import { Database } from '../database.ts'
import { NOTE_FILE, readNote } from '../identity-file.ts'
import { isUnused, setUnusedAside } from '../unused-data.ts'
import { type Contents, readContents } from './contents.ts'
import { BackupError } from './errors.ts'

/** Where the database is made. A member refuses a directory that holds this and no data, so one that was cut short is never started. */
const UNFINISHED = 'restoring'
/** Where a member looks for it. */
const FINISHED = 'db'
/** What a fresh volume or a desktop may leave in an empty directory. */
const HARMLESS = /^(lost\+found|\..*)$/

/**
 * How far the index goes on by default. Clients may have seen more than the snapshot knows: indexes are never given twice as long as fewer
 * changes than these were made since. It leaves room for twenty restores in programs that keep an index in 32 bits.
 */
export const INDEX_AHEAD = 100_000_000

export interface RestoreOptions {
  readonly file: string
  readonly dataDir: string
  /** All members of the new cluster. */
  readonly members: readonly InitialMember[]
  /** Which of them this data directory is for. */
  readonly name: string
  readonly token: string
  /** How far the index goes on; 0: not at all, and the past of watches is kept. */
  readonly indexAhead: number
  /** The member's folder from `muster init`. With it, a lone member that holds nothing gives way. */
  readonly folder?: string | undefined
  /** Changes to users, roles and tokens. They must come out the same for every member. */
  readonly secure?: ((contents: Contents) => readonly AuthPut[]) | undefined
}

export interface Restored {
  readonly contents: Contents
  readonly clusterId: string
  readonly memberId: string
}

/**
 * Makes the data directory.
 *
 * @throws BackupError when the file is damaged or the directory holds anything: then nothing was changed. StoreError when the disk fails.
 */
export async function restore(options: RestoreOptions): Promise<Restored> {
  const { dataDir, folder } = options
  const isMade = (await mkdir(dataDir, { recursive: true, mode: 0o700 })) !== undefined
  const givesWay = folder !== undefined && (await holdsNothing(dataDir))
  await checkEmpty(dataDir, givesWay ? [FINISHED, NOTE_FILE] : [])
  const unfinished = join(dataDir, UNFINISHED)
  if (existsSync(unfinished)) await clearLeftovers(unfinished)
  try {
    const restored = await restoreInto(unfinished, options)
    if (process.getuid?.() === 0) await handOver(isMade ? dataDir : unfinished, isMade ? (folder ?? dataDir) : dataDir)
    // A supervisor may have started the member meanwhile.
    if (givesWay && (await holdsNothing(dataDir))) await setUnusedAside(dataDir)
    // Fails where another one was faster: a folder is never put over one that holds anything.
    await rename(join(unfinished, FINISHED), join(dataDir, FINISHED))
    await syncFolder(dataDir)
    return restored
  } finally {
    await rm(unfinished, { recursive: true, force: true })
  }
}

/** Root restores for the user that the member runs as: the owner of `model`. */
async function handOver(tree: string, model: string): Promise<void> {
  const { uid, gid } = await stat(model)
  const give = async (path: string): Promise<void> => {
    const found = await lstat(path)
    // Not through a symlink: the member's user could have left one.
    if (found.isDirectory()) for (const name of await readdir(path)) await give(join(path, name))
    if (found.uid === 0 && uid !== 0) await lchown(path, uid, gid)
  }
  await give(tree)
}

/** A database without keys: of a lone member, or of one that found no cluster to join. @throws StoreError if its member runs. */
async function holdsNothing(dataDir: string): Promise<boolean> {
  const note = await readNote(dataDir)
  if (!existsSync(join(dataDir, STORE_FOLDER)) || note === 'unreadable' || (note?.members.length ?? 0) > 1) return false
  try {
    const disk = await Database.open(dataDir)
    const state = await disk.load().finally(() => disk.close())
    return state === undefined || isUnused(state)
  } catch (error) {
    if (error instanceof StoreError && error.code === 'MUSTER_DATA_DAMAGED') return false
    throw error
  } finally {
    // LevelDB writes files when it is opened.
    if (process.getuid?.() === 0) await handOver(join(dataDir, FINISHED), join(dataDir, FINISHED))
  }
}

async function checkEmpty(dataDir: string, except: readonly string[]): Promise<void> {
  const found = (await readdir(dataDir)).filter(
    (name) => !HARMLESS.test(name) && ![UNFINISHED, ...except].includes(name),
  )
  if (found.length === 0) return
  const sentence = `${dataDir} holds data already (${found.slice(0, 3).join(', ')}), and nothing is restored over data: name another directory, or move that one away`
  throw new BackupError('MUSTER_RESTORE_OVER_DATA', sentence)
}

/** Removes what a restore left that was killed. @throws StoreError MUSTER_DATA_DIR_LOCKED when one is still at work. */
async function clearLeftovers(unfinished: string): Promise<void> {
  const left = await Database.open(unfinished).catch((error: unknown) => {
    if (error instanceof Error && 'code' in error && error.code === 'MUSTER_DATA_DIR_LOCKED') throw error
  })
  await left?.close()
  await rm(unfinished, { recursive: true, force: true })
}

async function restoreInto(directory: string, options: RestoreOptions): Promise<Restored> {
  const disk = await Database.open(directory)
  try {
    await disk.load()
    const staging = disk.stage(false)
    const contents = await readContents(options.file, staging)
    if (contents.store.level > LEVEL_MAX) {
      const sentence = `cannot restore ${options.file}: its cluster uses features that this release lacks. Restore it with muster ${contents.head.version} or newer`
      throw new BackupError('MUSTER_BACKUP_NEWER', sentence)
    }
    const raft = restoredState(contents, options, options.secure?.(contents))
    await saveState(disk, { raft, store: contents.store }, { isRestored: true }, staging)
    return { contents, ...raft.identity }
  } finally {
    await disk.close()
  }
}

/**
 * Makes the state that of the new cluster, by commands as its log might hold them.
 *
 * The ids come from the file too: they differ from those of the cluster that was saved, whose members might still be about.
 */
export function restoredState(
  { store, head, fileDigest }: Pick<Contents, 'store' | 'fileDigest'> & { readonly head: { readonly clockMs: number } },
  options: Omit<RestoreOptions, 'file' | 'dataDir'>,
  puts: readonly AuthPut[] = [],
): StoredRaftState {
  const { name, token, indexAhead } = options
  // Members that count differently or have other logins would diverge, so they get different clusters. The usual ids stay those of earlier releases.
  const origin = `${token} ${fileDigest}${indexAhead === INDEX_AHEAD ? '' : ` ${indexAhead}`}${puts.map(({ value }) => value)}`
  const members = options.members
    .map((member) => ({ ...member, id: initialMemberId(member.peerUrls, origin) }))
    .sort((a, b) => compareMemberIds(a.id, b.id))
  const self = members.find((member) => member.name === name)
  if (self === undefined) throw new TypeError(`cannot restore as "${name}": it is not among the initial members`)

  // What was left of a time to live when the snapshot was taken is left now.
  const stampMs = Math.max(store.clockMs, head.clockMs)
  const apply = (command: Command): void => {
    store.apply({ index: store.appliedIndex + 1, term: store.appliedTerm, stampMs }, command)
  }
  for (const { id } of store.members.list()) apply({ kind: 'removeMember', id })
  for (const { id, peerUrls } of members) {
    apply({ kind: 'putMember', id, peerUrls, name: undefined, clientUrls: undefined })
  }
  if (puts.length > 0) {
    apply({ kind: 'raiseLevel', to: FeatureLevel.access })
    apply({ kind: 'access', prevAuthIndex: store.auth.index, puts })
  }
  const index = Math.min(store.storeIndex + indexAhead, ADVANCED_INDEX_MAX)
  if (index > store.storeIndex) apply({ kind: 'advanceIndex', to: index, fence: UNCONDITIONAL })

  const voters = members.map(({ id }) => id)
  const membership = { voters, learners: [] }
  const { appliedIndex, appliedTerm: term } = store
  const logStart: SnapshotMeta = { index: appliedIndex, term, stampMs, membership }
  return {
    identity: { clusterId: clusterId(voters), memberId: self.id },
    hardState: { term, vote: undefined, commitIndex: appliedIndex },
    logStart,
    membership,
    entries: [],
  }
}
