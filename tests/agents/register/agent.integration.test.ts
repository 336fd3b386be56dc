/** Tests the agent that registers all services of one process: limits, replacing instances, and the control socket. */
import { chmod, mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises'
import { createServer, request } from 'node:http'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { Agent, INSTANCES_MAX, type RegisterAgentOptions } from '../../../src/agents/register/agent.ts'
import { ControlServer } from '../../../src/agents/register/control.ts'
import { drainViaAgent, fetchAgentReports, resyncAll } from '../../../src/agents/register/control-client.ts'
import { resolveService, type ServiceOptions } from '../../../src/agents/register/service.ts'
import { StatusFile } from '../../../src/agents/register/status-file.ts'
import { serveAgentStatus } from '../../../src/agents/register/status-pages.ts'
import { resolveRegistrationOptions } from '../../../src/catalog/settings.ts'
import { eventually } from '../../support/eventually.ts'
import { FakeKeyStore } from '../../support/fake-key-store.ts'
import { freePort } from '../../support/free-port.ts'
import { RecordedLog } from '../../support/peer-members.ts'
import { scratchDir } from '../../support/scratch.ts'

function rig(options: Partial<RegisterAgentOptions> = {}) {
  const store = new FakeKeyStore()
  const agent = new Agent({
    store,
    settings: resolveRegistrationOptions({}),
    log: SILENT_LOG,
    shutdownMs: 1_000,
    ...options,
  })
  onTestFinished(async () => {
    store.comeBack()
    await agent.close(false)
  })
  return { store, agent }
}

function service(name: string, id: string, more: Partial<ServiceOptions> = {}) {
  return resolveService({ name, id, port: 80, host: '10.0.0.5', ...more }, 30)
}

async function controlled() {
  const { store, agent } = rig()
  const folder = join(await scratchDir(), 'run')
  const control = await ControlServer.open(folder, agent, SILENT_LOG, 100)
  onTestFinished(() => control?.close())
  return { store, agent, folder, control }
}

test('replace() registers new services, updates changed ones in place and deregisters omitted ones', async () => {
  const { store, agent } = rig()
  agent.replace([service('a', '1'), service('b', '2')])
  await agent.untilStored()
  agent.replace([service('a', '1'), service('b', '2', { port: 81 }), service('c', '3')])
  await agent.untilStored()
  expect(store.keys.get('/services/b/2')).toBe('10.0.0.5:81')
  store.calls.length = 0
  agent.replace([service('a', '1')])
  await eventually('the others are gone', () => store.keys.size === 2)
  expect(store.calls.some((call) => call.includes('/a/'))).toBe(false)
})

test('an instance that reuses an id is registered only after its predecessor is deregistered', async () => {
  const { store, agent } = rig()
  agent.add(service('a', '1'))
  await agent.untilStored()
  store.calls.length = 0
  agent.remove('a/1')
  agent.add(service('a', '1', { tags: ['new'] }))
  await eventually('the new one', () => store.keys.get('/services/a/_meta/1')?.includes('"new"'))
  await agent.untilStored()
  expect(store.writes.map((call) => call.split(' ')[0])).toEqual(['remove', 'remove', 'write', 'write'])
})

test('changing the check keeps a healthy instance listed, but a new address must pass its check first', async () => {
  const { store, agent } = rig()
  agent.add(service('a', '1', { check: { cmd: 'true', interval: 60 } }))
  await eventually('the address', () => store.keys.has('/services/a/1'))
  store.calls.length = 0
  // It never ends in this test, so what is known stays as it was.
  agent.add(service('a', '1', { check: { cmd: 'sleep 60', interval: 60, timeout: 60 } }))
  await agent.untilStored()
  expect(store.keys.get('/services/a/1')).toBe('10.0.0.5:80')
  expect(store.writes).toEqual([])
  agent.add(service('a', '1', { port: 81, check: { cmd: 'sleep 61', interval: 60, timeout: 60 } }))
  await agent.untilStored()
  expect(store.keys.has('/services/a/1')).toBe(false)
})

test('registers at most INSTANCES_MAX instances', () => {
  const { agent } = rig()
  for (let at = 0; at <= INSTANCES_MAX; at++) agent.add(service('a', `i${at}`))
  expect(agent.status).toHaveLength(INSTANCES_MAX)
  agent.add(service('a', 'i0', { tags: ['changed'] }))
  expect(agent.status[0]?.tags).toEqual(['changed'])
})

test('an instance that stays critical past deregisterAfter is removed, and returns when its check passes', async () => {
  const { store, agent } = rig()
  const folder = await scratchDir()
  const check = { cmd: `test -e ${folder}/well`, interval: 0.02, deregisterAfter: 0.1 }
  agent.add(service('a', '1', { check }))
  await eventually('its record', () => store.keys.has('/services/a/_meta/1'))
  await eventually('nothing', () => store.keys.size === 0)
  await writeFile(join(folder, 'well'), '')
  await eventually('both', () => store.keys.size === 2)
})

test('a draining instance that has recovered is not removed by deregisterAfter', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const { store, agent } = rig()
  // It never ends by itself: what is told here counts.
  const checked = service('a', '1', { check: { cmd: 'sleep 60', interval: 60, timeout: 60, deregisterAfter: 10 } })
  agent.add(checked)
  await agent.drain('a', '1', true)
  agent.add(checked, { status: 'passing', reason: 'well' })
  await agent.untilStored()
  vi.advanceTimersByTime(11_000)
  await agent.untilStored()
  expect(store.keys.get('/services/a/_meta/1')).toContain('"draining"')
  agent.add(checked, { status: 'critical', reason: 'unwell' })
  vi.advanceTimersByTime(11_000)
  await agent.untilStored()
  expect(store.keys.size).toBe(0)
})

test('a status reported for an instance is kept while its predecessor is still closing', async () => {
  const { store, agent } = rig()
  const checked = service('a', '1', { checkedElsewhere: true })
  agent.add(checked)
  await agent.untilStored()
  agent.remove('a/1')
  agent.add(checked, { status: 'passing', reason: 'HEALTHCHECK: healthy' })
  await eventually('the address', () => store.keys.has('/services/a/1'))
})

test('a drain persists across a restart of the instance until it is undrained', async () => {
  const { store, agent } = rig()
  agent.add(service('a', '1'))
  await agent.drain('a', undefined, true)
  agent.remove('a/1')
  await eventually('it is gone', () => store.keys.size === 0)
  agent.add(service('a', '1'))
  await agent.untilStored()
  expect([...store.keys.keys()]).toEqual(['/services/a/_meta/1'])
  expect((await agent.drain('a', undefined, false)).status).toBe('passing')
  expect(store.keys.has('/services/a/1')).toBe(true)
})

test('remembers at most 10,000 drains and evicts the oldest', async () => {
  const { agent } = rig()
  const forget = async (at: number): Promise<void> => {
    agent.remove(`a/${at}`)
    await eventually('it is gone', () => agent.status.length === 0)
  }
  for (let at = 0; at <= 10_000; at++) {
    agent.add(service('a', `${at}`))
    void agent.drain('a', `${at}`, true).catch(() => {})
    agent.remove(`a/${at}`)
  }
  for (const [at, status] of [
    [0, 'passing'],
    [10_000, 'draining'],
  ] as const) {
    await eventually('the old one is gone', () => {
      agent.add(service('a', `${at}`))
      return agent.status[0]?.status === status
    })
    await forget(at)
  }
})

test('can delay registering an instance until its first check has completed', async () => {
  const { store, agent } = rig({ waitsForFirstCheck: true })
  agent.add(service('well', '1', { check: { cmd: 'true', interval: 60 } }))
  agent.add(service('unwell', '2', { check: { cmd: 'false', interval: 60 } }))
  agent.add(service('unchecked', '3'))
  await agent.untilStored()
  expect(store.keys.get('/services/well/1')).toBe('10.0.0.5:80')
  expect(store.calls.filter((call) => call === 'write /services/well/_meta/1')).toHaveLength(1)
  expect(store.keys.get('/services/unwell/_meta/2')).toContain('"critical"')
  expect(store.keys.has('/services/unchecked/3')).toBe(true)
})

test('a drain request over the control socket reaches the one agent that has the instance', async () => {
  const { store, agent, folder } = await controlled()
  agent.replace([service('a', '1'), service('a', '2'), service('b', '3')])
  await agent.untilStored()
  expect(await drainViaAgent(folder, 'b', undefined, true)).toMatchObject({ status: 200, body: { status: 'draining' } })
  expect(store.keys.has('/services/b/3')).toBe(false)
  await expect(drainViaAgent(folder, 'a', undefined, true)).rejects.toThrow(/add the id, one of 1, 2/)
  await expect(drainViaAgent(folder, 'c', undefined, true)).rejects.toMatchObject({ code: 'MUSTER_REGISTER_NO_AGENT' })
  await expect(drainViaAgent(folder, 'a', '10.0.0.5:80', true)).rejects.toThrow(/several/)
  expect((await drainViaAgent(folder, 'b', '3', false)).body['status']).toBe('passing')
  expect(store.keys.has('/services/b/3')).toBe(true)
  expect(await resyncAll(folder)).toBe(1)
})

test('a drain while the store is unreachable returns 202 and is applied when the store is back', async () => {
  const { store, agent, folder } = await controlled()
  agent.add(service('a', '1'))
  await agent.untilStored()
  store.goAway()
  expect((await drainViaAgent(folder, 'a', '1', true)).status).toBe(202)
  const [report] = await fetchAgentReports(folder)
  expect(report?.report.instances).toMatchObject([{ name: 'a', status: 'draining', store: 'away', error: 'away' }])
  store.comeBack()
  await eventually('no address', () => !store.keys.has('/services/a/1'))
})

test('a malformed control request returns 500, and the agent keeps running', async () => {
  const { control, folder } = await controlled()
  const status = await new Promise<number>((done, failed) => {
    const asked = request({ socketPath: control?.path, path: '//', method: 'GET' }, (answer) => {
      answer.resume()
      done(answer.statusCode ?? 0)
    })
    asked.once('error', failed).end()
  })
  expect(status).toBe(500)
  expect(await fetchAgentReports(folder)).toHaveLength(1)
})

test('removes its socket on close, ignores stale sockets, and refuses a directory that others can write to', async () => {
  const { folder, control, agent } = await controlled()
  expect(await readdir(folder)).toHaveLength(1)
  await control?.close()
  expect(await readdir(folder)).toEqual([])
  await writeFile(join(folder, 'agent-1.sock'), '')
  expect(await fetchAgentReports(folder)).toEqual([])
  const open = join(await scratchDir(), 'open')
  await mkdir(open)
  await chmod(open, 0o777)
  expect(await ControlServer.open(open, agent, SILENT_LOG)).toBeUndefined()
  await writeFile(join(open, 'agent-1.sock'), '')
  await expect(fetchAgentReports(open)).rejects.toThrow('only this user can write')
})

test('the control socket has mode 0600, and an agent that does not respond is reported by its path', async () => {
  const { folder, control } = await controlled()
  expect((await stat(control.path)).mode & 0o777).toBe(0o600)
  const path = join(folder, 'agent-1.sock')
  const broken = createServer((_, response) => response.destroy()).listen(path)
  onTestFinished(() => void broken.close())
  const silent = []
  expect(await resyncAll(folder, (one) => silent.push(one))).toBe(1)
  expect(silent).toEqual([path])
})

test('the status file shows the last known state while the store is unreachable', async () => {
  const { store, agent } = rig()
  const path = join(await scratchDir(), 'status.json')
  agent.add(service('a', '1'))
  const file = new StatusFile(path, agent, SILENT_LOG)
  onTestFinished(() => file.close())
  const shown = async () => JSON.parse(await readFile(path, 'utf8')).instances
  await eventually('registered', async () => (await shown())[0].store === 'registered')
  store.goAway()
  agent.resync()
  await eventually('away', async () => (await shown())[0].store === 'away')
  expect(await shown()).toMatchObject([{ name: 'a', id: '1', status: 'passing' }])
})

test('serves instance counts at /metrics', async () => {
  const { store, agent } = rig()
  agent.replace([service('a', '1'), service('b', '2', { checkedElsewhere: true }), service('c', '3')])
  await agent.untilStored()
  store.keys.set('/services/c/_meta/3', 'a later one')
  agent.resync()
  await eventually('it yields', () => agent.status[2]?.store === 'yielded')
  const reports = await serveAgentStatus(':0', agent)
  onTestFinished(() => reports.close())
  const text = await (await fetch(`http://127.0.0.1:${reports.port}/metrics`)).text()
  expect(text).toContain('muster_agent_instances{status="passing"} 2\nmuster_agent_instances{status="warning"} 0\n')
  expect(text).toContain('muster_agent_instances{status="critical"} 1\n')
  expect(text).toContain('muster_agent_yielded_instances 1\n')
  expect((await fetch(`http://127.0.0.1:${reports.port}/`)).status).toBe(404)
  await expect(serveAgentStatus('nonsense', agent)).rejects.toMatchObject({ code: 'MUSTER_REGISTER_BAD_SETTINGS' })
})

test('sends at most eight concurrent requests to a store that has not responded yet', async () => {
  const { store, agent } = rig()
  const answer = Promise.withResolvers()
  const read = vi.spyOn(store, 'read').mockReturnValue(answer.promise)
  agent.replace(Array.from({ length: 100 }, (_, at) => service('web', `${at}`)))
  await new Promise(setImmediate)
  const asked = read.mock.calls.length
  read.mockRestore()
  answer.resolve(undefined)
  await agent.untilStored()
  expect(asked).toBe(8)
  expect(store.keys.size).toBe(200)
})

test('an instance is logged as starting until its check has passed, and as critical only after that', async () => {
  const [log, port] = [new RecordedLog(), await freePort()]
  const { store, agent } = rig({ log })
  const logged = () => log.lines.map(({ fields, message }) => `${fields.status}: ${message}`)
  agent.replace([service('a', '1', { host: '127.0.0.1', port, check: { tcp: true, interval: 0.1 } })])
  await expect.poll(logged).toContain('starting: waiting for the health check to pass')
  await agent.untilStored()
  expect(JSON.parse(store.keys.get('/services/a/_meta/1'))).toMatchObject({ status: 'critical' })
  const server = createServer().listen(port, '127.0.0.1')
  onTestFinished(() => void server.close())
  await expect.poll(logged).toContain('passing: health has changed')
  expect(logged().join()).not.toContain('critical')
  server.close()
  await expect.poll(logged).toContain('critical: health has changed')
})
