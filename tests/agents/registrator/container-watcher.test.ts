/** Tests the container watcher as containers start and stop and the engine becomes unreachable. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { eventually } from '../../support/eventually.ts'
import { followerRig, WEB } from '../../support/follower-rig.ts'

test('registers running and newly started containers, and deregisters those that die', async () => {
  const { fake, store, follower, has, lacks } = await followerRig()
  fake.run(WEB)
  await follower.start()
  await has('/services/web/h1:web:80')
  expect(store.keys.get('/services/web/h1:web:80')).toBe('10.0.0.5:32768')
  const api = fake.run({ name: 'api', env: ['SERVICE_NAME=backend'], ports: { '8080/tcp': 8080 } })
  await has('/services/backend/h1:api:8080')
  fake.die(api, 1)
  await lacks('/services/backend/_meta/h1:api:8080')
  expect(store.keys.has('/services/web/h1:web:80')).toBe(true)
})

test('subscribes to events before listing containers, so that none is missed in between', async () => {
  const { fake, follower, has } = await followerRig()
  fake.run(WEB)
  let once = true
  fake.beforeInspect = () => {
    if (once) fake.run({ name: 'meanwhile', ports: { '80/tcp': 9_000 } })
    once = false
  }
  await follower.start()
  await has('/services/meanwhile/h1:meanwhile:80')
  expect(fake.asked[0]).toBe('/events')
})

test('keeps all registrations while the engine is unreachable, and catches up afterwards', async () => {
  const { fake, store, follower, has, lacks } = await followerRig()
  const web = fake.run(WEB)
  fake.run({ name: 'stays', ports: { '80/tcp': 9_000 } })
  await follower.start()
  await has('/services/web/h1:web:80')
  await has('/services/stays/h1:stays:80')
  await fake.stop()
  await eventually('it noticed', () => fake.listeners === 0)
  fake.die(web, 0, false)
  fake.run({ name: 'new', ports: { '80/tcp': 9_001 } }, false)
  expect(store.keys.has('/services/web/h1:web:80')).toBe(true)
  await fake.listen()
  await has('/services/new/h1:new:80')
  await lacks('/services/web/h1:web:80')
  expect(store.writes.filter((call) => call.endsWith('stays:80')).length).toBe(2)
})

test('waits for an engine that is not running yet', async () => {
  const { fake, follower, has } = await followerRig()
  await fake.stop()
  const started = follower.start()
  fake.run(WEB, false)
  await fake.listen()
  await started
  await has('/services/web/h1:web:80')
})

test('a relist catches up on events that were never delivered', async () => {
  const { fake, follower, has, lacks, listings } = await followerRig()
  const web = fake.run(WEB)
  await follower.start()
  const gone = fake.run({ name: 'gone', ports: { '80/tcp': 9_002 } })
  await has('/services/web/h1:web:80')
  await has('/services/gone/h1:gone:80')
  fake.die(web, 0, false)
  fake.destroy(gone, false)
  fake.run({ name: 'silent', ports: { '80/tcp': 9_000 } }, false)
  follower.relist()
  await has('/services/silent/h1:silent:80')
  await lacks('/services/web/h1:web:80')
  await lacks('/services/gone/h1:gone:80')
  expect(listings()).toBe(2)
})

test('HEALTHCHECK determines the status of a container that has no check of its own', async () => {
  const { fake, store, follower, has, lacks } = await followerRig()
  const sick = fake.run({ ...WEB, health: 'healthy' })
  await follower.start()
  await has('/services/web/h1:web:80')
  fake.become(sick, 'unhealthy')
  await lacks('/services/web/h1:web:80')
  await eventually('the record', () => store.keys.get('/services/web/_meta/h1:web:80')?.includes('"critical"'))
})

test('a container whose HEALTHCHECK is starting has a record, but no address until it passes', async () => {
  const { fake, store, follower, has } = await followerRig()
  const web = fake.run({ ...WEB, health: 'starting' })
  await follower.start()
  await has('/services/web/_meta/h1:web:80')
  expect(store.keys.has('/services/web/h1:web:80')).toBe(false)
  fake.become(web, 'healthy')
  await has('/services/web/h1:web:80')
})

test('immediately removes the address that an earlier registrator left for a now unhealthy container', async () => {
  const { fake, store, follower, lacks } = await followerRig()
  store.keys.set('/services/web/h1:web:80', '10.0.0.5:32768')
  fake.run({ ...WEB, health: 'unhealthy' })
  await follower.start()
  await lacks('/services/web/h1:web:80')
  expect(store.calls).not.toContain('write /services/web/h1:web:80')
  expect(store.keys.get('/services/web/_meta/h1:web:80')).toContain('"critical"')
})

test('with on-success, a failed container keeps a critical record until it restarts or is removed', async () => {
  const { fake, store, follower, has, lacks } = await followerRig({ deregister: 'on-success' })
  const web = fake.run(WEB)
  await follower.start()
  await has('/services/web/h1:web:80')
  fake.die(web, 1)
  await lacks('/services/web/h1:web:80')
  await eventually('the record', () => store.keys.get('/services/web/_meta/h1:web:80')?.includes('"critical"'))
  follower.relist()
  fake.run(WEB)
  await has('/services/web/h1:web:80')
  fake.die(web, 1)
  await lacks('/services/web/h1:web:80')
  fake.destroy(web)
  await lacks('/services/web/_meta/h1:web:80')
  const stopped = fake.run({ name: 'stopped', ports: { '80/tcp': 9_000 } })
  await has('/services/stopped/h1:stopped:80')
  fake.die(stopped, 143)
  await lacks('/services/stopped/_meta/h1:stopped:80')
})

test.each([
  [0, 'stopped'],
  [129, 'stopped'],
  [192, 'stopped'],
  [1, 'failed'],
  [128, 'failed'],
  [193, 'failed'],
  [255, 'failed'],
  [-1, 'failed'],
] as const)('with on-success, a container that exits with %i counts as %s', async (code, ended) => {
  const { fake, store, follower, has, lacks } = await followerRig({ deregister: 'on-success' })
  const web = fake.run(WEB)
  await follower.start()
  await has('/services/web/h1:web:80')
  fake.die(web, code)
  await lacks('/services/web/h1:web:80')
  if (ended === 'stopped') await lacks('/services/web/_meta/h1:web:80')
  else await eventually('the record', () => store.keys.get('/services/web/_meta/h1:web:80')?.includes('"critical"'))
})

test('a container with invalid metadata does not prevent others from being registered', async () => {
  const { fake, store, follower, has } = await followerRig()
  fake.run({
    name: 'bad',
    env: ['SERVICE_NAME=../other', 'SERVICE_CHECK_HTTP=/x', 'SERVICE_CHECK_RISE=0'],
    ports: { '1/tcp': 1 },
  })
  fake.run(WEB)
  await follower.start()
  await has('/services/web/h1:web:80')
  expect([...store.keys.keys()].filter((path) => path.includes('other'))).toEqual([])
})

test('a container in a crash loop is not registered between restarts', async () => {
  const { fake, follower, has, lacks } = await followerRig()
  const web = fake.run(WEB)
  await follower.start()
  await has('/services/web/h1:web:80')
  fake.crash(web, 1)
  await lacks('/services/web/_meta/h1:web:80')
  fake.run(WEB)
  await has('/services/web/h1:web:80')
})

test('keeps all registrations and retries while a proxy refuses container listings', async () => {
  const { fake, store, follower, has } = await followerRig()
  fake.run(WEB)
  await follower.start()
  await has('/services/web/h1:web:80')
  fake.refusesLists = true
  const listened = fake.asked.filter((path) => path === '/events').length
  follower.relist()
  await eventually('another try', () => fake.asked.filter((path) => path === '/events').length > listened + 1)
  expect(store.keys.has('/services/web/h1:web:80')).toBe(true)
  fake.refusesLists = false
  fake.run({ name: 'new', ports: { '80/tcp': 9_001 } }, false)
  await has('/services/new/h1:new:80')
})

test.each(['hangs', 'fails'] as const)(
  'a container whose inspect request %s does not block others, and is retried',
  async (silence) => {
    const lines: string[] = []
    const warn = (_: object, line: string): void => void lines.push(line)
    const { fake, store, follower, has, lacks, listings } = await followerRig({
      inspectTimeoutMs: 50,
      retryMs: 50,
      log: { ...SILENT_LOG, warn },
    })
    const first = fake.run({ name: 'first', ports: { '80/tcp': 9_000 } })
    const web = fake.run(WEB)
    fake.silences.set(first, silence)
    await follower.start()
    await has('/services/web/h1:web:80')
    // What an earlier agent announced of it must not be taken for stale.
    expect(listings()).toBe(0)
    fake.run({ name: 'new', ports: { '80/tcp': 9_001 } })
    await has('/services/new/h1:new:80')
    fake.silences.delete(first)
    await has('/services/first/h1:first:80')
    expect(lines).toEqual([expect.stringContaining('gives no usable answer about this container')])
    // One that is known stays as it is.
    fake.silences.set(web, silence)
    follower.relist()
    await eventually('it is told', () => lines.length === 2)
    expect(store.keys.has('/services/web/h1:web:80')).toBe(true)
    fake.destroy(web)
    await lacks('/services/web/_meta/h1:web:80')
    expect(fake.asked.filter((path) => path === '/events')).toHaveLength(1)
  },
)

test('of containers with the same service name and id, the newest healthy one is registered', async () => {
  const { fake, store, follower, has } = await followerRig()
  const shared = (name: string, startedAt: number, port: number, health?: string) =>
    fake.run({
      ...{ name, startedAt, env: ['SERVICE_NAME=web', 'SERVICE_ID=a'], ports: { '80/tcp': port } },
      ...(health === undefined ? {} : { health }),
    })
  const at = (port: number) =>
    eventually(`port ${port}`, () => store.keys.get('/services/web/a') === `10.0.0.5:${port}`)
  const newer = shared('newer', 20, 2)
  const older = shared('older', 10, 1)
  await follower.start()
  await has('/services/web/a')
  await at(2)
  fake.die(older, 0)
  fake.run(WEB)
  await has('/services/web/h1:web:80')
  expect(store.keys.get('/services/web/a')).toBe('10.0.0.5:2')
  // It takes over when it is well, not before.
  const sick = shared('sick', 30, 3, 'starting')
  fake.run({ name: 'other', ports: { '80/tcp': 9_000 } })
  await has('/services/other/h1:other:80')
  expect(store.keys.get('/services/web/a')).toBe('10.0.0.5:2')
  fake.become(sick, 'healthy')
  await at(3)
  fake.die(sick, 0)
  await at(2)
  fake.die(newer, 0)
  await eventually('nothing', () => !store.keys.has('/services/web/_meta/a'))
})

test('close() does not wait for the backoff before reconnecting to an unreachable engine', async () => {
  const tried = Promise.withResolvers<void>()
  const { fake, follower } = await followerRig({ log: { ...SILENT_LOG, warn: () => tried.resolve() } })
  await fake.stop()
  // The pause before the next try has no end here.
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  onTestFinished(() => void vi.useRealTimers())
  void follower.start()
  await tried.promise
  await new Promise((done) => setImmediate(done))
  await follower.close()
})

test('a container is deregistered while paused or stopping, but not on a reload signal', async () => {
  const { fake, store, follower, has, lacks } = await followerRig()
  const key = '/services/web/h1:web:80'
  const id = fake.run(WEB)
  const container = fake.containers.get(id)
  const kill = (signal) => fake.tellText(JSON.stringify({ Action: 'kill', Actor: { ID: id, Attributes: { signal } } }))
  container.Config.StopSignal = 'SIGQUIT'
  await follower.start()
  await has(key)
  container.State.Paused = true
  fake.tell('pause', id)
  await lacks(key)
  kill('1')
  container.State.Paused = false
  fake.tell('unpause', id)
  await has(key)
  kill('3')
  await lacks(key)
  fake.tell('health_status: healthy', id)
  fake.run({ name: 'later', ports: { '80/tcp': 9_000 } })
  await has('/services/later/h1:later:80')
  expect(store.keys.has(key)).toBe(false)
  fake.tell('start', id)
  await has(key)
})
