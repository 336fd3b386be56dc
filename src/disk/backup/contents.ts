/**
 * What is in a snapshot: its state, rebuilt as a member would rebuild it.
 *
 * Owns: reading a file or a pipe to its end, so that whatever is wrong with it is found; counts, and the digest by which two trees are compared.
 * Needs the memory that a member needs for the same keys. Leaves to others: the file's format (`format.ts`), rows (`store/`).
 */

import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import process from 'node:process'
import type { Readable } from 'node:stream'
import { firstReleaseOf } from '../../store/commands/feature-level.ts'
import { StoreError } from '../../store/errors.ts'
import type { RowSink } from '../../store/ports.ts'
import { receiveState } from '../../store/saving/snapshot.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import { compareUtf8 } from '../../store/tree/listing.ts'
import type { Node } from '../../store/tree/node.ts'
import { RESERVED_ROOT, ROOT } from '../../store/tree/path.ts'
import { BackupError } from './errors.ts'
import { readSnapshot, type SnapshotHead } from './format.ts'
import { NOTE_KEY } from './last-snapshot.ts'
import { STANDARD_STREAM } from './streams.ts'

/** A snapshot that is intact. */
export interface Contents {
  readonly head: SnapshotHead
  readonly store: StateMachine
  /** Of the file, in hex. */
  readonly fileDigest: string
  readonly bytes: number
}

/** A key or a directory of it. */
export type SavedNode = Node

/** What there is to count. */
export interface Summary {
  readonly keys: number
  readonly directories: number
  /** Keys and directories that fall due. */
  readonly withTtl: number
  readonly users: number
  readonly roles: number
  /** Whether users are asked who they are. */
  readonly auth: boolean
  /** Of all keys with their indexes and times, of users and of roles: equal for equal trees, whichever cluster they are in. */
  readonly digest: string
}

/** Takes rows and keeps none: the state that is built from them is all that is wanted. */
const NOWHERE: RowSink = { add: async () => {} }

/**
 * Reads a snapshot to its end.
 *
 * @param file A file, a pipe, or `-` for standard input.
 * @param disk Where its rows go; nowhere when missing.
 * @throws BackupError when it is damaged, cut short, or none; what the file system throws; StoreError when `disk` fails.
 */
export async function readContents(file: string, disk: RowSink = NOWHERE): Promise<Contents> {
  if (file === STANDARD_STREAM || file === '/dev/stdin') {
    if (process.stdin.isTTY)
      throw new RangeError('standard input is a terminal: pipe a snapshot into it, or name a file')
    return reading(process.stdin, (bytes) => rebuildContents('standard input', bytes, disk))
  }
  // A few kilobytes can unpack to gigabytes, so a file that can be read twice has to prove its digest first.
  if ((await stat(file)).isFile()) {
    await reading(createReadStream(file), async (bytes) => (await readSnapshot(file, bytes)).verify())
  }
  return reading(createReadStream(file), (bytes) => rebuildContents(file, bytes, disk))
}

/** The head of a file. Says nothing about the rest. @throws as `readContents`. */
export function readHead(file: string): Promise<SnapshotHead> {
  return reading(createReadStream(file), async (bytes) => (await readSnapshot(file, bytes)).head)
}

/** Closes the stream, however far `use` has read it. */
async function reading<T>(stream: Readable, use: (bytes: AsyncIterable<Buffer>) => Promise<T>): Promise<T> {
  try {
    return await use(stream)
  } finally {
    stream.destroy()
  }
}

/** As `readContents`, of bytes that come once. @param name for errors. @throws also what `bytes` throws. */
export async function rebuildContents(
  name: string,
  bytes: AsyncIterable<Buffer>,
  disk: RowSink = NOWHERE,
): Promise<Contents> {
  const snapshot = await readSnapshot(name, bytes)
  let unread: unknown
  async function* chunks(): AsyncGenerator<Buffer, void, void> {
    try {
      yield* snapshot.chunks()
    } catch (error) {
      unread = error
      throw error
    }
  }
  try {
    const store = await receiveState(chunks(), disk)
    return { head: snapshot.head, store, fileDigest: snapshot.digest, bytes: snapshot.bytes }
  } catch (error) {
    if (!(error instanceof StoreError) || error.code !== 'MUSTER_SNAPSHOT_BROKEN') throw error
    if (unread !== undefined) throw unread
    throw new BackupError('MUSTER_BACKUP_DAMAGED', `${name} is no whole snapshot: ${error.message}`, error)
  }
}

/** The oldest release that is known to run a cluster from this snapshot. */
export function releaseNeeded({ store, head }: Contents): string {
  return firstReleaseOf(store.level) ?? head.version
}

/** Counts and digests a state. */
export function summarize({ tree, auth }: StateMachine): Summary {
  const hash = createHash('sha256')
  let keys = 0
  let directories = 0
  let withTtl = 0
  for (const node of nodesOf(tree.find(ROOT))) {
    // Written after each snapshot: it would make two of an unchanged tree differ.
    if (node.key === NOTE_KEY) continue
    hash.update(describe(node))
    if (node.dir) directories += 1
    else keys += 1
    if (node.deadlineMs !== 0) withTtl += 1
  }
  for (const node of nodesOf(tree.find(`${RESERVED_ROOT}/auth`))) hash.update(describe(node))
  return {
    ...{ keys, directories, withTtl, users: auth.count('users'), roles: auth.count('roles'), auth: auth.enabled },
    digest: hash.digest('hex'),
  }
}

/** All that is below a directory, each directory before what is in it, by names. */
export function* nodesOf(directory: Node | undefined): Generator<Node, void, void> {
  for (const node of childrenOf(directory)) {
    yield node
    if (node.dir) yield* nodesOf(node)
  }
}

/** What is in a directory, by names. */
export function childrenOf(directory: Node | undefined): readonly Node[] {
  return [...(directory?.children?.values() ?? [])].sort((a, b) => compareUtf8(a.key, b.key))
}

function describe({ key, value, dir, createdIndex, modifiedIndex, deadlineMs, expirationMs }: Node): string {
  return `${JSON.stringify([key, dir, value, createdIndex, modifiedIndex, deadlineMs, expirationMs])}\n`
}
