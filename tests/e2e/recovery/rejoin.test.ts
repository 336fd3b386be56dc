/** Tests that no data is lost or destroyed when a member returns with an empty disk, from a backup, or at another address. */
import { cp, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Child, NODE } from '../../support/child.ts'
import { planThree, REJOIN, type Three, wipe } from '../../support/comebacks.ts'
import { MUSTER } from '../../support/commands.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import type { MemberProcess } from '../../support/member-process.ts'

async function muster({ url }: MemberProcess, ...args: string[]): Promise<string> {
  const child = new Child(NODE, [MUSTER, '--endpoints', url, ...args])
  expect((await child.exited).code, child.stderr).toBe(0)
  return child.stdout
}

const peerUrl = ({ spec }: MemberProcess): string => `http://127.0.0.1:${spec.peerPort}`

test('a wiped member that starts first does not help elect a lagging member, so no write is lost', async () => {
  const { members, start, put, has, listed } = await planThree({ args: [REJOIN] })
  const [a, b, c] = members
  await start()
  const before = await listed(a)
  await c.terminate()
  await put(a, '/precious')
  await Promise.all([wipe(a), b.kill()])
  a.spawn()
  await a.child.untilOutput(/once all initial members have answered/)
  c.spawn()
  await a.child.untilOutput(/waits to rejoin .*not a majority/)
  b.spawn()
  await Promise.all(members.map((member) => member.untilReady()))
  for (const member of members) expect(await has(member, '/precious'), member.name).toBe(true)
  expect((await listed(b)).map(({ id }) => id)).not.toContain(before.find(({ name }) => name === 'a')?.id)
})

test('two wiped members with rejoin found no cluster, and join the one that the survivor forces', async () => {
  const { members, again, start, put, has } = await planThree({ args: [REJOIN] })
  const [a, b, c] = members
  await start()
  await put(a, '/only-copy')
  await a.terminate()
  await Promise.all([wipe(b), wipe(c)])
  for (const member of [b, c]) member.spawn()
  for (const member of [b, c]) await member.child.untilOutput(/once all initial members .*has no cluster yet either/)
  const alone = again(a, { args: ['--force-new-cluster'] })
  await alone.start()
  for (const member of [b, c]) {
    // The waiting member may be asked first, and the cluster refuses the second addition for some seconds.
    const endpoints = ['--endpoints', `${member.url},${alone.url}`, '--no-sync']
    await muster(alone, ...endpoints, 'member', 'add', '--wait', '1m', member.name, peerUrl(member))
    await member.untilReady()
    expect(await has(member, '/only-copy')).toBe(true)
  }
})

test('with rejoin, a member that is not in --initial-cluster waits until it is added', async () => {
  const { members, again, put, has } = await planThree()
  const [a, b] = members.map((member) => again(member, { initialCluster: `a=${peerUrl(members[0])}`, args: [REJOIN] }))
  await a.start()
  await put(a, '/old')
  b.spawn()
  await b.child.untilOutput(/add one with muster member add/)
  await muster(a, 'member', 'add', 'b', peerUrl(b))
  await b.untilReady()
  expect(await has(b, '/old')).toBe(true)
})

test('with rejoin, a misspelt name is still an error', async () => {
  const { members, again } = await planThree({ args: [REJOIN] })
  const misspelt = again(members[0], { name: 'A' })
  misspelt.spawn()
  expect((await misspelt.child.exited).code).toBe(1)
  expect(misspelt.output).toContain('MUSTER_NAME_NOT_IN_CLUSTER')
})

test('a surviving member refuses the new cluster that two wiped members bootstrap, and its data can be recovered', async () => {
  const { cluster, members, again, start, put, has } = await planThree({ args: ['--snapshot-count=10'] })
  const [a, b, c] = members
  await start()
  await put(a, '/only-copy')
  await Promise.all(members.map((member) => member.terminate()))
  await Promise.all([wipe(b), wipe(c)])
  await Promise.all([b.start(), c.start()])
  for (let write = 0; write < 60; write++) await put(b, '/beat')
  a.spawn()
  await a.child.untilOutput(/holds the data of another cluster, which was founded with the same flags/)
  await eventually('the warning of the others', async () => {
    const health = (await cluster.client.json(b.url, '/health')) as { reason?: string }
    return health.reason === 'WARNING MUSTER_FOREIGN_DATA'
  })
  await Promise.all(members.map((member) => member.kill()))
  const alone = again(a, { args: ['--force-new-cluster'] })
  await alone.start()
  expect([await has(alone, '/only-copy'), await has(alone, '/beat')]).toEqual([true, false])
})

test.each([
  ['its database', 'db'],
  ['its directory', '.'],
])('a member that lost %s and was then removed cannot rejoin on any restart', async (_, gone) => {
  const { members, start, listed } = await planThree({ args: [REJOIN] })
  const [a, , c] = members
  await start()
  const id = (await listed(a)).find(({ name }) => name === 'c')?.id ?? ''
  await c.terminate()
  await rm(join(c.spec.dataDir, gone), { recursive: true })
  await muster(a, 'member', 'remove', '--wait', '1m', id)
  for (let starts = 0; starts < 3; starts++) {
    c.spawn()
    expect((await c.child.exited).code).toBe(1)
    expect(c.child.stderr).toMatch(/MUSTER_MEMBER_REMOVED/)
  }
  expect(await listed(a)).toHaveLength(2)
})

test('in a restored cluster, a wiped member can rejoin, but a member restored again on its own is rejected', async () => {
  const { cluster, members, start, put, has } = await planThree({ args: [REJOIN] })
  const [a, , c] = members
  await start()
  await put(a, '/saved')
  const file = join(cluster.folder, 'backup.snap')
  await muster(a, 'snapshot', 'save', file)
  const restore = async (member: MemberProcess): Promise<void> => {
    const { name, dataDir, initialCluster = '' } = member.spec
    await wipe(member)
    const where = ['--initial-advertise-peer-urls', peerUrl(member), '--initial-cluster', initialCluster]
    await muster(member, 'snapshot', 'restore', file, '--name', name, '--data-dir', dataDir, ...where)
  }
  await Promise.all(members.map(restore))
  await start()
  await put(a, '/later')

  await restore(c)
  c.spawn()
  expect((await c.child.exited).code).toBe(1)
  expect(c.child.stderr).toMatch(/MUSTER_RESTORED_ALONE/)
  await wipe(c)
  await c.start()
  expect([await has(c, '/saved'), await has(c, '/later')]).toEqual([true, true])
})

test('an initial member that starts late keeps the id derived from its flags', async () => {
  const { members, listed, put, has } = await planThree()
  const [a, b, c] = members
  await Promise.all([a.start(), b.start()])
  await put(a, '/early')
  const ids = (await listed(a)).map(({ id }) => id)
  await c.start()
  expect(await has(c, '/early')).toBe(true)
  expect((await listed(c)).map(({ id }) => id)).toEqual(ids)
})

test('a member restarted at a new peer URL serves requests and logs the command that updates the member list', async () => {
  const { members, again, start, put, listed } = await planThree()
  const [a, , c] = members
  await start()
  await c.terminate()
  const moved = again(c, { peerPort: await freePort() })
  await moved.start()
  await put(moved, '/k')
  const [, command = ''] = /lists this member at .* run: muster (member update \S+ \S+)/.exec(moved.output) ?? []
  expect(moved.output).toContain(peerUrl(c))
  await muster(a, ...command.split(' '))
  expect((await listed(a)).find(({ name }) => name === 'c')?.peerURLs).toEqual([peerUrl(moved)])
})

test('all members can move to new peer URLs at once, following docs/members.md', async () => {
  const { cluster, members, again, start, put, has, listed } = await planThree()
  await start()
  await put(members[0], '/k')
  await Promise.all(members.map((member) => member.terminate()))
  const ports = [await freePort(), await freePort(), await freePort()]
  const initialCluster = members.map(({ name }, at) => `${name}=http://127.0.0.1:${ports[at]}`).join(',')
  const moved = members.map((member, at) => again(member, { peerPort: ports[at] ?? 0, initialCluster })) as Three
  await cluster.start()
  const [a] = moved
  expect(await has(a, '/k')).toBe(true)
  for (const { id, name } of await listed(a)) {
    await muster(a, 'member', 'update', id, peerUrl(moved.find((member) => member.name === name) ?? a))
  }
  expect((await listed(a)).flatMap(({ peerURLs }) => peerURLs).sort()).toEqual(moved.map(peerUrl).sort())
})

test('a member restarted without a quorum reports its Raft index and allows a local snapshot, but serves no keys', async () => {
  const { cluster, members, start, put } = await planThree()
  const [a] = members
  await start()
  await put(a, '/kept')
  const before = (await cluster.client.json(a.url, '/muster/v1/status')) as { raftIndex: number; member: object }
  await a.terminate()
  await Promise.all(cluster.running.map((member) => member.kill()))
  a.spawn()
  // A slow start opens the port earlier, while it still loads and knows no index.
  const status = await eventually('a status with its index', async () => {
    const answer = await fetch(`${a.url}/muster/v1/status`)
    return (await answer.clone().text()).includes('"raftIndex"') && answer
  })
  expect(status.status).toBe(503)
  const { raftIndex, member } = (await status.json()) as typeof before
  expect(raftIndex).toBeGreaterThanOrEqual(before.raftIndex)
  expect(member).toEqual(before.member)
  expect((await fetch(`${a.url}/v2/keys/kept`)).status).toBe(500)
  const file = join(cluster.folder, 'last.snap')
  await muster(a, 'snapshot', 'save', '--local', file)
  expect(await muster(a, 'snapshot', 'show', file, '/')).toContain('/kept')
})

test('--force-new-cluster skips lost indexes, stops wiped members from bootstrapping, and is ignored if left set', async () => {
  const { cluster, members, again, start, put, has, listed } = await planThree({
    args: ['--strict-reconfig-check=false'],
  })
  const [first, b, c] = members
  const { client } = cluster
  await start()
  const kept = (await client.put(first.url, '/precious', { value: 'v' })).etcdIndex
  await first.terminate()
  await put(b, '/lost')
  const seen = (await client.get(b.url, '/lost')).etcdIndex
  await Promise.all([wipe(b), wipe(c)])
  const a = again(first, { args: [...first.spec.args, '--force-new-cluster'] })
  await a.start()
  expect((await client.get(a.url, '/precious', { wait: true, waitIndex: kept })).status).toBeLessThan(300)
  expect((await client.get(a.url, '/lost', { wait: true, waitIndex: seen + 1 })).body.errorCode).toBe(401)
  expect((await client.put(a.url, '/new', { value: 'v' })).etcdIndex).toBeGreaterThan(seen + 1_000_000)

  for (const member of [b, c]) member.spawn()
  for (const member of [b, c]) await member.child.untilOutput(/founds no empty cluster/)
  await a.terminate()
  for (const member of [b, c]) await member.child.untilOutput(new RegExp(`listens at ${peerUrl(a)}.*founds no empty`))
  await a.start()
  for (const member of [b, c]) {
    await muster(a, 'member', 'add', member.name, peerUrl(member))
    await member.untilReady()
  }
  await a.terminate()
  await a.start()
  expect([(await listed(a)).length, await has(c, '/precious')]).toEqual([3, true])

  const [onPurpose] = await a.child.untilOutput(/--force-new-cluster-from=\w+/)
  await Promise.all(cluster.running.map((member) => member.kill()))
  const alone = again(a, { args: [...a.spec.args, onPurpose] })
  await alone.start()
  expect(await listed(alone)).toHaveLength(1)
})

test('a member started on an old copy of its disk is rejected, even by later leaders, until it rejoins', async () => {
  const { cluster, again, start, put, has } = await planThree()
  await start()
  const leader = await cluster.leader()
  const [back, other] = await cluster.followers()
  const { dataDir } = back.spec
  await back.terminate()
  for (const copy of [1, 2]) await cp(dataDir, `${dataDir}${copy}`, { recursive: true })
  await back.start()
  // The leader has its word for the first write by the time that it forwards the second.
  for (const key of ['/precious', '/more']) await put(back, key)
  for (const copy of [1, 2]) {
    await wipe(back)
    await rename(`${dataDir}${copy}`, dataDir)
    await expect(back.start()).rejects.toThrow(/lacks writes that it has acknowledged.*--damaged-data=rejoin/)
    await other.child.untilOutput(/came back without the log/)
    await Promise.all([leader.terminate(), other.terminate()])
    await Promise.all([leader.start(), other.start()])
  }
  const rejoined = again(back, { args: [REJOIN] })
  await rejoined.start()
  expect(await has(rejoined, '/precious')).toBe(true)
})
