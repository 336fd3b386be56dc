/** Members of earlier releases and of this one work in one cluster, which is protected once all are new. */

import { writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { NODE } from '../../support/child.ts'
import { planThree, REJOIN, type Three, wipe } from '../../support/comebacks.ts'
import { MUSTERD } from '../../support/commands.ts'
import { eventually } from '../../support/eventually.ts'
import { releasedServer } from '../../support/release.ts'
import { startChild } from '../../support/scratch.ts'

const NEW = { program: MUSTERD }

test('a cluster of 1.0.0 is upgraded one member at a time, and then survives lost disks', async () => {
  const { cluster, members, again, start, put, has, listed } = await planThree({
    program: await releasedServer('1.0.0'),
    args: [REJOIN],
  })
  await start()
  const ids = (await listed(members[0])).map(({ id }) => id)
  for (const member of members) {
    await member.terminate()
    const upgraded = again(member, NEW)
    await upgraded.start()
    await put(upgraded, `/by-${member.name}`)
    await cluster.untilEqual()
  }
  const [a, b, c] = cluster.members as Three
  expect((await listed(a)).map(({ id }) => id)).toEqual(ids)

  await c.terminate()
  await put(a, '/precious')
  await Promise.all([wipe(a), b.kill()])
  a.spawn()
  await a.child.untilOutput(/waits until it can reach a majority/)
  c.spawn()
  await a.child.untilOutput(/waits to rejoin .*not a majority/)
  b.spawn()
  await Promise.all([a, b, c].map((member) => member.untilReady()))
  for (const member of [a, b, c]) expect(await has(member, '/precious'), member.name).toBe(true)

  await Promise.all([wipe(a), wipe(b), c.kill()])
  await Promise.all([a.start(), b.start()])
  c.spawn()
  await c.child.untilOutput(/holds the data of another cluster/)
})

test('where one member is new, it and an old one each get a new place from the others', async () => {
  const { cluster, members, again, start, put, has } = await planThree({
    program: await releasedServer('1.0.0'),
    args: [REJOIN],
  })
  const [a, b] = members
  const c = again(members[2], NEW)
  await start()
  await put(a, '/k')
  for (const member of [c, b]) {
    await wipe(member)
    await member.start()
    expect(await has(member, '/k'), member.name).toBe(true)
  }
  await cluster.untilEqual()
})

test('a member of 1.0.0 joins a new cluster, applies what gives disks their seats, is upgraded and goes back', async () => {
  const { cluster, members, again, start, put, has } = await planThree({ args: [REJOIN] })
  const [a, b] = members
  await Promise.all([a.start(), b.start()])
  const old = again(members[2], { program: await releasedServer('1.0.0') })
  await start()
  await put(old, '/k')
  await wipe(b)
  await b.start()
  await cluster.untilEqual()
  await old.terminate()
  // Without the flag the cluster, all new by now, would turn transactions on and close the way back.
  const upgraded = again(old, { ...NEW, args: [REJOIN, '--allow-downgrade'] })
  await upgraded.start()
  expect(await has(upgraded, '/k')).toBe(true)
  await put(upgraded, '/upgraded')
  await cluster.untilEqual()

  // Its data were migrated. So the way back leads over an empty directory.
  await upgraded.terminate()
  const back = again(upgraded, old.spec)
  back.spawn()
  await back.child.untilOutput(/its data has format 3, this release knows \d; a newer muster wrote it/)
  expect((await back.child.exited).code).not.toBe(0)
  await wipe(back)
  await back.start()
  await put(back, '/back')
  await cluster.untilEqual()
})

test.for(['new', 'old'] as const)('a member that is %s gets a snapshot with history from the others', async (age) => {
  const old = { program: await releasedServer('1.0.0') }
  const [senders, receiver] = age === 'new' ? [old, NEW] : [NEW, old]
  const { cluster, members, again, start, put } = await planThree({ ...senders, args: ['--snapshot-count', '100'] })
  const [a] = members
  const away = again(members[2], receiver)
  const { client } = cluster
  await start()
  await put(a, '/before')
  await away.terminate()
  await put(a, '/alone')
  const first = await client.put(a.url, '/past', { value: 'p'.repeat(30_000), ttl: 3600 })
  await client.delete(a.url, '/before')
  for (let batch = 0; batch < 10; batch += 1) {
    const value = String(batch).repeat(batch % 2 === 0 ? 30_000 : 10)
    await Promise.all(Array.from({ length: 60 }, (_, at) => client.put(a.url, `/trims/${at}`, { value })))
  }

  await away.start()
  await away.child.untilOutput(/installed a snapshot/)
  await put(away, '/after')
  await cluster.untilEqual()
  // What it was sent is on its disk.
  await away.kill()
  await away.start()
  await cluster.untilEqual()
  const past = await client.get(away.url, '/past', { wait: true, waitIndex: first.etcdIndex })
  expect(past.body?.node?.value).toBe(first.body?.node?.value)
  expect(past.body?.node?.modifiedIndex).toBe(first.etcdIndex)
})

test('a member of 1.1.0 applies a hold, and an agent of 1.1.0 ends it by renewing', async () => {
  const program = await releasedServer('1.1.0')
  const { cluster, members, again, start } = await planThree({ args: ['--hold-mass-expiry'] })
  await Promise.all([members[0].start(), members[1].start()])
  const old = again(members[2], { program, args: [] })
  await start()
  const file = `${cluster.folder}/services.json`
  await writeFile(file, JSON.stringify({ services: [1, 2, 3].map((port) => ({ name: 'web', host: 'h', port })) }))
  const words = [program.replace(/d\.ts$/, '.ts'), '--endpoints', old.url, 'register', '--file', file, '--ttl', '9']
  const agent = startChild(NODE, words, { env: { MUSTER_RUNTIME_DIR: `${cluster.folder}/run` } })
  const ttls = async () =>
    (await cluster.client.json(old.url, '/v2/keys/services/web')).node.nodes.map(({ ttl }) =>
      ttl > 9 ? 'held' : 'usual',
    )
  await expect.poll(ttls).toEqual(['usual', 'usual', 'usual'])
  agent.kill('SIGSTOP')
  await expect.poll(ttls).toEqual(['held', 'held', 'held'])
  await cluster.untilEqual()
  expect(await cluster.client.json(old.url, '/v1/health/service/web?passing')).toHaveLength(3)
  agent.kill('SIGCONT')
  await expect.poll(ttls).toEqual(['usual', 'usual', 'usual'])
})

test('a member of 1.1.0 can come back until the first token, which waits for all members', async () => {
  const old = { program: await releasedServer('1.1.0') }
  const { cluster, members, again, start, put } = await planThree()
  const [a] = members
  const post = (path, body) => fetch(`${a.url}/muster/v1/${path}`, { method: 'POST', body: JSON.stringify(body) })
  const addUser = () => post('access', { users: [{ user: 'app', roles: [] }] })
  const refusal = (pattern) => eventually(`${pattern}`, async () => pattern.test(await (await addUser()).text()))
  await start()
  await put(a, '/k')
  await members[2].terminate()
  await refusal(/start member ."c.", or remove it/)
  const c = again(members[2], old)
  await c.start()
  await put(c, '/by-old')
  await refusal(/upgrade member ."c."/)
  await c.terminate()
  const upgraded = again(c, NEW)
  await upgraded.start()
  await eventually('the change', async () => (await addUser()).ok)
  expect((await post('tokens', { user: 'app' })).status).toBe(201)
  await cluster.untilEqual()
})
