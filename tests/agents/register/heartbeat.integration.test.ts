/** Tests batched heartbeats: one request renews all instances of an agent, and each registration handles its own anomalies. */
import { expect, onTestFinished, test } from 'vitest'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { Agent } from '../../../src/agents/register/agent.ts'
import { resolveService } from '../../../src/agents/register/service.ts'
import { ApiError, ClientError } from '../../../src/client/errors.ts'
import { eventually } from '../../support/eventually.ts'
import { FakeKeyStore } from '../../support/fake-key-store.ts'

const NOT_FOUND = new ApiError(404, 0, 'no such page', '', 0)
const TIMEOUT = new ClientError('MUSTER_CLIENT_TIMEOUT', 'no answer', { definite: false, retriable: true })

async function start(count, { refusal = undefined, layouts = ['registrator'], resyncMs = 30 } = {}) {
  const store = new FakeKeyStore().renewing()
  store.refusal = (call) => (call.startsWith('renew') ? refusal : undefined)
  const settings = { layouts, prefix: '/services', domain: 'd', refreshMs: 20, resyncMs }
  const agent = new Agent({ store, settings, log: SILENT_LOG, shutdownMs: 1000 })
  onTestFinished(() => agent.close(false))
  for (let at = 0; at < count; at++)
    agent.add(resolveService({ name: 'web', id: `i${at}`, host: '10.0.0.1', port: 80 + at }, 30))
  await agent.untilStored()
  const calls = (name) => store.calls.filter((call) => call.startsWith(name))
  /** All calls from now until there were so many of that name. */
  const during = async (wanted, name) => {
    store.calls.length = 0
    await eventually(`${wanted} times ${name}`, () => calls(name).length >= wanted)
    return [...new Set(store.calls)]
  }
  const states = () => [...new Set(agent.status.map(({ store: state }) => state))]
  return { store, agent, calls, during, states }
}

test('renews 200 instances with one request per heartbeat and no separate resync reads', async () => {
  const { during } = await start(200)
  await during(1, 'renew')
  expect(await during(6, 'renew')).toEqual(['renew 400'])
})

test('splits a renewal into several requests when it exceeds the key limit of one request', async () => {
  const { during } = await start(5001, { resyncMs: Number.POSITIVE_INFINITY })
  await during(2, 'renew')
  expect((await during(4, 'renew')).sort()).toEqual(['renew 10000', 'renew 2'])
})

test.for([
  ['removed', (store) => store.keys.delete('/services/web/i1')],
  ['overwritten', (store) => store.keys.set('/services/web/i1', '10.9.9.9:1')],
  ['made permanent', (store) => store.permanent.add('/services/web/i1')],
])('a key that was %s is repaired without extra requests for the other instances', async ([, harm]) => {
  const { store, calls } = await start(3)
  store.calls.length = 0
  harm(store)
  await eventually(
    'the address',
    () => store.keys.get('/services/web/i1') === '10.0.0.1:81' && store.permanent.size === 0,
  )
  expect(calls('').filter((call) => !/^renew|\/i1$/.test(call))).toEqual([])
})

test('yields to a newer registration with the same id until that registration is gone', async () => {
  const { store, during, states } = await start(1)
  const path = '/services/web/_meta/i0'
  store.keys.set(path, store.keys.get(path).replace(/"since":"\d/, '"since":"3'))
  await eventually('it yields', () => states()[0] === 'yielded')
  expect(await during(3, 'read')).toEqual([`read ${path}`])
  store.keys.delete(path)
  await eventually('it is back', () => states()[0] === 'registered')
  await during(2, 'renew 2')
})

test('an outage shows in the status and causes no requests other than the batched renewal', async () => {
  const { store, during, states } = await start(50)
  await during(2, 'renew')
  store.goAway()
  await eventually('the outage', () => states().join() === 'away')
  expect(await during(10, 'renew')).toEqual(['renew 100'])
  expect(states()).toEqual(['away'])
  store.comeBack()
  await eventually('its end', () => states().join() === 'registered')
})

test.for([
  ['does not support the batch request', NOT_FOUND],
  ['never responds to the batch request', TIMEOUT],
])('refreshes each key separately while the store %s', async ([, refusal]) => {
  const { store, during, states } = await start(2, { refusal })
  expect((await during(20, 'refresh')).filter((call) => call.startsWith('refresh'))).toHaveLength(4)
  expect(states()).toEqual(['registered'])
  store.refusal = () => undefined
  await during(4, 'renew')
  expect(await during(4, 'renew')).toEqual(['renew 4'])

  store.refusal = (call) => (call.startsWith('renew') ? NOT_FOUND : undefined)
  await during(20, 'refresh')
})

test('the shared heartbeat renews directories, and the agent still resyncs the keys in them', async () => {
  const { during } = await start(1, { layouts: ['traefik1'] })
  const calls = await during(8, 'renew')
  expect(calls.filter((call) => !call.startsWith('read'))).toEqual(['renew 1'])
  expect(calls.some((call) => call.endsWith('/url'))).toBe(true)
})

test('an explicit resync reads every key', async () => {
  const { agent, during } = await start(1)
  const reading = during(3, 'read')
  agent.resync()
  expect(await reading).toContain('read /services/web/i0')
})
