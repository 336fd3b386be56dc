/** Tests that expired instances are registered again in one transaction, which never overwrites another agent's keys. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { Agent } from '../../../src/agents/register/agent.ts'
import { createKeyStore } from '../../../src/agents/register/client-store.ts'
import { resolveService } from '../../../src/agents/register/service.ts'
import { MusterClient } from '../../../src/client/client.ts'
import { ApiError } from '../../../src/client/errors.ts'
import { eventually, NEVER_MS } from '../../support/eventually.ts'
import { startHttp } from '../../support/http-member.ts'

async function start(count, layouts = ['registrator']) {
  const http = await startHttp()
  onTestFinished(() => http.close())
  const member = http.member
  const targets = []
  const hooks = { request: ({ target }) => target.match(/renew$|members/) || targets.push(target) }
  const client = new MusterClient({ endpoints: [`http://127.0.0.1:${http.port}`], hooks })
  onTestFinished(() => client.close())
  const store = createKeyStore(client, NEVER_MS)
  const settings = { layouts, prefix: '/services', domain: 'd', refreshMs: 20, resyncMs: Number.POSITIVE_INFINITY }
  const agent = new Agent({ store, settings, log: SILENT_LOG, shutdownMs: NEVER_MS })
  onTestFinished(() => agent.close(false))
  for (let at = 0; at < count; at++)
    agent.add(resolveService({ name: 'web', id: `i${at}`, host: '10.0.0.1', port: 80 }, 30))
  await agent.untilStored()
  // A renewal that began earlier lacks some of them.
  const renew = vi.spyOn(store, 'renew')
  await eventually('a renewal of all', () => renew.mock.calls.length > 0)
  const below = (node) =>
    [...(node.children?.values() ?? [])].flatMap((one) => [
      `${one.key} ${one.value} ${one.deadlineMs > 0}`,
      ...below(one),
    ])
  const all = () => below(member.store.tree.find('/')).sort()
  const before = all()
  targets.length = 0
  const expire = () => {
    member.elapsedMs += 31_000
    member.expire()
    expect(all()).not.toEqual(before)
  }
  return { agent, client, store, member, targets, all, before, expire }
}

test('restores 40 expired instances with one transaction', async () => {
  const { targets, all, before, expire } = await start(40)
  expire()
  await expect.poll(() => [all(), targets]).toEqual([before, ['/muster/v1/txn']])
})

test('restores the keys of every layout, even into an empty store', async () => {
  const { member, targets, all, before } = await start(2, ['json', 'skydns2', 'backends', 'vulcand', 'traefik1'])
  for (const { key: path } of [...member.store.tree.find('/').children.values()])
    member.apply({ kind: 'delete', path, dir: true, recursive: true })
  await expect.poll(all).toEqual(before)
  expect(targets.filter((target) => /txn|servers|skydns/.test(target))).toEqual(['/muster/v1/txn'])
})

test('a newer registration just before the transaction keeps its id, and the rest are restored together', async () => {
  const { agent, store, member, targets, all, expire } = await start(3)
  const { createAll } = store
  store.createAll = async (keys, ttl, signal) => {
    store.createAll = createAll
    await store.write('/services/web/_meta/i1', '{"host":"h","port":1,"since":"2999-01-01T00:00:00Z"}', ttl, signal)
    return createAll(keys, ttl, signal)
  }
  expire()
  await eventually('it yields', () => agent.status[1].store === 'yielded' && member.store.tree.find('/services/web/i2'))
  expect(all().filter((line) => line.includes('/i1'))).toEqual([expect.stringContaining('2999')])
  expect(targets.filter((target) => /i[02]/.test(target))).toEqual([])
})

test('an instance that is removed during recovery stays deregistered', async () => {
  const { agent, store, member, all, expire } = await start(2)
  const { createAll } = store
  store.createAll = async (keys, ttl, signal) => {
    agent.remove('web/i0')
    // Enough round trips for a removal that does not wait.
    for (let count = 0; count < 10; count++) await store.read('/', signal)
    return createAll(keys, ttl, signal)
  }
  expire()
  await eventually('the recovery', () => member.store.tree.find('/services/web/i1'))
  await expect.poll(() => all().filter((line) => line.includes('/i0'))).toEqual([])
})

test('restores the keys one by one on a server without transactions', async () => {
  const { client, all, before, expire } = await start(2)
  vi.spyOn(client, 'txn').mockRejectedValue(new ApiError(404, 0, 'etcd has no transactions', '', 0))
  expire()
  await expect.poll(all).toEqual(before)
})
