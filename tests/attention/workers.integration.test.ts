/** Tests which workers are listed as crashed or vanished, and what a pipeline learns of them. The reports are written by the test. */
import { beforeEach, expect, test } from 'vitest'
import { readCohorts } from '../../src/agents/rollout/version-reader.ts'
import { buildAttentionReport } from '../../src/attention/attention.ts'
import { HOUR_MS } from '../../src/attention/item.ts'
import { findLostGroups } from '../../src/attention/lost-copies.ts'
import { clusterOfFile } from '../support/cluster.ts'
import { patientClientOf } from '../support/odd-server.ts'
import { startRolloutRig } from '../support/rollout-rig.ts'

const cluster = clusterOfFile({ members: 1 })

beforeEach(async () => {
  await fetch(`${cluster().urls[0]}/v2/keys/_rollouts?recursive=true`, { method: 'DELETE' })
})

async function startGroup(group: string) {
  const client = patientClientOf(cluster().urls)
  const version = { id: 'v', index: 1 }
  const state = { paths: [`/${group}`], live: [], round: 1, good: version, target: version }
  await client.set(`/_rollouts/${group}/c/state`, JSON.stringify(state))
  const keyOf = (name: string) => `/_rollouts/${group}/c/copies/id-${name}`
  const report = (name: string, ttl: number, unhealthy?: string) =>
    client.set(keyOf(name), JSON.stringify({ name, runs: 'v', unhealthy }), { ttl })
  const expiry = (name: string) => expect.poll(() => client.peek(keyOf(name))).toBeUndefined()
  const attention = (laterMs = 0) =>
    buildAttentionReport((target, signal) => client.request('GET', target, { signal }), Date.now() + laterMs)
  return {
    client,
    report,
    expiry,
    attention,
    join: (name: string) => report(name, 600),
    stop: (name: string) => client.delete(keyOf(name)),
    lose: (name: string, reason?: string) => report(name, 1, reason).then(() => expiry(name)),
    listed: async (laterMs = 0) =>
      (await attention(laterMs)).items.map(({ severity, text }) => `${severity}: ${text}`).join('\n'),
  }
}

test('lists a worker that has lost a copy for an hour, and one that has lost all until it is retired', async () => {
  const { client, join, lose, listed, attention } = await startGroup('jobs')
  await Promise.all([join('a'), join('b')])
  await lose('a')
  expect(await listed()).toMatch(/^warning: Worker jobs has lost 1 copy in the last hour. a expired .* was killed/)
  expect(await listed(2 * HOUR_MS)).toBe('')
  await lose('b', 'status 7')
  expect(await listed(2 * HOUR_MS)).toBe(
    'critical: Worker jobs is down: no copy is left. b crashed 2 hours ago: status 7',
  )
  const { command } = (await attention()).items[0].steps[1]
  expect(command.join(' ')).toBe('muster rm --recursive /_rollouts/jobs')
  await client.delete(command[3], { recursive: true })
  expect(await listed()).toBe('')
})

test('does not list a copy that was replaced, even before its report expired, or one that stopped gracefully', async () => {
  const { join, report, expiry, stop, listed } = await startGroup('replaced')
  await report('old', 2)
  await join('new')
  await expiry('old')
  expect(await listed()).toBe('')
  await stop('new')
  expect(await listed()).toBe('')
})

test('lists a crash loop even while a copy runs', async () => {
  const { join, lose, listed } = await startGroup('loop')
  await Promise.all(['a', 'b', 'c'].map((name) => lose(name, 'status 7')))
  await join('d')
  expect(await listed()).toMatch(/^warning: Worker loop has crashed at least 3 times/)
})

test('leaves a service to the check of services, even after it has been removed', async () => {
  const { client, lose, listed } = await startGroup('prod.shop')
  await client.set('/services/prod/shop/a', '10.0.0.1:80')
  await lose('a')
  expect(await listed()).toBe('')
  await client.delete('/services/prod/shop', { recursive: true })
  expect(await listed()).toBe('')
})

test('finds a worker whose loss is older than the recent events of all groups', async () => {
  const { client, lose, listed } = await startGroup('old')
  await lose('a')
  const change = { action: 'set', key: '/_rollouts/busy/c/seen', value: '1', ttl: 600 }
  await client.txn({ changes: Array.from({ length: 2000 }, () => change) })
  expect(await listed()).toMatch(/^critical: Worker old is down/)
})

test('apply --wait exits with 5 while the copies are lost, and with 0 after a graceful stop', async () => {
  const { join, lose, stop } = await startGroup('cut')
  const rig = await startRolloutRig(cluster(), 'cut')
  await lose('a')
  expect(await rig.apply('one', '--wait')).toMatch(/no copy of cut is left to take it. a expired .*exit 5$/s)
  expect(await rig.muster('apply', 'app.yaml', '--prefix', '/elsewhere', '--wait')).toMatch(/No copy is.*exit 0$/s)
  await join('b')
  await stop('b')
  expect(await rig.apply('two', '--wait')).toMatch(/No copy is listening.*exit 0$/s)
})

test('a pipeline ignores a lost group whose last copy followed other keys', async () => {
  const { client, lose } = await startGroup('moved')
  await client.set('/_rollouts/moved/old/state', '{}')
  await lose('a')
  const cohorts = await readCohorts(client, 'moved')
  const lostIn = async (name: string) =>
    (await findLostGroups(client, cohorts, ({ directory }) => directory.endsWith(name))).size
  expect([await lostIn('/c'), await lostIn('/old')]).toEqual([1, 0])
})
