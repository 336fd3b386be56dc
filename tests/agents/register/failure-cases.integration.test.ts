/** Tests registration under failures: records of other agents, stale addresses, and the logging of outages. */

import { expect, onTestFinished, test } from 'vitest'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { Agent } from '../../../src/agents/register/agent.ts'
import { createKeyStore } from '../../../src/agents/register/client-store.ts'
import { OutageLog } from '../../../src/agents/register/outage-log.ts'
import { resolveService } from '../../../src/agents/register/service.ts'
import { resolveRegistrationOptions } from '../../../src/catalog/settings.ts'
import { closedError } from '../../../src/client/transport/failures.ts'
import { startServer, testClock } from '../../../src/entry/server.ts'
import { eventually, NEVER_MS } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { startOdd } from '../../support/odd-server.ts'

const RECORD = '/services/web/_meta/a'
const WEB = { name: 'web', id: 'a', host: '127.0.0.1', port: 80, ttl: 600, refresh: 0.1 }
const recordOf = (since, port = 81) => JSON.stringify({ host: WEB.host, port, ttl: 600, since })

async function start() {
  const clock = testClock()
  const server = await startServer({ clock })
  onTestFinished(() => server.stop())
  const client = server.client()
  const isOurs = async () => JSON.parse((await client.get(RECORD)).node.value).port === 80
  return { clock, client, isOurs }
}

test('overwrites an older record of another agent, and a newer one only once it is no longer renewed', async () => {
  const { clock, client, isOurs } = await start()
  await using registered = await client.register(WEB)
  await client.set(RECORD, recordOf('2001-01-01T00:00:00Z'), { ttl: 600 })
  await eventually('our record', isOurs)
  await client.set(RECORD, recordOf('2999-01-01T00:00:00Z'), { ttl: 600 })
  await eventually('giving way', () => registered.status.store === 'yielded')
  expect(await isOurs()).toBe(false)
  await clock.advance(400_000)
  await eventually('our record, before the other expires', isOurs)
})

test.each(['registrator', 'json'])(
  'immediately removes the stale address that an earlier agent left for a dead instance (%s)',
  async (layout) => {
    const { client } = await start()
    const port = await freePort()
    await client.set('/services/web/a', layout === 'json' ? recordOf('2001', port) : `127.0.0.1:${port}`, { ttl: 600 })
    await using _ = await client.register({ ...WEB, port, check: 'tcp', layouts: [layout], resync: 3600 })
    await expect.poll(async () => (await client.request('GET', '/v2/keys/services/web/a')).status).toBe(404)
  },
)

test('each distinct reason for an outage is logged once, with a warning that the keys will expire', () => {
  const lines = []
  const outages = new OutageLog({ warn: ({ reason }, message) => lines.push([reason, message]) })
  for (const reason of ['refused', 'refused', 'expired certificate', 'refused'])
    outages.recordFailure(new Error(reason))
  expect(lines).toEqual(
    ['refused', 'expired certificate'].map((reason) => [reason, expect.stringContaining('expire after their TTL')]),
  )
})

test('an existing address is kept until the first check completes', async () => {
  const { client } = await start()
  const port = Number(new URL((await startOdd(() => {})).url).port)
  await client.set('/services/web/a', `127.0.0.1:${port}`, { ttl: 600 })
  await using registered = await client.register({ ...WEB, port, check: '/', resync: 3600 })
  expect([registered.status.status, (await client.get('/services/web/a')).node.value]).toEqual([
    'critical',
    `127.0.0.1:${port}`,
  ])
})

test('a restarted agent that cannot read its old keys does not write critical before its first check', async () => {
  const { client } = await start()
  const checks = []
  const port = Number(new URL((await startOdd((_, response) => checks.push(response))).url).port)
  const written = []
  const store = {
    ...createKeyStore(client, NEVER_MS),
    read: async (path) => (path === '/services/web/a' ? Promise.reject(closedError(true)) : undefined),
    write: async (_, value) => void written.push(value),
  }
  const agent = new Agent({
    store,
    settings: resolveRegistrationOptions({}),
    log: SILENT_LOG,
    shutdownMs: 1000,
    inheritsHealth: true,
  })
  onTestFinished(() => agent.close(false))
  agent.add(resolveService({ ...WEB, port, check: '/' }, 600))
  const check = await eventually('a check', () => checks[0])
  check.end()
  expect(JSON.parse(await eventually('a record', () => written[0])).status).toBe('passing')
})
