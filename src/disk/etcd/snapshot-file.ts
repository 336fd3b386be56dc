/**
 * Lists, reads and verifies the snapshot files of etcd 2 and 3: `member/snap/TERM-INDEX.snap`.
 *
 * `read-etcd.ts` chooses the snapshot, and `etcd-store.ts` parses the store's JSON in it.
 */

import { readdir, readFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { messageOf } from '../../platform/coded-error.ts'
import { crc32c } from '../leveldb/crc32c.ts'
import { etcdDataDamaged } from './errors.ts'
import { ProtoMessage } from './protobuf.ts'

/** A snapshot of the v2 store. */
export interface EtcdSnapshot {
  readonly file: string
  readonly index: number
  readonly term: number
  /** Members that vote, in hex without leading zeros. */
  readonly voters: readonly string[]
  readonly learners: readonly string[]
  /** The store as JSON. */
  readonly store: Uint8Array
}

const NAME = /^[0-9a-f]{16}-[0-9a-f]{16}\.snap$/
const INDEX_DIGITS = 16

/** The files of all snapshots, newest first. */
export async function listSnapshots(folder: string): Promise<readonly string[]> {
  const names = (await readdir(folder).catch(emptyIfMissing)).filter((each) => NAME.test(each))
  return names
    .sort()
    .reverse()
    .map((name) => join(folder, name))
}

/** The index in a snapshot's name, which is known even where its content is damaged. */
export function snapshotIndex(file: string): number {
  return Number.parseInt(basename(file, '.snap').slice(-INDEX_DIGITS), 16)
}

/** @throws TakeoverError MUSTER_ETCD_DATA_DAMAGED */
export async function readSnapshot(file: string): Promise<EtcdSnapshot> {
  const bytes = await readFile(file)
  try {
    const { data, sum } = unwrap(bytes)
    if (data.length === 0) throw new Error('it is empty')
    if (crc32c(data) !== sum) throw new Error('its checksum does not match')
    const snapshot = new ProtoMessage(data)
    const metadata = new ProtoMessage(snapshot.bytes(2))
    const ids = (field: number): readonly string[] =>
      new ProtoMessage(metadata.bytes(1)).repeatedInts(field).map((id) => id.toString(16))
    const members = { voters: ids(1), learners: ids(2) }
    return { file, index: metadata.number(2), term: metadata.number(3), ...members, store: snapshot.bytes(1) }
  } catch (error) {
    throw etcdDataDamaged(file, `is damaged (${messageOf(error)})`, error)
  }
}

/** etcd creates the folder on its first start, so a missing folder means that there is no snapshot. */
function emptyIfMissing(error: unknown): readonly string[] {
  if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return []
  throw error
}

function unwrap(bytes: Uint8Array): { readonly data: Uint8Array; readonly sum: number } {
  const outer = new ProtoMessage(bytes)
  return { data: outer.bytes(2), sum: Number(outer.bigint(1)) }
}
