/** Tests that holds and purges work while some members and agents still run 1.3.0. */
import { writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { NEW, startReleasedCluster } from '../../support/released-cluster.ts'

const TTL_S = 9

/** Two members are upgraded, and the leader is not. */
async function startHalfway() {
  const site = await startReleasedCluster()
  await site.healthy()
  await site.run(`${site.old.muster} service add web --out web.json`)
  const [first, second, leader] = await site.leaderLast()
  for (const name of [first, second]) await site.restart(name, NEW)
  const clients = site.seats.map(({ url }) => site.connect(undefined, { endpoints: [url], syncMs: 0 }))
  return { ...site, clients, upgraded: first, leader }
}

test('expiring service instances stay held across a restart of the 1.3.0 leader in a mixed-version cluster', async () => {
  const { old, admin, clients, leader, path, run, start, restart } = await startHalfway()
  const services = [1, 2, 3].map((port) => ({ name: 'web', host: '127.0.0.1', port }))
  writeFileSync(path('services.json'), JSON.stringify({ services }))
  const agent = start(`${old.muster} --connection web.json register --file services.json --ttl ${TTL_S}`)
  const stateOf = ({ ttl }) => (ttl === undefined ? 'permanent' : ttl > TTL_S ? 'held' : 'renewed')
  const allList = async (states) => {
    for (const client of clients)
      await expect
        .poll(async () => (await client.get('/services/web')).node.nodes.map(stateOf).sort().join(' '))
        .toBe(states)
  }
  await allList('renewed renewed renewed')
  agent.kill('SIGSTOP')
  await allList('held held held')
  await restart(leader, old)
  await allList('held held held')
  agent.kill('SIGCONT')
  await allList('renewed renewed renewed')

  agent.kill('SIGSTOP')
  await allList('held held held')
  expect(await run(`${old.muster} discover web --all`)).toContain('unconfirmed')
  await admin.set('/services/web/standby', '127.0.0.1:4')
  await allList('permanent')
  agent.kill('SIGCONT')
  await allList('permanent renewed renewed renewed')
})

test("a purge through an upgraded member removes a secret from a 1.3.0 rollout group's versions on all members", async () => {
  const { old, admin, clients, upgraded, urlOf, run, start } = await startHalfway()
  const key = '/config/web/password'
  const program = `sh -c 'echo "runs with $POOL $PASSWORD;"; exec sleep 600'`
  const startCopy = () =>
    start(`${old.muster} --connection web.json env /config/web --group web --settle 100ms -- ${program}`)
  const rolledOut = async (copies, value) => {
    for (const copy of copies) await copy.untilOutput(new RegExp(`runs with ${value};`))
    await eventually('the rollout', async () => /done/.test(await run('muster rollout status web')))
  }
  const holders = async () => {
    const reads = clients.map(async (client) => [
      await client.get('/_rollout_values', { recursive: true, quorum: true }),
      await client.history('/_rollout_values', { quorum: true }),
      await client.history(key, { quorum: true }),
    ])
    return (await Promise.all(reads)).filter((read) => JSON.stringify(read).includes('leaked')).length
  }
  await admin.set('/config/web/pool', '1')
  await admin.set(key, 'leaked')
  const copy = startCopy()
  await rolledOut([copy], '1 leaked')
  expect(await holders()).toBe(3)

  // The purge comes before the rollout, so the secret is still in the last good version, and in the agent's memory.
  copy.kill('SIGSTOP')
  await admin.delete(key)
  await run(`muster --no-sync --endpoints ${urlOf(upgraded)} purge ${key}`)
  copy.kill('SIGCONT')
  const copies = [copy, startCopy()]
  await rolledOut(copies, '1 ')
  // A rollout removes old versions, which puts their values into the history.
  await admin.set('/config/web/pool', '2')
  await rolledOut(copies, '2 ')
  expect(await holders()).toBe(0)
})
