/** Verifies the pages on services and locks: their commands run in order and produce the documented results. */

import { createServer } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { clusterOfFile } from '../../support/cluster.ts'
import { eventually } from '../../support/eventually.ts'
import { FakeEngine } from '../../support/fake-engine.ts'
import { openPage } from '../../support/page-shell.ts'
import { WITNESS } from '../../support/run-rig.ts'

const cluster = clusterOfFile({ members: 1 })
const member = (): string => cluster().urls[0] ?? ''

async function read(path: string): Promise<string | undefined> {
  const answer = (await (await fetch(`${member()}/v2/keys${path}`)).json()) as { readonly node?: { value?: string } }
  return answer.node?.value
}

/** The first key of a directory. */
async function firstIn(directory: string): Promise<{ readonly key: string; readonly value: string } | undefined> {
  const answer = (await (await fetch(`${member()}/v2/keys${directory}`)).json()) as {
    readonly node?: { readonly nodes?: readonly { readonly key: string; readonly value: string }[] }
  }
  return answer.node?.nodes?.[0]
}

async function put(path: string, value: string): Promise<void> {
  await fetch(`${member()}/v2/keys${path}`, { method: 'PUT', body: new URLSearchParams({ value }) })
}

test('run.md: the examples start a registered service and an unregistered worker', async () => {
  const { blocks, start, addFile } = await openPage('run.md', 2, member())
  for (const [at, name] of ['shop', 'mailer'].entries()) {
    await addFile(name, `#!/bin/sh\nexec ${WITNESS}`, 0o755)
    await put(`/config/${name}/value`, name)
    await start(blocks[at]).untilOutput(new RegExp(`^start ${name}`))
  }
  await eventually('the address', () => firstIn('/services/shop'))
  expect(await firstIn('/services/mailer')).toBeUndefined()
})

test('register.md: the examples register a program, an external service and a file of services, and drain them', async () => {
  const { blocks, start, run, map } = await openPage('register.md', 6, member())
  const [beside = '', alone = '', permanent = '', drain = '', agent = '', file = ''] = blocks
  // The example serves everybody; a test serves this machine.
  const web = beside
    .replace('register web', 'register web --host 127.0.0.1')
    .replace('server ', 'server --bind 127.0.0.1 ')
  const running = start(web)
  await eventually('the address', () => firstIn('/services/web'))

  const port = Number((await map('--port 5432')).split(' ')[1])
  const database = createServer((socket) => socket.end())
  await new Promise<void>((done) => database.listen(port, '127.0.0.1', done))
  onTestFinished(() => void database.close())
  const other = start(alone)
  await eventually('the database', () => firstIn('/services/db'))
  other.kill('SIGTERM')
  expect((await other.exited).code).toBe(0)
  expect(await firstIn('/services/db')).toBeUndefined()

  expect(await run(permanent.replace(/com:\d+/, `com:${port}`))).toMatch(/registered\n.*passing +primary.*removed\n$/s)
  expect(await run(drain)).toMatch(/^\S+:web:\d+: draining\n\S+:web:\d+: passing\n$/)
  const said = await run(agent)
  expect(said).toMatch(/"store": "registered"/)
  expect(said).toMatch(/^\S+:web:\d+: draining\n\S+:web:\d+: passing\n1 agents were told$/m)

  const listed = start(file)
  await eventually('the database of the file', () => firstIn('/services/db'))
  for (const each of [running, listed]) each.kill('SIGTERM')
  await Promise.all([running.exited, listed.exited])
  for (const name of ['web', 'db']) expect(await firstIn(`/services/${name}`)).toBeUndefined()
})

test('registrator.md: a container is registered under the documented key', async () => {
  const engine = await FakeEngine.start()
  engine.run({ name: 'web-1', image: 'web', ports: { '80/tcp': 32_768 } })
  const { blocks, start } = await openPage('registrator.md', 1, member(), { DOCKER_HOST: `unix://${engine.path}` })
  start(`${blocks[0]} --prefix /containers --hostname host1`)
  const value = await eventually('the container', () => read('/containers/web/host1:web-1:80'))
  expect(value).toMatch(/:32768$/)
})

test('find-services.md: the examples list instances, print shell variables and follow changes', async () => {
  await put('/services/web/host1:web:80', '10.0.0.5:8080')
  await put('/services/db/host1:db:5432', '10.0.0.7:5432')
  const { blocks, start, run } = await openPage('find-services.md', 8, member())
  const [list = '', , , , variables = '', follow = ''] = blocks
  expect(await run(list)).toMatch(/^ID +ADDRESS +STATUS +TAGS\nhost1:web:80 +10\.0\.0\.5:8080 +passing$/m)
  expect(await run(variables)).toBe('1 instances, the first at 10.0.0.7 port 5432\n')
  const following = start(follow)
  await following.untilOutput(/^\{"name":"web",.*"stale":false\}$/m)
  await put('/services/web/host2:web:80', '10.0.0.6:8080')
  await following.untilOutput(/^\{.*host2:web:80.*\}$/m)
  following.kill('SIGTERM')
  expect((await following.exited).code).toBe(0)
})

test('find-services.md: one service calls another through an ambassador', async () => {
  const { blocks, start, addFile } = await openPage('find-services.md', 8, member(), { no_proxy: '*' })
  await addFile('invoice', 'paid\n')
  await addFile('billing', '#!/bin/sh\nexec python3 -m http.server --bind 127.0.0.1 $MUSTER_SERVICE_PORT\n', 0o755)
  await addFile('shop', '#!/bin/sh\nexec curl -fsS "$BILLING_URL/invoice"\n', 0o755)
  const [, billing, ambassador, shop] = blocks
  start(billing)
  await eventually('billing', () => firstIn('/services/billing'))
  await start(ambassador).untilOutput(/listening/)
  await start(shop).untilOutput(/^paid$/m)
})

test('find-services.md: an ambassador forwards a fixed local address to an instance', async () => {
  const response = 'HTTP/1.1 200 OK\r\nContent-Length: 17\r\n\r\nfrom the instance'
  const database = createServer((socket) => socket.once('data', () => socket.end(response)))
  await new Promise<void>((done) => database.listen(0, '127.0.0.1', done))
  onTestFinished(() => void database.close())
  const address = database.address()
  if (address === null || typeof address === 'string') throw new Error('it has no port')
  for (const name of ['db', 'web']) await put(`/services/${name}/host1:${name}:1`, `127.0.0.1:${address.port}`)
  const { blocks, start, map } = await openPage('find-services.md', 8, member())
  for (const [at, address] of ['127.0.0.1:8080', '127.0.0.1:5432'].entries()) {
    const serving = start(blocks[6 + at])
    await serving.untilOutput(/listening/)
    expect(await (await fetch(`http://${await map(address)}`)).text()).toBe('from the instance')
    serving.kill('SIGTERM')
    await serving.exited
  }
})

test('locks.md: the examples run a command under a lock, and another only on the elected leader', async () => {
  const { blocks, start, run, addFile } = await openPage('locks.md', 2, member())
  const [lock = '', elect = ''] = blocks
  await addFile('backup.sh', '#!/bin/sh\necho "$MUSTER_LOCK_NAME $MUSTER_LOCK_FENCE"\n', 0o755)
  // It ends with the agent, however that ends.
  const living = 'while kill -0 $PPID; do sleep 0.1; done 2>/dev/null'
  await addFile('scheduler', `#!/bin/sh\necho "$MUSTER_ELECT_NAME $MUSTER_ELECT_FENCE"\n${living}\n`, 0o755)
  expect(await run(lock)).toMatch(/^\/nightly \d+\n$/)
  const [one, two] = [start(elect), start(elect)]
  const leads = /^\/scheduler \d+$/m
  const first = await eventually('one to lead', () => [one, two].find(({ stdout }) => leads.test(stdout)))
  const second = first === one ? two : one
  expect(second.stdout).toBe('')
  first.kill('SIGTERM')
  await second.untilOutput(leads)
})
