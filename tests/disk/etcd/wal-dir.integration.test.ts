/** Tests taking over an etcd that ran with `--wal-dir`, whose log is outside its data directory. */
import { readdir, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { startServer } from '../../../src/entry/server.ts'
import { add, dataDirOf, logOf, request, SELF, version, WAL_NAME } from './written-log.ts'

const ENTRIES = [add(SELF), version('3.4.0'), request('PUT', '/1/key', 'value')]

async function apart(): Promise<{ readonly dataDir: string; readonly walDir: string }> {
  const dataDir = await dataDirOf(ENTRIES)
  const walDir = join(dataDir, '..', 'log')
  await rename(join(dataDir, 'member/wal'), walDir)
  return { dataDir, walDir }
}

async function expectKey(options: Parameters<typeof startServer>[0]): Promise<void> {
  await using server = await startServer(options)
  expect(await (await fetch(`${server.url}/v2/keys/key`)).json()).toMatchObject({ node: { modifiedIndex: 3 } })
}

test('reads the log from --wal-dir, which can be deleted after the takeover', async () => {
  const folders = await apart()
  await expectKey(folders)
  expect(await readdir(folders.walDir)).toEqual([WAL_NAME])
  await rm(folders.walDir, { recursive: true })
  await expectKey(folders)
})

test('a start without --wal-dir fails and suggests the flag, and a later start with it succeeds', async () => {
  const folders = await apart()
  await expect(startServer({ dataDir: folders.dataDir })).rejects.toThrow(/there is no log in .*; set --wal-dir/)
  await expectKey(folders)
})

test('detects that etcd wrote to its log after the takeover, even without --wal-dir', async () => {
  const folders = await apart()
  await expectKey(folders)
  await writeFile(join(folders.walDir, WAL_NAME), logOf([...ENTRIES, request('PUT', '/1/later')]).bytes)
  await expect(startServer({ dataDir: folders.dataDir })).rejects.toThrow(/etcd has written to its data since/)
})

test('finds a log that was moved into the data directory while --wal-dir still names the old path', async () => {
  const dataDir = await dataDirOf(ENTRIES)
  await expectKey({ dataDir, walDir: join(dataDir, '..', 'gone') })
})
