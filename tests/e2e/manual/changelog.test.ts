/** Tests the changelog's instructions for users of 1.2.0 on real members of that release. */
import { expect, test } from 'vitest'
import { initCluster, released, seatOf, stop } from '../../support/init-cluster.ts'
import { commandBlocks } from '../../support/page-blocks.ts'
import { OLD_RELEASES } from '../../support/release.ts'
import { NEW, startReleasedCluster } from '../../support/released-cluster.ts'

const BLOCKS = commandBlocks('CHANGELOG.md').map(({ commands }) => commands)
const NAMES = ['a', 'b', 'c']

/** As the Debian package does when it is installed. */
async function runAlone({ old, start }, name) {
  const { port, peerPort } = await seatOf(name)
  const [url, peerUrl] = [port, peerPort].map((one) => `http://127.0.0.1:${one}`)
  const member = start(`${old.musterd} --data-dir muster-cluster/${name}/data --listen-client-urls ${url} \
    --advertise-client-urls ${url} --listen-peer-urls ${peerUrl} --initial-advertise-peer-urls ${peerUrl}`)
  await member.untilOutput(/^musterd is ready/m)
  await stop(member)
}

test("the changelog's steps detect and merge a split 1.2.0 cluster without losing any key", async () => {
  expect(BLOCKS, 'run the new block here').toHaveLength(6)
  const { old, seats, members, run, refusal, restart, healthy, connect, urlOf } = await startReleasedCluster(
    NAMES,
    runAlone,
    OLD_RELEASES['1.2.0'],
  )
  const [count, save, keep, copy] = BLOCKS.map((block) =>
    block.replace(/10\.0\.0\.(\d):2379/g, (_, number) => `127.0.0.1:${seats[number - 1].port}`),
  )
  const parts = {
    a: { '/config/shop/pool': '1', '/shared': 'of a', '/kind': 'key' },
    b: { '/config/billing/pool': '2', '/shared': 'of b', '/kind/of': 'directory', '/_hidden': '3' },
    c: { '/shared': 'of c' },
  }
  for (const [name, keys] of Object.entries(parts)) {
    const client = connect(undefined, { endpoints: [urlOf(name)], syncMs: 0 })
    for (const [key, value] of Object.entries(keys)) await client.set(key, value)
  }
  expect(await run(count.replace('muster', old.muster))).toBe('1\n1\n1\n')
  expect(await refusal('muster status')).toContain('are different clusters')

  for (const name of NAMES) await restart(name, NEW)
  expect(await refusal('muster status')).toMatch(/are different clusters.*shares no keys or locks/)
  expect(await run(save)).toMatch(/^< .*of a.*^> .*of b/ms)
  await Promise.all([...members.values()].map(stop))
  await run(
    'muster init; for m in a b c; do mv muster-cluster/$m/data $m; muster snapshot restore a.snap --config-file muster-cluster/$m; done',
  )
  await Promise.all(NAMES.map((name) => restart(name, NEW)))
  await healthy()
  await run(`${keep}\n${copy}`)

  expect(await run(count)).toBe('3\n3\n3\n')
  const merged = connect()
  const read = async (key) => (await merged.get(key, { quorum: true })).node.value
  for (const [key, value] of Object.entries(parts.a)) expect(await read(key)).toBe(value)
  for (const name of ['b', 'c'])
    for (const [key, value] of Object.entries(parts[name])) expect(await read(`/split/${name}${key}`)).toBe(value)
  expect(await read('/config/billing/pool')).toBe('2')
})

test("the changelog's steps replace a leaked token while its agent keeps renewing", async () => {
  const { old, admin, run, start, connect } = await startReleasedCluster(['a'], undefined, OLD_RELEASES['1.2.0'])
  await run(`${old.muster} service add shop --out shop.json; cp shop.json exposed.json`)
  const agent = start(`${old.muster} --connection shop.json register shop --id one --host 127.0.0.1 --port 1 --ttl 6`)
  await agent.untilOutput(/announcing/)
  expect(await run(BLOCKS.slice(4).join('\n'))).toContain('127.0.0.1:1')
  await expect(connect('exposed.json').get('/services')).rejects.toMatchObject({ status: 401 })
  const { index } = await admin.get('/')
  await expect.poll(async () => (await admin.get('/services/shop/one')).node.modifiedIndex).toBeGreaterThan(index)
})

test('rerunning init on a 1.2.0 cluster keeps edited options, and status warns that guests have full access', async () => {
  const { run, read, refusal, startMembers } = await initCluster(['a'], await released('muster', OLD_RELEASES['1.2.0']))
  const file = 'muster-cluster/a/musterd.yaml'
  await run(`sed -i 's/hold-mass-expiry: true/hold-mass-expiry: false # ours/; $a max-watchers: 77' ${file}`)
  const [member] = await startMembers()
  await run('muster auth disable; muster init')
  expect(read(file)).toMatch(/hold-mass-expiry: false # ours\n.*max-watchers: 77\n/s)
  await stop(member)
  await startMembers()
  expect(await refusal('muster status')).toContain('guests have all keys')
})
