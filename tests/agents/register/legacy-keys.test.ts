/** Keys of releases up to 0.1.0, which tidied names: kept up for one TTL beside the right ones. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { SILENT } from '../../../src/agents/log.ts'
import { Agent } from '../../../src/agents/register/agent.ts'
import { type ServiceOptions, settleService } from '../../../src/agents/register/service.ts'
import { removeStale } from '../../../src/agents/registrator/stale-entries.ts'
import { makeInstance, renderRecord } from '../../../src/catalog/record.ts'
import { type RegistrationSettings, settleAnnouncing } from '../../../src/catalog/settings.ts'
import { FakeKeyStore } from '../../support/fake-key-store.ts'

const never = new AbortController().signal
const SHOP = { name: 'Shop', id: 'h1:web:80', host: '10.0.0.5', port: 80, agent: 'h1' }
const RIGHT = ['/services/Shop/_meta/h1:web:80', '/services/Shop/h1:web:80']
const TIDY = ['/services/shop/_meta/h1:web:80', '/services/shop/h1:web:80']

function rig(legacyLayout?: NonNullable<RegistrationSettings['legacyLayout']>, prefix = '/services') {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  onTestFinished(() => void vi.useRealTimers())
  const store = new FakeKeyStore()
  store.expires = true
  const settings = { ...settleAnnouncing({ prefix }), ...(legacyLayout === undefined ? {} : { legacyLayout }) }
  const agent = new Agent({ store, settings, log: SILENT, shutdownMs: 1_000 })
  onTestFinished(async () => void (await agent.close(false)))
  const pass = async (seconds: number): Promise<void> => {
    for (let step = 0; step < seconds * 2; step++) {
      await vi.advanceTimersByTimeAsync(500)
      for (let turn = 0; turn < 5; turn++) await new Promise((done) => setImmediate(done))
    }
  }
  const clean = () => removeStale({ store, prefix, hostName: 'h1', agent, log: SILENT }, never)
  return { store, agent, pass, clean, paths: () => [...store.keys.keys()].sort() }
}

/** Announces as an earlier release did. */
function leave(store: FakeKeyStore, name: string, directory = `/services/${name}`, agent = 'h1'): void {
  const record = makeInstance({ ...SHOP, name, agent, ttl: 30 })
  store.keys.set(`${directory}/_meta/${SHOP.id}`, renderRecord(record))
  store.keys.set(`${directory}/${SHOP.id}`, '10.0.0.5:80')
}

const service = (more: Partial<ServiceOptions> = {}) => settleService({ ...SHOP, ...more }, 30, 'h1')

test('where they are there both live, and after one TTL only the right ones', async () => {
  const { store, agent, pass, clean, paths } = rig()
  leave(store, 'shop')
  agent.add(service())
  // Whoever cleans up before it has looked must not take them for stale.
  expect(await clean()).toBe(0)
  await pass(25)
  expect(paths()).toEqual([...RIGHT, ...TIDY].sort())
  expect(store.expired).toEqual([])
  expect(await clean()).toBe(0)
  await pass(10)
  expect(paths()).toEqual(RIGHT)
  await pass(60)
  expect(paths()).toEqual(RIGHT)
})

test('they go with the instance', async () => {
  const { store, agent, pass, paths } = rig()
  leave(store, 'shop')
  agent.add(service())
  await pass(5)
  agent.remove('Shop/h1:web:80')
  await pass(1)
  expect(paths()).toEqual([])
})

test('where they are not there they are not written', async () => {
  const { store, agent, pass } = rig()
  agent.add(service())
  await pass(1)
  expect(store.writes).toEqual(RIGHT.map((path) => `write ${path}`))
})

test("another service's are left alone", async () => {
  const { store, agent, pass } = rig()
  leave(store, 'shop', undefined, 'h2')
  agent.add(service())
  await pass(1)
  agent.add(service({ name: 'api' }))
  agent.add(service({ name: 'API', port: 81 }))
  await pass(40)
  expect(store.writes.filter((call) => /shop|write .*api.*:81/.test(call))).toEqual([])
  expect(store.keys.get('/services/api/h1:web:80')).toBe('10.0.0.5:80')
})

test('those of a registry without a path stood in /services, and stand at the root', async () => {
  const { store, agent, pass, clean, paths } = rig({ prefix: '/services' }, '/')
  leave(store, 'web')
  store.keys.set('/config/h1:app:80', 'not an address')
  agent.add(service({ name: 'web' }))
  await pass(5)
  expect(await clean()).toBe(0)
  const right = ['/web/_meta/h1:web:80', '/web/h1:web:80']
  expect(paths()).toEqual(
    [...right, '/services/web/_meta/h1:web:80', '/services/web/h1:web:80', '/config/h1:app:80'].sort(),
  )
  await pass(40)
  expect(paths()).toEqual([...right, '/config/h1:app:80'].sort())
})

test('what another registrator of this host announces in a directory below is not taken for stale', async () => {
  const { store, clean, paths } = rig()
  leave(store, 'web', '/services/blue/web')
  leave(store, 'isc/varnish', '/services/isc/varnish')
  store.keys.set('/services/green/web/h1:web:80', '10.0.0.5:80')
  expect(await clean()).toBe(1)
  expect(paths().filter((path) => path.includes('varnish'))).toEqual([])
  expect(paths()).toHaveLength(3)
})
