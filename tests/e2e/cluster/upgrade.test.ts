/** Tests each upgrade path in docs/upgrade.md, with real members of the earlier releases. */
import { expect, onTestFinished, test } from 'vitest'
import { MusterClient } from '../../../src/client/client.ts'
import { sets } from '../../support/changes-rig.ts'
import { planThree, REJOIN, type Three, wipe } from '../../support/comebacks.ts'
import { MUSTERD } from '../../support/commands.ts'
import { eventually } from '../../support/eventually.ts'
import { keepWriting } from '../../support/keep-writing.ts'
import { OLD_RELEASES, releasedProgram } from '../../support/release.ts'

const NEW = { program: MUSTERD }
const TRANSACTION = { changes: sets({ '/t/a': '1', '/t/b': '1' }) }
const FENCED = /features of release 2.0.0 are enabled/

function clientOf(...members): MusterClient {
  const client = new MusterClient({ endpoints: members.map(({ url }) => url), syncMs: 0 })
  onTestFinished(() => client.close())
  return client
}

/** What leaves a cluster of 1.3.0 at each level, with the proof that it is there. */
const LEVELS = {
  1: (client) => expect(client.txn(TRANSACTION)).rejects.toThrow('--allow-downgrade'),
  2: (client) => eventually('a transaction', () => client.txn(TRANSACTION)),
  3: (client) => eventually('a shared renewal', () => client.renew(['/lease'], { ttl: 600 })),
}

test.for([1, 2, 3].flatMap((level) => ['first', 'last'].map((order) => [level, order] as const)))(
  'no write fails when a 1.3.0 cluster at feature level %i is upgraded with the leader %s',
  async ([level, order]) => {
    const args = level === 1 ? ['--allow-downgrade'] : []
    const { cluster, members, again, start, listed } = await planThree({
      program: await releasedProgram('musterd'),
      args,
    })
    await start()
    const client = clientOf(...members)
    await client.set('/lease', 'v', { ttl: 600 })
    await client.set('/gone/key', 'v')
    await client.delete('/gone/key')
    await LEVELS[level](client)
    const before = await listed(members[0])
    const endWrites = keepWriting(client, '/writes')

    const leader = await cluster.leader()
    const followers = members.filter((member) => member !== leader)
    for (const member of order === 'first' ? [leader, ...followers] : [...followers, leader]) {
      await member.terminate()
      await again(member, NEW).start()
      // The first upgraded member enables these, also at those that still run 1.3.0.
      for (const one of members.map((other) => clientOf(other))) {
        await one.get('/', { quorum: true })
        await one.txn(TRANSACTION)
        expect((await one.renew(['/lease'], { ttl: 600 })).failed).toEqual([])
      }
    }
    await endWrites(3)
    await cluster.untilEqual()
    expect(await listed(members[0])).toEqual(before)
  },
)

test('a wiped member of either release rejoins a mixed-version cluster and receives a snapshot with history', async () => {
  const args = [REJOIN, '--snapshot-count', '100']
  const { cluster, members, again, start } = await planThree({ program: await releasedProgram('musterd'), args })
  const { client } = cluster
  const upgraded = again(members[2], NEW)
  await start()
  const first = await client.put(upgraded.url, '/past', { value: 'p'.repeat(30_000), ttl: 3600 })
  for (let batch = 0; batch < 10; batch += 1) {
    await Promise.all(Array.from({ length: 60 }, (_, at) => client.put(upgraded.url, `/trims/${at}`, { value: 'v' })))
  }
  const replace = async (member, changes = {}) => {
    await wipe(member)
    const next = again(member, changes)
    await next.start()
    await cluster.untilEqual()
    const past = await client.get(next.url, '/past', { wait: true, waitIndex: first.etcdIndex })
    expect(past.body?.node?.value).toBe(first.body?.node?.value)
  }
  await replace(upgraded)
  await replace(members[1], NEW)
  await replace(members[0])
})

test('--allow-downgrade keeps a downgrade to 1.3.0 possible, even after the member that set it is removed', async () => {
  const { members, again, start, has } = await planThree()
  const holding = again(members[1], { args: ['--allow-downgrade'] })
  await start()
  await holding.child.untilOutput(/now keeps a downgrade possible/)
  const client = clientOf(members[0])
  await client.txn(TRANSACTION)
  await client.request('PUT', '/v2/auth/users/ann', { body: { user: 'ann', password: 'pw' } })
  const { member } = await clientOf(holding).status({ endpoint: holding.url })
  await eventually('the removal', () => client.members.remove(member.id).then(() => true))
  await holding.child.exited

  await members[2].terminate()
  const old = again(members[2], { program: await releasedProgram('musterd') })
  await old.start()
  expect(await has(old, '/t/a')).toBe(true)
  await old.terminate()
  await again(old, NEW).start()
  expect(members[0].child.stderr).not.toMatch(FENCED)
  await client.delete('/_muster_allow_downgrade', { recursive: true })
  await members[0].child.untilOutput(FENCED)
})

test.for(['1.0.0', '1.1.0'])(
  'a rolling upgrade from %s is refused, but this release starts on the old data once all members have stopped',
  async (version) => {
    const { cluster, members, again, start, put, has } = await planThree({
      program: await releasedProgram('musterd', OLD_RELEASES[version]),
      args: [REJOIN],
    })
    await start()
    await put(members[0], '/before')
    await members[0].terminate()
    const a = again(members[0], NEW)
    a.spawn()
    await a.child.untilOutput(/runs a release before 1.3.0.*stop all members/)
    await put(members[1], '/meanwhile')

    await Promise.all(members.slice(1).map((member) => member.terminate()))
    await Promise.all([a.untilReady(), ...members.slice(1).map((member) => again(member, NEW).start())])
    for (const key of ['/before', '/meanwhile']) expect(await has(a, key), key).toBe(true)
    await clientOf(a).txn(TRANSACTION)

    // The disks have ids by now, so an emptied one does not count for a majority.
    const [, b, c] = cluster.members as Three
    await c.terminate()
    await put(a, '/precious')
    await Promise.all([wipe(a), b.kill()])
    a.spawn()
    c.spawn()
    await a.child.untilOutput(/waits to rejoin .*not a majority/)
    b.spawn()
    await Promise.all([a, b, c].map((member) => member.untilReady()))
    for (const member of [a, b, c]) expect(await has(member, '/precious'), member.name).toBe(true)
  },
)
