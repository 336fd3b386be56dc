/** Tests `muster registrator` with the original registrator's flags, against a fake container engine. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { MusterClient } from '../../../src/client/client.ts'
import { runMuster, startMuster } from '../../support/agent-process.ts'
import { clusterOfFile } from '../../support/cluster.ts'
import { eventually } from '../../support/eventually.ts'
import { FakeEngine } from '../../support/fake-engine.ts'
import { scratchDir } from '../../support/scratch.ts'

const cluster = clusterOfFile({ members: 1 })

async function rig() {
  const folder = await scratchDir()
  const engine = await FakeEngine.start()
  const client = new MusterClient({ endpoints: cluster().urls })
  onTestFinished(() => client.close())
  const registry = cluster().urls[0]?.replace('http:', 'etcd:') ?? ''
  return {
    engine,
    folder,
    client,
    registry,
    read: async (path: string) => (await client.peek(path))?.value,
    // The registry alone says where the store is.
    start: (...args: readonly string[]) => startMuster(folder, [], ['registrator', '--docker', engine.path, ...args]),
    run: (...args: readonly string[]) => runMuster(folder, [], ['registrator', '--docker', engine.path, ...args]),
  }
}

test("with the original registrator's flags, tracks containers as they start and stop, and removes stale entries", async () => {
  const { engine, client, registry, read, start } = await rig()
  await client.set('/old/web/h1:dead:80', '10.0.0.1:1')
  await client.set('/old/web/h2:other:80', '10.0.0.2:1')
  const web = engine.run({ name: 'web', env: ['SERVICE_TAGS=a'], ports: { '80/tcp': 32_768 } })
  const words = [
    '-ip',
    '10.0.0.5',
    '-ttl',
    '30',
    '-ttl-refresh=10',
    '-resync',
    '600',
    '-tags',
    'all',
    '-deregister',
    'always',
  ]
  const agent = start(
    ...words,
    '-retry-attempts',
    '-1',
    '-retry-interval',
    '2000',
    '-cleanup=true',
    '-hostname',
    'h1',
    '-deregister-on-exit',
    `${registry}/old`,
  )
  await eventually('the address', async () => (await read('/old/web/h1:web:80')) === '10.0.0.5:32768')
  expect(JSON.parse((await read('/old/web/_meta/h1:web:80')) ?? '')).toMatchObject({ tags: ['a', 'all'], agent: 'h1' })
  await eventually('the ghost is gone', async () => (await read('/old/web/h1:dead:80')) === undefined)
  expect(await read('/old/web/h2:other:80')).toBe('10.0.0.2:1')
  expect(await read('/old/_agents/h1')).toContain('"pid"')
  engine.run({ name: 'api', ports: { '8080/tcp': 8080 } })
  await eventually('the new one', () => read('/old/api/h1:api:8080'))
  engine.die(web, 0)
  await eventually('the dead one is gone', async () => (await read('/old/web/_meta/h1:web:80')) === undefined)
  const { index } = await client.get('/old/api/h1:api:8080')
  agent.kill('SIGTERM')
  expect((await agent.exited).code).toBe(0)
  // A successor, which waits for the name, would find its own entries removed if the name were given up before them.
  const [entry, name] = await Promise.all(
    ['/old/api/h1:api:8080', '/old/_agents/h1'].map((path) => removalOf(client, path, index + 1)),
  )
  expect(name).toBeGreaterThan(entry ?? 0)
  expect(await read('/old/api/h1:api:8080')).toBeUndefined()
  expect(await read('/old/_agents/h1')).toBeUndefined()
})

/** Index at which a key was removed. */
async function removalOf(client: MusterClient, path: string, from: number): Promise<number> {
  for await (const watched of client.watch(path, { from })) {
    if (watched.kind === 'event' && watched.event.action === 'compareAndDelete') return watched.index
  }
  return 0
}

test('a restart keeps running containers registered, and removes containers that stopped in the meantime', async () => {
  const { engine, client, registry, read, start } = await rig()
  const check = 'SERVICE_CHECK_CMD=true'
  engine.run({ name: 'web', env: ['SERVICE_NAME=Web', check, 'SERVICE_CHECK_RISE=5'], ports: { '80/tcp': 32_768 } })
  const gone = engine.run({ name: 'gone', ports: { '80/tcp': 9_000 } })
  const words = ['-ip', '10.0.0.5', '-ttl', '60', '-ttl-refresh', '45', '-hostname', 'h5', '-allow-cmd-checks']
  const first = start(...words, `${registry}/again`)
  await eventually('the first', () => read('/again/Web/h5:web:80'))
  await eventually('the other', () => read('/again/gone/h5:gone:80'))
  expect(first.stderr).toContain('renewing every 20 s')
  const { index } = await client.get('/again/Web/h5:web:80')
  first.kill('SIGTERM')
  expect((await first.exited).code).toBe(0)
  expect(await read('/again/Web/h5:web:80')).toBe('10.0.0.5:32768')
  expect(await read('/again/_agents/h5')).toBeUndefined()
  engine.die(gone, 0)
  start(...words, `${registry}/again`)
  await eventually('the dead one is gone', async () => (await read('/again/gone/h5:gone:80')) === undefined)
  const seen: string[] = []
  const last = await eventually('the new one has written', async () => {
    const { modifiedIndex = 0 } = (await client.get('/again/Web/h5:web:80')).node
    return modifiedIndex > index && modifiedIndex
  })
  for await (const watched of client.watch('/again/Web', { from: index + 1, recursive: true })) {
    if (watched.kind !== 'event') continue
    seen.push(`${watched.event.action} ${watched.event.node.value}`)
    if (watched.index >= last) break
  }
  expect(new Set(seen)).toEqual(new Set(['set 10.0.0.5:32768']))
})

test('services from --file are registered alongside the containers, and reloaded on SIGHUP', async () => {
  const { engine, folder, registry, read, start } = await rig()
  engine.run({ name: 'beside', ports: { '80/tcp': 32_768 } })
  const file = join(folder, 'services.yaml')
  const write = (id: string): Promise<void> =>
    writeFile(file, `services:\n  - { name: listed, port: 1, id: ${id}, host: 10.0.0.1 }\n`)
  await write('a')
  const agent = start('--hostname', 'h4', '--file', file, `${registry}/file`)
  await eventually('the container', () => read('/file/beside/h4:beside:80'))
  expect(JSON.parse((await read('/file/listed/_meta/a')) ?? '')).toMatchObject({ agent: 'h4', status: 'passing' })
  await write('b')
  agent.kill('SIGHUP')
  await eventually('the new one', () => read('/file/listed/b'))
  await eventually('the old one is gone', async () => (await read('/file/listed/a')) === undefined)
  expect(await read('/file/beside/h4:beside:80')).toBeDefined()
})

test('a second registrator with the same host name exits with an error', async () => {
  const { registry, read, start } = await rig()
  const words = ['--hostname', 'twice', '--ttl', '3', `${registry}/services`]
  start(...words)
  await eventually('the name', () => read('/services/_agents/twice'))
  const second = start(...words)
  expect((await second.exited).code).toBe(1)
  expect(second.stderr).toContain('MUSTER_REGISTER_DUPLICATE_AGENT')
})

test('--dry-run prints the keys without writing them, and --once registers in a single pass', async () => {
  const { engine, registry, read, run } = await rig()
  engine.run({ name: 'once', ports: { '80/tcp': 9_000 } })
  const skydns = registry.replace('etcd:', 'skydns2:')
  expect(await run('-ip', '10.0.0.5', '-hostname', 'h3', '--dry-run', `${skydns}/cluster.local`)).toMatch(
    /^\/skydns\/local\/cluster\/once\/h3:once:80 ttl=30 \{"host":"10.0.0.5"/,
  )
  expect(await read('/once/h3:once:80')).toBeUndefined()
  await run('-ip', '10.0.0.5', '-hostname', 'h3', '--once', registry)
  expect(await read('/once/h3:once:80')).toBe('10.0.0.5:9000')
})

test('a container is critical while its HEALTHCHECK is starting, and only --env-attrs variables are published', async () => {
  const { engine, registry, read, start } = await rig()
  const env = ['SERVICE_PASSWORD=Zq9', 'SERVICE_REGION=eu']
  engine.run({ name: 'slow', env, health: 'starting', ports: { '80/tcp': 9_000 } })
  const agent = start('-hostname', 'h5', '--env-attrs', 'SERVICE_REGION', registry)
  const record = await eventually('the record', () => read('/slow/_meta/h5:slow:80'))
  expect(JSON.parse(record)).toMatchObject({
    status: 'critical',
    reason: 'HEALTHCHECK: starting',
    attrs: { region: 'eu' },
  })
  await agent.untilOutput(/not published: SERVICE_PASSWORD/)
  expect(record + agent.stderr).not.toContain('Zq9')
})

test('--dry-run skips a container with an invalid engine response, prints the others, and exits with 1', async () => {
  const { engine, registry, start } = await rig()
  const odd = engine.run({ name: 'odd', ports: { '1/tcp': 1 } })
  engine.run({ name: 'web', ports: { '80/tcp': 9_000 } })
  engine.texts.set(`/containers/${odd}/json`, 'null')
  const dry = start('-ip', '10.0.0.5', '-hostname', 'h4', '--dry-run', registry)
  expect((await dry.exited).code).toBe(1)
  expect(dry.stdout).toContain('h4:web:80')
  expect(dry.stderr).toContain(`left out: container ${odd}: unexpected answer`)
})

test('registrator rejects an unsupported registry URI and invalid flag values', async () => {
  const { start } = await rig()
  const consul = start('consul://127.0.0.1:8500')
  expect((await consul.exited).code).toBe(1)
  expect(consul.stderr).toContain('MUSTER_REGISTER_BAD_SETTINGS')
  expect((await start('-deregister', 'never').exited).code).toBe(2)
  const check = start('--check-default', 'nonsense')
  expect((await check.exited).code).toBe(1)
  expect(check.stderr).toContain('"nonsense" is not a check')
})
