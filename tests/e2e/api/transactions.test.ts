/** Transactions and authors in real clusters: beside members of 1.0.0, and after an import. */
import { expect, onTestFinished, test } from 'vitest'
import { MusterClient } from '../../../src/client/client.ts'
import { sets } from '../../support/changes-rig.ts'
import { planThree, REJOIN, wipe } from '../../support/comebacks.ts'
import { MUSTERD } from '../../support/commands.ts'
import { eventually } from '../../support/eventually.ts'
import { shellFor } from '../../support/muster-shell.ts'
import { releasedServer } from '../../support/release.ts'

const ONE = { changes: sets({ '/t/a': '1', '/t/b': '1' }) }

function clientOf({ url }: { readonly url: string }): MusterClient {
  const client = new MusterClient({ endpoints: [url] })
  onTestFinished(() => client.close())
  return client
}

test('they begin when the last member is upgraded, and an old one cannot come back', async () => {
  const { cluster, members, again, start, put } = await planThree({ args: [REJOIN] })
  const [a] = members
  const old = again(members[2], { program: await releasedServer('1.0.0') })
  await start()
  const client = clientOf(a)
  await put(a, '/d/before')
  await client.delete('/d/before')
  await expect(client.txn(ONE)).rejects.toMatchObject({
    code: 600,
    reason: expect.stringContaining('upgrade member "c"'),
  })
  await cluster.untilEqual()

  await old.terminate()
  await expect(client.txn(ONE)).rejects.toMatchObject({
    code: 600,
    reason: expect.stringContaining('start member "c"'),
  })
  const upgraded = again(old, { program: MUSTERD })
  await upgraded.start()
  await eventually('a transaction', () => client.txn(ONE))
  await cluster.untilEqual()
  const { events } = await clientOf(upgraded).history('/', { quorum: true })
  expect(events.map(({ author }) => author)).toEqual(['127.0.0.1', '127.0.0.1', undefined, undefined])

  await wipe(upgraded)
  const back = again(upgraded, old.spec)
  back.spawn()
  await back.child.untilOutput(/protocol version differs/)
  await client.txn(ONE)
})

test('--allow-downgrade on one member keeps the cluster open to 1.0.0', async () => {
  const { cluster, members, again, start, put, has } = await planThree({ args: [REJOIN] })
  const holding = again(members[1], { args: [REJOIN, '--allow-downgrade'] })
  await start()
  await put(holding, '/k')
  await expect(clientOf(members[0]).txn(ONE)).rejects.toThrow('--allow-downgrade')
  await wipe(members[2])
  const old = again(members[2], { program: await releasedServer('1.0.0') })
  await old.start()
  expect(await has(old, '/k')).toBe(true)
  await cluster.untilEqual()
})

test('the way back stays open when that member is removed, until the operator closes it', async () => {
  const { members, again, start } = await planThree()
  const holding = again(members[1], { args: ['--allow-downgrade'] })
  await start()
  await holding.child.untilOutput(/now keeps a downgrade possible/)
  const { member } = await clientOf(holding).status({ endpoint: holding.url })
  const client = clientOf(members[0])
  await eventually('the removal', () => client.members.remove(member.id).then(() => true))
  await holding.child.exited
  await expect(client.txn(ONE)).rejects.toThrow(`muster rm /_muster_allow_downgrade/${member.id}`)
  const renew = async () =>
    (await client.request('POST', '/muster/v1/renew', { body: { keys: ['/a'], ttl: 30 } })).status
  expect(await renew()).toBe(409)
  await client.delete('/_muster_allow_downgrade', { recursive: true })
  await eventually('shared renewals', async () => (await renew()) === 200)
  await members[2].child.untilOutput(/features of release 1.2.0 are enabled/)
})

test('rolling one prefix back with import leaves the history of other keys, and a part of another cluster does too', async () => {
  const [here, there] = [await planThree(), await planThree()]
  await Promise.all([here.start(), there.start()])
  const [client, other] = [clientOf(here.members[0]), clientOf(there.members[0])]
  const { shell } = await shellFor(here.members[0].url)
  const { index } = await client.set('/other', 'x')
  await client.set('/app/a', '1')
  await other.advanceIndex(500_000)
  await other.create('/queue', 'job')
  const script = `
    muster export --prefix /app -o app.jsonl; muster export -o all.jsonl; muster set /app/a 2
    muster import app.jsonl; muster set /app/a 3; muster import all.jsonl
    muster import --from ${there.members[0].url} --prefix /queue --once`
  const run = shell(script)
  expect((await run.exited).code, run.stderr).toBe(0)
  expect((await client.get('/app/a')).value).toBe('1')
  expect((await client.poll('/other', { waitIndex: index })).event?.node.value).toBe('x')
  expect((await client.create('/queue', 'next')).index).toBeGreaterThan(500_001)
})
