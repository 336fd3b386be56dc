/** Tests which problems are listed as needing attention, against one member. `console/attention.test.ts` covers the CLI and the browser. */
import { beforeEach, expect, test } from 'vitest'
import type { HttpGet } from '../../src/attention/api-reader.ts'
import { buildAttentionReport, ITEMS_MAX } from '../../src/attention/attention.ts'
import { HOUR_MS, suggestStep } from '../../src/attention/item.ts'
import { SEARCHES_MAX } from '../../src/attention/losses.ts'
import { DAY_MS } from '../../src/platform/expiry.ts'
import { clusterOfFile } from '../support/cluster.ts'
import { patientClientOf } from '../support/odd-server.ts'
import { startRunRig } from '../support/run-rig.ts'

const cluster = clusterOfFile({ members: 1, args: ['--hold-mass-expiry'] })
const connect = () => patientClientOf(cluster().urls)
const get: HttpGet = async (target, signal) => {
  const response = await fetch(cluster().urls[0] + target, { signal })
  return { status: response.status, text: await response.text() }
}
const listed = async (laterMs = 0): Promise<string> => {
  const { items, unchecked } = await buildAttentionReport(get, Date.now() + laterMs)
  return [...items.map(({ severity, text }) => `${severity}: ${text}`), ...unchecked.map(({ text }) => text)].join('\n')
}
const soon = () => expect.poll(() => listed(), { interval: 250 })
const record = (status: string) => JSON.stringify({ host: '10.0.0.1', port: 80, status })

beforeEach(async () => {
  for (const path of ['services', '_rollouts'])
    await fetch(`${cluster().urls[0]}/v2/keys/${path}?recursive=true`, { method: 'DELETE' })
})

test('lists a service that is fully drained, has a failing check, or lost an instance to a killed agent', async () => {
  const { start, run, client, passing } = await startRunRig(cluster(), 'db')
  await run('touch up')
  const agent = start(
    `muster register db --id db-1 --port 1 --ttl 3 --ttl-refresh 1 --check 'cmd:cat up' --check-interval 300ms`,
  )
  await passing(1)
  await run('muster drain db')
  expect(await listed()).toBe('critical: Service db gets no traffic: every instance is drained')
  await client.set('/services/db/db-2', '10.0.0.2:80')
  expect(await listed()).toBe('')
  await run('muster undrain db db-1; rm up')
  await soon().toMatch(/^warning: Service db is degraded: 1 of 2 instances is critical. db-1: exit status 1$/)
  await run('touch up')
  await soon().toBe('')
  agent.kill('SIGKILL')
  await agent.exited
  await soon().toMatch(/^warning: Service db has lost 1 instance in the last hour. db-1 expired less than a minute ago/)
  expect(await listed(2 * HOUR_MS)).toBe('')
  await client.refresh('/services/db/db-2', { ttl: 1 })
  await soon().toContain('is down')
  expect(await listed(3 * DAY_MS)).toMatch(
    /^critical: Service db is down: no instance is left. db-2 expired 3 days ago/,
  )
})

test('lists a crash loop even while the program is running, and clears it after a clean stop', async () => {
  const { copy, passing } = await startRunRig(cluster(), 'loop')
  for (let crashes = 0; crashes < 3; crashes += 1) {
    const { exited, port } = await copy('--id one')
    await passing(1)
    // The report of the last crash stays in its group for a second. A crash loop would stay listed.
    await soon().toBe('')
    await Promise.allSettled([exited, fetch(`http://127.0.0.1:${port}/crash`)])
  }
  const last = await copy('--id one')
  await passing(1)
  await soon().toMatch(/^warning: Service loop has crashed at least 3 times .*status 7$/)
  last.kill('SIGTERM')
  await last.exited
  await soon().toBe('')
})

test('lists a service whose instances stopped renewing and are kept by --hold-mass-expiry', async () => {
  const client = connect()
  // With a third of their TTL left, they are overdue at once.
  const value = JSON.stringify({ host: 'h', port: 80, ttl: 600, since: '2026-01-01T00:00:00Z' })
  for (const id of 'abc') await client.set(`/services/web/${id}`, value, { ttl: 200 })
  await soon().toBe('critical: Service web may be down: 3 instances stopped renewing, and members keep them listed')
})

test('the suggested command that removes a dead service keeps the services nested under it', async () => {
  const { client, run } = await startRunRig(cluster(), 'shop')
  await client.set('/services/shop/db/1', '10.0.0.2:80')
  await client.set('/services/shop/_meta/1', record('passing'), { ttl: 1 })
  await soon().toContain('Service shop is down')
  await run(`${(await buildAttentionReport(get)).items[0]?.steps[1]?.command.join(' ')}`)
  expect(await listed()).toBe('')
  expect(await client.peek('/services/shop/db/1')).toBeDefined()
})

test('lists a rollout as stuck when --min-healthy allows no instance to be updated', async () => {
  const { copy, passing, set, rollout } = await startRunRig(cluster(), 'tight')
  await Promise.all([copy('--min-healthy 2'), copy('--min-healthy 2')])
  await passing(2)
  await rollout(/done/)
  await set('two')
  await soon().toMatch(/^warning: The rollout of tight is stuck: .*waiting for more healthy copies/)
})

test('lists a rollout that is unfinished after an hour, and a group with an unhealthy instance', async () => {
  const client = connect()
  const target = { id: 'b', index: 2, change: { index: 2, time: new Date().toISOString() } }
  await client.set(
    '/_rollouts/w/l/state',
    JSON.stringify({ paths: [], live: [], round: 1, good: { id: 'a', index: 1 }, target }),
  )
  await client.set('/_rollouts/w/l/copies/1', '{"name":"w-1","runs":"a"}')
  expect(await listed()).toBe('')
  expect(await listed(HOUR_MS)).toContain('The rollout of w is not done after 60 minutes')
  await client.set('/_rollouts/w/l/copies/2', '{"name":"w-2","runs":"a","unhealthy":"no queue"}')
  expect(await listed()).toBe('warning: Group w has unhealthy copies (1 of 2). w-2: no queue')
  await client.set('/services/w/_meta/2', record('critical'))
  expect(await listed()).toBe('critical: Service w is down: 1 of 1 instance is critical')
})

test('lists a token from shortly before expiry until a week after, unless a newer token replaces it', async () => {
  const client = connect()
  const add = (ttl?: number) => client.request('POST', '/muster/v1/tokens', { body: { user: 'shop', ttl } })
  await client.request('PUT', '/v2/auth/users/shop', { body: { user: 'shop', password: 'secret' } })
  await add(30 * 86_400)
  expect(await listed(20 * DAY_MS)).toBe('')
  expect(await listed(25 * DAY_MS)).toMatch(/^warning: Token \w+ of shop expires in 5 days$/)
  // One that has expired is no successor.
  await add(3600)
  expect(await listed(33 * DAY_MS)).toMatch(/^critical: Token \w+ of shop expired 3 days ago$/)
  expect(await listed(38 * DAY_MS)).toBe('')
  await add()
  expect(await listed(25 * DAY_MS)).toBe('')
})

test('the problem report has a bounded length and bounded history searches, and lists what it omitted', async () => {
  const client = connect()
  for (let n = 0; n <= ITEMS_MAX; n += 1) await client.set(`/services/a "${n}"/_meta/1`, record('critical'))
  for (let n = 0; n <= SEARCHES_MAX; n += 1) await client.mkdir(`/services/empty-${n}`)
  const { items, omitted, unchecked } = await buildAttentionReport(get)
  expect([items.length, items[0]?.name, omitted]).toEqual([ITEMS_MAX, 'a "0"', 1])
  expect(unchecked).toEqual([{ topic: 'service', text: expect.stringMatching(/^past crashes of \d+ service/) }])
})

test.each<[string, HttpGet]>([
  ['responds with 401', async () => ({ status: 401, text: '' })],
  ['fails', async () => ({ status: 500, text: '' })],
  ['responds with an HTML page', async () => ({ status: 200, text: '<html>' })],
  ['hangs', (_, signal) => new Promise((_, fail) => signal.addEventListener('abort', fail))],
])('reports services, rollouts and tokens as unchecked if the server %s', async (_, odd) => {
  const { unchecked } = await buildAttentionReport(odd)
  expect(unchecked.map(({ topic }) => topic).slice(0, 3)).toEqual(['service', 'rollout', 'token'])
})

test('puts a name that starts with a dash after "--" in a suggested command', () => {
  expect(suggestStep('', 'discover', '--debug', '--all').command).toEqual([
    'muster',
    'discover',
    '--all',
    '--',
    '--debug',
  ])
})

test('warns when the last snapshot is three days old, but not after one day', async () => {
  const { run } = await startRunRig(cluster(), 'backup')
  await run('muster snapshot save backup.snap')
  expect(await listed(DAY_MS)).toBe('')
  expect(await listed(3 * DAY_MS)).toBe('warning: The last snapshot was saved 3 days ago')
})
