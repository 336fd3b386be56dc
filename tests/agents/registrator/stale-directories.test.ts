/** Tests which entries in nested directories a registrator treats as its own. */
import { expect, onTestFinished, test } from 'vitest'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { Agent } from '../../../src/agents/register/agent.ts'
import { removeStale } from '../../../src/agents/registrator/stale-entries.ts'
import { makeInstance, renderRecord } from '../../../src/catalog/record.ts'
import { resolveRegistrationOptions } from '../../../src/catalog/settings.ts'
import { FakeKeyStore } from '../../support/fake-key-store.ts'

const ID = 'h1:web:80'

test('entries of another registrator on this host under a nested prefix are not removed as stale', async () => {
  const store = new FakeKeyStore()
  const agent = new Agent({
    store,
    settings: resolveRegistrationOptions({ prefix: '/services' }),
    log: SILENT_LOG,
    shutdownMs: 1_000,
  })
  onTestFinished(async () => void (await agent.close(false)))
  for (const [name, directory] of Object.entries({
    web: '/services/blue/web',
    'isc/varnish': '/services/isc/varnish',
  })) {
    const record = makeInstance({ name, id: ID, host: '10.0.0.5', port: 80, agent: 'h1', ttl: 30 })
    store.keys.set(`${directory}/_meta/${ID}`, renderRecord(record))
    store.keys.set(`${directory}/${ID}`, '10.0.0.5:80')
  }
  store.keys.set(`/services/green/web/${ID}`, '10.0.0.5:80')
  const parts = { store, prefix: '/services', hostName: 'h1', agent, log: SILENT_LOG }
  expect(await removeStale(parts, new AbortController().signal)).toBe(1)
  expect([...store.keys.keys()].sort()).toEqual([
    `/services/blue/web/_meta/${ID}`,
    `/services/blue/web/${ID}`,
    `/services/green/web/${ID}`,
  ])
})
