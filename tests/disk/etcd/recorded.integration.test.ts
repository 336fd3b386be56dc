/**
 * Tests that muster takes over the data directory of a real etcd without losing data.
 *
 * `etcd-3.4/` was written by etcd 3.4.23 with `--enable-v2 --snapshot-count 60`. That etcd was killed, and its log was truncated after the
 * last record. `answers.json` holds the responses that it returned just before it was killed.
 */
import { appendFile, cp, mkdir, readdir, readFile, rename, rm, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Database } from '../../../src/disk/database.ts'
import { type EmbeddedServer, startServer } from '../../../src/entry/server.ts'
import { ByteWriter } from '../../../src/store/bytes.ts'
import { encodeNode, nodeKey } from '../../../src/store/saving/rows.ts'
import { makeFile } from '../../../src/store/tree/node.ts'
import { scratchDir } from '../../support/scratch.ts'

const RECORDED = join(import.meta.dirname, 'etcd-3.4')
const WAL = 'member/wal/0000000000000000-0000000000000000.wal'
const OLDER_SNAPSHOT = 'member/snap/0000000000000002-000000000000003d.snap'
const NEWEST_SNAPSHOT = 'member/snap/0000000000000002-000000000000007a.snap'
const ROOT = { Authorization: `Basic ${Buffer.from('root:secret').toString('base64')}` }

async function copyOfData(): Promise<string> {
  const dataDir = join(await scratchDir(), 'data')
  await cp(join(RECORDED, 'member'), join(dataDir, 'member'), { recursive: true })
  return dataDir
}

async function changeByte(file: string): Promise<void> {
  const bytes = await readFile(file)
  bytes[9000] = (bytes[9000] ?? 0) ^ 1
  await writeFile(file, bytes)
}

async function ask(server: EmbeddedServer, path: string, headers: Record<string, string> = ROOT): Promise<Response> {
  return fetch(`${server.url}/v2${path}`, { headers })
}

/** Seconds go by, and muster tells moments by the millisecond. */
function timeless(text: string): unknown {
  const body = text.replace(/,"ttl":\d+/g, '').replace(/(\.\d{3})\d*Z"/g, '$1Z"')
  return JSON.parse(body.replace(/"expiration":"([^"]+)"/g, (_, date: string) => `"expiration":${secondOf(date)}`))
}

/** The last digits are rounded up, which may reach the second. */
function secondOf(date: string): number {
  return Math.floor((Date.parse(date) - 2) / 1000)
}

test("preserves etcd's keys, indexes, expiry times, events, users and roles", async () => {
  const dataDir = await copyOfData()
  const recorded = JSON.parse(await readFile(join(RECORDED, 'answers.json'), 'utf8')) as Record<string, unknown>
  const expected = (name: string): unknown => timeless(JSON.stringify(recorded[name]))
  await using server = await startServer({ dataDir })
  const keys = await ask(server, '/keys/?recursive=true&sorted=true')
  expect(timeless(await keys.text())).toEqual(expected('keys'))
  // One more than etcd's 104: this member publishes where its clients find it, as etcd does at each start.
  expect(keys.headers.get('X-Etcd-Index')).toBe('105')
  expect(keys.headers.get('X-Etcd-Cluster-Id')).toBe('8c2ff40632fd55ca')
  expect(Number(keys.headers.get('X-Raft-Index'))).toBeGreaterThan(124)
  expect(server.memberId).toBe('8ddab73534be950c')
  for (const [name, path] of [
    ['hidden', '/keys/_secret?recursive=true'],
    ['users', '/auth/users'],
    ['roles', '/auth/roles'],
    ['event', '/keys/services?wait=true&recursive=true&waitIndex=40'],
  ] as const) {
    expect(timeless(await (await ask(server, path)).text()), name).toEqual(expected(name))
  }
  // What was to fall due a day after etcd was killed still has that day.
  const lease = (await (await ask(server, '/keys/lease')).json()) as { readonly node: { readonly ttl: number } }
  expect(lease.node.ttl).toBeGreaterThan(86_000)
  const ann = { Authorization: `Basic ${Buffer.from('ann:ann1').toString('base64')}` }
  expect((await ask(server, '/keys/services/web?recursive=true', ann)).status).toBe(200)
  expect((await ask(server, '/keys/config', ann)).status).toBe(401)
})

test("leaves etcd's files unchanged, and keeps writes made after the takeover across a restart", async () => {
  const dataDir = await copyOfData()
  const log = join(dataDir, WAL)
  const before = await readFile(log)
  const first = await startServer({ dataDir })
  const written = await fetch(`${first.url}/v2/keys/services/new?value=1`, { method: 'PUT', headers: ROOT })
  expect(written.status).toBe(201)
  await first.stop()
  expect(await readFile(log)).toEqual(before)
  expect(await readdir(dataDir)).toContain('member')
  await using second = await startServer({ dataDir })
  const answer = (await (await ask(second, '/keys/services/new')).json()) as { readonly node: object }
  expect(answer.node).toEqual({ key: '/services/new', value: '1', modifiedIndex: 106, createdIndex: 106 })
})

test('restarts an interrupted takeover from scratch', async () => {
  const dataDir = await copyOfData()
  // What such a start leaves: rows of the store, and none that say whose they are.
  await mkdir(join(dataDir, 'db'))
  const disk = await Database.open(dataDir)
  const node = makeFile('/stale', 'x', 1, 1, 0, 0)
  const writer = new ByteWriter()
  await disk.load()
  await disk.stage(false).add([[nodeKey(writer, '/stale'), encodeNode(writer, node)]])
  await disk.close()
  await using server = await startServer({ dataDir })
  expect((await ask(server, '/keys/message')).status).toBe(200)
  expect((await ask(server, '/keys/stale')).status).toBe(404)
})

test.each<readonly [string, (dataDir: string) => Promise<void>, RegExp]>([
  [
    'a changed byte in the log',
    async (dataDir) => {
      const bytes = await readFile(join(dataDir, WAL))
      bytes[15_000] = (bytes[15_000] ?? 0) ^ 1
      await writeFile(join(dataDir, WAL), bytes)
    },
    /0000\.wal is damaged at byte \d+: a record does not match its checksum; restore it/,
  ],
  [
    'a damaged snapshot whose entries are no longer in the log',
    async (dataDir) => {
      await changeByte(join(dataDir, NEWEST_SNAPSHOT))
      await rename(join(dataDir, WAL), join(dataDir, 'member/wal/0000000000000001-000000000000007a.wal'))
    },
    /007a\.snap is damaged \(its checksum does not match\); restore it/,
  ],
  ['a missing log', (dataDir) => rm(join(dataDir, WAL)), /wal holds no log that goes on behind the snapshot/],
])('reports %s, and refuses the takeover', async (_, spoil, message) => {
  const dataDir = await copyOfData()
  await spoil(dataDir)
  const starting = startServer({ dataDir })
  await expect(starting).rejects.toMatchObject({ code: 'MUSTER_ETCD_DATA_DAMAGED' })
  await expect(startServer({ dataDir })).rejects.toThrow(message)
})

test.each<readonly [string, (dataDir: string) => Promise<void>]>([
  ['corrupted in one byte', (dataDir) => changeByte(join(dataDir, NEWEST_SNAPSHOT))],
  ['truncated', (dataDir) => truncate(join(dataDir, NEWEST_SNAPSHOT), 5000)],
  ['empty', (dataDir) => truncate(join(dataDir, NEWEST_SNAPSHOT), 0)],
  [
    'damaged along with all older snapshots',
    async (dataDir) => {
      await truncate(join(dataDir, NEWEST_SNAPSHOT), 5000)
      await truncate(join(dataDir, OLDER_SNAPSHOT), 5000)
    },
  ],
])('loses no data when the newest snapshot is %s but the log is complete', async (_, spoil) => {
  const dataDir = await copyOfData()
  await spoil(dataDir)
  await using sound = await startServer({ dataDir: await copyOfData() })
  await using server = await startServer({ dataDir })
  for (const path of [
    '/keys/?recursive=true&sorted=true',
    '/keys/_secret?recursive=true',
    '/auth/users',
    '/auth/roles',
  ]) {
    const expected = await ask(sound, path)
    const answer = await ask(server, path)
    expect(answer.headers.get('X-Etcd-Index')).toBe(expected.headers.get('X-Etcd-Index'))
    expect(timeless(await answer.text()), path).toEqual(timeless(await expected.text()))
  }
})

test('skips a last record that a crash truncated, as etcd does', async () => {
  const dataDir = await copyOfData()
  const log = join(dataDir, WAL)
  // Behind the last record stand 64 bytes of the room that etcd had made.
  await truncate(log, (await readFile(log)).length - 64 - 20)
  await using server = await startServer({ dataDir })
  expect((await ask(server, '/keys/message')).status).toBe(200)
})

test("refuses to start if etcd wrote to its data after the takeover, until muster's data is removed", async () => {
  const dataDir = await copyOfData()
  await (await startServer({ dataDir })).stop()
  const log = join(dataDir, WAL)
  const bytes = await readFile(log)
  // Touched and equal: a copy of the directory.
  await writeFile(log, bytes)
  await (await startServer({ dataDir })).stop()
  const note = join(dataDir, 'taken-over.json')
  const { index, ...rest } = JSON.parse(await readFile(note, 'utf8')) as { readonly index: number }
  // As if one more entry had come since.
  await writeFile(note, JSON.stringify({ ...rest, index: index - 1 }))
  await appendFile(log, Buffer.alloc(8))
  await expect(startServer({ dataDir })).rejects.toThrow(/etcd has written to its data since muster took them over/)
  for (const name of ['db', 'cluster.json', 'taken-over.json']) await rm(join(dataDir, name), { recursive: true })
  await using server = await startServer({ dataDir })
  expect((await ask(server, '/keys/message')).status).toBe(200)
})

test("does not fall back to etcd's older data if muster's database is lost after the takeover", async () => {
  const dataDir = await copyOfData()
  await (await startServer({ dataDir })).stop()
  await rm(join(dataDir, 'db'), { recursive: true })
  await expect(startServer({ dataDir })).rejects.toMatchObject({ code: 'MUSTER_ALREADY_BOOTSTRAPPED' })
})
