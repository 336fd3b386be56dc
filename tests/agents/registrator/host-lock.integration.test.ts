/** Tests the lock that allows one registrator per host name, and the cleanup of keys that an earlier registrator left behind. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { type AgentLog, SILENT_LOG } from '../../../src/agents/log.ts'
import { Agent } from '../../../src/agents/register/agent.ts'
import type { KeyStore } from '../../../src/agents/register/ports.ts'
import { resolveService } from '../../../src/agents/register/service.ts'
import { HostLock } from '../../../src/agents/registrator/host-lock.ts'
import { removeStale } from '../../../src/agents/registrator/stale-entries.ts'
import { makeInstance, renderRecord } from '../../../src/catalog/record.ts'
import { resolveRegistrationOptions } from '../../../src/catalog/settings.ts'
import { ClientError } from '../../../src/client/errors.ts'
import { eventually } from '../../support/eventually.ts'
import { FakeKeyStore } from '../../support/fake-key-store.ts'

const never = new AbortController().signal
const AWAY = new ClientError('MUSTER_CLIENT_UNREACHABLE', 'away', { definite: true, retriable: true })
const KEY = '/services/_agents/h1'

function owner(store: FakeKeyStore, ttl = 1, log: AgentLog = SILENT_LOG): HostLock {
  const hostLock = new HostLock({ store, prefix: '/services', hostName: 'h1', ttl, log })
  onTestFinished(() => hostLock.close())
  return hostLock
}

test('the host lock is acquired, refreshed and released', async () => {
  const store = new FakeKeyStore()
  const hostLock = owner(store)
  await hostLock.acquire(never)
  await eventually('heartbeats', () => store.calls.filter((call) => call === `refresh ${KEY}`).length >= 3)
  store.keys.delete(KEY)
  await eventually('it is back', () => store.keys.has(KEY))
  await hostLock.close()
  expect(store.keys.size).toBe(0)
})

test('a second registrator with the same host name is refused while the first is alive', async () => {
  const store = new FakeKeyStore()
  await owner(store).acquire(never)
  await expect(owner(store).acquire(never)).rejects.toMatchObject({ code: 'MUSTER_REGISTER_DUPLICATE_AGENT' })
})

test('a new registrator waits for the lock of a killed one to expire, then takes over', async () => {
  const store = new FakeKeyStore()
  store.keys.set(KEY, JSON.stringify({ id: 'dead', ttl: 1 }))
  const claimed = owner(store).acquire(never)
  await eventually('it waits', () => store.calls.filter((call) => call === `claim ${KEY}`).length >= 2)
  store.keys.delete(KEY)
  await claimed
  expect(store.keys.get(KEY)).not.toContain('dead')
})

test('claim() waits for an unreachable store until it is aborted', async () => {
  const store = new FakeKeyStore()
  store.goAway()
  const claimed = owner(store).acquire(never)
  await eventually('tries', () => store.calls.length >= 2)
  store.comeBack()
  await claimed
  const over = new AbortController()
  store.goAway()
  const other = owner(store).acquire(over.signal)
  over.abort(new Error('enough'))
  await expect(other).rejects.toThrow('enough')
})

test('an agent that loses its lock logs once, leaves it to the new holder, and reacquires it when free', async () => {
  const store = new FakeKeyStore()
  const lines: string[] = []
  const hostLock = owner(store, 1, { ...SILENT_LOG, warn: (_, line) => void lines.push(line) })
  await hostLock.acquire(never)
  expect(await hostLock.isOurs(never)).toBe(true)
  store.keys.set(KEY, 'another')
  await eventually('it noticed', () => lines.length > 0)
  expect(await hostLock.isOurs(never)).toBe(false)
  store.calls.length = 0
  await eventually('it looks on', () => store.calls.filter((call) => call === `read ${KEY}`).length >= 2)
  expect(store.calls).not.toContain(`refresh ${KEY}`)
  expect(store.keys.get(KEY)).toBe('another')
  store.keys.delete(KEY)
  await eventually('it is back', () => hostLock.isOurs(never))
  expect(lines).toHaveLength(1)
})

test('after a kill -9, the next registrator gets the lock and registers everything before any key expires', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance', 'Date'] })
  onTestFinished(() => void vi.useRealTimers())
  const store = new FakeKeyStore()
  store.expires = true
  const settings = resolveRegistrationOptions({})
  const services = Array.from({ length: 100 }, (_, at) => {
    return resolveService({ name: 'web', id: `h1:${at}`, host: '10.0.0.5', port: 1 + at, agent: 'h1' }, settings.ttl)
  })
  const start = (process: KeyStore) => {
    const agent = new Agent({ store: process, settings, log: SILENT_LOG, shutdownMs: 1_000 })
    onTestFinished(async () => void (await agent.close(false)))
    const hostLock = new HostLock({
      store: process,
      prefix: '/services',
      hostName: 'h1',
      ttl: settings.ttl,
      log: SILENT_LOG,
    })
    onTestFinished(() => hostLock.close())
    const announced = hostLock.acquire(never).then(() => agent.replace(services))
    return { agent, announced }
  }
  const pass = async (seconds: number): Promise<void> => {
    for (let step = 0; step < seconds * 10; step++) {
      await vi.advanceTimersByTimeAsync(100)
      await new Promise((done) => setImmediate(done))
    }
  }
  let isDead = false
  const mortal = new Proxy<KeyStore>(store, {
    get: (target, name) => (isDead ? () => Promise.reject(AWAY) : Reflect.get(target, name)?.bind(target)),
  })
  const first = start(mortal)
  await pass(45)
  expect(store.keys.size).toBe(201)
  isDead = true
  start(store)
  await pass(45)
  // Of the dead one's keys its name alone has expired.
  expect(store.expired).toEqual([KEY])
  expect(store.keys.size).toBe(201)
  await first.announced
})

test("only a registrator's own stale entries are removed", async () => {
  const store = new FakeKeyStore()
  const agent = new Agent({ store, settings: resolveRegistrationOptions({}), log: SILENT_LOG, shutdownMs: 1_000 })
  onTestFinished(async () => void (await agent.close(false)))
  agent.add(resolveService({ name: 'web', id: 'h1:live:80', host: '10.0.0.5', port: 80, agent: 'h1' }, 30))
  await agent.untilStored()
  const record = (id: string, by: string): string =>
    renderRecord(makeInstance({ name: 'web', id, host: '10.0.0.5', port: 1, ttl: 30, agent: by }))
  const put = (id: string, meta: string | undefined, value: string | undefined = '10.0.0.5:1'): void => {
    if (value !== '') store.keys.set(`/services/web/${id}`, value)
    if (meta !== undefined) store.keys.set(`/services/web/_meta/${id}`, meta)
  }
  put('h1:ours:80', record('h1:ours:80', 'h1'))
  put('h1:critical:80', record('h1:critical:80', 'h1'), '')
  put('h1:old:80', undefined)
  put('h1:sidecar:80', record('h1:sidecar:80', ''))
  put('h10:other:80', undefined)
  put('h2:other:80', record('h2:other:80', 'h2'))
  store.keys.set('/services/json/h1:ours:80', record('h1:ours:80', 'h1'))
  store.keys.set('/services/json/h1:sidecar:80', record('h1:sidecar:80', ''))
  const removed = await removeStale({ store, prefix: '/services', hostName: 'h1', agent, log: SILENT_LOG }, never)
  expect(removed).toBe(4)
  expect([...store.keys.keys()].sort()).toEqual([
    '/services/json/h1:sidecar:80',
    '/services/web/_meta/h1:live:80',
    '/services/web/_meta/h1:sidecar:80',
    '/services/web/_meta/h2:other:80',
    '/services/web/h10:other:80',
    '/services/web/h1:live:80',
    '/services/web/h1:sidecar:80',
    '/services/web/h2:other:80',
  ])
})
