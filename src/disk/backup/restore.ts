/**
 * Creates the data directory of one member of a new cluster from a snapshot, atomically.
 *
 * Keys (hidden ones too), indexes, TTLs, users and roles are kept. The old members, the old ids and the event history are not. Every member
 * restores the same file with the same options and gets the same state, so they bootstrap one cluster when they start
 * (`replica/admission/`).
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
import { UNCONDITIONAL_FENCE } from '../../store/commands/fence.ts'
import { StoreError } from '../../store/errors.ts'
import { RESTORE_FOLDER, STORE_FOLDER } from '../data-directory.ts'
import { Database } from '../database.ts'
import { IDENTITY_FILE, readIdentityFile } from '../identity-file.ts'
import { isUnusedState, moveUnusedDataAside } from '../unused-data.ts'
import { readContents, type SnapshotContents } from './contents.ts'
import { BackupError } from './errors.ts'

/** The final location of the database. */
const DB_FOLDER = 'db'
/** Files that a fresh volume or a desktop environment may leave in an otherwise empty directory. */
const IGNORED_FILE = /^(lost\+found|\..*)$/

/**
 * How far the store index is advanced by default. Clients may have seen later indexes than the snapshot has. No index is reused as long as
 * fewer changes than this were made after the snapshot. The value allows twenty restores for programs that keep an index in 32 bits.
 */
export const INDEX_AHEAD = 100_000_000

export interface RestoreOptions {
  readonly file: string
  readonly dataDir: string
  /** All members of the new cluster. */
  readonly members: readonly InitialMember[]
  /** The name of the member that this data directory is for. */
  readonly name: string
  /** The cluster token, from which the ids of the new cluster and its members are derived. */
  readonly token: string
  /** How far the store index is advanced. With 0 it is unchanged, and the event history is kept. */
  readonly indexAhead: number
  /**
   * The configuration folder that `muster init` wrote for this member. If it is given, the data of an empty single-member cluster are
   * replaced.
   */
  readonly configFolder?: string | undefined
  /** Changes to users, roles and tokens. They must come out the same for every member. */
  readonly authChanges?: ((contents: SnapshotContents) => readonly AuthPut[]) | undefined
}

export interface RestoreResult {
  readonly contents: SnapshotContents
  readonly clusterId: string
  readonly memberId: string
}

/**
 * Creates the data directory.
 *
 * @throws BackupError if the directory is not empty, in which case nothing was changed, or if the file is damaged. StoreError if the disk
 * fails. A failure leaves an empty `RESTORE_FOLDER`, so that the next line of a script cannot start an empty cluster.
 */
export async function restore(options: RestoreOptions): Promise<RestoreResult> {
  const { dataDir, configFolder } = options
  const wasCreated = (await mkdir(dataDir, { recursive: true, mode: 0o700 })) !== undefined
  const isRoot = process.getuid?.() === 0
  if (isRoot && wasCreated) await chownTree(dataDir, configFolder ?? dataDir)
  const canReplace = configFolder !== undefined && (await isUnusedDatabase(dataDir))
  await checkEmpty(dataDir, canReplace ? [DB_FOLDER, IDENTITY_FILE] : [])
  const staging = join(dataDir, RESTORE_FOLDER)
  if (existsSync(staging)) await clearLeftovers(staging)
  try {
    const restored = await restoreInto(staging, options)
    if (isRoot) await chownTree(staging, dataDir)
    // A supervisor may have started the member meanwhile.
    if (canReplace && (await isUnusedDatabase(dataDir))) await moveUnusedDataAside(dataDir)
    // Fails if a concurrent restore finished first, because a rename never replaces a non-empty folder.
    await rename(join(staging, DB_FOLDER), join(dataDir, DB_FOLDER))
    await syncFolder(dataDir)
    await rm(staging, { recursive: true })
    await syncFolder(dataDir)
    return restored
  } catch (error) {
    await rm(join(staging, DB_FOLDER), { recursive: true, force: true })
    if (isRoot && existsSync(staging)) await chownTree(staging, dataDir)
    throw error
  }
}

/** After a restore as root, gives the files to the user that the member runs as, who is the owner of `ownerPath`. */
async function chownTree(tree: string, ownerPath: string): Promise<void> {
  const { uid, gid } = await stat(ownerPath)
  const chown = async (path: string): Promise<void> => {
    const found = await lstat(path)
    // Do not follow symlinks, which the member's user could have planted.
    if (found.isDirectory()) for (const name of await readdir(path)) await chown(join(path, name))
    if (found.uid === 0 && uid !== 0) await lchown(path, uid, gid)
  }
  await chown(tree)
}

/**
 * Whether the database has no keys and belongs to a single member, or to a member that found no cluster to join. @throws StoreError if that
 * member is running.
 */
async function isUnusedDatabase(dataDir: string): Promise<boolean> {
  const note = await readIdentityFile(dataDir)
  if (!existsSync(join(dataDir, STORE_FOLDER)) || note === 'unreadable' || (note?.members.length ?? 0) > 1) return false
  try {
    const disk = await Database.open(dataDir)
    const state = await disk.load().finally(() => disk.close())
    return state === undefined || isUnusedState(state)
  } catch (error) {
    if (error instanceof StoreError && error.code === 'MUSTER_DATA_DAMAGED') return false
    throw error
  } finally {
    // LevelDB writes files when it is opened.
    if (process.getuid?.() === 0) await chownTree(join(dataDir, DB_FOLDER), join(dataDir, DB_FOLDER))
  }
}

async function checkEmpty(dataDir: string, except: readonly string[]): Promise<void> {
  const found = (await readdir(dataDir)).filter(
    (name) => !IGNORED_FILE.test(name) && ![RESTORE_FOLDER, ...except].includes(name),
  )
  if (found.length === 0) return
  const message = `${dataDir} holds data already (${found.slice(0, 3).join(', ')}), and nothing is restored over data: name another directory, or move that one away`
  throw new BackupError('MUSTER_RESTORE_OVER_DATA', message)
}

/** Removes the files of a restore that was killed. @throws StoreError MUSTER_DATA_DIR_LOCKED if a restore is still running. */
async function clearLeftovers(staging: string): Promise<void> {
  const leftover = await Database.open(staging).catch((error: unknown) => {
    if (error instanceof Error && 'code' in error && error.code === 'MUSTER_DATA_DIR_LOCKED') throw error
  })
  await leftover?.close()
  await rm(join(staging, DB_FOLDER), { recursive: true, force: true })
}

async function restoreInto(directory: string, options: RestoreOptions): Promise<RestoreResult> {
  const disk = await Database.open(directory)
  try {
    await disk.load()
    const staging = disk.stage(false)
    const contents = await readContents(options.file, staging)
    if (contents.store.level > LEVEL_MAX) {
      const message = `cannot restore ${options.file}: its cluster uses features that this release lacks. Restore it with muster ${contents.header.version} or newer`
      throw new BackupError('MUSTER_BACKUP_NEWER', message)
    }
    const raft = restoredState(contents, options, options.authChanges?.(contents))
    await saveState(disk, { raft, store: contents.store }, { isRestored: true }, staging)
    return { contents, ...raft.identity }
  } finally {
    await disk.close()
  }
}

/**
 * Converts the state to that of the new cluster, by applying commands as if they were in its log.
 *
 * The ids also depend on the file's digest, so they differ from those of the saved cluster, whose members might still be running.
 */
export function restoredState(
  {
    store,
    header,
    fileDigest,
  }: Pick<SnapshotContents, 'store' | 'fileDigest'> & { readonly header: { readonly clockMs: number } },
  options: Omit<RestoreOptions, 'file' | 'dataDir'>,
  puts: readonly AuthPut[] = [],
): StoredRaftState {
  const { name, token, indexAhead } = options
  // Members with a different index offset or different logins would diverge, so they get different cluster ids. With the defaults, the ids
  // match those of earlier releases.
  const idSeed = `${token} ${fileDigest}${indexAhead === INDEX_AHEAD ? '' : ` ${indexAhead}`}${puts.map(({ value }) => value)}`
  const members = options.members
    .map((member) => ({ ...member, id: initialMemberId(member.peerUrls, idSeed) }))
    .sort((a, b) => compareMemberIds(a.id, b.id))
  const self = members.find((member) => member.name === name)
  if (self === undefined) throw new TypeError(`cannot restore as "${name}": it is not among the initial members`)

  // Each key keeps the TTL that it had left when the snapshot was taken.
  const stampMs = Math.max(store.clockMs, header.clockMs)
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
  if (index > store.storeIndex) apply({ kind: 'advanceIndex', to: index, fence: UNCONDITIONAL_FENCE })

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
