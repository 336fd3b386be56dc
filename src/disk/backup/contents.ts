/**
 * Reads a snapshot file or pipe to its end and rebuilds its state as a member would, so that any damage is found.
 *
 * Also computes the counts and the digest by which two trees are compared. It needs as much memory as a member with the same keys. The file
 * format is in `format.ts`.
 */

import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import process from 'node:process'
import type { Readable } from 'node:stream'
import { firstReleaseOf } from '../../store/commands/feature-level.ts'
import { StoreError } from '../../store/errors.ts'
import type { RowSink } from '../../store/ports.ts'
import { receiveSnapshot } from '../../store/saving/snapshot.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import { compareUtf8 } from '../../store/tree/listing.ts'
import type { Node } from '../../store/tree/node.ts'
import { RESERVED_ROOT, ROOT } from '../../store/tree/path.ts'
import { BackupError } from './errors.ts'
import { readSnapshot, type SnapshotHeader } from './format.ts'
import { LAST_SNAPSHOT_KEY } from './last-snapshot.ts'
import { STANDARD_STREAM } from './streams.ts'

/** The contents of a verified snapshot. */
export interface SnapshotContents {
  readonly header: SnapshotHeader
  readonly store: StateMachine
  /** The SHA-256 of the file, in hex. */
  readonly fileDigest: string
  readonly bytes: number
}

/** A key or a directory in a snapshot. */
export type SavedNode = Node

/** The counts and the digest of a snapshot's state. */
export interface SnapshotSummary {
  readonly keys: number
  readonly directories: number
  /** Keys and directories that have a TTL. */
  readonly withTtl: number
  readonly users: number
  readonly roles: number
  /** Whether authentication is enabled. */
  readonly auth: boolean
  /** Covers all keys with their indexes and times, and all users and roles. Equal trees have equal digests, whichever cluster they are in. */
  readonly digest: string
}

/** Discards the rows, for callers that only need the in-memory state. */
const DISCARD_ROWS: RowSink = { add: async () => {} }

/**
 * Reads a snapshot to its end.
 *
 * @param file A file, a pipe, or `-` for standard input.
 * @param disk Receives the rows. By default they are discarded.
 * @throws BackupError if the input is damaged, truncated or not a snapshot; file system errors; StoreError if `disk` fails.
 */
export async function readContents(file: string, disk: RowSink = DISCARD_ROWS): Promise<SnapshotContents> {
  if (file === STANDARD_STREAM || file === '/dev/stdin') {
    if (process.stdin.isTTY)
      throw new RangeError('standard input is a terminal: pipe a snapshot into it, or name a file')
    return withStream(process.stdin, (bytes) => rebuildContents('standard input', bytes, disk))
  }
  // A few kilobytes can decompress to gigabytes, so verify the digest first if the file can be read twice.
  if ((await stat(file)).isFile()) {
    await withStream(createReadStream(file), async (bytes) => (await readSnapshot(file, bytes)).verify())
  }
  return withStream(createReadStream(file), (bytes) => rebuildContents(file, bytes, disk))
}

/** Reads only the header of a file, without verifying the rest. @throws the same errors as `readContents`. */
export function readSnapshotHeader(file: string): Promise<SnapshotHeader> {
  return withStream(createReadStream(file), async (bytes) => (await readSnapshot(file, bytes)).header)
}

/** Closes the stream, however far `use` has read it. */
async function withStream<T>(stream: Readable, use: (bytes: AsyncIterable<Buffer>) => Promise<T>): Promise<T> {
  try {
    return await use(stream)
  } finally {
    stream.destroy()
  }
}

/** Like `readContents`, for a stream that can be read only once. @param name Used in error messages. @throws also any error from `bytes`. */
export async function rebuildContents(
  name: string,
  bytes: AsyncIterable<Buffer>,
  disk: RowSink = DISCARD_ROWS,
): Promise<SnapshotContents> {
  const snapshot = await readSnapshot(name, bytes)
  let readError: unknown
  async function* chunks(): AsyncGenerator<Buffer, void, void> {
    try {
      yield* snapshot.chunks()
    } catch (error) {
      readError = error
      throw error
    }
  }
  try {
    const store = await receiveSnapshot(chunks(), disk)
    return { header: snapshot.header, store, fileDigest: snapshot.digest, bytes: snapshot.bytes }
  } catch (error) {
    if (!(error instanceof StoreError) || error.code !== 'MUSTER_SNAPSHOT_BROKEN') throw error
    if (readError !== undefined) throw readError
    throw new BackupError('MUSTER_BACKUP_DAMAGED', `${name} is no whole snapshot: ${error.message}`, error)
  }
}

/** The oldest release that is known to run a cluster from this snapshot. */
export function oldestCompatibleRelease({ store, header }: SnapshotContents): string {
  return firstReleaseOf(store.level) ?? header.version
}

/** Counts and digests a state. */
export function summarize({ tree, auth }: StateMachine): SnapshotSummary {
  const hash = createHash('sha256')
  let keys = 0
  let directories = 0
  let withTtl = 0
  for (const node of nodesOf(tree.find(ROOT))) {
    // This key is written after each snapshot, so it would make two snapshots of an unchanged tree differ.
    if (node.key === LAST_SNAPSHOT_KEY) continue
    hash.update(digestInputOf(node))
    if (node.dir) directories += 1
    else keys += 1
    if (node.deadlineMs !== 0) withTtl += 1
  }
  for (const node of nodesOf(tree.find(`${RESERVED_ROOT}/auth`))) hash.update(digestInputOf(node))
  return {
    keys,
    directories,
    withTtl,
    users: auth.count('users'),
    roles: auth.count('roles'),
    auth: auth.enabled,
    digest: hash.digest('hex'),
  }
}

/** Yields all descendants of a directory in pre-order, sorted by name. */
export function* nodesOf(directory: Node | undefined): Generator<Node, void, void> {
  for (const node of childrenOf(directory)) {
    yield node
    if (node.dir) yield* nodesOf(node)
  }
}

/** The children of a directory, sorted by name. */
export function childrenOf(directory: Node | undefined): readonly Node[] {
  return [...(directory?.children?.values() ?? [])].sort((a, b) => compareUtf8(a.key, b.key))
}

function digestInputOf({ key, value, dir, createdIndex, modifiedIndex, deadlineMs, expirationMs }: Node): string {
  return `${JSON.stringify([key, dir, value, createdIndex, modifiedIndex, deadlineMs, expirationMs])}\n`
}
