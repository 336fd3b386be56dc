/** A member returns with an empty or a restored store. Open pages must drop what they knew, and follow the new store. */
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { etcdctlVersion } from '../clients/etcd-servers.ts'
import { openConsole } from '../support/browser.ts'
import { NODE } from '../support/child.ts'
import { startCluster } from '../support/cluster.ts'
import { MUSTER } from '../support/commands.ts'
import { startEtcd } from '../support/etcd.ts'
import { scratchDir, startChild } from '../support/scratch.ts'
import { TcpProxy } from '../support/tcp-proxy.ts'
import { serveConsole } from './proxies-rig.ts'
import { ask } from './users-rig.ts'

async function muster(...words: readonly string[]): Promise<void> {
  const child = startChild(NODE, [MUSTER, ...words])
  expect((await child.exited).code, child.stderr).toBe(0)
}

test.for([
  { name: 'an empty store', restore: undefined, writes: 1 },
  { name: 'an empty store that has passed its old index', restore: undefined, writes: 40 },
  { name: 'a restored store', restore: [], writes: 1 },
  { name: 'a store that was restored without a jump of its index', restore: ['--index-ahead', '0'], writes: 1 },
])('Keys, Services and Live follow $name', async ({ restore, writes }, { onTestFinished }) => {
  const { client, members } = await startCluster({ members: 1 })
  const [member] = members
  const { url, spec } = member
  const snapshot = join(await scratchDir(), 'backup.snap')
  await client.put(url, '/app/colour', { value: 'of the backup' })
  if (restore !== undefined) await muster('--endpoints', url, 'snapshot', 'save', snapshot)
  for (let n = 0; n < 20; n++) await client.put(url, '/services/lost/one', { value: '10.0.0.1:80' })
  await client.put(url, '/app/colour', { value: 'of the old store' })

  let port = spec.clientPort
  const network = await new TcpProxy(() => port).listen()
  onTestFinished(() => network.close())
  const [keys, services, live] = await Promise.all(
    ['#/keys/app/colour', '#/services', '#/live'].map((hash) => openConsole(network.url, hash)),
  )
  await keys.getByText('of the old store').first().waitFor()
  await services.getByRole('link', { name: 'Open lost' }).waitFor()
  await live.getByText('of the old store').waitFor()

  // The pages see the new store only after its first writes.
  port = 0
  await member.kill()
  await rm(spec.dataDir, { recursive: true })
  const peer = [
    '--initial-advertise-peer-urls',
    `http://127.0.0.1:${spec.peerPort}`,
    '--initial-cluster',
    spec.initialCluster,
  ]
  if (restore !== undefined)
    await muster('snapshot', 'restore', snapshot, '--name', spec.name, '--data-dir', spec.dataDir, ...peer, ...restore)
  await member.start()
  await client.put(url, '/app/colour', { value: 'of the new store' })
  for (let n = 0; n < writes; n++) await client.put(url, '/filler', { value: `${n}` })
  port = spec.clientPort
  network.cut()

  await keys.getByText('of the new store').first().waitFor()
  await keys.getByRole('treeitem', { name: 'services' }).waitFor({ state: 'detached' })
  await services.getByRole('link', { name: 'Open lost' }).waitFor({ state: 'detached' })
  await live.getByLabel('Filter by key').fill('colour')
  await live.getByText('The store was emptied or restored here').waitFor()
  await client.put(url, '/app/colour', { value: 'written later' })
  await client.put(url, '/services/found/one', { value: '10.0.0.2:80' })
  await keys.getByText('written later').first().waitFor()
  await services.getByRole('link', { name: 'Open found' }).waitFor()
  await live.getByText('written later').waitFor()
  expect(await live.getByText(/missing|missed/).count()).toBe(0)
})

test.for([1, 40])(
  'Keys, Services and Live notice a store with %i writes that replaces theirs between the first read and the watch',
  async (writes) => {
    const { client, members } = await startCluster({ members: 1 })
    const [member] = members
    const { url } = member
    for (let n = 0; n < 20; n++) await client.put(url, '/services/lost/one', { value: '10.0.0.1:80' })
    const replaced = Promise.withResolvers<void>()
    const openUntilWatch = async (hash: string, probes: number) => {
      const page = await openConsole(url, '#/users')
      const watching = Promise.withResolvers<void>()
      let requests = 0
      await page.route(/\/events\?.*waitIndex/, async (route) => {
        if (++requests > probes) {
          watching.resolve()
          await replaced.promise
        }
        await route.continue()
      })
      await page.evaluate(`location.hash = '${hash}'`)
      await watching.promise
      return page
    }
    // Services and Live first open a stream that only tells them where the history begins.
    const keys = await openUntilWatch('#/keys', 0)
    const services = await openUntilWatch('#/services', 1)
    const live = await openUntilWatch('#/live', 1)
    await keys.getByRole('treeitem', { name: 'services' }).waitFor()
    await services.getByRole('link', { name: 'Open lost' }).waitFor()

    await member.kill()
    await rm(member.spec.dataDir, { recursive: true })
    await member.start()
    for (let n = 0; n < writes; n++) await client.put(url, '/filler', { value: `${n}` })
    replaced.resolve()

    await keys.getByRole('treeitem', { name: 'filler' }).waitFor()
    await keys.getByRole('treeitem', { name: 'services' }).waitFor({ state: 'detached' })
    await services.getByRole('link', { name: 'Open lost' }).waitFor({ state: 'detached' })
    await live.getByLabel('Filter by key').fill('no such key')
    await live.getByText('The store was emptied or restored here').waitFor()
  },
)

test.skipIf(etcdctlVersion() === undefined).for([1, 40])(
  'Keys and Live follow an etcd that returns empty, with the same cluster id and %i new writes',
  async (writes, { onTestFinished }) => {
    const startWith = async (value: string, count: number) => {
      const etcd = await startEtcd({ peerUrl: 'http://etcd.test:2380' })
      onTestFinished(() => etcd.end())
      const put = (key: string, text: string) =>
        ask(`http://127.0.0.1:${etcd.port}`, 'PUT', `/v2/keys${key}`, '', { value: text })
      await put('/colour', value)
      for (let n = 1; n < count; n++) await put('/filler', `${n}`)
      return { port: etcd.port, put }
    }
    const [before, after] = await Promise.all([
      startWith('of the old store', 20),
      startWith('of the new store', writes),
    ])
    let { port } = before
    const network = await new TcpProxy(() => port).listen()
    onTestFinished(() => network.close())
    const url = await serveConsole('--listen', ':0', '--endpoints', network.url)
    const pages = await Promise.all(['#/keys/colour', '#/live'].map((hash) => openConsole(url, hash)))
    const [keys, live] = pages
    await keys.getByText('of the old store').first().waitFor()
    await before.put('/colour', 'last of the old')
    for (const page of pages) await page.getByText('last of the old').first().waitFor()

    port = after.port
    network.cut()
    await keys.getByText('of the new store').first().waitFor()
    await after.put('/colour', 'written later')
    for (const page of pages) await page.getByText('written later').first().waitFor()
    if (writes === 1) await live.getByText('The store was emptied or restored here').waitFor()
  },
)
