/** Tests that drain keys in the store reach both an agent with several services and a self-registering program, on muster and on etcd. */
import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { Agent } from '../../../src/agents/register/agent.ts'
import { createKeyStore } from '../../../src/agents/register/client-store.ts'
import { register } from '../../../src/agents/register/register.ts'
import { resolveService } from '../../../src/agents/register/service.ts'
import { resolveRegistrationOptions } from '../../../src/catalog/settings.ts'
import { ClientError } from '../../../src/client/errors.ts'
import { FakeKeyStore } from '../../support/fake-key-store.ts'
import { describeOnStores } from '../../support/store-servers.ts'

test('a drained instance that turns healthy before its drain key is read does not publish its address', async () => {
  const store = new FakeKeyStore()
  store.keys.set('/services/a/_drain/x', 'why')
  const [answer, read] = [Promise.withResolvers<void>(), store.read.bind(store)]
  store.read = (path) => (path.includes('_drain') ? answer.promise.then(() => read(path)) : read(path))
  const agent = new Agent({ store, settings: resolveRegistrationOptions({}), log: SILENT_LOG, shutdownMs: 5_000 })
  onTestFinished(async () => void (await agent.close(true)))
  const service = resolveService({ name: 'a', id: 'x', host: 'h', port: 1, checkedElsewhere: true }, 30)
  agent.add(service)
  agent.add(service, { status: 'passing', reason: '' })
  // Time enough for a write, which this store makes at once.
  for (let turn = 0; turn < 10; turn += 1) await nextTurn()
  expect(store.writes).toEqual([])
  answer.resolve()
  await agent.untilStored()
  expect(store.writes).toEqual(['write /services/a/_meta/x'])
})

test('a local undrain while the store is unreachable removes the drain key once the store is back', async () => {
  const store = new FakeKeyStore()
  store.keys.set('/services/a/_drain/x', 'why')
  const agent = new Agent({ store, settings: resolveRegistrationOptions({}), log: SILENT_LOG, shutdownMs: 5_000 })
  onTestFinished(async () => void (await agent.close(true)))
  agent.add(resolveService({ name: 'a', id: 'x', host: 'h', port: 1 }, 30))
  await agent.untilStored()
  store.goAway()
  const undrained = agent.drain('a', 'x', false)
  await expect.poll(() => agent.status[0]?.error).toBe('away')
  store.comeBack()
  expect((await undrained).status).toBe('passing')
  expect([...store.keys.keys()]).toEqual(['/services/a/_meta/x', '/services/a/x'])
})

test("a critical instance's address is removed even if the store rejects the update of its record", async () => {
  const store = new FakeKeyStore()
  const agent = new Agent({ store, settings: resolveRegistrationOptions({}), log: SILENT_LOG, shutdownMs: 100 })
  onTestFinished(async () => void (await agent.close(false)))
  const service = resolveService({ name: 'a', id: 'x', host: 'h', port: 1, checkedElsewhere: true }, 30)
  agent.add(service, { status: 'passing', reason: '' })
  await agent.untilStored()
  store.write = () =>
    Promise.reject(new ClientError('MUSTER_CLIENT_UNREACHABLE', 'full', { definite: true, retriable: true }))
  agent.add(service, { status: 'critical', reason: 'down' })
  await expect.poll(() => [...store.keys.keys()]).toEqual(['/services/a/_meta/x'])
})

describeOnStores('a drain in the store', (server) => {
  test('applies to each service of an agent, including one that is added later', async () => {
    const client = server.client()
    const settings = resolveRegistrationOptions({ refresh: 0.2, resync: 0 })
    const follow = client.followTogether.bind(client)
    const agent = new Agent({
      store: createKeyStore(client, 5_000),
      settings,
      log: SILENT_LOG,
      shutdownMs: 5_000,
      followDirectories: follow,
    })
    onTestFinished(async () => void (await agent.close(true)))
    const add = (name: string): void => agent.add(resolveService({ name, id: 'x', host: 'h', port: 1 }, 30))
    const seen = (): string => agent.status.map(({ status, reason }) => `${status} ${reason}`.trim()).join()
    for (const name of ['a', 'b']) add(name)
    await agent.untilStored()
    await client.set('/services/b/_drain/x', 'one')
    await expect.poll(seen).toBe('passing,draining one')
    add('c')
    await agent.untilStored()
    await client.set('/services/c/_drain/x', 'two')
    await client.delete('/services/b/_drain/x')
    await expect.poll(seen).toBe('passing,passing,draining two')
  })

  test("applies from a program's first registration, and is watched under the client's namespace", async () => {
    const client = server.client().namespace('/team')
    await client.set('/services/web/_drain/x', 'why')
    await using registered = await register(client, { name: 'web', id: 'x', host: 'h', port: 1 })
    expect(registered.status.status).toBe('draining')
    await expect(client.get('/services/web/x')).rejects.toMatchObject({ code: 100 })
    await client.delete('/services/web/_drain/x')
    await expect.poll(() => client.get('/services/web/x').then(({ node }) => node.value, String)).toBe('h:1')
  })
})
