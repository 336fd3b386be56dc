/**
 * Writes data directories in etcd's format, entry by entry, for cases that an installed etcd cannot produce on demand.
 *
 * Encodes entries, records and snapshots. Contains no assertions.
 */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { crc32c } from '../../../src/disk/leveldb/crc32c.ts'
import { scratchDir } from '../../support/scratch.ts'

export const WAL_NAME = '0000000000000000-0000000000000000.wal'
/** The id of the member whose log it is. */
export const SELF = 1

/** A protobuf message, by the numbers of its fields. */
export function message(fields: Readonly<Record<number, number | string | Uint8Array>>): Uint8Array {
  const writer = new BinaryWriter()
  for (const [field, value] of Object.entries(fields)) {
    if (typeof value === 'number') writer.tag(Number(field), WireType.Varint).uint64(value)
    else writer.tag(Number(field), WireType.LengthDelimited).bytes(Buffer.from(value))
  }
  return writer.finish()
}

export interface Entry {
  readonly data: Uint8Array
  readonly isChange?: boolean
  /** By default one more than that of the entry before. */
  readonly index?: number
  readonly term?: number
}

/** A request of API 2. @param more Further fields: 6 is prevValue, 7 prevIndex, 8 prevExist, 12 recursive. */
export function request(method: string, path: string, value = '', more: Parameters<typeof message>[0] = {}): Entry {
  return { data: message({ 1: 7, 2: method, 3: path, 4: value, ...more }) }
}

export function version(number: string): Entry {
  return request('PUT', '/0/version', number)
}

export function peerUrl(port: number): string {
  return `http://127.0.0.1:${port}`
}

function change(type: number, id: number, context?: object): Entry {
  const fields = context === undefined ? {} : { 4: JSON.stringify({ id, ...context }) }
  return { isChange: true, data: message({ 2: type, 3: id, ...fields }) }
}

export const add = (id: number, port = id): Entry => change(0, id, { peerURLs: [peerUrl(port)] })
export const addLearner = (id: number, port = id): Entry =>
  change(3, id, { peerURLs: [peerUrl(port)], isLearner: true })
export const promote = (id: number): Entry => change(0, id, { peerURLs: null, isPromote: true })
export const update = (id: number, port: number): Entry => change(2, id, { peerURLs: [peerUrl(port)] })
export const remove = (id: number): Entry => change(1, id)

export interface WrittenLog {
  /** With unused room at its end. */
  readonly bytes: Buffer
  /** Where each record's length stands. */
  readonly starts: readonly number[]
  /** Where the last record ends. */
  readonly end: number
}

export function logOf(entries: readonly Entry[]): WrittenLog {
  const pieces: Uint8Array[] = []
  const starts: number[] = []
  let [sum, size, end, index] = [0, 0, 0, 0]
  const write = (kind: number, data?: Uint8Array): void => {
    if (data !== undefined) sum = crc32c(data, 0, data.length, sum)
    const record = message({ 1: kind, 2: sum, ...(data === undefined ? {} : { 3: data }) })
    const padding = -record.length & 7
    const length = Buffer.alloc(8)
    length.writeUInt32LE(record.length)
    if (padding > 0) length[7] = 0x80 | padding
    pieces.push(length, record, Buffer.alloc(padding))
    starts.push(size)
    end = size + 8 + record.length
    size = end + padding
  }
  write(4)
  write(1, message({ 1: SELF, 2: 0xc1 }))
  for (const entry of entries) {
    index = entry.index ?? index + 1
    write(2, message({ 1: entry.isChange === true ? 1 : 0, 2: entry.term ?? 1, 3: index, 4: entry.data }))
  }
  return { bytes: Buffer.concat([...pieces, Buffer.alloc(8192)]), starts, end }
}

/** A data directory with this log, which lasts as long as the running test. */
export async function dataDirOf(entries: readonly Entry[]): Promise<string> {
  const dataDir = join(await scratchDir(), 'data')
  for (const name of ['wal', 'snap']) await mkdir(join(dataDir, 'member', name), { recursive: true })
  await writeLog(dataDir, logOf(entries).bytes)
  return dataDir
}

export function writeLog(dataDir: string, bytes: Uint8Array): Promise<void> {
  return writeFile(join(dataDir, 'member/wal', WAL_NAME), bytes)
}

/** Adds the snapshot of an empty store. */
export async function writeSnapshot(dataDir: string, term: number, index: number): Promise<void> {
  const store = JSON.stringify({
    Root: { Children: {} },
    CurrentIndex: 0,
    CurrentVersion: 2,
    Stats: {},
    WatcherHub: { EventHistory: { StartIndex: 0, Queue: { Events: [], Size: 0, Front: 0, Capacity: 1000 } } },
  })
  const data = message({ 1: store, 2: message({ 1: message({ 1: SELF }), 2: index, 3: term }) })
  const name = [term, index].map((number) => number.toString(16).padStart(16, '0')).join('-')
  await writeFile(join(dataDir, 'member/snap', `${name}.snap`), message({ 1: crc32c(data), 2: data }))
}
