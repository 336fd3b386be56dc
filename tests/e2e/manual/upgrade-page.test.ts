/**
 * Verifies docs/upgrade.md: members are restarted one at a time without affecting clients of the other members, and the export allows a
 * rollback. Its instructions for users of 1.2.0 run on real members of that release.
 */
import { expect, test } from 'vitest'
import { initCluster, released, seatOf, stop } from '../../support/init-cluster.ts'
import { startMachines } from '../../support/muster-machines.ts'
import { commandBlocks } from '../../support/page-blocks.ts'
import { OLD_RELEASES } from '../../support/release.ts'
import { NEW, startReleasedCluster } from '../../support/released-cluster.ts'

const BLOCKS = commandBlocks('docs/upgrade.md').map(({ commands }) => commands)
const NAMES = ['a', 'b', 'c']

test('the commands in upgrade.md restart each member without failed writes, and roll back from the export', async () => {
  expect(BLOCKS, 'run the new block here').toHaveLength(8)
  const [before = '', restart = '', back = ''] = BLOCKS
  const [a, b, c, d] = await startMachines(['a', 'b', 'c', 'd'], ['a', 'b', 'c'])
  if (a === undefined || b === undefined || c === undefined || d === undefined) throw new Error('four were planned')
  expect((await fetch(`${a.url}/v2/keys/saved?value=1`, { method: 'PUT' })).status).toBe(201)
  expect(await a.run(before)).toMatch(/^cluster .*, healthy$/m)

  for (const machine of [a, b, c]) {
    const other = machine === c ? a : c
    const restarting = { isOver: false }
    const writes = (async () => {
      const statuses = new Set<number>()
      while (!restarting.isOver) {
        const { status } = await fetch(`${other.url}/v2/keys/k`, {
          method: 'PUT',
          body: new URLSearchParams({ value: 'v' }),
        })
        statuses.add(status)
      }
      return statuses
    })()
    try {
      expect(await machine.run(restart)).toMatch(/^cluster .*, healthy$/m)
    } finally {
      restarting.isOver = true
    }
    expect([...(await writes)].filter((status) => status !== 200 && status !== 201)).toEqual([])
  }

  await d.run('sed -i /INITIAL_CLUSTER/d /etc/default/musterd; systemctl start musterd')
  await a.run(back)
  expect((await fetch(`${d.url}/v2/keys/saved`)).status).toBe(200)
  expect((await fetch(`${d.url}/v2/keys/k`)).status).toBe(404)
})

/** As the Debian package does when it is installed. */
async function runAlone({ old, start }, name) {
  const { port, peerPort } = await seatOf(name)
  const [url, peerUrl] = [port, peerPort].map((one) => `http://127.0.0.1:${one}`)
  const member = start(`${old.musterd} --data-dir muster-cluster/${name}/data --listen-client-urls ${url} \
    --advertise-client-urls ${url} --listen-peer-urls ${peerUrl} --initial-advertise-peer-urls ${peerUrl}`)
  await member.untilOutput(/^musterd is ready/m)
  await stop(member)
}

test('the steps in upgrade.md detect and merge a split 1.2.0 cluster without losing any key', async () => {
  const { old, members, run, refusal, restart, healthy, connect, urlOf } = await startReleasedCluster(
    NAMES,
    runAlone,
    OLD_RELEASES['1.2.0'],
  )
  const [list, save, merge] = BLOCKS.slice(3)
  const forMember = (block, name) =>
    block.replace('https://10.0.0.1:2379', urlOf(name)).replaceAll(/\b[ab]\b(?=\.| &&)/g, name)
  const countMembers = (muster) =>
    run(NAMES.map((name) => `${forMember(list, name).replace('muster', muster)} | wc -l`).join('\n'))
  const parts = {
    a: { '/config/shop/pool': '1', '/shared': 'of a', '/kind': 'key' },
    b: { '/config/billing/pool': '2', '/shared': 'of b', '/kind/of': 'directory', '/_hidden': '3' },
    c: { '/config/search/pool': '4', '/shared': 'of c' },
  }
  for (const [name, keys] of Object.entries(parts)) {
    const client = connect(undefined, { endpoints: [urlOf(name)], syncMs: 0 })
    for (const [key, value] of Object.entries(keys)) await client.set(key, value)
  }
  expect(await countMembers(old.muster)).toBe('1\n1\n1\n')
  expect(await refusal('muster status')).toContain('are different clusters')

  for (const name of NAMES) await restart(name, NEW)
  expect(await refusal('muster status')).toMatch(/are different clusters.*shares no keys or locks/)
  for (const name of NAMES) await run(forMember(save, name))
  expect(await run('diff a.keys b.keys || true')).toMatch(/^< .*of a.*^> .*of b/ms)
  await Promise.all([...members.values()].map(stop))
  await run(
    'for m in a b c; do mv muster-cluster/$m/data $m; muster snapshot restore a.snap --config-file muster-cluster/$m; done',
  )
  await Promise.all(NAMES.map((name) => restart(name, NEW)))
  await healthy()
  await run(merge)
  await run(forMember(merge, 'c').replace('/config/billing', '/config/search'))

  expect(await countMembers(NEW.muster)).toBe('3\n3\n3\n')
  const merged = connect()
  const read = async (key) => (await merged.get(key, { quorum: true })).node.value
  for (const [key, value] of Object.entries(parts.a)) expect(await read(key)).toBe(value)
  for (const name of ['b', 'c'])
    for (const [key, value] of Object.entries(parts[name])) expect(await read(`/split/${name}${key}`)).toBe(value)
  expect(await read('/config/billing/pool')).toBe('2')
})

test('the steps in upgrade.md replace a leaked token while its agent keeps renewing', async () => {
  const { old, admin, run, start, connect } = await startReleasedCluster(['a'], undefined, OLD_RELEASES['1.2.0'])
  await run(`${old.muster} service add shop --out shop.json; cp shop.json exposed.json`)
  const agent = start(`${old.muster} --connection shop.json register shop --id one --host 127.0.0.1 --port 1 --ttl 6`)
  await agent.untilOutput(/announcing/)
  expect(await run(BLOCKS.slice(6).join('\n'))).toContain('127.0.0.1:1')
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
