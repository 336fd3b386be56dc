/** Tests that a member rewrites a deleted data directory from memory. If it cannot, it blocks writes, and a snapshot can still be saved. */
import { existsSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { readContents } from '../../../src/disk/backup/contents.ts'
import { startServer } from '../../../src/entry/server.ts'
import { eventually } from '../../support/eventually.ts'
import { fingerprint } from '../../support/random-damage.ts'
import { scratchDir } from '../../support/scratch.ts'
import { sized } from '../../support/search.ts'

async function running(snapshotCount = 16) {
  const dataDir = join(await scratchDir(), 'data')
  const server = await startServer({ dataDir, snapshotCount })
  const client = server.client()
  await Promise.all(Array.from({ length: 300 }, (_, at) => client.set(`/keys/${at}`, 'v')))
  const remove = (part = '') => renameSync(join(dataDir, part), `${dataDir}.removed`)
  const untilAlarm = (why: string) =>
    eventually('the alarm', async () => (await (await fetch(`${server.url}/muster/v1/status`)).text()).includes(why))
  const countAfterRestart = async () => {
    await server.stop()
    await using again = await startServer({ dataDir })
    return (await again.client().get('/keys')).node.nodes.length
  }
  return { dataDir, server, client, remove, untilAlarm, countAfterRestart }
}

test.for(['', 'db/store/wal', ...sized([], ['db/store', 'db/store/keys-1'])])(
  'no write is lost when "./%s" in the data directory is deleted under load',
  async (part) => {
    const { dataDir, client, remove, countAfterRestart } = await running()
    remove(part)
    await Promise.all(Array.from({ length: 600 }, (_, at) => client.set(`/keys/more${at}`, 'v'.repeat(8000))))
    await eventually('the note', () => existsSync(join(dataDir, 'cluster.json')))
    expect(await countAfterRestart()).toBe(900)
  },
)

test('stopping right after the data directory is deleted still saves the data', async () => {
  const { remove, countAfterRestart } = await running()
  remove()
  expect(await countAfterRestart()).toBe(300)
})

test('while the data directory cannot be recreated, writes block and a snapshot contains every key', async () => {
  const { dataDir, server, client, remove, untilAlarm, countAfterRestart } = await running()
  remove()
  writeFileSync(dataDir, 'in the way')
  await untilAlarm('MUSTER_DATA_GONE')
  const writing = client.set('/keys/held', 'v')
  expect((await fetch(`${server.url}/health`)).status).toBe(503)
  writeFileSync(`${dataDir}.snap`, await (await fetch(`${server.url}/muster/v1/snapshot?quorum=false`)).bytes())
  expect((await readContents(`${dataDir}.snap`)).store.tree.find('/keys').children.size).toBe(300)
  rmSync(dataDir)
  await writing
  expect(await countAfterRestart()).toBe(301)
})

test('does not overwrite another data directory that was moved into its place', async () => {
  const { dataDir, server, remove, untilAlarm } = await running(10_000)
  await (await startServer({ dataDir: `${dataDir}.other` })).stop()
  const before = await fingerprint(`${dataDir}.other`)
  remove()
  renameSync(`${dataDir}.other`, dataDir)
  await untilAlarm('it holds other data now')
  await server.stop().catch(() => {})
  expect(await fingerprint(dataDir)).toEqual(before)
})
